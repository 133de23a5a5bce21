"""Protocols written for parameterised verification: proofs for any number of processes."""
