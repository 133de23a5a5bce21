"""Explanations of violated guarantees, as pure functions of a history's events."""
