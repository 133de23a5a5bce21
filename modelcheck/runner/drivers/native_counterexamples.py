"""Turn a native search into verdicts, with replayed counterexamples and cover witnesses."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, partial
from typing import Final, NamedTuple, TypeAlias

from modelcheck.engines.claim_hits import Hit, HitLog, LocatedHit
from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.native.abi import claim_bits
from modelcheck.engines.native.abi.kernel_structs import DEADLOCK, RAISED
from modelcheck.engines.native.capacities.widening import LayoutOverflow
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec
from modelcheck.engines.native.search import interface
from modelcheck.engines.native.search.hidden_deadlock import first_hidden_deadlock
from modelcheck.engines.native.search.initial_states import (
    InitialRefinementCheck,
    InitialStateHit,
    InitialStates,
    iter_packed_states,
)
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.options import Options
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import SpecModel, module_signature
from modelcheck.engines.replay import validate_trace
from modelcheck.engines.settlement import Settlement
from modelcheck.engines.symmetry_group import SymmetryGroup
from modelcheck.host.cache import Cache
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import STOP_EXCEPTIONS
from modelcheck.liveness.safety_vacuity import (
    hidden_deadlock_diagnostic,
    vacuity_diagnostics,
    with_vacuity_advice,
)
from modelcheck.results import verdict as verdicts
from modelcheck.results.vacuity import VacuousPass
from modelcheck.results.verdict import Result
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

_DiscoveryOrder: TypeAlias = tuple[int, int, int]
"""Orders hits as the Python engine would find them: by parent id, by the step's index, and then a
hit on the step (0) before one on its target (1).
"""

_NO_PARENT: Final = -1

_WORD_BITS: Final = 64


class HitLocation(NamedTuple):
    """The path of packed states to a hit, which is in its last state or on a step from there.

    `step_to` is the target of that step; `raises` means that the step raises; `is_stuck` means that
    there is no step.
    """

    path: tuple[int, ...]
    step_to: int | None = None
    raises: bool = False
    is_stuck: bool = False

    @property
    def depth(self) -> int:
        """The length of the hit's trace."""
        return len(self.path) - 1 + (self.step_to is not None or self.raises)


class ResultBuilder:
    """Builds the `Result` of a native search; the Python engine re-executes its steps."""

    def __init__(
        self,
        program: Program,
        group: SymmetryGroup,
        code: CompiledSpec,
        fallback: PythonFallback,
        initial_states: InitialStates,
        search: interface.AnySearchResult,
        initial_refinement: InitialRefinementCheck | None,
        names: frozenset[str] | None,
        settlement: Settlement,
    ) -> None:
        """`names` selects the claims; `None` selects all."""
        self._names = names
        self._settlement, self._deadline = settlement, settlement.deadline
        self._program = program
        self._group = group
        self._code = code
        self._fallback = fallback
        self._system = fallback.system
        self._model = SpecModel(fallback.system)
        self._initial_states = initial_states
        self._search = search
        self._initial_hits = (
            dict[tuple[ClaimKind, str], InitialStateHit]()
            if initial_refinement is None
            else initial_refinement.hits
        )
        self._concrete_steps: dict[
            tuple[InternedState | None, int], tuple[Transition, InternedState]
        ] = {}
        self._hits: HitLog[HitLocation] = HitLog(raisers=fallback.raisers)
        for hit, where in self._decode_claim_bits():
            self._hits.add(hit, where.depth, where)

    def confirm_violations(self) -> None:
        """Replay and keep the violations of a search that goes on."""
        self._settlement.with_counterexamples(self._untraced_result(), self._hits, self._replay_hit)

    def build_result(self) -> Result:
        """Return the verdicts, with the traces that BFS found."""
        result = verdicts.with_safe_depth(self._untraced_result())
        return self._settlement.with_traces(result, self._hits, self._replay_hit)

    def _untraced_result(self) -> Result:
        search, module, hits = self._search, self._program.module, self._hits
        claims, stopped = module_signature(module).claims, search.stopped
        counts = zip(module.actions, search.action_counts, strict=True)
        return Result(
            method=verdicts.Method.EXHAUSTIVE,
            statistics=verdicts.Statistics(search.distinct, search.generated, search.depth),
            complete=stopped is None,
            stopped=stopped,
            properties=hits.claim_results(claims, self._names, stopped),
            covers=hits.cover_results(claims, self._names),
            actions=tuple(verdicts.ActionCount(action.name, count) for action, count in counts),
            assumptions=check_assumptions(self._program),
            engine="native",
            symmetry=verdicts.Symmetry(self._group.names, self._group.order),
            refinement_coverage=self._abstract_action_coverage(),
            excluded_states=search.store.stored_count - search.store.distinct_count,
        )

    def _decode_claim_bits(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Yield the hit of each claim bit that was set, with where it was first set."""
        search, bits = self._search, self._code.bits
        for bit, claim in enumerate(bits.states):
            if bit in search.first_states and claim.kind.is_selectable:
                yield Hit(claim.name, claim.kind), self._locate(search.first_states[bit])
        for bit, claim in enumerate(bits.steps):
            if bit in search.first_steps and claim.kind.is_selectable:
                before, after = search.first_steps[bit]
                yield Hit(claim.name, claim.kind), self._locate(before, step_to=after)
        if DEADLOCK in search.first_states and (self._names is None or "deadlock" in self._names):
            where = self._locate(search.first_states[DEADLOCK], is_stuck=True)
            yield Hit("deadlock", ClaimKind.DEADLOCK), where
        yield from self._hits_without_bits()

    def _locate(
        self,
        index: int,
        *,
        step_to: int | None = None,
        raises: bool = False,
        is_stuck: bool = False,
    ) -> HitLocation:
        """Return the location of a hit in the state with this id, or on a step from it."""
        return HitLocation(tuple(self._search.path(index)), step_to, raises, is_stuck)

    def _abstract_action_coverage(self) -> tuple[verdicts.AbstractActionCoverage, ...]:
        """Return which abstract actions each selected refinement has exercised."""
        actions = claim_bits.abstract_actions(self._program.module)
        first = len(self._fallback.coverage.probes.clauses)
        unseen = (
            _uncovered_probes(self._search, first + len(actions)) if actions else frozenset[int]()
        )
        seen = {action for position, action in enumerate(actions, first) if position not in unseen}
        return self._fallback.claims.abstract_action_coverage(seen)

    def with_vacuity(self, result: Result) -> Result:
        """Return `result` with the advice on vacuous claims and on a hidden deadlock."""
        return with_vacuity_advice(
            result, self._names, self._deadline, self._find_vacuity, self.find_hidden_deadlock
        )

    def _find_vacuity(
        self, properties: tuple[verdicts.PropertyResult, ...]
    ) -> tuple[VacuousPass, ...]:
        search, code, coverage = self._search, self._code, self._fallback.coverage
        coverage.finish((), self._deadline.advice.count_python_steps)
        # A clause may have been evaluated by compiled code or on the slow path.
        uncovered = _uncovered_probes(search, len(coverage.probes.clauses)) & coverage.uncovered
        finals = tuple(
            claim.name
            for bit, claim in enumerate(code.bits.states)
            if claim.kind is ClaimKind.FINAL and bit not in search.first_states
        )
        module = self._program.module
        return vacuity_diagnostics(module, coverage.probes, uncovered, finals, properties)

    def find_hidden_deadlock(self) -> tuple[VacuousPass, ...]:
        search = self._search
        if isinstance(search, interface.ShardedResult):
            deadlock = search.hidden_deadlock
        else:
            deadlock = first_hidden_deadlock(search, self._code, self._deadline.advice)
        if deadlock is None:
            return ()
        transitions_so_far, last = self.concretise_path(tuple(search.path(deadlock)))
        enabled = [step.action for step in self._system.successors(last)]
        return (hidden_deadlock_diagnostic(self._system, transitions_so_far, enabled),)

    def _hits_without_bits(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Yield the hits that have no claim bit of their own."""
        for (kind, _), seen in self._initial_hits.items():
            if kind is ClaimKind.REFINEMENT:
                yield seen.hit, HitLocation((seen.state,))
        errors = [*self._evaluation_errors()]
        if len(errors) > 1:
            with suppress(*STOP_EXCEPTIONS):  # The order only breaks a tie.
                errors = self._deadline.run_past_limit(
                    partial(sorted, errors, key=lambda error: error[0]())
                )
        for _, where in errors:
            yield Hit("evaluation", ClaimKind.EVALUATION), where
        yield from self._shared_bit_hits()

    def _shared_bit_hits(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Yield the claims sharing a bit that are violated where that bit was first set."""
        search, bits, to_interned = self._search, self._code.bits, self._fallback.to_interned
        claims = self._fallback.claims
        if bits.overflow_states and claim_bits.SHARED_BIT in search.first_states:
            index = search.first_states[claim_bits.SHARED_BIT]
            names = {state.name for state in bits.overflow_states}
            for hit in claims.check_state(to_interned(search.state(index))):
                if hit.name in names:
                    yield Hit(hit.name, hit.kind), self._locate(index)
        if bits.overflow_steps and claim_bits.SHARED_BIT in search.first_steps:
            before, after = search.first_steps[claim_bits.SHARED_BIT]
            names = {step.name for step in bits.overflow_steps}
            for hit in claims.check_step(to_interned(search.state(before)), to_interned(after)):
                if hit.name in names:
                    yield Hit(hit.name, hit.kind), self._locate(before, step_to=after)

    def _evaluation_errors(self) -> Iterator[tuple[Callable[[], _DiscoveryOrder], HitLocation]]:
        """Yield the first evaluation error of each origin.  Its order may run the spec's steps."""
        search = self._search
        if (index := search.first_states.get(RAISED)) is not None:
            yield partial(self._state_order, index), self._locate(index)
        if RAISED in search.first_steps:
            parent, after = search.first_steps[RAISED]
            where = self._locate(parent, step_to=after)
            yield lambda: (*self._successor_order(parent, after), 0), where
        if (source := search.first_step_error) is not None:
            yield partial(self._step_error_order, source), self._locate(source, raises=True)
        if (seen := self._initial_hits.get((ClaimKind.EVALUATION, "evaluation"))) is not None:
            yield lambda: (_NO_PARENT, seen.index, 1), HitLocation((seen.state,))
        if (stuck := search.first_final_error) is not None:
            yield lambda: (stuck, 0, 0), self._locate(stuck, is_stuck=True)

    def _state_order(self, index: int) -> _DiscoveryOrder:
        parent, state = self._search.store.predecessor(index), self._search.state(index)
        if parent is None:
            return _NO_PARENT, self._initial_state_index(state), 1
        return *self._successor_order(parent, state), 1

    def _step_error_order(self, source: int) -> _DiscoveryOrder:
        order = self._transition_order(source, lambda _, step: isinstance(step.target, StepError))
        return *order, 0

    def _successor_order(self, parent: int, stored: int) -> tuple[int, int]:
        return self._transition_order(
            parent, lambda before, step: self._leads_to(before, step, stored)
        )

    def _transition_order(
        self, parent: int, matches: Callable[[InternedState, Transition], bool]
    ) -> tuple[int, int]:
        """Return `parent` and the index of its first transition that `matches`."""
        before = self._fallback.to_interned(self._search.state(parent))
        transitions = self._system.successors(before)
        return parent, next(n for n, step in enumerate(transitions) if matches(before, step))

    def _initial_state_index(self, stored: int) -> int:
        """Return the index of the first initial state whose canonical form is `stored`."""
        size = self._fallback.layout.words * 8
        for position, packed in enumerate(iter_packed_states(self._initial_states, size)):
            if self._code.canonicalise(int.from_bytes(packed, "little")) == stored:
                return position
        message = "a stored initial state is missing from the enumeration"
        raise InternalError(message)

    def with_best_traces(self, result: Result, options: Options, code_cache: Cache) -> Result:
        """Return `result` with the best of the shortest traces for each hit that is displayed."""
        search, model = self._search, self._model
        if isinstance(search, interface.ShardedResult) or not search.is_table_complete:
            return result  # the sweep needs the hash table
        if not (options.picks_best_traces and self._hits.displayed_keys(options)):
            return result
        from modelcheck.engines import shortest_trace  # slow to import
        from modelcheck.traces.native_shortest import (
            USUAL_STATE_WORDS,
            NativePathOracle,
            compile_sweep_functions,
        )

        # The search for liveness may have run the same kernel without its claims.
        search.kernels[-1].skip_claims(self._code.bits.masks(self._names).unselected)
        starts = search.store.level_starts
        functions = cache(partial(compile_sweep_functions, self._code, search, code_cache))
        successors = shortest_trace.memoised_successors(model)

        def oracle_for(target: shortest_trace.TraceTarget) -> NativePathOracle:
            budget = self._deadline.advice
            budget.count_python_steps(target.depth)
            return NativePathOracle(
                functions(),
                search,
                self._fallback,
                successors,
                self._initial_states,
                target,
                budget,
            )

        bits = self._code.bits  # The sweep cannot tell the claims that share a bit apart.
        shared = {claim.name for claim in (*bits.overflow_states, *bits.overflow_steps)}
        shown = shortest_trace.trace_targets(model, self._hits, options, lambda at: at.is_stuck)
        targets = (target for target in shown if target.key[1] not in shared)
        weight = max(1, self._code.layout.words / USUAL_STATE_WORDS)
        return shortest_trace.with_best_traces(
            result, model, targets, starts, oracle_for, self._deadline, weight
        )

    def _replay_hit(self, located: LocatedHit[HitLocation]) -> tuple[Trace, Hit]:
        """Return the replayed trace of a hit, and the hit at its end."""
        expected, where = located.hit, located.where
        transitions_so_far, last = self.concretise_path(where.path)
        for transition in self._last_step_candidates(where, last):
            for hit in self._hits_at_end(last, transition, where):
                is_expected = (hit.kind, hit.name) == (expected.kind, expected.name)
                if is_expected and self._was_seen_by_search(hit):
                    steps = [*transitions_so_far, *([] if transition is None else [transition])]
                    trace = Trace(tuple(map(self._system.to_step, steps)))
                    return validate_trace(self._model, trace, hit)
        message = f"CPython does not reproduce the hit of {expected.name}"
        raise InternalError(message)

    def concretise_path(self, path: tuple[int, ...]) -> tuple[list[Transition], InternedState]:
        """Return concrete transitions along a path of canonical states, and the last state."""
        transitions_so_far: list[Transition] = []
        last: InternedState | None = None
        for stored in path:
            transition, last = self._concretise_step(last, stored)
            transitions_so_far.append(transition)
        return transitions_so_far, last or ()

    def _concretise_step(
        self, last: InternedState | None, stored: int
    ) -> tuple[Transition, InternedState]:
        """Return the first transition into the orbit of `stored`, and its target; memoised."""
        cached = self._concrete_steps.get((last, stored))
        if cached is None:
            if last is None:
                transitions = self._initial_states.transitions_at(
                    [self._initial_state_index(stored)]
                )
            else:
                transitions = self._system.successors(last)
            transition = next(
                (step for step in transitions if self._leads_to(last, step, stored)), None
            )
            if transition is None or isinstance(transition.target, StepError):
                message = "a stored state is not a successor of its parent"
                raise InternalError(message)
            cached = self._concrete_steps[last, stored] = transition, transition.target
        return cached

    def _leads_to(self, before: InternedState | None, transition: Transition, stored: int) -> bool:
        after = transition.target
        if isinstance(after, StepError):
            return False
        fallback = self._fallback
        try:
            packed = (
                fallback.to_packed(after)
                if before is None
                else fallback.pack_successor(before, after)
            )
        except LayoutOverflow:  # every stored state fits
            return False
        return self._code.canonicalise(packed) == stored

    def _last_step_candidates(
        self, where: HitLocation, last: InternedState
    ) -> Iterator[Transition | None]:
        """Yield the candidates for the trace's last step; `None` if the hit is in the state."""
        if where.step_to is None and not where.raises:
            yield None
            return
        for transition in list(self._system.successors(last)):
            if where.raises:
                if isinstance(transition.target, StepError):
                    yield transition
            elif where.step_to is not None and self._leads_to(last, transition, where.step_to):
                yield transition

    def _was_seen_by_search(self, hit: Hit) -> bool:
        """Return whether the search saw this error too; it skips the covers it has reached."""
        return hit.raiser is None or hit.raiser in self._fallback.raisers

    def _hits_at_end(
        self, last: InternedState, transition: Transition | None, where: HitLocation
    ) -> list[Hit]:
        claims = self._fallback.claims
        if where.is_stuck:
            return claims.check_deadlock(last)
        if transition is None:
            hits = claims.check_state_constraints(last)[1] + claims.check_state(last)
            return hits if len(where.path) > 1 else hits + claims.check_initial_state(last)
        after = transition.target
        if isinstance(after, StepError):
            return [Hit("evaluation", ClaimKind.EVALUATION, (), after.message)]
        return claims.check_step(last, after)


def _uncovered_probes(result: interface.AnySearchResult, probe_count: int) -> frozenset[int]:
    """Return the probes that no kernel of the search hit."""
    if isinstance(result, interface.ShardedResult):
        return frozenset(n for n in range(probe_count) if not result.covered >> n & 1)
    uncovered = frozenset(range(probe_count))
    bitmap = ctypes.c_uint64 * claim_bits.bitmap_words(probe_count)
    if not probe_count:
        return uncovered
    for kernel in result.kernels:
        words = bitmap.from_address(kernel.coverage_address)  # A set bit has not been hit yet.
        uncovered &= {n for n in range(probe_count) if words[n // _WORD_BITS] >> n % _WORD_BITS & 1}
    return uncovered
