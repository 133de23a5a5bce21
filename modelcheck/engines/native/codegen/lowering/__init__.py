"""Lower the spec's expressions and statements to LLVM IR.

The input is the typed IR, which `compiler/lowering/` has made from Python.
"""
