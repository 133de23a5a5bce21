"""The `LassoFinder` and `StateGraph` protocols, and the finder that runs in CPython."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Protocol

from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.liveness.automata.emptiness import EmptinessCheck
from modelcheck.explicit.liveness.automata.fairness import fairness_masks
from modelcheck.semantics.ltl.grounding import GroundFormula, holds_at
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.explicit.cpython.domains import Arguments
    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.cpython.transition_system import Outcome, TransitionSystem
    from modelcheck.explicit.liveness.automata.graph import StateLasso
    from modelcheck.explicit.liveness.automata.stems import StemDag
    from modelcheck.ir.temporal import FairKind


class StateGraph(Protocol):
    """The states that a search has reached, by number, in the order in which they were found."""

    @property
    def starts(self) -> Sequence[int]:
        """The initial states."""
        ...

    def __len__(self) -> int:
        """Give how many there are."""
        ...

    def state(self, number: int, /) -> InternedState:
        """Give a state."""
        ...

    def ways(self, number: int, /) -> Sequence[int]:
        """Give the other states within the constraints that a step leads to, each once."""
        ...

    def path(self, at: int, /) -> list[int]:
        """Give the states by which a state was reached first, the initial one first."""
        ...


@dataclass(frozen=True)
class LassoResult:
    """A run, if there is one.

    `blocking` names methods and actions to whose steps a run would have to be unfair that ends, and
    breaks what is asked.
    """

    run: StateLasso | None
    blocking: frozenset[str]


class LassoFinder(Protocol):
    """Looks for runs in the states that were reached."""

    def find(
        self,
        asked: TemporalInstance,
        sets: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        /,
    ) -> LassoResult:
        """Give a run that breaks what is asked, if there is one.

        One that goes on for ever is fair to these sets, one that ends to all.
        """
        ...

    def fair_states(
        self,
        asked: TemporalInstance,
        sets: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
        /,
    ) -> list[int] | None:
        """Return up to `size` states of the SCC, or the last state, of a run as `find` has it.

        That is much cheaper than building a lasso in a large SCC.
        """
        ...

    def bad_prefix(self, asked: TemporalInstance, /) -> list[int] | None:
        """Return a shortest bad prefix without its last step, which may lead beyond a cut.

        A bad prefix of no steps is returned whole.
        """
        ...

    def way_in(self, run: StateLasso, /) -> StemDag:
        """Give the shortest ways into the loop of the run that was found last, or to its end."""
        ...

    def seen(self, asked: TemporalInstance, ground: GroundFormula, /) -> int:
        """Give a bit for each condition of `ground` that is true at some moment.

        That is what is `asked`, as the IR says it.
        """
        ...

    def stepping(self, sets: Sequence[FairnessConstraint], /) -> list[FairnessConstraint]:
        """Give those of the fair sets that some step is in."""
        ...

    def is_needed(self, arguments: Arguments, /) -> bool:
        """Tell whether a claim is to be asked for this binding: others may say the same."""
        ...


class ReferenceLassoFinder:
    """Looks for runs by asking the class of each moment."""

    def __init__(
        self, machine: TransitionSystem, reached: StateGraph, fairness: FairnessEvaluator
    ) -> None:
        """Prepare to look in these states."""
        self._machine = machine
        self._reached = reached
        self._fairness = fairness
        self._now: tuple[TemporalInstance, EmptinessCheck] | None = None

    def find(
        self,
        asked: TemporalInstance,
        sets: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Give a run: see `LassoFinder`."""
        moments = LabelledStateGraph(self._reached, asked, fairness, sets)
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in sets)
        state, blocking = self._reached.state, set[str]()

        def rests(number: int) -> bool:
            first = fairness.first(state(number))
            if first is not None:
                blocking.add(first)
            return first is None

        run = self._search(asked).fair_run(fairness_masks(kinds, moments), cache(rests))
        return LassoResult(run, frozenset(blocking))

    def fair_states(
        self,
        asked: TemporalInstance,
        sets: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
    ) -> list[int] | None:
        """Return a sample of a fair accepting SCC: see `LassoFinder`."""
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in sets)
        fair = fairness_masks(kinds, LabelledStateGraph(self._reached, asked, fairness, sets))

        @cache
        def rests(number: int) -> bool:
            return fairness.first(self._reached.state(number)) is None

        return self._search(asked).fair_states(fair, rests, size)

    def _search(self, asked: TemporalInstance) -> EmptinessCheck:
        if self._now is None or self._now[0] is not asked:
            moments = LabelledStateGraph(self._reached, asked, self._fairness, ())
            self._now = asked, EmptinessCheck(asked.formula, moments)
        return self._now[1]

    def bad_prefix(self, asked: TemporalInstance) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `LassoFinder`."""
        reached = self._reached

        @cache
        def cut_labels(number: int) -> list[int]:
            here, explored = reached.state(number), set(map(reached.state, reached.ways(number)))
            labels: list[int] = []
            for end in self._fairness.ends(here):
                if end not in explored:
                    with suppress(PropositionError):  # a cut may be there to keep it from raising
                        labels.append(asked.truths(here, end))
            return labels

        return self._search(asked).bad_prefix(cut_labels)

    def way_in(self, run: StateLasso) -> StemDag:
        """Give the ways into a loop, or to an end: see `LassoFinder`."""
        if self._now is None:
            message = "a way into a loop is asked for, and no run was"
            raise InternalError(message)
        machine, state = self._machine, self._reached.state

        @cache
        def wanted(before: int) -> frozenset[Outcome]:
            return frozenset(
                each[3] for each in machine.steps(state(before)) if not machine.is_fault(each)
            )

        return self._now[1].way_in(run, lambda one, other: state(other) not in wanted(one))

    def seen(self, _: TemporalInstance, ground: GroundFormula) -> int:
        """Look at moment after moment, until all conditions were true."""
        every, found = (1 << len(ground.conditions)) - 1, 0
        state, module = self._machine.instances.state, self._machine.program.module
        for number in range(len(self._reached)):
            here = state(self._reached.state(number))
            after = (state(self._reached.state(each)) for each in self._reached.ways(number))
            for before, now in ((None, here), *((here, each) for each in after)):
                for bit, each in enumerate(ground.conditions):
                    if not found >> bit & 1 and holds_at(module, each, before, now):
                        found |= 1 << bit
                if found == every:
                    return found
        return found

    def stepping(self, sets: Sequence[FairnessConstraint]) -> list[FairnessConstraint]:
        """Look at state after state, until each set had a step."""
        states = map(self._reached.state, range(len(self._reached)))
        left = [*sets]
        for state in states:
            left = [each for each in left if not self._fairness.is_possible(each, state)]
            if not left:
                break
        return [each for each in sets if each not in left]

    def is_needed(self, _: Arguments) -> bool:
        """Ask for every binding."""
        return True


class LabelledStateGraph:
    """The graph of a claim and some fair sets: see `Graph`."""

    def __init__(
        self,
        reached: StateGraph,
        asked: TemporalInstance,
        fairness: FairnessEvaluator,
        sets: Sequence[FairnessConstraint],
    ) -> None:
        """Ask the class of these states."""
        self._reached = reached
        self._asked = asked
        self._fairness = fairness
        self._sets = sets

    @property
    def starts(self) -> Sequence[int]:
        """The initial states."""
        return self._reached.starts

    def ways(self, state: int) -> Sequence[int]:
        """Give the states that one step leads to."""
        return self._reached.ways(state)

    def truths(self, before: int, after: int) -> int:
        """Give a bit for each condition that is true at a moment."""
        state = self._reached.state
        return self._asked.truths(state(before), state(after))

    def taken(self, before: int, after: int) -> int:
        """Give a bit for each set that this step is in."""
        first, then = self._reached.state(before), self._reached.state(after)
        has = self._fairness.has
        return sum(1 << n for n, each in enumerate(self._sets) if has(each, first, then))

    def possible(self, state: int) -> int:
        """Give a bit for each set of which a step begins here."""
        here, is_possible = self._reached.state(state), self._fairness.is_possible
        return sum(1 << n for n, each in enumerate(self._sets) if is_possible(each, here))


@dataclass(frozen=True)
class LivenessContext:
    """Where runs are looked for, and by whom."""

    machine: TransitionSystem
    reached: StateGraph
    fairness: FairnessEvaluator
    finder: LassoFinder
    cut_starts: Callable[[], Sequence[InternedState]] = tuple
    """Returns the initial states that a constraint or a limit kept from being expanded."""

    @property
    def start(self) -> InternedState:
        """An initial state."""
        starts = self.reached.starts
        return self.reached.state(starts[0]) if starts else self.cut_starts()[0]
