"""Summarize a violation in one sentence about the processes involved.

"In the end, Receiver1 has Message1 first in `log`, and Receiver2 has Message2."
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import FieldRead, Lookup, Membership
from modelcheck.ir.module import Field, Module
from modelcheck.ir.traversal import walk
from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.report.html.state_phrases import (
    Phrase,
    change_phrases,
    difference_phrases,
    join_phrases,
    value_phrases,
)
from modelcheck.results.verdict import PropertyResult, Violated
from modelcheck.semantics import truth_explanation
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.interpreter.evaluation import evaluate
from modelcheck.semantics.interpreter.transition_system import claim_env, successors
from modelcheck.semantics.ltl import ground_claim
from modelcheck.semantics.trace import State, Trace

_MAX_PHRASES: Final = 3


def violation_headline(module: Module, claim_result: PropertyResult, violated: Violated) -> str:
    """Describe how the processes bound by a violated claim differ at the end, or their values.

    The sentence has the names of fields in backticks, and may be empty.
    """
    if claim_result.kind is ClaimKind.RECOVERABLE:
        return "From the last state on, the condition can never be true."
    if not module.has_bodies:
        return ""
    if (missing := _find_missing_element(module, claim_result.name, violated)) is not None:
        return missing
    names = [*dict.fromkeys(value for _, value in violated.binding if isinstance(value, Atom))]
    final = _final_values(module, violated)
    read = dict.fromkeys(_deciding_fields(module, claim_result, violated))
    deciding = [field for field in read if field in final]
    strategies: list[tuple[str, Callable[[Field, Value], Iterator[Phrase]]]] = [
        (_sentence_opening(violated), lambda field, value: difference_phrases(field, value, names)),
        (_sentence_opening(violated), lambda field, value: value_phrases(field, value, names)),
    ]
    if claim_result.kind.is_step_invariant:
        old = dict(zip(final, violated.trace.steps[-2].state or (), strict=True))
        strategies = [
            (
                "In the last step, ",
                lambda field, now: change_phrases(field, old[field.name], now, names),
            )
        ]
    for lead, describe in strategies:
        found = [phrase for field in deciding for phrase in describe(*final[field])]
        phrases = found[:_MAX_PHRASES]
        if any(phrase.subject in {name.name for name in names} for phrase in phrases):
            return f"{lead}{join_phrases(phrases)}."
    return ""


def _sentence_opening(violated: Violated) -> str:
    repeats = violated.loop is not None and violated.loop.start < violated.trace.depth
    return "Throughout the loop, " if repeats else "In the end, "


def _final_values(module: Module, violated: Violated) -> dict[str, tuple[Field, Value]]:
    """Return each field with its last value, except for fields that change in the loop."""
    trace, loop = violated.trace, violated.loop
    later = trace.steps[trace.depth if loop is None else loop.start :]
    states = [step.state for step in later if step.state is not None]
    return {
        field.name: (field, states[0][number])
        for number, field in enumerate(module.fields)
        if len({state[number] for state in states}) == 1
    }


def _deciding_fields(
    module: Module, claim_result: PropertyResult, violated: Violated
) -> Iterator[str]:
    """Yield the fields that decide the claim's value in the last state or step."""
    last, binding = violated.trace.steps[-1].state, violated.binding
    before = violated.trace.steps[-2].state if violated.trace.depth else last
    with suppress(EvaluationError):
        for claim in module.temporal:
            if claim.name == claim_result.name and last is not None:
                for predicate in ground_claim(claim, binding).conditions:
                    env = claim_env(module, predicate.names, last, last)
                    yield from _fields_in_explanation(
                        truth_explanation.explain_expr(predicate.condition, env)
                    )
        for invariant in module.claims:
            if invariant.name == claim_result.name and last is not None:
                old = before if invariant.over_steps else None
                yield from _fields_in_explanation(
                    truth_explanation.explain_claim(module, invariant, binding, last, old)
                )


def _fields_in_explanation(explanation: truth_explanation.Explanation) -> Iterator[str]:
    """Yield the fields that the clauses of an explanation read."""
    for part in truth_explanation.walk_explanation(explanation):
        if isinstance(part, truth_explanation.Fact | truth_explanation.CallExplanation):
            roots = (
                (part.expr,) if isinstance(part, truth_explanation.Fact) else part.expr.arguments
            )
            yield from (node.name for node in walk(*roots) if isinstance(node, FieldRead))


# --- Find the element that a violated liveness claim expects and no state contains.
#
# `Message(source, ordinal) in self.log[p]`  "Process1 never has Message(Process1, 2) in `log`"


def _find_missing_element(module: Module, claim_name: str, violated: Violated) -> str | None:
    """Describe the first membership test of the claim that is false in every state, if any."""
    states = violated.trace.states
    conditions = (
        predicate
        for claim in module.temporal
        if claim.name == claim_name
        for predicate in ground_claim(claim, violated.binding).conditions
    )
    for predicate in conditions:
        match predicate.condition:
            case Membership(element, FieldRead(name) | Lookup(FieldRead(name)) as container):
                envs = [claim_env(module, predicate.names, state, state) for state in states]
                with suppress(EvaluationError):
                    if any(evaluate(predicate.condition, env) for env in envs):
                        continue
                    element_text = format_value(evaluate(element, envs[-1]))
                    if isinstance(container, FieldRead):
                        return f"{element_text} is never in `{name}`."
                    owner = format_value(evaluate(container.key, envs[-1]))
                    return f"{owner} never has {element_text} in `{name}`."
            case _:
                pass
    return None


# --- Summarize a livelock: a cycle in which no field that the violated claim reads changes.
#
# "The loop never enables `decide`, and repeats the fault `lose` (steps 7 and 9)."

_MAX_STEPS: Final = 50
"""A longer cycle is not summarized, since each of its states is expanded in the interpreter."""
_MAX_ITEMS: Final = 3


def livelock_headline(module: Module, trace: Trace, start: int, read: Collection[str]) -> str:
    """Describe the cycle that follows step `start`, unless it is empty or changes `read` fields."""
    states = [step.state for step in trace.steps[start:] if step.state is not None]
    changing = frozenset(
        field.name
        for number, field in enumerate(module.fields)
        if len({state[number] for state in states}) > 1
    )
    if not changing or not changing.isdisjoint(read):
        return ""
    clauses = [*_clauses(module, trace, start, states)] if len(states) <= _MAX_STEPS else []
    return f"The loop {', and '.join(clauses)}." if clauses else ""


def _clauses(module: Module, trace: Trace, start: int, states: Sequence[State]) -> Iterator[str]:
    """Yield the fair actions that the cycle keeps disabled, then the faults that it repeats."""
    enabled = {step.action for state in states for step in successors(module, state)}
    disabled = [
        f"`{module.action_title(action.name)}`"
        for action in module.actions
        if action.fair and action.name not in enabled
    ]
    if disabled:
        yield f"never enables {_join(disabled, 'or')}"
    steps: dict[str, list[str]] = {}
    for number, step in enumerate(trace.steps[start + 1 :], start + 1):
        if step.action is not None and module.action(step.action).fault:
            steps.setdefault(step.action, []).append(str(number))
    faults = [
        f"`{name}` (step{'s' * (len(numbers) > 1)} {_join(numbers, 'and')})"
        for name, numbers in steps.items()
    ]
    if faults:
        yield f"repeats the fault{'s' * (len(faults) > 1)} {_join(faults, 'and')}"


def _join(items: Sequence[str], conjunction: str) -> str:
    if len(items) > _MAX_ITEMS:
        items = [*items[: _MAX_ITEMS - 1], f"{len(items) - _MAX_ITEMS + 1} more"]
    return f" {conjunction} ".join(filter(None, (", ".join(items[:-1]), items[-1])))
