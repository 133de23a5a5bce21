"""Compile Python's references to mutable objects to updates of values.

The IR has only values: a state is a tree, in which each mutable object has one owner.  Specs in the
style of an implementation hold references all the time, but seldom give an object two lasting
owners.  So a reference becomes its *place*, which keeps symmetry reduction, proofs and the TLA+
export as they are.

- A reference is the keys of a place.  The path, such as `self.nodes[_].log[_]`, is known at compile
  time, and the keys are an ordinary value.  So a temporary list of objects is a list of keys, `is`
  compares keys, and a frame saves keys.
- It is valid while nothing rebinds the place.  Where a step replaces or removes an entry, the code
  compares the keys at run time, and has a branch for each outcome.  That cannot be a presumption:
  CPython would repeat a step in which one is false, and storing its result would silently drop any
  sharing.
- Only the IR's frames have keys.  A process expands alike on both tiers, so the Python engine
  converts between keys and objects around each step.  Commands that presume nothing, such as
  `mc replay`, use the Python tier.  There a saved key matches any object, and the rest of the state
  is compared.
- A move is not sharing.  An operation that only permutes a container, or takes an object out of it,
  leaves one owner.
- An attribute is a field.  Its annotation, its factory and whether it keeps its insertion order
  belong to a pair of a class and a name, at any depth.  But all dicts of a type become lists of
  pairs together, so that no assignment converts one (`compiler/stored_orders.py`).
- A class hierarchy is a union of records, one for each class that the spec constructs, and a call
  dispatches on the member.  Classes that share code share the inferred types of its fields.

These rewrites apply only where a spec is not compiled without them, because stores and certificates
match by the IR.  An object that two parts of the state own, and that is mutated, stays on the
Python tier.

Rejected: a heap of numbered objects would compile all sharing.  But every step would have to
collect garbage and renumber, and proofs would have to reason about reachability.
"""
