"""What happened, in a sentence: how the processes of a broken claim differ in the end.

"In the end, Receiver1 has Message1 first in `log`, and Receiver2 has Message2."
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Read
from modelcheck.ir.values import Atom, Value
from modelcheck.ir.walk import Node, walk
from modelcheck.report.html.compared import Phrase, change, conditions, difference, together
from modelcheck.report.html.missing import missing
from modelcheck.semantics.because import (
    Because,
    Branch,
    Elements,
    Fact,
    Inside,
    Together,
    Witness,
    because,
    why,
)
from modelcheck.semantics.env import EvaluationError
from modelcheck.semantics.grounding import grounded
from modelcheck.semantics.interpret import claim_env

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from modelcheck.ir.module import Field, Module
    from modelcheck.semantics.verdict import PropertyResult, Violated

_MOST: Final = 3
"""How many phrases a sentence has."""


@dataclass(frozen=True, slots=True)
class Happened:
    """A sentence, empty if there is nothing plain to say, and the fields that it is about.

    Names of fields stand between backticks.
    """

    said: str
    fields: frozenset[str]


def happened(module: Module, found: PropertyResult, violated: Violated) -> Happened:
    """Say how the processes that a broken claim names differ in the end, or else how they are."""
    never = missing(module, found.name, violated)
    if never is not None:
        return Happened(f"{never.said}.", frozenset({never.name}))
    names = [*dict.fromkeys(each for _, each in violated.binding if isinstance(each, Atom))]
    kept = _kept(module, violated)
    deciding = [*dict.fromkeys(each for each in _deciding(module, found, violated) if each in kept)]
    ways: list[tuple[str, Callable[[Field, Value], Iterator[Phrase]]]] = [
        (_lead(violated), lambda field, value: difference(field, value, names)),
        (_lead(violated), lambda field, value: conditions(field, value, names)),
    ]
    if found.kind is ClaimKind.STEP_INVARIANT:
        old = dict(zip(kept, violated.trace.steps[-2].state or (), strict=True))
        ways = [
            ("With the last step, ", lambda each, now: change(each, old[each.name], now, names))
        ]
    for lead, say in ways:
        told = [(each, phrase) for each in deciding for phrase in say(*kept[each])][:_MOST]
        if any(phrase.who in {each.name for each in names} for _, phrase in told):
            said = lead + together([phrase for _, phrase in told])
            return Happened(f"{said}.", frozenset(each for each, _ in told))
    return Happened("", frozenset())


def _lead(violated: Violated) -> str:
    repeats = violated.loop is not None and violated.loop.start < violated.trace.depth
    return "For ever, " if repeats else "In the end, "


def _kept(module: Module, violated: Violated) -> dict[str, tuple[Field, Value]]:
    """Give the fields with their last values, but for those that change for ever."""
    trace, loop = violated.trace, violated.loop
    later = trace.steps[trace.depth if loop is None else loop.start :]
    states = [each.state for each in later if each.state is not None]
    return {
        field.name: (field, states[0][number])
        for number, field in enumerate(module.fields)
        if len({each[number] for each in states}) == 1
    }


def _deciding(module: Module, found: PropertyResult, violated: Violated) -> Iterator[str]:
    """Give the fields that decide of a claim in the last state, or step."""
    last, binding = violated.trace.steps[-1].state, violated.binding
    before = violated.trace.steps[-2].state if violated.trace.depth else last
    with suppress(EvaluationError):
        for claim in module.temporal:
            if claim.name == found.name and last is not None:
                for asked in grounded(claim, binding).conditions:
                    here = claim_env(module, asked.names, last, last)
                    yield from _reasons(why(asked.condition, here))
        for invariant in module.claims:
            if invariant.name == found.name and last is not None:
                old = before if invariant.over_steps else None
                yield from _reasons(because(module, invariant, binding, last, old))


def _reasons(told: Because) -> Iterator[str]:
    """Give the fields that the clauses of an explanation read."""
    match told:
        case Fact(expr):
            yield from _read(expr)
        case Together(parts=parts):
            for part in parts:
                yield from _reasons(part)
        case Witness(body=body):
            yield from _reasons(body)
        case Elements(shown=shown):
            for element in shown:
                yield from _reasons(element.why)
        case Branch(tests=tests, taken=taken):
            for reason in (*tests, taken):
                yield from () if reason is None else _reasons(reason)
        case Inside(call, body=body):
            for argument in call.arguments:
                yield from _read(argument)
            yield from _reasons(body)


def _read(node: Node) -> Iterator[str]:
    return (each.name for each in walk(node) if isinstance(each, Read))
