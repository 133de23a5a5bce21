"""`mc import`: translate a TLA+ model to a Python spec."""
