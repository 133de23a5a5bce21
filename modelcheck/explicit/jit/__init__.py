"""Compile LLVM IR to machine code, and cache the result on disk."""
