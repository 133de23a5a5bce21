"""The engine of the Python tier: run a spec that `compiler/python_tier/` has described.

A state is a tuple of integers, one for each field.  To take a step, the tier *thaws* the state into
an instance of the class, calls the method, and *freezes* the instance into the next state.  That
costs far more than the method itself, so runs are memoised by what they read.  No compiler has
shown the spec to be well behaved, so runs are also checked, and a spec that fails is rejected.
These checks are tests, not proofs: determinism, for one, is checked on a sample of the states.

Each line below imports only those after it.

    system            the `TransitionSystem` that the searches use
    claims, steps     run claims and actions, with the checks
    step_cache        expand a state from memoised runs
    expansion         expand a state by running the actions
    stored_orders     mask a list that has the order of a set, until it is read
    runs, branches    run one call of an action, and check it; branch coverage
    audit/            test for a dependence on order, on addresses or on a library's caches
    memo/             memoise runs by what they read
    choices           enumerate the results of `oneof`
    graph/            freeze and thaw an instance whose state is one object graph
    instances         freeze and thaw an instance, with a tree for each field
    watching/         detect a change outside the state
    state/            the parts of a stored state; the diagnostics

A copy keeps exact classes and contents.  A `Counter` loses its zero counts after each step, unless
it is a library's or only locals of processes hold it.  The other three differences change no
verdict:

- A dict's keys may be reordered, but only where a conservative analysis finds no use of the order
  (`compiler/python_tier/observations.py`).  `steps.py` also tries those dicts reversed.
- Shared objects become separate, but sharing that `==` or `is` could reveal stays in the state.
  Steps also run on every other pattern of sharing that reaches the state.  Mutating a shared object
  restarts the search with object graphs, which keep all sharing.
- Sets are iterated in canonical order, and a verdict is for that order.  If it and its reverse
  differ only in the order of a dict, later steps and claims run on both.

Memoisation assumes determinism, and that every read is recorded (`step_cache.py`).  What escapes
the checks is listed in `docs/explanation/soundness.md`.
`tests/differential/engines/test_python_tier_agrees.py` compares the two tiers.
"""
