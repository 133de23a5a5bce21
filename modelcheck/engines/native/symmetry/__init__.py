"""Symmetry reduction: emit the code that canonicalises a state.

Canonicalisation is exact.  It applies only permutations from the group, and gives one result for a
whole orbit, though not necessarily its least state.

If each bit of the state concerns at most one element of a sort, and none of another, a permutation
only reorders columns of bits.  Sorting them then suffices (`column_sort.py`).  The other sorts are
labelled together (`canonical_labelling.py`).  Positions in a sparse collection depend on names, so
signatures sum over its entries, and it is sorted again after a permutation.  Such states are
refined in stages that depend only on the layout.

`tests/differential/engines/test_orbits.py` and `tests/properties/test_canonical_states.py` check
orbits by brute force.
"""
