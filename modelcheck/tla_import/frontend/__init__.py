"""Parse TLA+ modules and a TLC configuration, and resolve their names."""
