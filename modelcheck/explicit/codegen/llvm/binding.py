"""Untyped import shim for `llvmlite.binding`."""

from __future__ import annotations

from importlib import import_module
from typing import Any, Final, TypeAlias

LLVMObject: TypeAlias = Any
"""A function, module or builder of LLVM."""

binding: Final[Any] = import_module("llvmlite.binding")
"""Optimises modules, and makes machine code of them."""

compiler_version: Final[str] = import_module("llvmlite").__version__
"""The release of llvmlite: with another, code may come out otherwise."""
