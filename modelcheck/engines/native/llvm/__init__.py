"""A minimal builder of textual LLVM IR.

It appends one line of text for each instruction, and `llvmlite.binding` compiles the result.  It
folds constants and identities such as `x | 0`, which removes a seventh of the instructions.  It
tracks pointee types, and raises `TypeError` on mismatched operands.  It must follow changes in
LLVM's syntax.  `tests/unit/engines/native/test_llvm_builder.py` compares its folding with LLVM's
results.

Rejected: `llvmlite.ir` creates an object for each instruction, only to print it.  It takes three
times as long, and has no type annotations.  A prewritten kernel file saves little, and the kernel
depends on the width of a state.
"""

from modelcheck.engines.native.llvm.builder import IRBuilder
from modelcheck.engines.native.llvm.module import (
    I32,
    VOID,
    WORDS,
    BasicBlock,
    Constant,
    Function,
    FunctionType,
    Module,
    Operand,
    Type,
    Value,
    array,
    bounded,
    integer,
    vector,
)

__all__ = [
    "I32",
    "VOID",
    "WORDS",
    "BasicBlock",
    "Constant",
    "Function",
    "FunctionType",
    "IRBuilder",
    "Module",
    "Operand",
    "Type",
    "Value",
    "array",
    "bounded",
    "integer",
    "vector",
]
