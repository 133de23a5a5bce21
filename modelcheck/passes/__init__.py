"""Analyses and transformations of the IR, one per module."""
