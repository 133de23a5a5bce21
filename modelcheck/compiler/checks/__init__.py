"""Static checks on the typed IR for code that would make engines disagree or verdicts unsound.

`loader/lints/` checks the syntax tree instead, and so also sees code that is not lowered.
"""
