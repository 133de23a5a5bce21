"""The SCC-based liveness check in native code.

It searches the full graph.  `liveness/quotient/` has the compiled search under symmetry reduction.
"""
