"""Bounded model checking of safety and LTL claims, for `commands/bmc.py`.

The Python engine replays each counterexample, and a disagreement is an internal error.  Lassos are
encoded from the same definition as in explicit search.  A refinement is inconclusive.

- A timeout's guard enumerates the other actions' steps.  Omitting it for sorts of every size only
  adds steps.
- An error may be a limit of the encoding, where CPython has a step.  So a search that runs out of
  traces is repeated without z3 if its first error may hide such a limit, or if `possible` may ask
  about a step that raises outside the constraints.  A `@fair` method that raises makes no lasso
  unfair.
- Constant variables are eliminated.  If some variables have one initial value each, and no
  transition that is enabled under those values changes them, they keep them by induction.
- Partial-order reduction keeps the last state.  Two adjacent steps commute, with their choices, if
  neither reads or writes what the other writes.  Swapping such pairs into ascending order
  terminates, so only traces without a descending pair are searched.  Step claims and errors are
  checked before the last two steps are ordered.  A `@constraint` may exclude the state in between,
  so it disables the reduction.

Tests: `tests/differential/proofs/test_smt_encoding.py` compares the encoding with the interpreter.
"""
