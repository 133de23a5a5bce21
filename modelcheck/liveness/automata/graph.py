"""Interfaces for labelled state graphs with fairness, and the lasso data type."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import field
from functools import cache
from itertools import pairwise
from typing import Protocol

from modelcheck.semantics.ltl import Fairness, Lasso, Position
from modelcheck.source.frozen import frozen


class LabelledGraph(Protocol):
    """A graph over state ids whose steps are labelled with atomic propositions.

    Its answers must not change.
    """

    @property
    def starts(self) -> Sequence[int]:
        """The initial states."""
        ...

    def successors(self, state: int, /) -> Sequence[int]:
        """Return the distinct successors of a state, without self-loops."""
        ...

    def label(self, before: int, after: int) -> int:
        """Return the mask of the propositions that hold after a step.

        `before == after` denotes an initial or stuttering position.
        """
        ...


class FairnessLabels(Protocol):
    """Relates steps to fairness constraints. It is queried only where a cycle is possible."""

    def taken(self, before: int, after: int) -> int:
        """Return the mask of the constraints that this step takes."""
        ...

    def enabled(self, state: int) -> int:
        """Return the mask of the enabled constraints, even if their steps leave the graph."""
        ...


class FairGraph(LabelledGraph, FairnessLabels, Protocol):
    """A labelled graph with fairness labels."""


@frozen(slots=True)
class StateLasso:
    """An infinite execution: after the last of `states`, it continues at index `loop`.

    If `loop` is the last index, the execution stutters there; the graph has no self-loops. `ends`
    are the product nodes, at the same depth, from which it can continue in this way.

    Requires: each state is a successor of the one before it.
    """

    states: tuple[int, ...]
    loop: int
    ends: tuple[int, ...] = field(default=(), compare=False)

    @property
    def is_stuttering(self) -> bool:
        """Whether the lasso stutters in its last state."""
        return self.loop == len(self.states) - 1

    @property
    def length(self) -> int:
        """The number of steps, with one pass of the cycle."""
        return len(self.states) - self.is_stuttering


def label_lasso(lasso: StateLasso, graph: FairGraph) -> Lasso:
    """Return the labelled positions of a lasso, on which LTL and fairness are defined.

    There is one more position than states: the return to index `loop`, or the stuttering step.
    """
    back = lasso.states[lasso.loop]
    steps = pairwise((lasso.states[0], *lasso.states, back))
    return Lasso(tuple(_label_position(graph, *step) for step in steps), lasso.loop + 1)


def _label_position(graph: FairGraph, before: int, after: int) -> Position:
    taken = 0 if before == after else graph.taken(before, after)
    return Position(graph.label(before, after), taken, graph.enabled(after))


@frozen(slots=True)
class FairnessMasks:
    """The masks of the weak and strong constraints, and memoised `FairnessLabels`."""

    weak: int
    strong: int
    taken: Callable[[int, int], int]
    enabled: Callable[[int], int]

    @property
    def all_constraints(self) -> int:
        """The mask of all constraints."""
        return self.weak | self.strong

    def may_stutter(self, state: int) -> bool:
        """Return whether stuttering forever in `state` is fair."""
        return not self.all_constraints or not self.enabled(state) & self.all_constraints


def fairness_masks(kinds: Fairness, labels: FairnessLabels) -> FairnessMasks:
    """Return the masks of all constraints, given the kind of each."""
    weak, strong = (
        sum(1 << index for index, declared in enumerate(kinds) if declared == kind)
        for kind in ("weak", "strong")
    )
    return FairnessMasks(weak, strong, cache(labels.taken), cache(labels.enabled))
