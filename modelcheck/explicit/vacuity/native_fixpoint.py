"""Greatest fixpoint in native code: drop deadlock candidates that can leave the set.

Each state is looked at from the last one back, as what it leads to was mostly found later; this is
done again until nothing changes.
"""

from __future__ import annotations

import ctypes
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.search_context import ACTION, MAX_TRACKED_ACTIONS, SearchField
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.binding import binding
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, declare, define
from modelcheck.explicit.jit.compiler import OptLevel, compile_module, load_objects
from modelcheck.explicit.kernel.hash_table import NOT_FOUND, define_find
from modelcheck.explicit.kernel.state_vector import hash_state, states_differ

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec as SpecCode
    from modelcheck.explicit.search.interface import SearchResult

_MAX_SUCCESSORS: Final = 1 << 12
"""The most steps that a state at rest may have."""
_BATCH_SIZE: Final = 1 << 18
"""How many states are looked at in a call."""


def prune_to_fixpoint(found: SearchResult, code: SpecCode, final: int) -> None:
    """Leave only those states noted that are at rest; `final` are the bits of `judge` for ends."""
    _engine, clear = _compile_pruner(code)  # the engine owns the function
    words = code.layout.words
    out, actions = (
        (ctypes.c_uint64 * (words * _MAX_SUCCESSORS))(),
        (ctypes.c_uint16 * _MAX_SUCCESSORS)(),
    )
    given = found.arrays.context_address, ctypes.addressof(out), ctypes.addressof(actions), final
    pieces = range(0, found.arrays.stored, _BATCH_SIZE)
    while sum(
        clear(*given, begin, min(begin + _BATCH_SIZE, found.arrays.stored))
        for begin in reversed(pieces)
    ):
        pass


def _compile_pruner(
    code: SpecCode,
) -> tuple[LLVMObject, Callable[[int, int, int, int, int, int], int]]:
    """Give an engine with the function `clear`, which tells how many states it took away."""
    spec = code.kernel.engine
    has_orbits = code.kernel.canonical is not None
    for name in ("expand", "judge", *(["canonical"] if has_orbits else [])):
        binding.add_symbol(name, spec.get_function_address(name))
    module = llvm.Module("settling")
    declare(module, "expand", (64, 64, ACTION, 0))
    declare(module, "judge", (64,))
    if has_orbits:
        declare(module, "canonical", (64,))
    define_find(module, code.layout.words, code.kernel.indexes)
    _define_prune(module, code.layout.words, has_orbits=has_orbits)
    engine = load_objects([compile_module(str(module), OptLevel.PLAIN)])
    kind = ctypes.CFUNCTYPE(ctypes.c_uint64, *[ctypes.c_uint64] * 6)
    return engine, kind(engine.get_function_address("clear"))


def _define_prune(module: LLVMObject, words: int, *, has_orbits: bool) -> None:
    """Add `clear(places, out, actions, final, from, until)`."""

    def write(
        code: FunctionBuilder,
        places: Array,
        out: Array,
        actions: Array,
        final: U64,
        start: U64,
        until: U64,
    ) -> None:
        store, resting = places.array(SearchField.STORE), places.array(SearchField.RESTING, 8)
        table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
        always = places[SearchField.ALWAYS]
        where = code.scratch(1)
        at, cleared = code.variable(until), code.variable(0)

        def leaves(here: Array, position: U64) -> None:
            """Set `gone` where a step is another one, or leads to a state that is not at rest."""
            after = out.from_(position * words)
            action = actions[position]
            bit = code.either(
                action < MAX_TRACKED_ACTIONS,
                code.number(1) << (action & MAX_TRACKED_ACTIONS - 1),
                0,
            )
            is_back = states_differ(code, words, after, here).equals(0) & final.differs(0)
            with code.when(((always & bit).differs(0) | is_back).number().equals(0)):
                gone.set(1)
            if has_orbits:
                code.call("canonical", after)
            target = code.call(
                "kernel.find", table, buckets, store, hash_state(code, words, after), after, where
            )
            with code.when(target.equals(NOT_FOUND)):
                gone.set(1)
            with code.when(target.differs(NOT_FOUND)), code.when(resting[target].equals(0)):
                gone.set(1)

        gone = code.variable(0)
        with code.loop() as states:
            states.leave_if(at.get() <= start)
            at.set(at.get() - 1)
            with code.when(resting[at.get()].differs(0)):
                here = store.from_(at.get() * words)
                found = code.call("expand", here, out, actions, code.number(_MAX_SUCCESSORS))
                # Without steps it is not at rest, nor where the class has to be asked.
                gone.set(((found - 1) >= _MAX_SUCCESSORS).number())
                position = code.variable(0)
                with code.loop() as steps:
                    steps.leave_if((position.get() >= found) | gone.get().differs(0))
                    leaves(here, position.get())
                    position.set(position.get() + 1)
                with code.when(gone.get().equals(0)):
                    is_final = (code.call("judge", here) & final).differs(0)
                    gone.set(is_final.number())
                with code.when(gone.get().differs(0)):
                    resting[at.get()] = 0
                    cleared.set(cleared.get() + 1)
        code.give(cleared.get())

    define(module, "clear", (64, 64, ACTION, 0, 0, 0), write, is_public=True)
