"""Symbolic model checking with z3: SMT encodings, BMC, induction and invariant inference."""
