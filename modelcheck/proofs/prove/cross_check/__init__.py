"""Compare the formulas of a proof with a live instance of the class.

Start with `comparison`.  The live instance itself is in the top-level `crosscheck/`, and
`runner/cross_check/` compares it with a search.
"""
