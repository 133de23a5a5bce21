"""Rebuild, choose, shrink, replay and validate traces."""
