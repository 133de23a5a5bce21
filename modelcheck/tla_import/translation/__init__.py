"""Translate a resolved TLA+ model to Python syntax trees."""
