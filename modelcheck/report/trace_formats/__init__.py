"""Export a single trace as ITF, Mermaid or DOT.

A result without a trace produces a placeholder that says why.
"""
