"""Generate the expressions of each kind of type; `expressions.py` dispatches to them."""
