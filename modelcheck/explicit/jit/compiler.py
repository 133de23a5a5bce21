"""Optimise LLVM IR, compile it to object code and load it as ctypes functions.

Calls release the lock of the interpreter, so threads may run them side by side.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import Enum
from typing import Final, assert_never

from modelcheck.explicit.abi.search_context import YIELD_SYMBOL
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.binding import LLVMObject, binding

_EMPTY: Final = ""

Call = Callable[[int, int], int]
"""A function of the kernel over two addresses."""


@dataclass(frozen=True, slots=True, eq=False)
class Kernel:
    """The kernel of one spec, ready to be called; see `kernel.build`."""

    words: int
    indexes: StateIdFormat
    explore: Call
    follow: Call
    admit: Call
    refill: Callable[[int, int, int], int]
    engine: LLVMObject  # of llvmlite, which has no types: it owns the code
    canonical: Callable[[int], None] | None
    """Replaces the state at an address by the one that is stored for it; `None` where all are."""


class OptLevel(Enum):
    """How well to compile."""

    QUICK = "quick"
    """In a fifth of the time, for a third to a seventh of the speed."""
    PLAIN = "plain"
    """In half of the time, for all of the speed where there is little to optimise."""
    FULL = "full"

    @property
    def level(self) -> int:
        """LLVM's optimisation level."""
        match self:
            case OptLevel.FULL | OptLevel.PLAIN:
                return 2
            case OptLevel.QUICK:
                return 0
            case _:
                assert_never(self)


_INLINING: Final = ("always_inliner",)
_LIGHT_PASSES: Final = (*_INLINING, "sroa", "simplify_cfg")
"""The passes of `PLAIN`.  `QUICK` has none: code generation at level 0 makes nothing of them."""


def compile_module(text: str, care: OptLevel = OptLevel.FULL) -> bytes:
    """Give a module of LLVM IR as object code for this processor.

    Raises: `RuntimeError` if the module is malformed.
    """
    _initialise()
    parsed = binding.parse_assembly(text)
    parsed.verify()
    machine = _target_machine(care)
    tuning = binding.create_pipeline_tuning_options(speed_level=2)
    passes = binding.create_pass_builder(machine, tuning)
    match care:
        case OptLevel.QUICK:
            pass
        case OptLevel.PLAIN:
            _run_passes(_LIGHT_PASSES, parsed, passes)
        case OptLevel.FULL:
            _run_passes(_INLINING, parsed, passes)
            # Each function by itself, as LLVM would: what it does to a module besides takes as long
            # again, and saves nothing.
            simplifying = passes.getFunctionPassManager()
            for function in parsed.functions:
                if not function.is_declaration:
                    simplifying.run(function, passes)
        case _:
            assert_never(care)
    return bytes(machine.emit_object(parsed))


def _run_passes(names: Iterable[str], module: LLVMObject, passes: LLVMObject) -> None:
    """Run passes of LLVM over a module."""
    manager = binding.create_new_module_pass_manager()
    for name in names:
        getattr(manager, f"add_{name}_pass")()
    manager.run(module, passes)


def load_kernel(objects: Iterable[bytes], words: int, indexes: StateIdFormat) -> Kernel:
    """Give the functions of object codes that `compile_module` gave on a machine like this one.

    Requires: `words` and `indexes` are those of the kernel; the codes define what they call.
    """
    binding.add_symbol(YIELD_SYMBOL, _sched_yield_address())
    engine = load_objects(objects)
    two = ctypes.CFUNCTYPE(ctypes.c_int64, ctypes.c_void_p, ctypes.c_void_p)
    one = ctypes.CFUNCTYPE(None, ctypes.c_void_p)
    canonical = engine.get_function_address("canonical")
    three = ctypes.CFUNCTYPE(ctypes.c_int64, ctypes.c_void_p, ctypes.c_uint64, ctypes.c_uint64)
    return Kernel(
        words,
        indexes,
        two(engine.get_function_address("explore")),
        two(engine.get_function_address("follow")),
        two(engine.get_function_address("admit")),
        three(engine.get_function_address("refill")),
        engine,
        one(canonical) if canonical else None,
    )


def load_objects(objects: Iterable[bytes]) -> LLVMObject:
    """Give an engine of llvmlite with the functions of object codes, which define what they call.

    What they do not define has been given to LLVM as a symbol.
    """
    _initialise()
    machine = _target_machine(OptLevel.QUICK)  # it has nothing to compile
    engine: LLVMObject = binding.create_mcjit_compiler(binding.parse_assembly(_EMPTY), machine)
    for code in objects:
        engine.add_object_file(binding.ObjectFileRef.from_data(code))
    engine.finalize_object()
    return engine


def _sched_yield_address() -> int:
    """Give the address of the system's function that offers the processor to other threads.

    Where none is known it is that of a function that does nothing.
    """
    for library, name in ((None, "sched_yield"), ("kernel32", "SwitchToThread")):
        try:
            function = getattr(ctypes.CDLL(library), name)
        except (OSError, AttributeError, TypeError):  # of another system
            continue
        return _address(function)
    return _address(ctypes.pythonapi.Py_IsInitialized)


def _address(function: LLVMObject) -> int:
    return ctypes.cast(function, ctypes.c_void_p).value or 0


def _initialise() -> None:
    binding.initialize_native_target()
    binding.initialize_native_asmprinter()


def _target_machine(care: OptLevel) -> LLVMObject:
    return binding.Target.from_default_triple().create_target_machine(
        cpu=binding.get_host_cpu_name(),
        features=binding.get_host_cpu_features().flatten(),
        opt=care.level,
        codemodel="jitdefault",
        jit=True,
    )
