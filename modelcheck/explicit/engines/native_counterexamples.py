"""Rebuild and replay the counterexamples and cover witnesses of a native search.

Each run is replayed before it is shown.
"""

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
"""When something was found: the state it was a step from, the step, and what was looked at
first of its own: the step itself, or the state that it leads to."""

_NO_PARENT: Final = -1
"""What stands for the state before an initial one."""


@dataclass(frozen=True)
class HitLocation:
    """Where something was found: in the last of these packed states, or beyond it.

    `step_to` is the state that a step from there leads to, where the finding is about a step;
    `raises` says that it is about a step that raises, `is_stuck` that about there being none.
    """

    path: tuple[int, ...]
    step_to: int | None = None
    raises: bool = False
    is_stuck: bool = False

    @property
    def depth(self) -> int:
        """The steps of a run that shows it."""
        return len(self.path) - 1 + (self.step_to is not None or self.raises)


def hit_location(
    found: SearchResult,
    index: int,
    *,
    step_to: int | None = None,
    raises: bool = False,
    is_stuck: bool = False,
) -> HitLocation:
    """Say that something was found in the state of this number, or beyond it."""
    return HitLocation(tuple(found.path(index)), step_to, raises, is_stuck)


class TraceBuilder:
    """Takes the runs to what a search saw, by the class: see `Witness`."""

    def __init__(
        self,
        program: Program,
        code: CompiledSpec,
        reference: ReferenceFallback,
        starts: InitialStates,
        found: SearchResult,
        refining: InitialRefinementCheck | None,
        names: frozenset[str] | None,
    ) -> None:
        """`names` are the claims that were asked for; `None` stands for all."""
        self._names = names
        self._program = program
        self._code = code
        self._reference = reference
        self._machine = reference.machine
        self._model = SpecModel(reference.machine)
        self._starts = starts
        self._found = found
        self._seen = (
            dict[tuple[ClaimKind, str], InitialStateHit]() if refining is None else refining.seen
        )
        self._steps: dict[tuple[InternedState | None, int], tuple[Transition, InternedState]] = {}
        self._best: dict[tuple[ClaimKind, str], tuple[Trace, Hit]] = {}

    @property
    def raisers(self) -> set[str]:
        """The claims that raised somewhere."""
        return self._reference.raisers

    @property
    def assumptions(self) -> tuple[AssumptionResult, ...]:
        """What the spec assumes of its parameters."""
        return check_assumptions(self._program)

    def matched(self) -> tuple[AbstractActionCoverage, ...]:
        """Give what was seen of the abstract specs."""
        actions = abstract_actions(self._program.module)
        first = len(self._reference.asking.marks.clauses)
        unseen = (
            uncovered_probes(self._found, first + len(actions)) if actions else frozenset[int]()
        )
        seen = {each for number, each in enumerate(actions, first) if number not in unseen}
        return self._reference.judge_of.matched(seen)

    def untested(self, properties: tuple[PropertyResult, ...]) -> tuple[Untested, ...]:
        """Give what was not put to the test."""
        asking, names = self._reference.asking, self._names
        asking.finish()
        marks = asking.marks
        left = coverage_gaps(self._found, self._code, len(marks.clauses), properties, names)
        unasked = left.unasked & asking.unasked
        found = vacuity_diagnostics(self._program.module, marks, unasked, left.finals, properties)
        if left.rest is None:
            return found
        run, last = self._run(left.rest)
        ways = [at for at, _, _, _ in self._machine.steps(last)]
        return *found, hidden_deadlock_diagnostic(self._machine, run, ways)

    def others(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Give what was seen that no bit stands for."""
        for (kind, _), seen in self._seen.items():
            if kind is ClaimKind.REFINEMENT:
                yield seen.hit, HitLocation((seen.state,))
        evaluation = Hit("evaluation", ClaimKind.EVALUATION)
        for _, where in sorted(self._raised(), key=itemgetter(0)):
            yield evaluation, where
        if self._found.stopped in NONDETERMINISTIC_STOPS:
            yield from self._of_shared()

    def _of_shared(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Give which claims that share a bit are false where that was seen first."""
        found, bits, known = self._found, self._code.bits, self._reference.known
        judge = self._reference.judge_of
        if bits.more_states and SHARED_BIT in found.first:
            index = found.first[SHARED_BIT]
            names = {each.name for each in bits.more_states}
            for hit in judge.of_state(known(found.state(index))):
                if hit.name in names:
                    yield Hit(hit.name, hit.kind), hit_location(found, index)
        if bits.more_steps and SHARED_BIT in found.steps:
            before, after = found.steps[SHARED_BIT]
            names = {each.name for each in bits.more_steps}
            for hit in judge.of_step(known(found.state(before)), known(after)):
                if hit.name in names:
                    yield Hit(hit.name, hit.kind), hit_location(found, before, step_to=after)

    def _raised(self) -> Iterator[tuple[_DiscoveryOrder, HitLocation]]:
        """Give what was seen first of each kind that raises, and when."""
        found = self._found
        if RAISED in found.first:
            *before, index = found.store.path(found.first[RAISED])
            state = found.state(index)
            moment = self._leading(before[-1], state) if before else self._beginning(state)
            yield (*moment, 1), hit_location(found, index)
        if RAISED in found.steps:
            parent, after = found.steps[RAISED]
            moment = self._leading(parent, after)
            yield (*moment, 0), hit_location(found, parent, step_to=after)
        if found.raising is not None:
            moment = self._moment(found.raising, lambda _, each: isinstance(each[3], StepError))
            yield (*moment, 0), hit_location(found, found.raising, raises=True)
        for (kind, _), seen in self._seen.items():
            if kind is ClaimKind.EVALUATION:
                yield (_NO_PARENT, seen.number, 1), HitLocation((seen.state,))
        if found.unclear is not None:
            yield (found.unclear, 0, 0), hit_location(found, found.unclear, is_stuck=True)

    def _beginning(self, stored: int) -> tuple[int, int]:
        return _NO_PARENT, self._start(stored)

    def _leading(self, parent: int, stored: int) -> tuple[int, int]:
        return self._moment(parent, lambda before, each: self._leads_to(before, each, stored))

    def _moment(
        self, parent: int, fits: Callable[[InternedState, Transition], bool]
    ) -> tuple[int, int]:
        """Tell when a step was taken: from which state, and as which of its steps."""
        before = self._reference.known(self._found.state(parent))
        ways = self._machine.steps(before)
        return parent, next(number for number, each in enumerate(ways) if fits(before, each))

    def _start(self, stored: int) -> int:
        """Give the number of the first initial state for which this one is stored."""
        size = self._reference.layout.words * 8
        for number, packed in enumerate(each_state(self._starts, size)):
            if self._code.canonical(int.from_bytes(packed, "little")) == stored:
                return number
        message = "an initial state is not made again"
        raise InternalError(message)

    def choose(self, findings: HitLog[HitLocation], options: Options, cache: Cache) -> None:
        """Look for the best of the shortest runs to what was found."""
        if not findings.looked_at(options):
            return

        found, known = self._found, len(self._found.store.level_starts)
        wanted = targets(self._model, findings, options, lambda where: where.is_stuck)
        near = [each for each in wanted if known > each.depth + each.is_over]
        if not near:
            return

        functions = functions_for(self._code, found.kernels[-1].engine, cache)
        steps_of = memoised_successors(self._model)
        for each in near:
            nearer = NativePathOracle(
                functions, found, self._reference, steps_of, self._starts, each
            )
            best = best_shown(self._model, each, nearer)
            if best is not None:
                self._best[each.key] = best

    def shown(self, finding: LocatedHit[HitLocation]) -> tuple[Trace, Hit]:
        """Give the run to a finding, and the hit at its end."""
        wanted = finding.hit
        best = self._best.get((wanted.kind, wanted.name))
        if best is None:
            return self._shown(wanted, finding.where)
        return validate_trace(self._model, *best)

    def _shown(self, wanted: Hit, where: HitLocation) -> tuple[Trace, Hit]:
        run, last = self._run(where.path)
        for taken in self._ends(where, last):
            for hit in self._hits(last, taken, where):
                if (hit.kind, hit.name) == (wanted.kind, wanted.name) and self._was_asked(hit):
                    steps = [*run, taken] if taken is not None else run
                    trace = Trace(tuple(map(self._machine.step, steps)))
                    return validate_trace(self._model, trace, hit)
        message = f"what was found of {wanted.name} is not there when it is looked at again"
        raise InternalError(message)

    def _run(self, path: tuple[int, ...]) -> tuple[list[Transition], InternedState]:
        """Give real steps along stored states, which may have been renamed, and the last state."""
        run: list[Transition] = []
        last: InternedState | None = None
        for stored in path:
            taken, last = self._next(last, stored)
            run.append(taken)
        return run, last or ()

    def _next(self, last: InternedState | None, stored: int) -> tuple[Transition, InternedState]:
        """Give the first real step to a stored state, and where it leads; runs share many."""
        found = self._steps.get((last, stored))
        if found is None:
            if last is None:
                ways = self._starts.taken([self._start(stored)])
            else:
                ways = self._machine.steps(last)
            taken = next((each for each in ways if self._leads_to(last, each, stored)), None)
            if taken is None or isinstance(taken[3], StepError):
                message = "a state was not reached again from the one before it"
                raise InternalError(message)
            found = self._steps[last, stored] = taken, taken[3]
        return found

    def _leads_to(self, before: InternedState | None, taken: Transition, stored: int) -> bool:
        after = taken[3]
        if isinstance(after, StepError):
            return False
        reference = self._reference
        packed = reference.packed(after) if before is None else reference.after(before, after)
        return self._code.canonical(packed) == stored

    def _ends(self, where: HitLocation, last: InternedState) -> Iterator[Transition | None]:
        """Give the steps with which the run may end; `None` where it ends before them."""
        if where.step_to is None and not where.raises:
            yield None
            return
        for taken in list(self._machine.steps(last)):
            if where.raises:
                fits = isinstance(taken[3], StepError)
            else:
                fits = where.step_to is not None and self._leads_to(last, taken, where.step_to)
            if fits:
                yield taken

    def _was_asked(self, hit: Hit) -> bool:
        """Tell whether it comes from a claim that was asked: a cover is, until it is reached."""
        return hit.raiser is None or hit.raiser in self._reference.raisers

    def _hits(self, last: InternedState, taken: Transition | None, where: HitLocation) -> list[Hit]:
        judge = self._reference.judge_of
        if where.is_stuck:
            return judge.of_stuck(last)
        if taken is None:
            hits = judge.outside(last)[1] + judge.of_state(last)
            return hits if len(where.path) > 1 else hits + judge.of_start(last)
        after = taken[3]
        if isinstance(after, StepError):
            return [Hit("evaluation", ClaimKind.EVALUATION, (), after.message)]
        return judge.of_step(last, after)
