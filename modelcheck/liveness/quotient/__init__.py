"""Liveness on the permutation-annotated quotient graph (Emerson and Sistla, 1997).

Symmetry reduction keeps one state of each orbit.  That is enough for invariants, but it forgets
which process is which, and "every process is eventually served" follows one process along a cycle.
So each edge of the quotient records the permutation that maps the real successor to its
representative.  A process can be traced through these permutations, and a cycle of the quotient can
be unrolled to a real one, without the full graph.

    selection       the entry point: decides whether the quotient is cheaper than the full graph
    terms           states and arguments in a form that is cheap to permute
    graph           the annotated quotient, built in CPython
    product         its product with a Büchi automaton, and the search for a fair SCC
    finder          answers the questions of `liveness.checker`, and unrolls counterexamples
    native, kernel  the same search in compiled code, on the states of the safety search
    order_check     finds evaluation errors that only another state of an orbit would raise

There are two fallbacks.  Compiled code raises `NeedsPythonEngine`, and `finder` then uses `graph`
and `product`.  These raise `NeedsFullGraph`, and the check then runs without symmetry reduction.
`selection.check_if_cheaper` lists the conditions of both.

Composing the permutations on the edges unrolls the paths into all real executions, up to
permutation.  The group is the stabiliser of the claim's arguments and constants, so it preserves
each proposition.  Propositions and fairness are evaluated on the real step, before it is permuted.

The pairs of a product node and a permutation form a finite graph with the same executions as the
full product, but it is not built.  The permutations along the cycles through a node of an SCC
generate a group.  The unrolled SCC takes, enables or disables a fairness set exactly if the SCC
does so for one in its orbit under that group.  So the argument in `liveness/__init__.py` applies
without unrolling.  The lasso is validated like any other, but may differ from that of the full
graph.
"""
