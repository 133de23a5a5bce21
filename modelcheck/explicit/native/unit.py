"""The machine code of one spec in the making: what all its functions are written with."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.explicit.native import expressions, llvm
from modelcheck.explicit.native.emitter import Block, Emitter, Native, Value
from modelcheck.explicit.native.layout import Layout
from modelcheck.explicit.native.writer import Writer
from modelcheck.ir.module import Module


@dataclass(frozen=True, eq=False)
class Unit:
    """A spec, how its states are laid out, and the module that its functions are written into.

    `is_thorough` as in `writer.Writer`.  The `prefix` of its functions tells those of an abstract
    spec from others.
    """

    spec: Module
    layout: Layout
    module: Native
    is_thorough: bool
    prefix: str = ""

    def begin(
        self, function: Native, left: int, disabled: int, choices: Value = None
    ) -> tuple[Writer, Block]:
        """Give what writes a function, and the block of its body, which follows the entry.

        It gives `left` where it leaves a state to the reference engine, and `disabled` where a
        guard is false.
        """
        entry = function.block("entry")
        start = function.block("start")
        slow = function.block("slow")
        off = function.block("disabled")
        result = function.signature.result
        llvm.Builder(slow).ret(llvm.Constant(result, left))
        llvm.Builder(off).ret(llvm.Constant(result, disabled))
        emitter = Emitter(llvm.Builder(start), entry, slow, off)
        return Writer(emitter, expressions.value, choices, self.is_thorough), start


def finish(emitter: Emitter, start: Block) -> None:
    """Join the entry, which has the variables, to the body, and end unreached blocks."""
    function = emitter.builder.function
    llvm.Builder(emitter.entry).branch(start)
    for block in function.blocks:
        if not block.is_terminated:
            llvm.Builder(block).unreachable()
