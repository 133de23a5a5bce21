"""Translate a spec to an idiomatic TLA+ module."""
