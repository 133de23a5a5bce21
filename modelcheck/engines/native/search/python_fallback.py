"""The slow path: the Python engine handles the states on which compiled code bails out."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final, TypeVar

from modelcheck.engines.claim_hits import Hit, is_selected
from modelcheck.engines.model import StepError, target_states
from modelcheck.engines.native.abi.claim_bits import SHARED_BIT, CheckedItem, ClaimBits
from modelcheck.engines.native.abi.kernel_structs import DEADLOCK, RAISED
from modelcheck.engines.native.abi.packing import Packer, unpack_state
from modelcheck.engines.native.abi.state_layout import Layout
from modelcheck.engines.native.capacities.bounded_module import needs_capacity
from modelcheck.engines.native.capacities.widening import (
    IntermediateValues,
    image_values,
    require_capacity,
)
from modelcheck.engines.native.jit.bailout_diagnosis import UNKNOWN_CAUSE, BailoutDiagnosis
from modelcheck.engines.native.search.interface import Successors
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.claims import BoundClaim
from modelcheck.engines.python.clause_coverage import ClauseCoverage
from modelcheck.engines.python.refinement import RefinementChecker
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import split_line_number
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Typed
from modelcheck.ir.stmt import Function
from modelcheck.passes.coverage_instrumentation import instrument_claims
from modelcheck.passes.temporal_analysis import uses_action_predicates
from modelcheck.results.slowdown import Cause, Effect, Slowdown
from modelcheck.semantics.interpreter.environment import UntestedOrder
from modelcheck.semantics.interpreter.every_order import find_order_dependences, new_budget
from modelcheck.semantics.trace import State
from modelcheck.source.span import Span

_T = TypeVar("_T")
_ERROR_HELP: Final = "fix this evaluation error"


class SymmetryUnsound(Exception):
    """The slow path is needed under symmetry reduction.

    Which error is raised first may then depend on the identities of symmetric elements.
    """

    def __init__(self, cause: Cause) -> None:
        super().__init__(cause)
        self.cause = cause


def _identity(state: _T) -> _T:
    return state


class PythonFallback:
    """The `Fallback` that unpacks states and runs the spec's class on them.

    Requires: the system's context is active.  With `is_symmetric`, expanding a state or evaluating
    its claims raises `SymmetryUnsound`.
    """

    def __init__(
        self,
        system: TransitionSystem,
        layout: Layout,
        bits: ClaimBits,
        names: frozenset[str] | None,
        *,
        is_symmetric: bool = False,
        canonical: Callable[[int], int] = _identity,
        compiled: Typed | None = None,
        diagnosis: BailoutDiagnosis | None = None,
    ) -> None:
        """Select the claims in `names`, or all.

        `canonical` maps a state to the one that is stored.  `compiled` is the module that was
        compiled, if that differs from the program's.  `diagnosis` finds the causes for `log`.
        """
        self.log: SlowPathLog = SlowPathLog()
        self._diagnosis = diagnosis
        self._order_budget = new_budget()
        self._error: Cause | None = None
        """The first evaluation error in the current call."""
        self.compiled = compiled or system.program.module
        self._canonical = canonical
        self.is_symmetric = is_symmetric
        self.system = system
        self.layout = layout
        self.bits = bits
        self._packed_values: dict[tuple[int, int], int] = {}
        """The shifted bits of each (field, interned value), which many states share."""
        self._packer = Packer()
        self.claims: ClaimEvaluator = ClaimEvaluator(system, names)
        module = system.program.module
        self.coverage: ClauseCoverage[State] = ClauseCoverage(
            module, instrument_claims(module), names, _identity
        )
        """The clause coverage of the states that took the slow path."""
        self.raisers: set[str] = set()
        """The claims that raised in some state."""
        self._raised_last: set[str] = set()
        states = self._bind_selected_claims(bits.states, bits.overflow_states, names)
        self._states = [(bit, bound) for bit, bound in states if not bound.claim.over_steps]
        self._excluded_step_mask = sum(1 << bit for bit, bound in states if bound.claim.over_steps)
        """The claim bits of a state that an excluded step leads to."""
        self._steps = self._bind_selected_claims(bits.steps, bits.overflow_steps, names)
        numbers = {step.name: number for number, step in enumerate(bits.steps)}
        self._refined: list[tuple[int, RefinementChecker]] = [
            (numbers.get(refinement.name, SHARED_BIT), refinement)
            for refinement in self.claims.refinements
        ]

    def _bind_selected_claims(
        self,
        claims: Sequence[CheckedItem],
        shared: Sequence[CheckedItem],
        names: frozenset[str] | None,
    ) -> list[tuple[int, BoundClaim]]:
        """Return the selected claims, each with its bit."""
        numbered = (*enumerate(claims), *((SHARED_BIT, claim) for claim in shared))
        return [
            (number, BoundClaim(claim, self.system.program))
            for number, claim in numbered
            if isinstance(claim, Claim) and _is_selected(claim, names)
        ]

    def to_interned(self, state: int) -> InternedState:
        return self.system.instances.intern_values(unpack_state(state, self.layout))

    def to_packed(self, state: InternedState) -> int:
        result = 0
        for field, value_id in enumerate(state):
            bits = self._packed_values.get((field, value_id))
            if bits is None:
                slot = self.layout.slots[field]
                value = self.system.instances.field_value(field, value_id)
                packed = self._packer.pack_field(value, slot.field)
                bits = self._packed_values[field, value_id] = packed << slot.offset
            result |= bits
        return result

    def pack_successor(self, before: InternedState, state: InternedState) -> int:
        """Pack the target of a step, with the excluded bit if a constraint excludes the step."""
        is_excluded = self.layout.has_excluded_bit and self.claims.excludes_step(before, state)
        return self.to_packed(state) | (self.layout.excluded_mask if is_excluded else 0)

    def expand(self, state: int) -> Successors:
        self._error = None
        steps: list[tuple[int, int]] = []
        raised: int | None = None
        before = self.to_interned(state)
        for action, _, _, after in self.system.successors(before):
            if isinstance(after, StepError):
                raised = len(steps) if raised is None else raised
                self._note_error(after.message, self.system.program.module.actions[action].function)
            else:
                steps.append((action, self.pack_successor(before, after)))
        self._require_one_order(state)
        cause = self._require_no_symmetry(self._cause(lambda diagnosis: diagnosis.in_steps(state)))
        self.log.add_expansion(cause, state, [target for _, target in steps])
        return Successors(steps, raised)

    def check_state(self, state: int, seen: int) -> int:
        self._error = self.system.context.previous = None
        if self.coverage.needs_states:
            self.coverage.observe(unpack_state(state, self.layout))
        self._raised_last.clear()
        mask = self._evaluate_claims(self._states, self.to_interned(state), seen, self._raised_last)
        self._require_one_order(state)
        cause = self._require_no_symmetry(self._cause(lambda diagnosis: diagnosis.in_claims(state)))
        self.log.add_state_check(cause, state)
        return mask | (self._excluded_step_mask if state & self.layout.excluded_mask else 0)

    def commit_errors(self) -> None:
        self.raisers |= self._raised_last

    def check_step(self, before: int, after: int, seen: int) -> int:
        self._error = None
        if self.is_symmetric:
            after = self._target_that_bails_out(before, after)
        if self.coverage.needs_steps:
            old = unpack_state(before, self.layout)
            self.coverage.observe(unpack_state(after, self.layout), old)
        run = self.system.context
        run.previous = self.system.instances.instance_over(self.to_interned(before))
        mask = self._evaluate_claims(self._steps, self.to_interned(after), seen, self.raisers)
        run.previous = None
        mask |= self._refinement_bits(self.to_interned(before), self.to_interned(after))
        self._require_one_order(after, before)
        self._require_one_order(before)  # `happened` runs its actions.
        cause = self._require_no_symmetry(
            self._cause(lambda diagnosis: diagnosis.in_claims(before, after))
        )
        self.log.add_step_check(cause, before, after)
        return mask

    def check_refinements(self, before: int, after: int) -> int:
        """Return the bits of the refinements violated by a step into the orbit of `after`."""
        source, mask, self._error = self.to_interned(before), 0, None
        for state, _ in self._targets_in_orbit(before, after):
            mask |= self._refinement_bits(source, state)
        target = self._target_that_bails_out(before, after) if self.is_symmetric else after
        cause = self._cause(lambda diagnosis: diagnosis.in_claims(before, target))
        self.log.add_step_check(cause, before, after)
        return mask

    def _targets_in_orbit(self, before: int, after: int) -> Iterator[tuple[InternedState, int]]:
        """Yield the successors of `before`, also packed, whose stored form is `after`."""
        source = self.to_interned(before)
        for state in target_states(self.system.successors(source)):
            packed = self.pack_successor(source, state)
            if self._canonical(packed) == after:
                yield state, packed

    def _target_that_bails_out(self, before: int, after: int) -> int:
        """Undo the canonicalisation of the target of a step on which the claims bailed out."""
        diagnosis, targets = self._diagnosis, self._targets_in_orbit(before, after)
        return next(
            (at for _, at in targets if diagnosis and diagnosis.in_claims(before, at)), after
        )

    def _refinement_bits(self, before: InternedState, after: InternedState) -> int:
        mask = 0
        for number, checker in self._refined:
            for hit in checker.check_step(before, after):
                if hit.kind is ClaimKind.EVALUATION:
                    self.record_mapping_error(checker.name, hit)
                mask |= 1 << (RAISED if hit.kind is ClaimKind.EVALUATION else number)
        return mask

    def record_mapping_error(self, name: str, hit: Hit) -> None:
        """Record that the mapping of a refinement raised.  Raises: `SymmetryUnsound`."""
        function = self.system.program.module.refinement(name).function
        self._require_no_symmetry(self._note_error(hit.message or "", function))
        self.raisers.add(name)

    def _note_error(self, message: str, function: Function) -> Cause:
        self._error = self._error or _error_cause(message, function)
        return self._error

    def _cause(self, diagnose: Callable[[BailoutDiagnosis], Cause | None]) -> Cause:
        """Return the cause of the current call.  An evaluation error needs no compilation."""
        if self._error is not None or self._diagnosis is None:
            return self._error or UNKNOWN_CAUSE
        return diagnose(self._diagnosis) or UNKNOWN_CAUSE

    def _require_one_order(self, state: int, before: int | None = None) -> None:
        """Raise `UntestedOrder` unless the class, which runs in one order, stands for all.

        Without an error, the orders themselves are the likely cause of the bailout.  They are then
        not compared, since that would be far too slow if it recurred.
        """
        module = self.system.program.module
        if module.has_order_sites:
            values = unpack_state(state, self.layout)
            old = None if before is None else unpack_state(before, self.layout)
            if self._error is None or any(
                find_order_dependences(module, self._order_budget, values, old)
            ):
                raise UntestedOrder(values, old)

    def _require_no_symmetry(self, cause: Cause) -> Cause:
        if self.is_symmetric:
            raise SymmetryUnsound(cause)
        return cause

    def _evaluate_claims(
        self,
        claims: list[tuple[int, BoundClaim]],
        state: InternedState,
        seen: int,
        raisers: set[str],
    ) -> int:
        """Return a bit for each claim with a hit, and add those that raise to `raisers`."""
        view = self.system.instances.instance_over(state)
        mask = 0
        for number, bound in claims:
            if bound.claim.kind is ClaimKind.COVER and seen >> number & 1:
                continue
            truth = bound.claim.kind.is_reachability_goal
            for outcome in bound.find_bindings(view, truth=truth):
                if outcome.raised is None or bound.claim.kind is ClaimKind.CONSTRAINT:
                    mask |= 1 << number  # a constraint that raises excludes the state
                if outcome.raised is not None and bound.claim.kind is not ClaimKind.FINAL:
                    mask |= 1 << RAISED
                    raisers.add(bound.name)
                    self._note_error(outcome.raised, bound.claim.function)
        return mask

    def check_deadlock(self, state: int) -> int:
        self._error = None
        self._require_one_order(state)
        hits = self.claims.check_deadlock(self.to_interned(state))
        self.raisers.update(hit.raiser for hit in hits if hit.raiser is not None)
        return sum({1 << (DEADLOCK if hit.kind is ClaimKind.DEADLOCK else RAISED) for hit in hits})


def _is_selected(claim: Claim, names: frozenset[str] | None) -> bool:
    return is_selected(claim.name, names) or not claim.kind.is_selectable


# --- Count the steps that take the slow path, by cause.
#
# The search calls the slow path in discovery order, so the counts do not depend on the workers.


def _error_cause(message: str, function: Function) -> Cause:
    """Return the cause for an evaluation error of an action, claim or refinement mapping."""
    text, line = split_line_number(message)
    span = function.span if line is None else Span(function.span.path, line, 1, line, 1)
    return Cause(text, _ERROR_HELP, span, is_error=True)


class SlowPathLog:
    """A step counts once, for the first cause that its expansion or its claims meet."""

    def __init__(self) -> None:
        self._entries: dict[object, Slowdown] = {}
        self.expansion_cause: Cause | None = None
        """The cause of the first expansion on the slow path."""
        self._expanded: int | None = None
        self._counted: set[int] = set()
        """The targets of the steps that were counted last, whose claims may bail out next."""

    @property
    def slowdowns(self) -> tuple[Slowdown, ...]:
        return tuple(self._entries.values())

    def add_expansion(self, cause: Cause, state: int, targets: list[int]) -> None:
        self._expanded, self._counted = state, set(targets)
        self.expansion_cause = self.expansion_cause or cause
        self._add(cause, len(targets))

    def add_step_check(self, cause: Cause, before: int, after: int) -> None:
        is_counted = before == self._expanded
        if not is_counted:
            self._counted = {after}
        self._add(cause, int(not is_counted))

    def add_state_check(self, cause: Cause, state: int) -> None:
        self._add(cause, int(state not in self._counted))

    def _add(self, cause: Cause, steps: int) -> None:
        entry = self._entries.get(cause.key) or Slowdown(cause, (Effect.SLOW_PATH,))
        self._entries[cause.key] = replace(entry, steps=entry.steps + steps)


class WideningFallback(PythonFallback):
    """Raises `LayoutOverflow` if a value that does not fit may be why compiled code bailed out.

    Claims and refinements run actions too, through `possible`, `happened` and step simulation.
    """

    def sample_with(self, new_sampler: Callable[[], IntermediateValues]) -> None:
        """Replace the samplers of intermediate values."""
        self._samplers = defaultdict(new_sampler)

    def take_over(self, earlier: WideningFallback) -> None:
        """Continue with what the slow path has seen so far in a narrower layout."""
        self.coverage, self.raisers, self.log = earlier.coverage, earlier.raisers, earlier.log
        self.claims, self._refined = earlier.claims, earlier._refined

    def to_packed(self, state: InternedState) -> int:
        self._check_fields(state)
        return super().to_packed(state)

    def expand(self, state: int) -> Successors:
        self.require_room_for_steps(state)
        return super().expand(state)

    def check_state(self, state: int, seen: int) -> int:
        self.require_room_for_claims(state)
        return super().check_state(state, seen)

    def check_step(self, before: int, after: int, seen: int) -> int:
        for state in (before, after):
            self.require_room_for_claims(state)
            self.require_room_for_images(state)
        return super().check_step(before, after, seen)

    def check_refinements(self, before: int, after: int) -> int:
        self.require_room_for_images(before)
        return super().check_refinements(before, after)

    def check_deadlock(self, state: int) -> int:
        self.require_room_for_claims(state)
        return super().check_deadlock(state)

    def _check_fields(self, state: InternedState) -> None:
        fields, value = self.system.program.module.fields, self.system.instances.field_value
        new = (entry for entry in enumerate(state) if entry not in self._packed_values)
        values = [(fields[n], value(n, id_)) for n, id_ in new if needs_capacity(fields[n])]
        if values:
            require_capacity(self.compiled, values, self._packer)

    def require_room_for_steps(self, state: int) -> None:
        """Check that the steps from a state assign only values that fit."""
        declared = self.system.program.module
        if declared.fields == self.compiled.fields:
            return
        for after in target_states(self.system.successors(self.to_interned(state))):
            self._check_fields(after)
        values = unpack_state(state, self.layout)
        self._samplers[None].require_capacity(declared, self.compiled, values)

    @cached_property
    def _samplers(self) -> dict[str | None, IntermediateValues]:
        """One for the spec, and one for each refinement."""
        return defaultdict(IntermediateValues)

    def require_room_for_claims(self, state: int) -> None:
        """Check the steps that the claims run from a state."""
        if self._claims_run_actions:
            self.require_room_for_steps(state)

    @cached_property
    def _claims_run_actions(self) -> bool:
        return any(uses_action_predicates(claim.function) for claim in self.compiled.claims)

    def require_room_for_images(self, state: int) -> None:
        """Check the abstract states that the refinements map a state to."""
        for checker in self.claims.refinements:
            declared = checker.abstract.program.module
            compiled = self.compiled.refinement(checker.name).abstract
            if declared.fields == compiled.fields:
                continue
            interned = self.to_interned(state)
            for source in dict.fromkeys((interned, checker.restored(interned))):
                if values := image_values(checker, source):
                    require_capacity(compiled, values, self._packer)
                    image = tuple(value for _, value in values)
                    self._samplers[checker.name].require_capacity(declared, compiled, image)
