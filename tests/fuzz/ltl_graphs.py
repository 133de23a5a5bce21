"""Formulas, runs, and small graphs of states, whose truths and fair sets are made up."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import Final

from hypothesis import strategies as st

from fuzz.source.draw import Pen
from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.lasso import Fairness, Lasso, Position

CONDITIONS: Final = 3
STATES: Final = 6
STEPS: Final = 10
SETS: Final = 3
DEPTH: Final = 4


@dataclass(frozen=True)
class MadeGraph:
    """A graph in tables: a row for each state, and in `labels` truths and sets for each step.

    The label of a state, as a step from it to itself, has the truths where no step led there.
    """

    starts: tuple[int, ...]
    steps: tuple[tuple[int, ...], ...]
    labels: dict[tuple[int, int], tuple[int, int]]
    can: tuple[int, ...]

    def ways(self, state: int) -> tuple[int, ...]:
        return self.steps[state]

    def truths(self, before: int, after: int) -> int:
        return self.labels[before, after][0]

    def taken(self, before: int, after: int) -> int:
        assert before != after
        return self.labels[before, after][1]

    def possible(self, state: int) -> int:
        return self.can[state]


@dataclass(frozen=True)
class Question:
    """Whether a fair run through the graph breaks the formula."""

    formula: Formula
    kinds: Fairness
    graph: MadeGraph


def formula(pen: Pen, depth: int = DEPTH) -> Formula:
    """Make a formula up, with so many words within each other at most."""
    if depth == 0 or (depth < DEPTH and pen.one_in(5)):
        return Proposition(pen.number(0, CONDITIONS - 1))
    if depth > 1 and pen.one_in(5):
        outer, inner = pen.pick(((Always, Eventually), (Eventually, Always)))
        return outer(inner(formula(pen, depth - 2)))
    word = pen.pick((Always, Eventually, Always, Eventually, Implies, Conjunction, Disjunction))
    if word is Always or word is Eventually:
        return word(formula(pen, depth - 1))
    if word is Implies:
        return Implies(formula(pen, depth - 1), formula(pen, depth - 1))
    many = pen.pick((2, 2, 2, 3, 1, 0))
    return word(tuple(formula(pen, depth - 1) for _ in range(many)))


def lasso(pen: Pen) -> Lasso:
    """Make a run up, without a graph behind it."""
    moments = tuple(Position(_bits(pen, CONDITIONS)) for _ in range(pen.number(1, 6)))
    return Lasso(moments, pen.number(0, len(moments) - 1))


def question(pen: Pen) -> Question:
    """Make a graph up, and what is asked of it."""
    states = pen.pick((4, 3, 2, 5, 6, 4, 3, 1))
    steps = _steps(pen, states)
    many = pen.pick((SETS, 2, SETS, 1, 0))
    kinds: Fairness = tuple(pen.pick(("weak", "strong", "strong")) for _ in range(many))
    # One in how many steps is in a set: where all are, no run may end that can go on.  Of some sets
    # there are steps that lead out.
    taken = [pen.pick((1, 1, 4) if n == 0 else (30, 30, 3)) for n in range(len(kinds))]
    out = [pen.pick((4, 4, 20)) for _ in kinds]
    # Where conditions speak of states alone, more of them are true again in a loop.
    states_only = [_bits(pen, CONDITIONS) for _ in range(states)] if pen.one_in(2) else None
    labels = {
        (a, b): (
            states_only[b] if states_only else _bits(pen, CONDITIONS),
            _sets(pen, taken) if a != b else 0,
        )
        for a, b in [*steps, *((a, a) for a in range(states))]
    }
    can = [_sets(pen, out) for _ in range(states)]
    for a, b in steps:
        can[a] |= labels[a, b][1]
    ways = tuple(tuple(b for a, b in steps if a == state) for state in range(states))
    starts = tuple(pen.some(range(states), 1, pen.pick((1, 1, 2))))
    return Question(formula(pen), kinds, MadeGraph(starts, ways, labels, tuple(can)))


def _steps(pen: Pen, states: int) -> list[tuple[int, int]]:
    """Give steps between states, mostly with one from each, or with the way back from each."""
    pairs = [(a, b) for a in range(states) for b in range(states) if a != b]
    if pen.one_in(3):
        # What is left of such a graph without some of its states still has loops.
        there = [(a, b) for a, b in pairs if a < b]
        there = pen.some(there, min(len(there), STEPS // 2), STEPS // 2)
        return sorted([*there, *((b, a) for a, b in there)])
    on = [pen.pick([pair for pair in pairs if pair[0] == a]) for a in range(states) if pairs]
    steps = {each for each in on if pen.mostly()}
    return sorted(steps | set(pen.some(pairs, 0, STEPS - len(steps))))


def only_run(pen: Pen) -> tuple[Question, Lasso]:
    """Make up a graph with a single fair run, and what is asked of it."""
    many = pen.number(2, STATES)
    back = pen.number(0, many - 2)
    ways = [*range(1, many), back]
    labels = {(a, a): (_bits(pen, CONDITIONS), 0) for a in range(many)}
    labels |= {(a, b): (_bits(pen, CONDITIONS), 1) for a, b in enumerate(ways)}
    graph = MadeGraph((0,), tuple((b,) for b in ways), labels, (1,) * many)
    moments = [Position(labels[0, 0][0], 0, 1)]
    moments += [Position(labels[step][0], 1, 1) for step in enumerate(ways)]
    return Question(formula(pen), ("weak",), graph), Lasso(tuple(moments), back + 1)


def formulas() -> st.SearchStrategy[Formula]:
    return _drawn().map(formula)


def lassos() -> st.SearchStrategy[Lasso]:
    return _drawn().map(lasso)


def questions() -> st.SearchStrategy[Question]:
    return _drawn().map(question)


def only_runs() -> st.SearchStrategy[tuple[Question, Lasso]]:
    return _drawn().map(only_run)


def _drawn() -> st.SearchStrategy[Pen]:
    def pen(random: Random) -> Pen:
        return Pen(random.randint)

    return st.randoms(use_true_random=False).map(pen)


def _sets(pen: Pen, one_in: list[int]) -> int:
    return sum(1 << number for number, many in enumerate(one_in) if pen.one_in(many))


def _bits(pen: Pen, many: int) -> int:
    return pen.number(0, (1 << many) - 1)
