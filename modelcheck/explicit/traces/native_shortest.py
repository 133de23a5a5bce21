"""Backward sweep over BFS levels in native code: fewest faults on a shortest path.

From the states that were found last back to the first, each learns how few faults there are on a
shortest way on.  States are those that the search has stored, one per orbit if it has, and steps
lead to what is stored for a state: so a run of the class can be led along.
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
"""The most steps that a state may have here; the class is asked about those of others."""
_BATCH_SIZE: Final = 1 << 14
"""How many states are looked at in a call, which nothing interrupts."""
_LARGEST: Final = (1 << 63) - 1
"""More than this is below 0: what `expand` gives where a state is left to the class."""
_FAULTS: Final = 32
"""The bits of a number of faults."""


class _SweepField(IntEnum):
    """The places of what is looked at."""

    FAULTS = 0
    """For each state one more than the fewest faults on a shortest way on, 0 if there is none."""
    IS_FAULT = auto()
    """For each action whether it is one."""
    OUT = auto()
    """Room for the successors of a state, and for their actions."""
    ACTIONS = auto()
    BITS = auto()
    """What `judge` says of a target, or `DEADLOCK`; and what `judge_step` says."""
    STEP_BITS = auto()
    BEGIN = auto()
    """The states that the next step leads to."""
    END = auto()


_PLACES: Final = 9

_Sweep: TypeAlias = Callable[[int, int, int, int], int]
"""Looks at the states from one number up to another; gives the first that is left to the class."""


@dataclass(frozen=True, eq=False)
class SweepFunctions:
    """The compiled functions, over addresses and numbers."""

    engine: LLVMObject  # of llvmlite, which has no types: it owns the code
    ends: _Sweep
    """Looks for states without a step that are not final."""
    last: _Sweep
    """Looks for steps that show the target, or lead to a state that does."""
    near: _Sweep
    """Looks for steps to states from which there is a way on."""
    number: Callable[[int, int], int]
    """Gives the number of what is stored for a state."""


class NativePathOracle:
    """Knows the shortest ways to a target: see `Nearing`."""

    def __init__(
        self,
        functions: SweepFunctions,
        found: SearchResult,
        reference: ReferenceFallback,
        steps_of: StepsOf,
        initial: InitialStates,
        target: Target,
    ) -> None:
        """Look back from a target.

        Requires: all states of the levels before it were expanded; the machine's run is the
        current one.
        """
        self._functions, self._found, self._target = functions, found, target
        self._initial, self._steps_of = initial, steps_of
        self._reference, self._machine = reference, reference.machine
        is_fault = bytes(each.fault for each in self._machine.program.module.actions)
        arrays = found.arrays
        self._levels = [arrays.level(depth) for depth in range(len(arrays.level_starts))]
        self._near = U64Array(_PLACES)
        sizes = {
            _SweepField.FAULTS: arrays.stored * _FAULTS // 8,
            _SweepField.IS_FAULT: len(is_fault),
            _SweepField.OUT: _MAX_SUCCESSORS * arrays.words * 8,
            _SweepField.ACTIONS: _MAX_SUCCESSORS * ACTION // 8,
        }
        self._regions = {place: Region(max(1, size)) for place, size in sizes.items()}
        for place, region in self._regions.items():
            self._near[place] = region.address
        self._faults = (ctypes.c_uint32 * arrays.stored).from_address(
            self._near[_SweepField.FAULTS]
        )
        ctypes.memmove(self._near[_SweepField.IS_FAULT], is_fault, len(is_fault))
        self._look_back()

    def _look_back(self) -> None:
        target, functions, bits = self._target, self._functions, self._reference.bits
        numbers = {each.name: 1 << at for at, each in enumerate(bits.states)}
        self._near[_SweepField.BITS] = (numbers | {"deadlock": 1 << DEADLOCK}).get(target.key[1], 0)
        steps = {each.name: 1 << at for at, each in enumerate(bits.steps)}
        self._near[_SweepField.STEP_BITS] = steps.get(target.key[1], 0)
        depth = target.depth
        if target.is_over:
            self._sweep(functions.ends, depth, partial(self._shown, None))
        elif depth > 0:
            depth -= 1
            self._sweep(functions.last, depth, partial(self._fewest, depth + 1))
        for number in reversed(range(depth)):
            following = self._levels[number + 1]
            self._near[_SweepField.BEGIN] = following.start
            self._near[_SweepField.END] = following.stop
            self._sweep(functions.near, number, partial(self._fewest, number + 1))

    def _sweep(
        self, function: _Sweep, level: int, by_class: Callable[[InternedState], int | None]
    ) -> None:
        """Look at the states of a level; the class tells of those that are left to it."""
        at, end = self._levels[level].start, self._levels[level].stop
        places = self._found.arrays.context_address, self._near.address
        while at < end:
            until = min(at + _BATCH_SIZE, end)
            at = function(*places, at, until)
            if at < until:
                faults = by_class(self._reference.known(self._found.state(at)))
                self._faults[at] = 0 if faults is None else faults + 1
                at += 1

    def _shown(self, before: InternedState | None, after: Outcome) -> int | None:
        return None if self._target.shown(before, after) is None else 0

    def _fewest(self, number: int, state: InternedState) -> int | None:
        is_fault = self._machine.is_fault
        ways = self.on(number, state)
        return min((each.left + is_fault(each.taken) for each in ways), default=None)

    def on(self, number: int, at: PyObject) -> Sequence[NextStep]:
        """Give the steps that go on: see `Nearing`."""
        if number == 0:
            return self._starts()
        is_last = number == self._target.depth and not self._target.is_over
        left = partial(self._shown if is_last else partial(self._after, number), at)
        return steps_on(self._steps_of(at), left)

    def _starts(self) -> Sequence[NextStep]:
        """Give the initial states to begin in, with the fewest faults, up to so many."""
        fewest = 0
        places: dict[bytes, int] = {}
        size = self._found.arrays.words * 8
        for place, packed in enumerate(each_state(self._initial, size)):
            left = self._known(0, packed)
            if left is None:
                continue
            if left < fewest or not places:
                fewest = left
                places = {}
            if left == fewest and len(places) < BEAM_WIDTH:
                places.setdefault(packed, place)
        numbers = list(places.values())
        pairs = zip(numbers, self._initial.taken(numbers), strict=True)
        return [NextStep(place, taken, taken[3], fewest) for place, taken in pairs]

    def _after(self, number: int, before: InternedState, state: Outcome) -> int | None:
        """Give what is known of a state that so many steps lead to."""
        if isinstance(state, StepError):
            return None
        size = self._found.arrays.words * 8
        return self._known(number, self._reference.after(before, state).to_bytes(size, "little"))

    def _known(self, number: int, packed: bytes) -> int | None:
        here = ctypes.create_string_buffer(packed, len(packed))
        at = self._functions.number(self._found.arrays.context_address, ctypes.addressof(here))
        if at not in self._levels[number]:
            return None
        return self._faults[at] - 1 if self._faults[at] else None


def functions_for(code: SpecCode, spec: LLVMObject, cache: Cache) -> SweepFunctions:
    """Give the functions for the states of a spec, which the engine `spec` has compiled.

    Requires: `spec` lives as long as they do.
    """
    has_orbits, has_steps = code.kernel.canonical is not None, bool(code.bits.steps)
    called = {
        "expand": (64, 64, ACTION, 0),
        "judge": (64,),
        **({"judge_step": (64, 64)} if has_steps else {}),
        **({"canonical": (64,)} if has_orbits else {}),
    }
    module = llvm.Module("nearing")
    for name, arguments in called.items():
        binding.add_symbol(name, spec.get_function_address(name))
        declare(module, name, arguments)
    words, indexes = code.layout.words, code.kernel.indexes
    define_find(module, words, indexes)
    _define_number(module, words, has_orbits=has_orbits)
    _define_ends(module, words, indexes)
    _define_near(module, words, indexes)
    _define_last(module, words, indexes, has_steps=has_steps)
    engine = load_objects([object_code(str(module), OptLevel.PLAIN, cache)])

    def function(name: str, arguments: int) -> Callable[..., int]:
        kind = ctypes.CFUNCTYPE(ctypes.c_uint64, *[ctypes.c_uint64] * arguments)
        return kind(engine.get_function_address(name))

    sweeps = {name: function(name, 4) for name in ("ends", "last", "near")}
    return SweepFunctions(engine=engine, number=function("number", 2), **sweeps)


def _define_number(module: LLVMObject, words: int, *, has_orbits: bool) -> None:
    """Add `number(places, state)`: the number of what is stored for it, or `NOWHERE`."""

    def write(code: FunctionBuilder, places: Array, state: Array) -> None:
        if has_orbits:
            code.call("canonical", state)
        table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
        store, hash_ = places.array(SearchField.STORE), hash_state(code, words, state)
        code.give(code.call("kernel.find", table, buckets, store, hash_, state, code.scratch(1)))

    define(module, "number", (64, 64), write, is_public=True)


def _define_sweep(
    module: LLVMObject,
    name: str,
    words: int,
    indexes: StateIdFormat,
    look: Callable[[FunctionBuilder, Loop, Array, Array, U64, Array, U64], None],
) -> None:
    """Add `name(places, near, from, until)`: look at each state that was expanded, and its steps.

    `look` writes what is done with a state: it is given the loop, to leave it where that is left to
    the class; the places; the state's number, the state, and how many steps it has.
    """

    def write(code: FunctionBuilder, places: Array, near: Array, start: U64, until: U64) -> None:
        store, parents = (
            places.array(SearchField.STORE),
            places.array(SearchField.PARENTS, indexes.bits),
        )
        out, actions = near.array(_SweepField.OUT), near.array(_SweepField.ACTIONS, ACTION)
        at = code.variable(start)
        with code.loop() as loop:
            state = at.get()
            loop.leave_if(state >= until)
            with code.when(parents[state] < indexes.outside):
                here = store.from_(state * words)
                count = code.call("expand", here, out, actions, code.number(_MAX_SUCCESSORS))
                loop.leave_if(count > _LARGEST)
                look(code, loop, places, near, state, here, count)
            at.set(state + 1)
        code.give(at.get())

    define(module, name, (64, 64, 0, 0), write, is_public=True)


def _define_ends(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    def look(
        code: FunctionBuilder,
        loop: Loop,
        places: Array,
        near: Array,
        state: U64,
        here: Array,
        count: U64,
    ) -> None:
        with code.when(count.equals(0)):
            said = code.call("judge", here)
            loop.leave_if((said >> RAISED).differs(0))
            is_shown = (near[_SweepField.BITS] >> DEADLOCK).differs(0)
            with code.when((said & places[SearchField.FINAL_MASK]).equals(0) & is_shown):
                near.array(_SweepField.FAULTS, _FAULTS)[state] = 1

    _define_sweep(module, "ends", words, indexes, look)


def _define_near(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    def look(
        code: FunctionBuilder,
        _: Loop,
        places: Array,
        near: Array,
        state: U64,
        __: Array,
        count: U64,
    ) -> None:
        faults, out = near.array(_SweepField.FAULTS, _FAULTS), near.array(_SweepField.OUT)
        with code.span(0, count) as step:
            to = code.call("number", places, out.from_(step * words))
            with code.when((to >= near[_SweepField.BEGIN]) & (to < near[_SweepField.END])):
                left = faults[to]
                with code.when(left.differs(0)):
                    _relax(code, near, state, step, left)

    _define_sweep(module, "near", words, indexes, look)


def _define_last(
    module: LLVMObject, words: int, indexes: StateIdFormat, *, has_steps: bool
) -> None:
    def look(
        code: FunctionBuilder,
        loop: Loop,
        _: Array,
        near: Array,
        state: U64,
        here: Array,
        count: U64,
    ) -> None:
        with code.span(0, count) as step:
            after = near.array(_SweepField.OUT).from_(step * words)
            of_state = code.call("judge", after)
            of_step = code.call("judge_step", here, after) if has_steps else code.number(0)
            loop.leave_if(((of_state | of_step) >> RAISED).differs(0))
            shown = (of_state & near[_SweepField.BITS]) | (of_step & near[_SweepField.STEP_BITS])
            with code.when(shown.differs(0)):
                _relax(code, near, state, step, code.number(1))

    _define_sweep(module, "last", words, indexes, look)


def _relax(code: FunctionBuilder, near: Array, state: U64, step: U64, left: U64) -> None:
    """Write what a step gives to its state, if that is the first, or less than what is there."""
    faults, actions = (
        near.array(_SweepField.FAULTS, _FAULTS),
        near.array(_SweepField.ACTIONS, ACTION),
    )
    found, known = left + near.array(_SweepField.IS_FAULT, 8)[actions[step]], faults[state]
    with code.when(known.equals(0) | (found < known)):
        faults[state] = found
