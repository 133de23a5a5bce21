"""Analyses and rewrites of the Python syntax tree of a spec."""
