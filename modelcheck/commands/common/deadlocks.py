"""Add the disabled actions of the last state to a counterexample that stops there."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import STOP_EXCEPTIONS, Deadline
from modelcheck.semantics.results.verdict import Limits, PropertyResult, Violated
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from modelcheck.commands.common.loader import PreparedSpec

_LIMITS: Final = Limits(seconds=5.0)
"""The verdict stands without this explanation, so it is not worth a long wait."""


def with_blocked_actions(spec: PreparedSpec, result: PropertyResult) -> PropertyResult:
    """Return a deadlock or a lasso that stutters with its false guards; others are unchanged."""
    verdict, module = result.verdict, spec.loaded.module
    if not isinstance(verdict, Violated):
        return result
    names = {each.name for each in module.actions if result.kind is ClaimKind.DEADLOCK}
    if verdict.loop is not None and verdict.loop.start == verdict.trace.depth:
        # Only fair steps would prevent stuttering; a `@fair` method may select any action's.
        names = {
            each.name for each in module.actions if each.fair or (module.fair and not each.fault)
        }
    if not names:
        return result
    from modelcheck.explicit.stepping.disabled_actions import disabled_actions  # seldom needed

    if (state := verdict.trace.steps[-1].state) is None:
        return result
    try:
        blocked = Deadline.start(_LIMITS).run_with_limits(
            lambda: disabled_actions(spec.program, state)
        )
    except (SpecError, *STOP_EXCEPTIONS):
        return result
    blocked = tuple(each for each in blocked if each.action in names)
    return replace(result, verdict=replace(verdict, blocked=blocked))
