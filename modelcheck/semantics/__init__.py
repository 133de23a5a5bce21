"""The semantics of the IR: the interpreter, LTL, and the type of a trace.

Verdicts and other results are in `results/`.
"""
