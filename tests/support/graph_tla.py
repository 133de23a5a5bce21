"""Render a small state graph and an LTL formula as a TLA+ module; see `graph_specs.py`."""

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


def about_states(problem: Question) -> Question:
    """Turn edge propositions into state propositions, and drop edges that leave the graph.

    TLA+ has no formulas about single steps, and TLC's constraints have different semantics.
    """
    graph = problem.graph
    labels = {(a, b): (graph.truths(b, b), sets) for (a, b), (_, sets) in graph.labels.items()}
    enabled = [0] * len(graph.steps)
    for (a, _), (_, sets) in labels.items():
        enabled[a] |= sets
    return replace(problem, graph=replace(graph, labels=labels, can=tuple(enabled)))


def module_of(problem: Question) -> str:
    """Return the TLA+ module for a problem whose propositions are state predicates."""
    graph = problem.graph
    steps = [(a, b) for a, successors in enumerate(graph.steps) for b in successors]
    fair = [
        f"\n  /\\ {kind[0].upper()}F_at(Go({_steps(s for s in steps if graph.taken(*s) >> n & 1)}))"
        for n, kind in enumerate(problem.kinds)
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
        formula=_text(problem.formula, conditions),
    )


def _steps(steps: Iterable[tuple[int, int]]) -> str:
    return _braces(f"<<{a}, {b}>>" for a, b in steps)


def _braces(items: Iterable[object]) -> str:
    return f"{{{', '.join(map(str, items))}}}"


def _text(formula: Formula, conditions: list[str]) -> str:
    match formula:
        case Proposition(number=number):
            return f"({conditions[number]})"
        case Always(of=operand):
            return f"[]{_text(operand, conditions)}"
        case Eventually(of=operand):
            return f"<>{_text(operand, conditions)}"
        case Implies(first=first, then=then):
            return f"({_text(first, conditions)} => {_text(then, conditions)})"
        # TLC 2.15 reports `<>TRUE` as violated, so constants are written as state predicates.
        case Conjunction(of=parts):
            return _joined(" /\\ ", parts, conditions, "at >= 0")
        case Disjunction(of=parts):
            return _joined(" \\/ ", parts, conditions, "at < 0")


def _joined(operator: str, parts: tuple[Formula, ...], conditions: list[str], if_empty: str) -> str:
    return f"({operator.join(_text(each, conditions) for each in parts) or if_empty})"
