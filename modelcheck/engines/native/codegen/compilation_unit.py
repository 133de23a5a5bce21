"""A compilation unit: a spec, its layout, and the LLVM module that receives its functions."""

from __future__ import annotations

from collections.abc import Iterable

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.state_layout import Layout
from modelcheck.engines.native.codegen.lowering import expressions
from modelcheck.engines.native.codegen.lowering.context import LoweringContext
from modelcheck.engines.native.llvm.emitter import FunctionEmitter, LLVMObject
from modelcheck.ir.module import Module
from modelcheck.results.slowdown import Cause
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class CompilationUnit:
    """A spec, its state layout and the LLVM module that receives its functions.

    See `LoweringContext` for `is_thorough`. `prefix` keeps the symbols of an abstract spec apart
    from those of the spec that refines it. See `FunctionEmitter` for `sites`.
    """

    spec: Module
    layout: Layout
    module: LLVMObject
    is_thorough: bool
    prefix: str = ""
    sites: list[Cause] | None = None
    probes_branches: bool = False
    """Whether the functions of actions return the branches that they take; see `abi.branches`."""

    def begin_function(
        self,
        name: str,
        result: llvm.Type,
        arguments: Iterable[llvm.Type],
        bailout_status: int,
        disabled_status: int | None = None,
        *,
        names: tuple[str, ...] = (),
        is_internal: bool = False,
        noalias: bool = False,
    ) -> LoweringContext:
        """Add a function with its standard blocks, and return the context for its body.

        The function returns `bailout_status` when it hands the state to the Python engine, and
        `disabled_status`, by default the same, when a guard is false.
        """
        signature = llvm.FunctionType(result, tuple(arguments))
        function = llvm.Function(
            self.module, signature, name, names=names, is_internal=is_internal, noalias=noalias
        )
        entry, start, bailout_block, disabled_block = map(
            function.append_block, ("entry", "start", "slow", "disabled")
        )
        disabled_status = bailout_status if disabled_status is None else disabled_status
        llvm.IRBuilder(bailout_block).ret(llvm.Constant(result, bailout_status))
        llvm.IRBuilder(disabled_block).ret(llvm.Constant(result, disabled_status))
        emitter = FunctionEmitter(llvm.IRBuilder(start), entry, bailout_block, disabled_block)
        emitter.sites = self.sites
        if self.sites is not None and self.layout.slots:  # code without a line copies the state
            emitter.span = max(self.layout.slots, key=lambda slot: slot.width).field.span
        return LoweringContext(emitter, expressions.emit_expr, is_thorough=self.is_thorough)
