"""Explain a counterexample: delta debugging and the point of no return."""
