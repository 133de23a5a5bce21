"""Evaluate each claim, or each temporal subformula, at every step of a trace."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import format_value
from modelcheck.report.explanations.source_text import source_text, truncate
from modelcheck.report.html.view_model import ClaimTimeline
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.transition_system import bindings, claim_holds
from modelcheck.semantics.ltl.grounding import ground, holds_at

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from modelcheck.ir.module import Claim, Module
    from modelcheck.semantics.results.verdict import PropertyResult
    from modelcheck.semantics.trace import Binding, State, Trace
    from modelcheck.source.span import SourceFile

_MAX_STEPS_FOR_ALL_CLAIMS: Final = 200
"""In longer runs, only the claim that is broken is looked at after each step."""


def claim_timelines(
    module: Module, sources: Mapping[str, SourceFile], trace: Trace, found: PropertyResult | None
) -> tuple[ClaimTimeline, ...]:
    """Give the claim that is `found` broken, if any, and then the others.

    Cost: that of each claim, for all values of its parameters, in each state.
    """
    states = [each.state for each in trace.steps]
    pairs = [(None, states[0]), *pairwise(states)]
    name = None if found is None else found.name
    kinds = {ClaimKind.INVARIANT, ClaimKind.STEP_INVARIANT}
    claims = [
        each
        for each in module.claims
        if each.kind in kinds and (not each.lemma or each.name == name)
    ]
    if trace.depth > _MAX_STEPS_FOR_ALL_CLAIMS:
        claims = [each for each in claims if each.name == name]
    told = [
        ClaimTimeline(each.name, tuple(_is_true(module, each, *pair) for pair in pairs))
        for each in sorted(claims, key=lambda each: each.name != name)
    ]
    return (*_conditions(module, sources, pairs, found), *told)


def _is_true(
    module: Module, claim: Claim, before: State | None, state: State | None
) -> bool | None:
    """Tell whether a claim is true for all values of its parameters; `None` if it has no answer."""
    if state is None or (claim.over_steps and before is None):
        return None
    old = before if claim.over_steps else None
    try:
        return all(
            claim_holds(module, claim, binding, state, old)
            for binding in bindings(claim.function.parameters, Env({}, {}))
            if isinstance(binding, tuple)
        )
    except EvaluationError:
        return None


def _conditions(
    module: Module,
    sources: Mapping[str, SourceFile],
    pairs: list[tuple[State | None, State | None]],
    found: PropertyResult | None,
) -> Iterator[ClaimTimeline]:
    """Give the conditions of a broken claim about whole runs, in the author's words."""
    claim = next((each for each in module.temporal if found and each.name == found.name), None)
    binding: Binding = getattr(found and found.verdict, "binding", ())
    if claim is None:
        return
    for asked in ground(claim, binding).conditions:
        known = dict(binding)
        given = ", ".join(
            f"{n} = {format_value(each)}" for n, each in asked.names if known.get(n) != each
        )
        held: list[bool | None] = []
        for before, state in pairs:
            try:
                held.append(None if state is None else holds_at(module, asked, before, state))
            except EvaluationError:
                held.append(None)
        text = truncate(source_text(asked.condition, sources), 60)
        yield ClaimTimeline(
            f"{text}{f', with {given}' if given else ''}", tuple(held), is_condition=True
        )
