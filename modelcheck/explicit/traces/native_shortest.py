"""Backward sweep over BFS levels in native code: fewest faults on a shortest path.

Dynamic programming from the target's level back to level 0 labels each stored state with the fewest
faults on a shortest path to the target.  Successors are looked up by their canonical form, so the
labels can guide a concrete trace under symmetry reduction.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import IntEnum, auto
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.explicit.abi.search_context import ACTION, DEADLOCK, RAISED, SearchField
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.binding import binding
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    FunctionBuilder,
    Loop,
    declare,
    define,
)
from modelcheck.explicit.jit.compiler import OptLevel, load_objects
from modelcheck.explicit.jit.tiered_compilation import object_code
from modelcheck.explicit.kernel.hash_table import define_find
from modelcheck.explicit.kernel.state_vector import hash_state
from modelcheck.explicit.model import StepError
from modelcheck.explicit.search.initial_states import each_state
from modelcheck.explicit.store.memory import Region
from modelcheck.explicit.store.worker_buffers import U64Array
from modelcheck.explicit.traces.shortest import BEAM_WIDTH, NextStep, Target, steps_on

if TYPE_CHECKING:
    from modelcheck.explicit.abi.state_ids import StateIdFormat
    from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import Outcome
    from modelcheck.explicit.cpython.value_conversion import PyObject
    from modelcheck.explicit.jit.cache import Cache
    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec as SpecCode
    from modelcheck.explicit.search.fallback import ReferenceFallback
    from modelcheck.explicit.search.initial_states import InitialStates
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.explicit.traces.shortest import StepsOf

_MAX_SUCCESSORS: Final = 1 << 14
"""A state with more successors is expanded by the Python engine."""
_BATCH_SIZE: Final = 1 << 14
"""The number of states in one uninterruptible native call."""
_LARGEST: Final = (1 << 63) - 1
"""Larger values are negative, which is how `expand` bails out."""
_FAULTS: Final = 32
"""The width of a fault count."""


class _SweepField(IntEnum):
    """The fields of the sweep's context."""

    FAULTS = 0
    """Per state: 1 + the fewest faults on a shortest path to the target; 0 if there is none."""
    IS_FAULT = auto()
    """Per action: whether it is a fault."""
    OUT = auto()
    """Buffers for the successors of a state and, next, their actions."""
    ACTIONS = auto()
    BITS = auto()
    """The target's state bit or `DEADLOCK`, and, next, its step bit."""
    STEP_BITS = auto()
    BEGIN = auto()
    """The range of ids of the next level."""
    END = auto()


_PLACES: Final = 9

_Sweep: TypeAlias = Callable[[int, int, int, int], int]
"""Labels a range of state ids; returns its end, or the first id on which it bails out."""


@dataclass(frozen=True, eq=False)
class SweepFunctions:
    """The compiled sweeps, which take addresses and state ids."""

    engine: LLVMObject  # # owns the code; llvmlite is untyped
    ends: _Sweep
    """Labels the non-final states without successors."""
    last: _Sweep
    """Labels the states with a step that hits the target."""
    near: _Sweep
    """Labels the states with a step to a labelled state of the next level."""
    number: Callable[[int, int], int]
    """Returns the id of a packed state's canonical form."""


class NativePathOracle:
    """The `PathOracle` over the states of a native search."""

    def __init__(
        self,
        functions: SweepFunctions,
        search: SearchResult,
        fallback: ReferenceFallback,
        successors: StepsOf,
        initial: InitialStates,
        target: Target,
    ) -> None:
        """Sweep backward from `target`.

        Requires: all levels before it are expanded, and the transition system's context is active.
        """
        self._functions, self._search, self._target = functions, search, target
        self._initial, self._successors = initial, successors
        self._fallback, self._system = fallback, fallback.machine
        is_fault = bytes(each.fault for each in self._system.program.module.actions)
        arrays = search.arrays
        self._levels = [arrays.level(depth) for depth in range(len(arrays.level_starts))]
        self._context = U64Array(_PLACES)
        sizes = {
            _SweepField.FAULTS: arrays.stored * _FAULTS // 8,
            _SweepField.IS_FAULT: len(is_fault),
            _SweepField.OUT: _MAX_SUCCESSORS * arrays.words * 8,
            _SweepField.ACTIONS: _MAX_SUCCESSORS * ACTION // 8,
        }
        self._regions = {field: Region(max(1, size)) for field, size in sizes.items()}
        for field, region in self._regions.items():
            self._context[field] = region.address
        self._faults = (ctypes.c_uint32 * arrays.stored).from_address(
            self._context[_SweepField.FAULTS]
        )
        ctypes.memmove(self._context[_SweepField.IS_FAULT], is_fault, len(is_fault))
        self._look_back()

    def _look_back(self) -> None:
        target, functions, bits = self._target, self._functions, self._fallback.bits
        state_bits = {each.name: 1 << bit for bit, each in enumerate(bits.states)}
        self._context[_SweepField.BITS] = (state_bits | {"deadlock": 1 << DEADLOCK}).get(
            target.key[1], 0
        )
        step_bits = {each.name: 1 << bit for bit, each in enumerate(bits.steps)}
        self._context[_SweepField.STEP_BITS] = step_bits.get(target.key[1], 0)
        depth = target.depth
        if target.is_over:
            self._sweep(functions.ends, depth, partial(self._shown, None))
        elif depth > 0:
            depth -= 1
            self._sweep(functions.last, depth, partial(self._fewest, depth + 1))
        for level in reversed(range(depth)):
            following = self._levels[level + 1]
            self._context[_SweepField.BEGIN] = following.start
            self._context[_SweepField.END] = following.stop
            self._sweep(functions.near, level, partial(self._fewest, level + 1))

    def _sweep(
        self, function: _Sweep, level: int, slow_path: Callable[[InternedState], int | None]
    ) -> None:
        """Label the states of a level, calling `slow_path` where compiled code bails out."""
        state_id, end = self._levels[level].start, self._levels[level].stop
        contexts = self._search.arrays.context_address, self._context.address
        while state_id < end:
            until = min(state_id + _BATCH_SIZE, end)
            state_id = function(*contexts, state_id, until)
            if state_id < until:
                faults = slow_path(self._fallback.known(self._search.state(state_id)))
                self._faults[state_id] = 0 if faults is None else faults + 1
                state_id += 1

    def _shown(self, before: InternedState | None, after: Outcome) -> int | None:
        return None if self._target.shown(before, after) is None else 0

    def _fewest(self, depth: int, state: InternedState) -> int | None:
        is_fault = self._system.is_fault
        steps = self.next_steps(depth, state)
        return min((each.left + is_fault(each.taken) for each in steps), default=None)

    def next_steps(self, depth: int, state: PyObject) -> Sequence[NextStep]:
        """Return the steps that continue a shortest path."""
        if depth == 0:
            return self._starts()
        is_last = depth == self._target.depth and not self._target.is_over
        faults_after = partial(self._shown if is_last else partial(self._after, depth), state)
        return steps_on(self._successors(state), faults_after)

    def _starts(self) -> Sequence[NextStep]:
        """Return up to `BEAM_WIDTH` of the initial states with the fewest faults ahead."""
        fewest = 0
        candidates: dict[bytes, int] = {}
        size = self._search.arrays.words * 8
        for index, packed in enumerate(each_state(self._initial, size)):
            faults = self._known(0, packed)
            if faults is None:
                continue
            if faults < fewest or not candidates:
                fewest = faults
                candidates = {}
            if faults == fewest and len(candidates) < BEAM_WIDTH:
                candidates.setdefault(packed, index)
        id_format = list(candidates.values())
        pairs = zip(id_format, self._initial.taken(id_format), strict=True)
        return [NextStep(index, transition, transition[3], fewest) for index, transition in pairs]

    def _after(self, depth: int, before: InternedState, state: Outcome) -> int | None:
        """Return the fewest faults ahead of a step's target, if it is on a shortest path."""
        if isinstance(state, StepError):
            return None
        size = self._search.arrays.words * 8
        return self._known(depth, self._fallback.after(before, state).to_bytes(size, "little"))

    def _known(self, depth: int, packed: bytes) -> int | None:
        buffer = ctypes.create_string_buffer(packed, len(packed))
        state_id = self._functions.number(
            self._search.arrays.context_address, ctypes.addressof(buffer)
        )
        if state_id not in self._levels[depth]:
            return None
        return self._faults[state_id] - 1 if self._faults[state_id] else None


def functions_for(code: SpecCode, spec_engine: LLVMObject, cache: Cache) -> SweepFunctions:
    """Compile the sweeps against the spec's functions in `spec_engine`.

    Requires: `spec_engine` outlives the result.
    """
    has_orbits, has_steps = code.kernel.canonical is not None, bool(code.bits.steps)
    imports = {
        "expand": (64, 64, ACTION, 0),
        "judge": (64,),
        **({"judge_step": (64, 64)} if has_steps else {}),
        **({"canonical": (64,)} if has_orbits else {}),
    }
    module = llvm.Module("backward_sweep")
    for name, arguments in imports.items():
        binding.add_symbol(name, spec_engine.get_function_address(name))
        declare(module, name, arguments)
    words, id_format = code.layout.words, code.kernel.indexes
    define_find(module, words, id_format)
    _define_number(module, words, has_orbits=has_orbits)
    _define_ends(module, words, id_format)
    _define_near(module, words, id_format)
    _define_last(module, words, id_format, has_steps=has_steps)
    engine = load_objects([object_code(str(module), OptLevel.PLAIN, cache)])

    def load_function(name: str, arguments: int) -> Callable[..., int]:
        prototype = ctypes.CFUNCTYPE(ctypes.c_uint64, *[ctypes.c_uint64] * arguments)
        return prototype(engine.get_function_address(name))

    deadlocks, last_steps, level = (load_function(name, 4) for name in ("ends", "last", "near"))
    return SweepFunctions(engine, deadlocks, last_steps, level, load_function("number", 2))


def _define_number(module: LLVMObject, words: int, *, has_orbits: bool) -> None:
    """Emit `number(search, state)`: the id of the state's canonical form, or `NOWHERE`."""

    def emit(code: FunctionBuilder, search: Array, state: Array) -> None:
        if has_orbits:
            code.call("canonical", state)
        table, buckets = search.array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
        store, hash_ = search.array(SearchField.STORE), hash_state(code, words, state)
        code.give(code.call("kernel.find", table, buckets, store, hash_, state, code.scratch(1)))

    define(module, "number", (64, 64), emit, is_public=True)


def _define_sweep(
    module: LLVMObject,
    name: str,
    words: int,
    id_format: StateIdFormat,
    emit_body: Callable[[FunctionBuilder, Loop, Array, Array, U64, Array, U64], None],
) -> None:
    """Emit `name(search, sweep, start, until)`, which expands the included states of a range.

    `emit_body` emits the work for one state.  It receives the loop, which it leaves to bail out,
    both contexts, the state's id, the state, and its number of successors.
    """

    def emit(code: FunctionBuilder, search: Array, sweep: Array, start: U64, until: U64) -> None:
        store, parents = (
            search.array(SearchField.STORE),
            search.array(SearchField.PARENTS, id_format.bits),
        )
        out, actions = sweep.array(_SweepField.OUT), sweep.array(_SweepField.ACTIONS, ACTION)
        cursor = code.variable(start)
        with code.loop() as loop:
            state = cursor.get()
            loop.leave_if(state >= until)
            with code.when(parents[state] < id_format.outside):
                source = store.from_(state * words)
                count = code.call("expand", source, out, actions, code.number(_MAX_SUCCESSORS))
                loop.leave_if(count > _LARGEST)
                emit_body(code, loop, search, sweep, state, source, count)
            cursor.set(state + 1)
        code.give(cursor.get())

    define(module, name, (64, 64, 0, 0), emit, is_public=True)


def _define_ends(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    def emit_body(
        code: FunctionBuilder,
        loop: Loop,
        search: Array,
        sweep: Array,
        state: U64,
        source: Array,
        count: U64,
    ) -> None:
        with code.when(count.equals(0)):
            claim_bits = code.call("judge", source)
            loop.leave_if((claim_bits >> RAISED).differs(0))
            targets_deadlock = (sweep[_SweepField.BITS] >> DEADLOCK).differs(0)
            with code.when(
                (claim_bits & search[SearchField.FINAL_MASK]).equals(0) & targets_deadlock
            ):
                sweep.array(_SweepField.FAULTS, _FAULTS)[state] = 1

    _define_sweep(module, "ends", words, id_format, emit_body)


def _define_near(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    def emit_body(
        code: FunctionBuilder,
        _: Loop,
        search: Array,
        sweep: Array,
        state: U64,
        __: Array,
        count: U64,
    ) -> None:
        faults, out = sweep.array(_SweepField.FAULTS, _FAULTS), sweep.array(_SweepField.OUT)
        with code.span(0, count) as step:
            target_id = code.call("number", search, out.from_(step * words))
            with code.when(
                (target_id >= sweep[_SweepField.BEGIN]) & (target_id < sweep[_SweepField.END])
            ):
                remaining = faults[target_id]
                with code.when(remaining.differs(0)):
                    _relax(code, sweep, state, step, remaining)

    _define_sweep(module, "near", words, id_format, emit_body)


def _define_last(
    module: LLVMObject, words: int, id_format: StateIdFormat, *, has_steps: bool
) -> None:
    def emit_body(
        code: FunctionBuilder,
        loop: Loop,
        _: Array,
        sweep: Array,
        state: U64,
        source: Array,
        count: U64,
    ) -> None:
        with code.span(0, count) as step:
            after = sweep.array(_SweepField.OUT).from_(step * words)
            state_bits = code.call("judge", after)
            step_bits = code.call("judge_step", source, after) if has_steps else code.number(0)
            loop.leave_if(((state_bits | step_bits) >> RAISED).differs(0))
            hit_bits = (state_bits & sweep[_SweepField.BITS]) | (
                step_bits & sweep[_SweepField.STEP_BITS]
            )
            with code.when(hit_bits.differs(0)):
                _relax(code, sweep, state, step, code.number(1))

    _define_sweep(module, "last", words, id_format, emit_body)


def _relax(code: FunctionBuilder, sweep: Array, state: U64, step: U64, remaining: U64) -> None:
    """Lower the state's label to `remaining` plus the step's own fault, if that is less."""
    faults, actions = (
        sweep.array(_SweepField.FAULTS, _FAULTS),
        sweep.array(_SweepField.ACTIONS, ACTION),
    )
    candidate, current = (
        remaining + sweep.array(_SweepField.IS_FAULT, 8)[actions[step]],
        faults[state],
    )
    with code.when(current.equals(0) | (candidate < current)):
        faults[state] = candidate
