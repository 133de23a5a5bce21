"""Backward sweep over BFS levels in native code: fewest faults on a shortest path.

Dynamic programming from the target's level back to level 0 labels each stored state with the fewest
faults on a shortest path to the target.  Successors are looked up by their canonical form, so the
labels can guide a concrete trace under symmetry reduction.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Sequence
from enum import IntEnum, auto
from functools import partial
from typing import Final, TypeAlias

from modelcheck.engines import shortest_trace
from modelcheck.engines.model import StepError
from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.kernel_structs import (
    ACTION_ID_BITS,
    DEADLOCK,
    RAISED,
    SearchField,
)
from modelcheck.engines.native.jit.compiler import load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec, compile_cached
from modelcheck.engines.native.kernel.hash_table import Finder, define_find, hash_state, is_included
from modelcheck.engines.native.llvm.binding import binding
from modelcheck.engines.native.llvm.dsl import (
    U64,
    Array,
    FunctionBuilder,
    Loop,
    declare_function,
    define_function,
    has_function,
)
from modelcheck.engines.native.llvm.emitter import LLVMObject
from modelcheck.engines.native.search.initial_states import InitialStates, iter_packed_states
from modelcheck.engines.native.search.interface import SearchResult
from modelcheck.engines.native.search.memory import Region
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.native.search.state_store import U64Array
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.transition_system import StepTarget
from modelcheck.host.cache import Cache
from modelcheck.limits import AdviceBudget
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject

_MAX_SUCCESSORS: Final = 1 << 14
"""A state with more successors is expanded by the Python engine."""
_BATCH_SIZE: Final = 1 << 10
"""The number of states in one uninterruptible native call."""
_MAX_I64: Final = (1 << 63) - 1
"""Larger values are negative, which is how `expand` bails out."""
_FAULT_BITS: Final = 32
"""The width of a fault count."""

_FILTER_WORDS: Final = 1 << 14

_LOOKUP_STEPS: Final = 3
"""Packing a transition's target and looking it up costs as much as this many steps in CPython."""

USUAL_STATE_WORDS: Final = 5
"""A sweep over larger states is slower in proportion."""

_OPTIMISED_STEPS: Final = 1 << 17
"""After a search with fewer steps, optimising the sweeps takes longer than it saves."""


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
    FILTER = auto()
    """A Bloom filter of the labelled states, with one hash.  It saves most table lookups."""


_Sweep: TypeAlias = Callable[[int, int, int, int], int]
"""Labels a range of state ids; returns its end, or the first id on which it bails out."""


@frozen(eq=False)
class SweepFunctions:
    """The compiled sweeps, which take addresses and state ids."""

    label_deadlocks: _Sweep
    """Labels the non-final states without successors."""
    label_last_steps: _Sweep
    """Labels the states with a step that hits the target."""
    label_level: _Sweep
    """Labels the states with a step to a labelled state of the next level."""
    find_state_id: Callable[[int, int], int]
    """Returns the id of a packed state's canonical form."""


class NativePathOracle:
    """The `PathOracle` over the states of a native search."""

    def __init__(
        self,
        functions: SweepFunctions,
        search: SearchResult,
        fallback: PythonFallback,
        successors: shortest_trace.SuccessorFunction,
        initial: InitialStates,
        target: shortest_trace.TraceTarget,
        budget: AdviceBudget,
    ) -> None:
        """Sweep backward from `target`.

        Requires: all levels before it are expanded, and the transition system's context is active.
        """
        self._functions, self._search, self._target = functions, search, target
        self._initial, self._successors, self._budget = initial, successors, budget
        self._fallback, self._system = fallback, fallback.system
        is_fault = bytes(action.fault for action in self._system.program.module.actions)
        arrays = search.arrays
        self._level = arrays.level
        self._context = U64Array(len(_SweepField))
        sizes = {
            _SweepField.FAULTS: arrays.stored_count * _FAULT_BITS // 8,
            _SweepField.FILTER: _FILTER_WORDS * 8,
            _SweepField.IS_FAULT: len(is_fault),
            _SweepField.OUT: _MAX_SUCCESSORS * arrays.words * 8,
            _SweepField.ACTIONS: _MAX_SUCCESSORS * ACTION_ID_BITS // 8,
        }
        self._regions = {field: Region(max(1, size)) for field, size in sizes.items()}
        for field, region in self._regions.items():
            self._context[field] = region.address
        self._faults = (ctypes.c_uint32 * arrays.stored_count).from_address(
            self._context[_SweepField.FAULTS]
        )
        ctypes.memmove(self._context[_SweepField.IS_FAULT], is_fault, len(is_fault))
        self._sweep_backward()

    def _sweep_backward(self) -> None:
        target, functions, bits = self._target, self._functions, self._fallback.bits
        state_bits = {state.name: 1 << bit for bit, state in enumerate(bits.states)}
        self._context[_SweepField.BITS] = (state_bits | {"deadlock": 1 << DEADLOCK}).get(
            target.key[1], 0
        )
        step_bits = {step.name: 1 << bit for bit, step in enumerate(bits.steps)}
        self._context[_SweepField.STEP_BITS] = step_bits.get(target.key[1], 0)
        depth = target.depth
        if target.is_terminal:
            self._sweep_level(functions.label_deadlocks, depth, partial(self._faults_if_hit, None))
        elif depth > 0:
            depth -= 1
            self._sweep_level(
                functions.label_last_steps, depth, partial(self._fewest_faults_from, depth + 1)
            )
        for level in reversed(range(depth)):
            following = self._level(level + 1)
            self._context[_SweepField.BEGIN] = following.start
            self._context[_SweepField.END] = following.stop
            self._sweep_level(
                functions.label_level, level, partial(self._fewest_faults_from, level + 1)
            )

    def _sweep_level(
        self, function: _Sweep, level: int, slow_path: Callable[[InternedState], int | None]
    ) -> None:
        """Label the states of a level, calling `slow_path` where compiled code bails out."""
        state_id, end = self._level(level).start, self._level(level).stop
        contexts = self._search.arrays.context_address, self._context.address
        while state_id < end:
            until = min(state_id + _BATCH_SIZE, end)
            state_id = function(*contexts, state_id, until)
            if state_id < until:
                faults = slow_path(self._fallback.to_interned(self._search.state(state_id)))
                self._faults[state_id] = 0 if faults is None else faults + 1
                if faults is not None:  # only compiled code can hash it, so let every state pass
                    ctypes.memset(self._context[_SweepField.FILTER], 0xFF, _FILTER_WORDS * 8)
                state_id += 1

    def _faults_if_hit(self, before: InternedState | None, after: StepTarget) -> int | None:
        return None if self._target.hit_on_step(before, after) is None else 0

    def _fewest_faults_from(self, depth: int, state: InternedState) -> int | None:
        is_fault = self._system.is_fault
        steps = self.next_steps(depth, state)
        return min((step.faults_ahead + is_fault(step.transition) for step in steps), default=None)

    def next_steps(self, depth: int, state: PyObject) -> Sequence[shortest_trace.NextStep]:
        if depth == 0:
            return self._best_initial_steps()
        is_last = depth == self._target.depth and not self._target.is_terminal
        faults_after = partial(
            self._faults_if_hit if is_last else partial(self._faults_after_step, depth), state
        )
        transitions = self._successors(state)
        self._budget.count_python_steps(_LOOKUP_STEPS * len(transitions))
        return shortest_trace.steps_on_shortest_paths(transitions, faults_after)

    def _best_initial_steps(self) -> Sequence[shortest_trace.NextStep]:
        """Return up to `BEAM_WIDTH` of the initial states with the fewest faults ahead."""
        fewest = 0
        candidates: dict[bytes, int] = {}
        size = self._search.arrays.words * 8
        for index, packed in enumerate(iter_packed_states(self._initial, size)):
            faults = self._lookup_faults(0, packed)
            if faults is None:
                continue
            if faults < fewest or not candidates:
                fewest = faults
                candidates = {}
            if faults == fewest and len(candidates) < shortest_trace.BEAM_WIDTH:
                candidates.setdefault(packed, index)
        indexes = list(candidates.values())
        pairs = zip(indexes, self._initial.transitions_at(indexes), strict=True)
        return [
            shortest_trace.NextStep(index, transition, transition.target, fewest)
            for index, transition in pairs
        ]

    def _faults_after_step(
        self, depth: int, before: InternedState, state: StepTarget
    ) -> int | None:
        """Return the fewest faults ahead of a step's target, if it is on a shortest path."""
        if isinstance(state, StepError):
            return None
        size = self._search.arrays.words * 8
        return self._lookup_faults(
            depth, self._fallback.pack_successor(before, state).to_bytes(size, "little")
        )

    def _lookup_faults(self, depth: int, packed: bytes) -> int | None:
        buffer = ctypes.create_string_buffer(packed, len(packed))
        state_id = self._functions.find_state_id(
            self._search.arrays.context_address, ctypes.addressof(buffer)
        )
        if state_id not in self._level(depth):
            return None
        return self._faults[state_id] - 1 if self._faults[state_id] else None


def compile_sweep_functions(
    code: CompiledSpec, search: SearchResult, cache: Cache
) -> SweepFunctions:
    """Compile the sweeps against the spec's functions in the last kernel of `search`.

    Requires: `search` outlives the result.
    """
    spec_engine = search.kernels[-1].engine
    has_orbits, has_steps = code.kernel.canonical is not None, bool(code.bits.steps)
    imports = {
        "expand": (64, 64, ACTION_ID_BITS, 0),
        "judge": (64,),
        **({"judge_step": (64, 64)} if has_steps else {}),
        **({"canonical": (64,)} if has_orbits else {}),
    }
    module = llvm.Module("backward_sweep")
    for name, arguments in imports.items():
        binding.add_symbol(name, spec_engine.get_function_address(name))
        declare_function(module, name, arguments)
    words, id_format = code.layout.words, code.kernel.id_format
    define_find(module, words, id_format)
    _define_find_state_id(module, words, has_orbits=has_orbits)
    _define_deadlock_sweep(module, words)
    _define_level_sweep(module, words)
    _define_last_step_sweep(module, words, has_steps=has_steps)
    opt_level = OptLevel.NONE if search.generated < _OPTIMISED_STEPS else OptLevel.LIGHT
    engine = load_objects([compile_cached(str(module), opt_level, cache)])
    load = partial(load_function, engine, is_signed=False)
    deadlocks, last_steps, level = (load(name, 4) for name in ("ends", "last", "near"))
    return SweepFunctions(deadlocks, last_steps, level, load("number", 2))


def _define_find_state_id(module: LLVMObject, words: int, *, has_orbits: bool) -> None:
    """Emit `number(search, state)`: the id of the state's canonical form, or `NOT_FOUND`."""

    def emit(code: FunctionBuilder, search: Array, state: Array) -> None:
        if has_orbits:
            code.call("canonical", state)
        code.ret(Finder(code, words, search).find(state))

    define_function(module, "number", (64, 64), emit, is_public=True)


def _define_sweep(
    module: LLVMObject,
    name: str,
    words: int,
    emit_body: Callable[[FunctionBuilder, Loop, Array, Array, U64, Array, U64], None],
) -> None:
    """Emit `name(search, sweep, start, until)`, which expands the included states of a range.

    `emit_body` emits the work for one state.  It receives the loop, which it leaves to bail out,
    both contexts, the state's id, the state, and its number of successors.
    """

    def emit(code: FunctionBuilder, search: Array, sweep: Array, start: U64, until: U64) -> None:
        store = search.load_array(SearchField.STORE)
        out = sweep.load_array(_SweepField.OUT)
        actions = sweep.load_array(_SweepField.ACTIONS, ACTION_ID_BITS)
        cursor = code.variable(start)
        with code.loop() as loop:
            state = cursor.get()
            loop.break_if(state >= until)
            with code.when(is_included(search, state)):
                source = store.offset(state * words)
                count = code.call("expand", source, out, actions, code.u64(_MAX_SUCCESSORS))
                loop.break_if(count > _MAX_I64)
                emit_body(code, loop, search, sweep, state, source, count)
                with code.when(sweep.load_array(_SweepField.FAULTS, _FAULT_BITS)[state].differs(0)):
                    word, bit = _filter_position(sweep, hash_state(code, words, source))
                    word[0] = word[0] | bit
            cursor.set(state + 1)
        code.ret(cursor.get())

    define_function(module, name, (64, 64, 0, 0), emit, is_public=True)


def _filter_position(sweep: Array, hash_: U64) -> tuple[Array, U64]:
    """Emit the word of the Bloom filter for a hash, and the mask of its bit."""
    word = sweep.load_array(_SweepField.FILTER).offset(hash_.high_product(_FILTER_WORDS))
    return word, hash_.code.u64(1) << (hash_ & 63)


def _define_deadlock_sweep(module: LLVMObject, words: int) -> None:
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
            loop.break_if((claim_bits >> RAISED).differs(0))
            targets_deadlock = (sweep[_SweepField.BITS] >> DEADLOCK).differs(0)
            with code.when(
                (claim_bits & search[SearchField.FINAL_MASK]).equals(0) & targets_deadlock
            ):
                sweep.load_array(_SweepField.FAULTS, _FAULT_BITS)[state] = 1

    _define_sweep(module, "ends", words, emit_body)


def _define_level_sweep(module: LLVMObject, words: int) -> None:
    def emit_body(
        code: FunctionBuilder,
        _: Loop,
        search: Array,
        sweep: Array,
        state: U64,
        __: Array,
        count: U64,
    ) -> None:
        faults = sweep.load_array(_SweepField.FAULTS, _FAULT_BITS)
        out = sweep.load_array(_SweepField.OUT)
        finder = Finder(code, words, search)
        begin, end = sweep[_SweepField.BEGIN], sweep[_SweepField.END]
        with code.for_range(0, count) as step:
            after = out.offset(step * words)
            if has_function(module, "canonical"):
                code.call("canonical", after)
            hash_ = hash_state(code, words, after)
            word, bit = _filter_position(sweep, hash_)
            with code.when((word[0] & bit).differs(0)):
                target = finder.find(after, hash_)
                with code.when((target >= begin) & (target < end)):
                    remaining = faults[target]
                    with code.when(remaining.differs(0)):
                        _emit_relaxation(code, sweep, state, step, remaining)

    _define_sweep(module, "near", words, emit_body)


def _define_last_step_sweep(module: LLVMObject, words: int, *, has_steps: bool) -> None:
    def emit_body(
        code: FunctionBuilder,
        loop: Loop,
        _: Array,
        sweep: Array,
        state: U64,
        source: Array,
        count: U64,
    ) -> None:
        with code.for_range(0, count) as step:
            after = sweep.load_array(_SweepField.OUT).offset(step * words)
            state_bits = code.call("judge", after)
            step_bits = code.call("judge_step", source, after) if has_steps else code.u64(0)
            loop.break_if(((state_bits | step_bits) >> RAISED).differs(0))
            hit_bits = (state_bits & sweep[_SweepField.BITS]) | (
                step_bits & sweep[_SweepField.STEP_BITS]
            )
            with code.when(hit_bits.differs(0)):
                _emit_relaxation(code, sweep, state, step, code.u64(1))

    _define_sweep(module, "last", words, emit_body)


def _emit_relaxation(
    code: FunctionBuilder, sweep: Array, state: U64, step: U64, remaining: U64
) -> None:
    """Lower the state's label to `remaining` plus the step's own fault, if that is less."""
    faults = sweep.load_array(_SweepField.FAULTS, _FAULT_BITS)
    actions = sweep.load_array(_SweepField.ACTIONS, ACTION_ID_BITS)
    candidate = remaining + sweep.load_array(_SweepField.IS_FAULT, 8)[actions[step]]
    current = faults[state]
    with code.when(current.equals(0) | (candidate < current)):
        faults[state] = candidate
