"""LLVM's language: functions are written with these few names, and read as text."""

from modelcheck.explicit.native.llvm.builder import IRBuilder
from modelcheck.explicit.native.llvm.functions import BasicBlock, Function, FunctionType, Module
from modelcheck.explicit.native.llvm.kinds import VOID, Type, array, integer, vector
from modelcheck.explicit.native.llvm.values import Constant, Operand, Value

__all__ = [
    "VOID",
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
    "integer",
    "vector",
]
