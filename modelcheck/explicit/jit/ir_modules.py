"""Produce the textual LLVM IR of the kernel, action and claim modules."""

from __future__ import annotations

from modelcheck.explicit.abi.layout import layout_of
from modelcheck.explicit.codegen.entry_points import compile_actions, compile_claims
from modelcheck.explicit.kernel.config import KernelConfig
from modelcheck.explicit.kernel.entry_points import kernel_module
from modelcheck.explicit.symmetry.canonical import emit_canonical
from modelcheck.explicit.symmetry.permutations import SymmetryGroup
from modelcheck.ir.module import Module


def kernel_ir(shape: KernelConfig) -> str:
    """Give the functions of the search itself."""
    return str(kernel_module(shape))


def actions_ir(module: Module, group: SymmetryGroup) -> str:
    """Give the functions that make the steps of a spec, one state per orbit of `group`.

    Raises: `Unsupported` when the spec cannot be compiled.
    """
    compiled = compile_actions(module, is_thorough=group.order > 1)
    if group.order > 1:
        emit_canonical(compiled, layout_of(module), group)
    return str(compiled)


def claims_ir(module: Module, group: SymmetryGroup) -> str:
    """Give the functions that judge states and steps, as `actions_ir` does."""
    return str(compile_claims(module, is_thorough=group.order > 1))
