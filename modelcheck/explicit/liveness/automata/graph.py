"""Interfaces for labelled state graphs with fairness, and the lasso data type."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Protocol

from modelcheck.semantics.ltl.lasso import Lasso, Position


class LabelledGraph(Protocol):
    """States by number, the steps between them, and what is true of them.

    The answers must not change.
    """

    @property
    def starts(self) -> Sequence[int]:
        """The initial states."""
        ...

    def ways(self, state: int) -> Sequence[int]:
        """Give the states that one step leads to: never the state itself, and none twice."""
        ...

    def truths(self, before: int, after: int) -> int:
        """Give a bit for each condition that is true at a moment.

        Where `before` is `after`, no step led there: the run begins there, or has ended.
        """
        ...


class FairnessLabels(Protocol):
    """Which steps are in which fair set; a search asks this only where a run may go for ever."""

    def taken(self, before: int, after: int) -> int:
        """Give a bit for each fair set that this step is in."""
        ...

    def possible(self, state: int) -> int:
        """Give a bit for each fair set of which a step begins here, also if it leads to no way."""
        ...


class FairGraph(LabelledGraph, FairnessLabels, Protocol):
    """States, steps, and the fair sets that they are in."""


@dataclass(frozen=True, slots=True)
class StateLasso:
    """A run without end: after its last state comes state number `loop` again, and so on.

    Where `loop` is the number of the last state, the run has ended there: no step leads from a
    state to itself.  `ends` are the nodes of a product to which there are ways as short, and after
    which the run may go on like this.
    Requires: each state is a way from the one before it.
    """

    states: tuple[int, ...]
    loop: int
    ends: tuple[int, ...] = field(default=(), compare=False)

    @property
    def has_ended(self) -> bool:
        """Whether no step follows the last state."""
        return self.loop == len(self.states) - 1


def positions_of(run: StateLasso, graph: FairGraph) -> Lasso:
    """Give the moments of a run, of which the definition says what is true and what is fair.

    There is one more than the run has states: the last is the return to state number `loop`, or,
    of a run that has ended, what repeats after its end.
    """
    back = run.states[run.loop]
    first = Position(graph.truths(run.states[0], run.states[0]), 0, graph.possible(run.states[0]))
    later = (_position(graph, *step) for step in pairwise((*run.states, back)))
    return Lasso((first, *later), run.loop + 1)


def _position(graph: FairGraph, before: int, after: int) -> Position:
    taken = 0 if before == after else graph.taken(before, after)
    return Position(graph.truths(before, after), taken, graph.possible(after))
