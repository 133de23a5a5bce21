"""Explicit-state model checking: the Python engine, the native engine and their analyses."""
