"""LTL model checking under weak and strong fairness; recoverability and vacuity.

`semantics/ltl.py` defines LTL and fairness.  In a finite model, a violated claim has a fair lasso
or a terminating trace that falsifies it.  Stuttering is checked for each node separately, so no
trace stutters in the middle.  The search is sound and complete for these reasons:

- No counterexample is missed.  We search the product of the state graph and the Büchi automaton of
  the negation.  A violating execution ends in one strongly connected component (SCC), and a cycle
  through the entire SCC is weakly fair if any is.  If the SCC has no step of a strong fairness set,
  the states that enable it are removed and the rest is decomposed again, as in Streett emptiness
  checking.  Fairness is added lazily: a claim that holds under some conditions holds under all.
- A spin needs no edge.  If resuming a process can return to the same state, a behaviour can do so
  at each visit, unseen by any formula.  So that fairness set counts as disabled there, and as taken
  by every step from there.
- No counterexample is spurious.  The Python engine evaluates the formula and the fairness
  conditions on each lasso.  One that fails is an internal error.
- One binding per orbit suffices.  A permutation that fixes the constants of claims and fairness
  conditions maps fair executions to fair executions.
- One conjunct at a time suffices.  A claim whose automaton is too large to compile is split into
  conjuncts, and a behaviour violates it exactly if it violates one.  A lasso is validated against
  the whole claim.
- A partial graph contains only fully expanded states.  A step that leaves it, or leaves the
  constraints, counts as enabled, so a fair lasso is fair in the whole graph too.  Only violations
  are taken from such a graph.
- A bad prefix takes the automaton to its state without obligations.  Fairness is machine closed, so
  some continuation is fair.  The Python engine confirms the prefix.  Propositions count as
  independent after it, so a contradiction between two is not detected.

Tests: `tests/differential/temporal/` compares liveness, recoverable conditions, monotonic sorts and
refinement with independent searches.
"""
