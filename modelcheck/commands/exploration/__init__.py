"""Explore a model by hand: step through it, and search from the current state."""
