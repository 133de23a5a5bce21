"""Import traces from other model checkers as states of a spec."""
