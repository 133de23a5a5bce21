"""Small graphs of states as specs, so that engines can be asked what is asked of the graphs."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from fuzz.ltl_graphs import Question

from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)

_WORDS: Final = {
    Always: "always",
    Eventually: "eventually",
    Conjunction: "all_of",
    Disjunction: "any_of",
}

_HEAD: Final = """\
from __future__ import annotations

from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import *


class Graph(Spec):
    at: Annotated[int, Interval(ge=0, le={outside})]

    @init
    def start(self) -> None:
        self.at = oneof({starts})

    @action
    def go(self, to: Annotated[int, Interval(ge=0, le={outside})]) -> None:
        require({code} in {steps})
        self.at = to

    @constraint
    def within(self) -> bool:
        return self.at != {outside}

    def came(self) -> int:
        return old(self).at * {many} + self.at

    @cover
    def moved(self) -> bool:
        return self.came() > 0

    @temporal
    def claimed(self) -> Formula:
        return {formula}
"""
_SET: Final = """
    @fair("{kind}")
    def fair_{number}(self) -> bool:
        return self.came() in {steps}
"""


def spec_of(question: Question) -> str:
    """Give a spec that claims the formula of a graph.

    A state of its own, outside of the constraint, is where those steps lead that begin in a state
    and are not way on.
    """
    graph, outside = question.graph, len(question.graph.steps)
    many = outside + 1
    steps = [(a, b) for a, ways in enumerate(graph.steps) for b in ways]
    beyond = dict[tuple[int, int], int]()
    for state, can in enumerate(graph.can):
        here = 0
        for after in graph.steps[state]:
            here |= graph.taken(state, after)
        if can & ~here:
            beyond[state, outside] = can & ~here
    conditions = [
        _numbers((a * many + b for (a, b), (truths, _) in graph.labels.items() if truths >> n & 1))
        for n in range(3)
    ]
    head = _HEAD.format(
        outside=outside,
        many=many,
        code=f"self.at * {many} + to",
        starts=_numbers(graph.starts),
        steps=_numbers(a * many + b for a, b in (*steps, *beyond)),
        formula=_text(question.formula, conditions),
    )
    sets = [
        _SET.format(
            kind=kind,
            number=number,
            steps=_numbers(
                [a * many + b for a, b in steps if graph.taken(a, b) >> number & 1]
                + [a * many + b for (a, b), sets in beyond.items() if sets >> number & 1]
            ),
        )
        for number, kind in enumerate(question.kinds)
    ]
    return "".join([head, *sets])


def _numbers(numbers: Iterable[int]) -> str:
    # A set that is never empty: no type has to be guessed.
    return f"{{{', '.join(map(str, sorted({-1, *numbers} - {-1}))) or '99'}}}"


def _text(formula: Formula, conditions: list[str]) -> str:
    match formula:
        case Proposition(number=number):
            return f"lambda: self.came() in {conditions[number]}"
        case Always(of=of) | Eventually(of=of):
            return f"{_WORDS[type(formula)]}({_text(of, conditions)})"
        case Implies(first=first, then=then):
            return f"implies({_text(first, conditions)}, {_text(then, conditions)})"
        case Conjunction(of=parts) | Disjunction(of=parts):
            listed = ", ".join(_text(each, conditions) for each in parts)
            return f"{_WORDS[type(formula)]}({listed})"
