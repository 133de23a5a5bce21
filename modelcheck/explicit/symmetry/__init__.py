"""Symmetry reduction: group detection and canonical states."""
