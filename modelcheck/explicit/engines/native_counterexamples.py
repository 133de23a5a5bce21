"""Rebuild and replay the counterexamples and cover witnesses of a native search."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from operator import itemgetter
from typing import Final, TypeAlias

from modelcheck.explicit.abi.claim_bits import SHARED_BIT
from modelcheck.explicit.abi.coverage_bitmap import abstract_actions
from modelcheck.explicit.abi.search_context import RAISED
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.cpython.execution import InternedState
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.spec_model import SpecModel
from modelcheck.explicit.cpython.transition_system import Transition
from modelcheck.explicit.hits import Hit, HitLog, LocatedHit
from modelcheck.explicit.jit.cache import Cache
from modelcheck.explicit.jit.tiered_compilation import CompiledSpec
from modelcheck.explicit.model import StepError
from modelcheck.explicit.options import Options
from modelcheck.explicit.search.fallback import ReferenceFallback
from modelcheck.explicit.search.initial_refinement import InitialRefinementCheck, InitialStateHit
from modelcheck.explicit.search.initial_states import InitialStates, each_state
from modelcheck.explicit.search.interface import NONDETERMINISTIC_STOPS, SearchResult
from modelcheck.explicit.traces.native_shortest import NativePathOracle, functions_for
from modelcheck.explicit.traces.shortest import best_shown, memoised_successors, targets
from modelcheck.explicit.traces.validation import validate_trace
from modelcheck.explicit.vacuity.diagnostics import hidden_deadlock_diagnostic, vacuity_diagnostics
from modelcheck.explicit.vacuity.native_coverage import (
    coverage_gaps,
    uncovered_probes,
)
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.vacuity import Untested
from modelcheck.semantics.results.verdict import (
    AbstractActionCoverage,
    AssumptionResult,
    PropertyResult,
)
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

_DiscoveryOrder: TypeAlias = tuple[int, int, int]
"""Orders hits as the Python engine would find them: by parent id, by the step's index, and then a
hit on the step (0) before one on its target (1).
"""

_NO_PARENT: Final = -1


@dataclass(frozen=True)
class HitLocation:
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


def hit_location(
    search: SearchResult,
    index: int,
    *,
    step_to: int | None = None,
    raises: bool = False,
    is_stuck: bool = False,
) -> HitLocation:
    """Return the location of a hit in the state with this id, or on a step from it."""
    return HitLocation(tuple(search.path(index)), step_to, raises, is_stuck)


class TraceBuilder:
    """Reconstructs traces from a native search by re-executing its steps in CPython."""

    def __init__(
        self,
        program: Program,
        code: CompiledSpec,
        fallback: ReferenceFallback,
        initial_states: InitialStates,
        search: SearchResult,
        initial_refinement: InitialRefinementCheck | None,
        names: frozenset[str] | None,
    ) -> None:
        """`names` selects the claims; `None` selects all."""
        self._names = names
        self._program = program
        self._code = code
        self._fallback = fallback
        self._system = fallback.machine
        self._model = SpecModel(fallback.machine)
        self._initial_states = initial_states
        self._search = search
        self._initial_hits = (
            dict[tuple[ClaimKind, str], InitialStateHit]()
            if initial_refinement is None
            else initial_refinement.seen
        )
        self._concrete_steps: dict[
            tuple[InternedState | None, int], tuple[Transition, InternedState]
        ] = {}
        self._best: dict[tuple[ClaimKind, str], tuple[Trace, Hit]] = {}

    @property
    def raisers(self) -> set[str]:
        """The claims that raised in some state."""
        return self._fallback.raisers

    @property
    def assumptions(self) -> tuple[AssumptionResult, ...]:
        """The results of the spec's assumptions."""
        return check_assumptions(self._program)

    def matched(self) -> tuple[AbstractActionCoverage, ...]:
        """Return which abstract actions each selected refinement has exercised."""
        actions = abstract_actions(self._program.module)
        first = len(self._fallback.asking.marks.clauses)
        unseen = (
            uncovered_probes(self._search, first + len(actions)) if actions else frozenset[int]()
        )
        seen = {each for position, each in enumerate(actions, first) if position not in unseen}
        return self._fallback.judge_of.matched(seen)

    def untested(self, properties: tuple[PropertyResult, ...]) -> tuple[Untested, ...]:
        """Return the vacuity diagnostics of a complete search, and its hidden deadlock, if any."""
        coverage, names = self._fallback.asking, self._names
        coverage.finish()
        probes = coverage.marks
        gaps = coverage_gaps(self._search, self._code, len(probes.clauses), properties, names)
        uncovered = gaps.unasked & coverage.unasked
        diagnostics = vacuity_diagnostics(
            self._program.module, probes, uncovered, gaps.finals, properties
        )
        if gaps.rest is None:
            return diagnostics
        transitions_so_far, last = self._run(gaps.rest)
        enabled = [action for action, _, _, _ in self._system.steps(last)]
        return *diagnostics, hidden_deadlock_diagnostic(self._system, transitions_so_far, enabled)

    def others(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Yield the hits that have no claim bit of their own."""
        for (kind, _), seen in self._initial_hits.items():
            if kind is ClaimKind.REFINEMENT:
                yield seen.hit, HitLocation((seen.state,))
        evaluation = Hit("evaluation", ClaimKind.EVALUATION)
        for _, where in sorted(self._raised(), key=itemgetter(0)):
            yield evaluation, where
        if self._search.stopped in NONDETERMINISTIC_STOPS:
            yield from self._of_shared()

    def _of_shared(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Yield the claims sharing a bit that are violated where that bit was first set."""
        search, bits, to_interned = self._search, self._code.bits, self._fallback.known
        claims = self._fallback.judge_of
        if bits.more_states and SHARED_BIT in search.first:
            index = search.first[SHARED_BIT]
            names = {each.name for each in bits.more_states}
            for hit in claims.of_state(to_interned(search.state(index))):
                if hit.name in names:
                    yield Hit(hit.name, hit.kind), hit_location(search, index)
        if bits.more_steps and SHARED_BIT in search.steps:
            before, after = search.steps[SHARED_BIT]
            names = {each.name for each in bits.more_steps}
            for hit in claims.of_step(to_interned(search.state(before)), to_interned(after)):
                if hit.name in names:
                    yield Hit(hit.name, hit.kind), hit_location(search, before, step_to=after)

    def _raised(self) -> Iterator[tuple[_DiscoveryOrder, HitLocation]]:
        """Yield the first evaluation error of each origin, with its discovery order."""
        search = self._search
        if RAISED in search.first:
            *before, index = search.store.path(search.first[RAISED])
            state = search.state(index)
            order = self._leading(before[-1], state) if before else self._beginning(state)
            yield (*order, 1), hit_location(search, index)
        if RAISED in search.steps:
            parent, after = search.steps[RAISED]
            order = self._leading(parent, after)
            yield (*order, 0), hit_location(search, parent, step_to=after)
        if search.raising is not None:
            order = self._moment(search.raising, lambda _, each: isinstance(each[3], StepError))
            yield (*order, 0), hit_location(search, search.raising, raises=True)
        for (kind, _), seen in self._initial_hits.items():
            if kind is ClaimKind.EVALUATION:
                yield (_NO_PARENT, seen.number, 1), HitLocation((seen.state,))
        if search.unclear is not None:
            yield (search.unclear, 0, 0), hit_location(search, search.unclear, is_stuck=True)

    def _beginning(self, stored: int) -> tuple[int, int]:
        return _NO_PARENT, self._start(stored)

    def _leading(self, parent: int, stored: int) -> tuple[int, int]:
        return self._moment(parent, lambda before, each: self._leads_to(before, each, stored))

    def _moment(
        self, parent: int, matches: Callable[[InternedState, Transition], bool]
    ) -> tuple[int, int]:
        """Return `parent` and the index of its first transition that `matches`."""
        before = self._fallback.known(self._search.state(parent))
        transitions = self._system.steps(before)
        return parent, next(
            position for position, each in enumerate(transitions) if matches(before, each)
        )

    def _start(self, stored: int) -> int:
        """Return the index of the first initial state whose canonical form is `stored`."""
        size = self._fallback.layout.words * 8
        for position, packed in enumerate(each_state(self._initial_states, size)):
            if self._code.canonical(int.from_bytes(packed, "little")) == stored:
                return position
        message = "a stored initial state is missing from the enumeration"
        raise InternalError(message)

    def choose(self, hits: HitLog[HitLocation], options: Options, cache: Cache) -> None:
        """Pick the best of the shortest traces for each hit that is displayed."""
        if not hits.looked_at(options):
            return

        search, level_count = self._search, len(self._search.store.level_starts)
        all_targets = targets(self._model, hits, options, lambda where: where.is_stuck)
        reachable = [
            target for target in all_targets if level_count > target.depth + target.is_over
        ]
        if not reachable:
            return

        functions = functions_for(self._code, search.kernels[-1].engine, cache)
        successors = memoised_successors(self._model)
        for target in reachable:
            oracle = NativePathOracle(
                functions, search, self._fallback, successors, self._initial_states, target
            )
            best = best_shown(self._model, target, oracle)
            if best is not None:
                self._best[target.key] = best

    def shown(self, located: LocatedHit[HitLocation]) -> tuple[Trace, Hit]:
        """Return the replayed trace of a hit, and the hit at its end."""
        expected = located.hit
        best = self._best.get((expected.kind, expected.name))
        if best is None:
            return self._shown(expected, located.where)
        return validate_trace(self._model, *best)

    def _shown(self, expected: Hit, where: HitLocation) -> tuple[Trace, Hit]:
        transitions_so_far, last = self._run(where.path)
        for transition in self._ends(where, last):
            for hit in self._hits(last, transition, where):
                if (hit.kind, hit.name) == (expected.kind, expected.name) and self._was_asked(hit):
                    steps = (
                        [*transitions_so_far, transition]
                        if transition is not None
                        else transitions_so_far
                    )
                    trace = Trace(tuple(map(self._system.step, steps)))
                    return validate_trace(self._model, trace, hit)
        message = f"the Python engine does not reproduce the hit of {expected.name}"
        raise InternalError(message)

    def _run(self, path: tuple[int, ...]) -> tuple[list[Transition], InternedState]:
        """Return concrete transitions along a path of canonical states, and the last state."""
        transitions_so_far: list[Transition] = []
        last: InternedState | None = None
        for stored in path:
            transition, last = self._next(last, stored)
            transitions_so_far.append(transition)
        return transitions_so_far, last or ()

    def _next(self, last: InternedState | None, stored: int) -> tuple[Transition, InternedState]:
        """Return the first transition into the orbit of `stored`, and its target; memoised."""
        cached = self._concrete_steps.get((last, stored))
        if cached is None:
            if last is None:
                transitions = self._initial_states.taken([self._start(stored)])
            else:
                transitions = self._system.steps(last)
            transition = next(
                (each for each in transitions if self._leads_to(last, each, stored)), None
            )
            if transition is None or isinstance(transition[3], StepError):
                message = "a stored state is not a successor of its parent"
                raise InternalError(message)
            cached = self._concrete_steps[last, stored] = transition, transition[3]
        return cached

    def _leads_to(self, before: InternedState | None, transition: Transition, stored: int) -> bool:
        after = transition[3]
        if isinstance(after, StepError):
            return False
        fallback = self._fallback
        packed = fallback.packed(after) if before is None else fallback.after(before, after)
        return self._code.canonical(packed) == stored

    def _ends(self, where: HitLocation, last: InternedState) -> Iterator[Transition | None]:
        """Yield the candidates for the trace's last step; `None` if the hit is in the state."""
        if where.step_to is None and not where.raises:
            yield None
            return
        for transition in list(self._system.steps(last)):
            if where.raises:
                matches = isinstance(transition[3], StepError)
            else:
                matches = where.step_to is not None and self._leads_to(
                    last, transition, where.step_to
                )
            if matches:
                yield transition

    def _was_asked(self, hit: Hit) -> bool:
        """Return whether the search saw this error too; it skips the covers it has reached."""
        return hit.raiser is None or hit.raiser in self._fallback.raisers

    def _hits(
        self, last: InternedState, transition: Transition | None, where: HitLocation
    ) -> list[Hit]:
        claims = self._fallback.judge_of
        if where.is_stuck:
            return claims.of_stuck(last)
        if transition is None:
            hits = claims.outside(last)[1] + claims.of_state(last)
            return hits if len(where.path) > 1 else hits + claims.of_start(last)
        after = transition[3]
        if isinstance(after, StepError):
            return [Hit("evaluation", ClaimKind.EVALUATION, (), after.message)]
        return claims.of_step(last, after)
