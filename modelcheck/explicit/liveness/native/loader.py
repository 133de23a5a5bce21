"""Link the liveness kernel and wrap its entry points as ctypes functions."""

from __future__ import annotations

import ctypes
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.codegen.llvm.binding import LLVMObject, binding
from modelcheck.explicit.jit.compiler import load_objects
from modelcheck.explicit.liveness.native.emptiness import LivenessKernel

if TYPE_CHECKING:
    from collections.abc import Iterable

_ENTRY_POINTS: Final = {
    "build_edges": ("link", 4),
    "label": ("label", 4),
    "summarise_labels": ("survey", 4),
    "add_node": ("enter", 4),
    "product_bfs": ("roam", 2),
    "predecessor": ("predecessor", 3),
    "count_stem_faults": ("approach", 4),
    "reset_sccs": ("begin", 1),
    "find_terminal_node": ("end", 3),
    "tarjan": ("split", 5),
    "classify_sccs": ("weigh", 4),
    "remove_enabled_nodes": ("strike", 5),
    "enabled": ("possible", 3),
    "taken": ("taken", 3),
}
"""The LLVM symbol and the number of arguments of each entry point."""


def load_liveness_kernel(objects: Iterable[bytes], spec: LLVMObject) -> LivenessKernel:
    """Link the objects against `expand` of the engine `spec`.

    Calls release the GIL. Requires: `spec` outlives the result.
    """
    binding.add_symbol("expand", spec.get_function_address("expand"))
    engine = load_objects(objects)

    def function(name: str) -> LLVMObject:
        symbol, arity = _ENTRY_POINTS[name]
        function_type = ctypes.CFUNCTYPE(ctypes.c_uint64, *[ctypes.c_uint64] * arity)
        return function_type(engine.get_function_address(symbol))

    return LivenessKernel(engine=engine, **{name: function(name) for name in _ENTRY_POINTS})
