"""Generators of random specs, IR and graphs."""
