"""Infer the actors and messages of a trace, for sequence diagrams."""
