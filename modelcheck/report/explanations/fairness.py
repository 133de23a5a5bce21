"""Describe a lasso's loop, why it is fair, and which fairness would rule it out."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import format_value
from modelcheck.semantics.results.verdict import LassoLoop

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import FairnessWitness, Holds, Inconclusive, Violated
    from modelcheck.semantics.trace import Trace

_MAX_ACTIONS_SHOWN: Final = 4
"""How many actions of a loop are named."""


def lasso_length_text(trace: Trace, start: int) -> str:
    """Say how long a run is, and which of its steps are taken again and again."""
    steps = "1 step" if trace.depth == 1 else f"{trace.depth} steps"
    if start == trace.depth:
        return (
            f"{steps}, then stutters forever"
            if trace.depth
            else "an initial state that stutters forever"
        )
    if start + 1 == trace.depth:
        return f"{steps}; the last step repeats forever"
    return f"{steps}; steps {start + 1} to {trace.depth} repeat forever"


def fairness_lines(module: Module, loop: LassoLoop, trace: Trace) -> Iterator[str]:
    """Say of each fair set that could object why it does not; and what lets a run merely stop."""
    for each in loop.fair:
        yield f"{_steps(each)}: {_why(each)}"
    if loop.start == trace.depth:
        is_any = bool(module.fair) or any(each.fair for each in module.actions)
        yield (
            "stuttering: no fair action is enabled in the last state"
            if is_any
            else ("stuttering: no action has a fairness condition")
        )


def required_fairness_lines(name: str, holds: Holds | Inconclusive) -> Iterator[str]:
    """Say which fairness a claim needs, each with what would be taken for ever without it."""
    for each in holds.needs:
        yield (
            f"{name} needs {each.kind} fairness of {each.name}; "
            f"otherwise {_loop_actions_text(each.broken)}"
        )


def missing_fairness_text(loop: LassoLoop) -> str:
    """Say by which fairness a broken claim would hold."""
    if loop.is_lost:
        return "no fairness condition on actions would make the claim hold"
    wanted = " and ".join(f"{name} were {kind}ly fair" for name, kind in loop.missing)
    if loop.is_missing_vacuous:
        return f"if {wanted}, no fair behaviour within the constraints would test it"
    return f"it would hold if {wanted}"


def _loop_actions_text(broken: Violated) -> str:
    """Say what a run does in the end."""
    steps = broken.trace.steps[(broken.loop or LassoLoop(0)).start + 1 :]
    names = [*dict.fromkeys(each.action for each in steps if each.action is not None)]
    if not names:
        return "the system may stutter forever"
    shown = ", ".join(names[:_MAX_ACTIONS_SHOWN]) + (
        ", ..." if len(names) > _MAX_ACTIONS_SHOWN else ""
    )
    return f"{shown} may repeat forever"


def _steps(steps: FairnessWitness) -> str:
    given = ", ".join(format_value(value) for _, value in steps.binding)
    return f"{steps.name}({given})" if given else steps.name


def _why(steps: FairnessWitness) -> str:
    if steps.taken is not None:
        return f"taken in step {steps.taken}"
    return (
        f"disabled after step {steps.impossible}"
        if steps.impossible
        else ("disabled in the initial state")
    )
