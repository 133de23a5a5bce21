"""Liveness on an acyclic graph of orbits, by the safety checks of `passes.liveness_to_safety`.

If the graph of orbits has no cycle, neither has the state graph, so every behaviour ends by
stuttering.  It is fair, weakly or strongly, exactly if its last state is *terminal*: it enables no
fairness set.  Call a state *pending* if `p and not q`.  Then `leads_to(p, q)` holds provided that,
for every binding:

1. Every step from a pending state leads to a pending state, or to `q`.
2. No terminal state is pending.

By 1, a behaviour that never reaches `q` after `p` ends in a pending state, which by 2 is not
terminal.  Both checks range over all bindings, so one state of an orbit decides them for all.  The
native search runs them on each state that it expands.  This needs no second search, and keeps
symmetry reduction.

- The "eventually" guarantees of a history have the form `implies(premise, ...)`.  The search checks
  that the last state decides the premise, and that some terminal state meets it, so that the claim
  is not vacuous.
- There is no cycle if every step leads to the next BFS level, which the lookup of each successor
  shows.  Otherwise the search in memory peels the graph by in-degree.  A step is stuttering only if
  it changes nothing *before* canonicalisation: passing a token is a cycle of one orbit.  So is a
  shift of a monotonic sort, through its toggle bit.
- "Enabled" refers to the steps that change the state and, for a `@fair` method, that it contains.
  A step that leaves the constraints counts, and the verdict is then at most "holds within".
- A pending terminal state is not trusted.  Its path is checked as a partial graph, which gives the
  counterexample.
- After a limit on states or depth, the search for lassos is skipped if the checks have seen no back
  edge, stuck state, escape or error.  It uses only expanded states, and these forms have no bad
  prefix, so the claims are inconclusive either way.  With symmetry it still runs, since its
  unreduced graph may have other states.
- A store keeps the results of the checks with each checkpoint, and another build recomputes them.
  A successor outside the next level then counts as a possible cycle.

Everything else goes to the search for lassos, or is inconclusive if the search is sharded.  That
means other formulas, conditions with `old` or `happened`, `Monotonic` parameters, claims less
symmetric than the actions, a state that compiled code cannot evaluate, `--needs-fairness`, and
vacuity other than an unreached antecedent or an empty `@fair` set.
"""
