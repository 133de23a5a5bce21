"""Small graphs of states as modules of TLA+, beside the specs of `graph_specs.py`."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from fuzz.ltl_graphs import CONDITIONS, Question

from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)

CONFIG: Final = "SPECIFICATION Spec\nPROPERTY Claimed\n"

_MODULE: Final = """\
---- MODULE Graph ----
EXTENDS Naturals

VARIABLE at

Go(steps) == at' \\in 0..{last} /\\ <<at, at'>> \\in steps

Spec == at \\in {starts} /\\ [][Go({steps})]_at{fair}

Claimed == {formula}
====
"""


def about_states(question: Question) -> Question:
    """Ask of the states what is asked of the steps to them, and leave out what leads elsewhere.

    TLA+ has no formula about single steps, and TLC means something else by a constraint.
    """
    graph = question.graph
    labels = {(a, b): (graph.truths(b, b), sets) for (a, b), (_, sets) in graph.labels.items()}
    can = [0] * len(graph.steps)
    for (a, _), (_, sets) in labels.items():
        can[a] |= sets
    return replace(question, graph=replace(graph, labels=labels, can=tuple(can)))


def module_of(question: Question) -> str:
    """Give a module that claims the formula of a graph, in which conditions are about states."""
    graph = question.graph
    steps = [(a, b) for a, ways in enumerate(graph.steps) for b in ways]
    fair = [
        f"\n  /\\ {kind[0].upper()}F_at(Go({_steps(s for s in steps if graph.taken(*s) >> n & 1)}))"
        for n, kind in enumerate(question.kinds)
    ]
    conditions = [
        f"at \\in {_braces(s for s in range(len(graph.steps)) if graph.truths(s, s) >> n & 1)}"
        for n in range(CONDITIONS)
    ]
    return _MODULE.format(
        last=len(graph.steps) - 1,
        starts=_braces(graph.starts),
        steps=_steps(steps),
        fair="".join(fair),
        formula=_text(question.formula, conditions),
    )


def _steps(steps: Iterable[tuple[int, int]]) -> str:
    return _braces(f"<<{a}, {b}>>" for a, b in steps)


def _braces(things: Iterable[object]) -> str:
    return f"{{{', '.join(map(str, things))}}}"


def _text(formula: Formula, conditions: list[str]) -> str:
    match formula:
        case Proposition(number=number):
            return f"({conditions[number]})"
        case Always(of=of):
            return f"[]{_text(of, conditions)}"
        case Eventually(of=of):
            return f"<>{_text(of, conditions)}"
        case Implies(first=first, then=then):
            return f"({_text(first, conditions)} => {_text(then, conditions)})"
        # TLC 2.15 says that `<>TRUE` is violated: what is always true is said of the state.
        case Conjunction(of=parts):
            return _joined(" /\\ ", parts, conditions, "at >= 0")
        case Disjunction(of=parts):
            return _joined(" \\/ ", parts, conditions, "at < 0")


def _joined(word: str, parts: tuple[Formula, ...], conditions: list[str], none: str) -> str:
    return f"({word.join(_text(each, conditions) for each in parts) or none})"
