"""A compilation unit: the spec, its state layout and the LLVM module being built."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.explicit.abi.layout import Layout
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import Block, FunctionEmitter, LLVMObject, Value
from modelcheck.explicit.codegen.lowering import expressions
from modelcheck.explicit.codegen.lowering.context import LoweringContext
from modelcheck.ir.module import Module


@dataclass(frozen=True, eq=False)
class CompilationUnit:
    """A spec, how its states are laid out, and the module that its functions are written into.

    `is_thorough` as in `writer.Writer`.  The `prefix` of its functions tells those of an abstract
    spec from others.
    """

    spec: Module
    layout: Layout
    module: LLVMObject
    is_thorough: bool
    prefix: str = ""

    def begin(
        self, function: LLVMObject, left: int, disabled: int, choices: Value = None
    ) -> tuple[LoweringContext, Block]:
        """Give what writes a function, and the block of its body, which follows the entry.

        It gives `left` where it leaves a state to the reference engine, and `disabled` where a
        guard is false.
        """
        entry = function.block("entry")
        start = function.block("start")
        slow = function.block("slow")
        off = function.block("disabled")
        result = function.signature.result
        llvm.IRBuilder(slow).ret(llvm.Constant(result, left))
        llvm.IRBuilder(off).ret(llvm.Constant(result, disabled))
        emitter = FunctionEmitter(llvm.IRBuilder(start), entry, slow, off)
        return LoweringContext(emitter, expressions.emit_expr, choices, self.is_thorough), start


def finalise_function(emitter: FunctionEmitter, start: Block) -> None:
    """Join the entry, which has the variables, to the body, and end unreached blocks."""
    function = emitter.builder.function
    llvm.IRBuilder(emitter.entry).branch(start)
    for block in function.blocks:
        if not block.is_terminated:
            llvm.IRBuilder(block).unreachable()
