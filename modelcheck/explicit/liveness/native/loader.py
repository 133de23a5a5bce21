"""Link the liveness kernel and wrap its entry points as ctypes functions."""

from __future__ import annotations

import ctypes
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.codegen.llvm.binding import LLVMObject, binding
from modelcheck.explicit.jit.compiler import load_objects
from modelcheck.explicit.liveness.native.emptiness import Functions

if TYPE_CHECKING:
    from collections.abc import Iterable

_ARGUMENTS: Final = {
    "link": 4,
    "label": 4,
    "survey": 4,
    "enter": 4,
    "roam": 2,
    "predecessor": 3,
    "approach": 4,
    "begin": 1,
    "end": 3,
    "split": 5,
    "weigh": 4,
    "strike": 5,
    "possible": 3,
    "taken": 3,
}


def load_functions(objects: Iterable[bytes], spec: LLVMObject) -> Functions:
    """Give the functions of object codes, which call `expand` of the engine `spec`.

    Calls release the lock of the interpreter.  Requires: `spec` lives as long as they do.
    """
    binding.add_symbol("expand", spec.get_function_address("expand"))
    engine = load_objects(objects)

    def function(name: str) -> LLVMObject:
        kind = ctypes.CFUNCTYPE(ctypes.c_uint64, *[ctypes.c_uint64] * _ARGUMENTS[name])
        return kind(engine.get_function_address(name))

    return Functions(engine=engine, **{name: function(name) for name in _ARGUMENTS})
