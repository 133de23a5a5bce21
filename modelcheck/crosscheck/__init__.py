"""Differential testing of a search against one live instance of the spec's class.

This is the independent side.  `runner/cross_check/` applies it to the result of a search, and
`proofs/prove/cross_check/` to the formulas of a proof.

The engines rebuild objects from stored states, so they all lose what storing loses.  This package
stores nothing: it executes the spec's file again, creates an instance and calls its methods in
sequence.  It imports only `modelcheck.lang`.  Read it in this order:

    rules        the only ways in which the live instance departs from plain CPython
    values       the plain values in which both sides are compared
    unwinding    the cleanup that a process skips, and the exceptions that end its step early
    processes    the instances of `@process` methods, as real generators
    instance     the live instance: steps, choices and claims
    interface    what an engine must offer, and what is reported
    arguments    candidate arguments that do not come from the engine
    lockstep     walks beside an engine, and the replay of its traces
    paths        whole paths, for a process in which no other step has run
    compiled     compiled code against the class, on single states
    sampling     which steps are walked, and their lookup in the visited set
    fair_cycles  liveness, decided again on a graph that was walked completely

The instance is never copied.  To try another step it replays its path, and `old(self)` is a second
instance, one step behind.  These are compared:

- On walks beside the engine: fields, exceptions, and the values of safety claims, covers, `@final`
  methods and constraints.  Some steps that the engine does not offer are tried, with guessed
  arguments.
- The visited set of an exhaustive search must have the representatives of the walks' states and of
  their successors, also in a store or a cluster.
- In those states, and in stored states of all depths, each compiled successor must be that of the
  Python engine.
- Under symmetry reduction, a permuted state must have the permuted successors.  It must also have
  the same representative, which must look like a permutation of it.
- Each counterexample and witness is replayed, with the claim at its end.

`docs/explanation/soundness.md` lists what the cross-check does not see.  Keep that list current
when you change what is compared.
"""
