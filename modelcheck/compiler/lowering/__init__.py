"""Lowering: from Python's AST and the evaluated annotations to typed IR.

The later step from this IR to LLVM's is `engines/native/codegen/lowering/`.
"""
