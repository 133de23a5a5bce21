"""Native successor function for random simulation."""

from __future__ import annotations

import ctypes
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.claim_bits import SHARED_BIT, CheckedItem
from modelcheck.engines.native.abi.kernel_structs import RAISED
from modelcheck.engines.native.abi.packing import unpack_state
from modelcheck.engines.native.capacities.widening import Capacities, LayoutOverflow
from modelcheck.engines.native.jit.bailout_diagnosis import UNKNOWN_CAUSE, BailoutDiagnosis
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec, compile_spec
from modelcheck.engines.native.search.initial_states import (
    InitialStates,
    enumerate_initial_states,
    iter_packed_states,
)
from modelcheck.engines.native.search.memory import max_budget_bytes
from modelcheck.engines.native.search.python_fallback import SlowPathLog, WideningFallback
from modelcheck.engines.native.search.state_store import U64Array
from modelcheck.engines.options import EngineOptions
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import SpecModel
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.random_walk import PythonStepper, SimulationOptions, Successor
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.limits import ProgressObserver
from modelcheck.results.slowdown import Cause
from modelcheck.results.verdict import Result
from modelcheck.runner.drivers.simulation import simulate
from modelcheck.tier_runtime.structure import PyObject

_MAX_SUCCESSORS: Final = 1 << 12
"""A state with more successors is expanded by the Python engine."""

_FIELD_BITS: Final = 0x7F
"""Masks the excluded bit out of a state's last byte; see `layout`."""

_PackedState: TypeAlias = bytes


def simulate_natively(
    program: Program,
    options: SimulationOptions,
    native: EngineOptions,
    observer: ProgressObserver | None = None,
) -> Result:
    """Simulate with compiled code; an overflow repeats the same walks in a wider layout.

    Raises: `Unsupported` if the spec cannot be compiled.
    """
    start = time.monotonic()
    capacities: Capacities | None = None
    overflow: LayoutOverflow | None = None
    log = SlowPathLog()

    def make_stepper(system: TransitionSystem) -> NativeStepper:  # runs within the limits
        nonlocal capacities
        capacities = capacities or Capacities(program, options.max_length)
        if overflow is not None:
            capacities.widen(overflow)
        return NativeStepper(system, options.properties, native, capacities.module, log)

    while True:
        limits = options.limits.remaining_after(time.monotonic() - start)
        try:
            result = simulate(program, replace(options, limits=limits), observer, make_stepper)
            return replace(result, slowdowns=log.slowdowns)
        except LayoutOverflow as error:
            overflow, log = error, SlowPathLog()


class NativeStepper:
    """The `Stepper` that calls compiled code, and the Python engine where that bails out."""

    engine = "native"

    def __init__(
        self,
        system: TransitionSystem,
        names: frozenset[str] | None,
        native: EngineOptions,
        compiled: Typed | None = None,
        log: SlowPathLog | None = None,
        code: CompiledSpec | None = None,
    ) -> None:
        """Compile the spec, unless `code` is given, and select the claims in `names`, or all.

        `compiled` is the spec with capacities, if it needs any; every method may then raise
        `LayoutOverflow`.  `log` receives the steps on the slow path, except evaluation errors.
        Raises: `Unsupported` if the spec cannot be compiled.
        """
        module = compiled or system.program.module
        max_bytes = max_budget_bytes(None)
        self._code = code = code or compile_spec(
            module, TRIVIAL_GROUP, native.cache, max_bytes, native.opt_level
        )
        self._cache, self._log = native.cache, log
        self._diagnosis = BailoutDiagnosis(module, native.cache, is_thorough=False)
        self._fallback = WideningFallback(system, code.layout, code.bits, None, compiled=module)
        self._system, self._python_stepper = system, PythonStepper(SpecModel(system), names)
        words = code.layout.words
        self._size = words * 8
        self._out = U64Array(words * _MAX_SUCCESSORS)
        self._actions = (ctypes.c_uint16 * _MAX_SUCCESSORS)()
        self._before, self._after = ((ctypes.c_char * self._size)() for _ in range(2))
        self._expand = code.kernel.expand
        self._check_state = code.kernel.judge
        self._check_step = code.kernel.judge_step if code.bits.steps else None
        self._states = _hits_by_bit(code.bits.states, names)
        self._steps = _hits_by_bit(code.bits.steps, names)
        more = code.bits.overflow_states, code.bits.overflow_steps
        self._slow_path_mask = 1 << RAISED | (1 << SHARED_BIT if any(more) else 0)
        """The claim bits that only the Python engine can decode."""
        self._outside = code.bits.masks(names).excluded
        step_constraints = (
            n for n, step in enumerate(code.bits.steps) if step.kind is ClaimKind.CONSTRAINT
        )
        self.step_constraint_mask = sum(1 << bit for bit in step_constraints)
        self._final = code.bits.masks(names).final
        checks_deadlock = names is None or "deadlock" in names
        self._deadlock = [Hit("deadlock", ClaimKind.DEADLOCK)] if checks_deadlock else []
        self._hits_by_mask: dict[tuple[int, int], list[Hit]] = {}

    def to_interned(self, state: _PackedState) -> InternedState:
        values = unpack_state(int.from_bytes(state, "little"), self._code.layout)
        return self._system.instances.intern_values(values)

    def _pack_successors(self, successors: Sequence[Successor]) -> list[Successor]:
        return [
            (action, None if after is None else self._pack_state(after))
            for action, after in successors
        ]

    def _pack_state(self, state: PyObject) -> _PackedState:
        return self._fallback.to_packed(state).to_bytes(self._size, "little")

    def enumerate_initial_states(self) -> InitialStates:
        """Return the initial states, for a caller that reads them in batches."""
        return enumerate_initial_states(self._fallback, self._cache)

    def initial_states(self) -> Sequence[Successor]:
        try:
            initial = self.enumerate_initial_states()
            return [(INIT_ACTION, state) for state in iter_packed_states(initial, self._size)]
        except Unsupported:  # An initial state raises; the Python engine reports it.
            return self._pack_successors(self._python_stepper.initial_states())

    def successors(self, state: PyObject, /) -> Sequence[Successor]:
        self._before.raw = state
        count = self._expand(self._before, self._out.address, self._actions, _MAX_SUCCESSORS)
        if count < 0:
            return self._expand_on_slow_path(state)
        size, raw = self._size, self._out.to_bytes(count * self._size)
        successors = [
            (self._actions[index], raw[index * size : (index + 1) * size]) for index in range(count)
        ]
        if self.step_constraint_mask:
            return [(index, _clear_excluded_bit(after)) for index, after in successors]
        return successors

    def _expand_on_slow_path(self, state: _PackedState) -> Sequence[Successor]:
        packed = int.from_bytes(state, "little")
        self._fallback.require_room_for_steps(packed)
        successors = self._python_stepper.successors(self.to_interned(state))
        if self._log is not None and all(after is not None for _, after in successors):
            cause = self._diagnosis.in_steps(packed) or self._too_many(successors)
            self._log.add_expansion(cause, packed, [packed])  # a walk takes one of the steps
        return self._pack_successors(successors)

    def _too_many(self, successors: Sequence[Successor]) -> Cause:
        """Return the cause for a full buffer, at the action with the most steps."""
        if not successors:
            return UNKNOWN_CAUSE
        ((index, _),) = Counter(action for action, _ in successors).most_common(1)
        action = self._system.program.module.actions[index]
        reason = f"a state has {_MAX_SUCCESSORS:,} successors or more"
        return Cause(reason, None, action.function.span)

    def _log_claims(self, state: _PackedState, *claimed: _PackedState) -> None:
        """Log the step from `state`, on which the claims about the states `claimed` bail out."""
        source, *states = (int.from_bytes(data, "little") for data in (state, *claimed))
        if self._log is not None and (cause := self._diagnosis.in_claims(*states)):
            self._log.add_step_check(cause, source, states[-1])

    def check_step(self, before: PyObject, after: PyObject, /) -> tuple[Sequence[Hit], bool]:
        """Return the hits of a step and its target, and whether a constraint excludes either."""
        self._after.raw = after
        state_bits, step_bits = self._check_state(self._after), 0
        if before is not None and self._check_step is not None:
            self._before.raw = before
            step_bits = self._check_step(self._before, self._after)
        if (state_bits | step_bits) & self._slow_path_mask:
            for state in filter(None, (before, after)):
                self._fallback.require_room_for_claims(int.from_bytes(state, "little"))
                self._fallback.require_room_for_images(int.from_bytes(state, "little"))
            interned = None if before is None else self.to_interned(before)
            hits, is_cut = self._python_stepper.check_step(interned, self.to_interned(after))
            is_error = any(hit.kind is ClaimKind.EVALUATION for hit in hits)
            if (state_bits | step_bits) < 0 and not is_error:
                self._log_claims(before or after, *([after] if state_bits < 0 else [before, after]))  # pyright: ignore[reportArgumentType]
            return hits, is_cut
        hits = self._hits_by_mask.get((step_bits, state_bits))
        if hits is None:
            hits = [hit for n, hit in self._steps if step_bits >> n & 1]
            hits += [hit for n, hit in self._states if state_bits >> n & 1]
            self._hits_by_mask[step_bits, state_bits] = hits
        is_excluded = bool(step_bits & self.step_constraint_mask) and before != after
        return hits, is_excluded or bool(state_bits & self._outside)

    def check_deadlock(self, state: PyObject, /) -> Sequence[Hit]:
        """Return the hits of a state without successors."""
        self._after.raw = state
        state_bits = self._check_state(self._after)
        if state_bits >> RAISED & 1:
            return self._python_stepper.check_deadlock(self.to_interned(state))
        return [] if state_bits & self._final else self._deadlock


def _clear_excluded_bit(state: _PackedState) -> _PackedState:
    return state[:-1] + bytes((state[-1] & _FIELD_BITS,))


def _hits_by_bit(
    claims: Sequence[CheckedItem], names: frozenset[str] | None
) -> list[tuple[int, Hit]]:
    """Return the bit and the hit of each selected claim."""
    return [
        (bit, Hit(claim.name, claim.kind))
        for bit, claim in enumerate(claims)
        if claim.kind.is_selectable and (names is None or claim.name in names)
    ]
