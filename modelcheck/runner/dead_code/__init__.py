"""Find the statements that a finished search never ran.

`finder.py` is the entry point.
"""
