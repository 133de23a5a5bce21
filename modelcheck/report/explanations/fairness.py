"""Describe a lasso's loop, why it is fair, and which fairness would rule it out."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.monotonic import sorts_in
from modelcheck.ir.values import format_value
from modelcheck.semantics.results.verdict import LassoLoop
from modelcheck.semantics.shifts import cycle_shift

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import FairnessWitness, Holds, Inconclusive, Violated
    from modelcheck.semantics.trace import Trace

_MAX_ACTIONS_SHOWN: Final = 4


def lasso_length_text(trace: Trace, start: int, higher: str = "") -> str:
    """Describe a lasso's length and its loop, which begins after step `start`.

    `higher` is its `cycle_shift_text`.
    """
    steps = "1 step" if trace.depth == 1 else f"{trace.depth} steps"
    if start == trace.depth:
        return (
            f"{steps}, then stutters forever"
            if trace.depth
            else "an initial state that stutters forever"
        )
    if start + 1 == trace.depth:
        return f"{steps}; the last step repeats forever{higher}"
    return f"{steps}; steps {start + 1} to {trace.depth} repeat forever{higher}"


def fairness_lines(module: Module, loop: LassoLoop, trace: Trace) -> Iterator[str]:
    """Yield how the lasso satisfies each fairness condition, and why it may stutter."""
    for each in loop.fair:
        yield f"{_fairness_condition_name(each)}: {_fairness_evidence_text(each)}"
    rises = cycle_shift(module, trace, loop.start)
    for action in module.actions:
        sorts = sorts_in(*(each.type for each in action.function.parameters))
        if action.fair and (risen := next((each for each in sorts if each in rises), None)):
            yield f"{action.name}: eventually disabled for each {risen.name}, which is left behind"
    if loop.start == trace.depth:
        has_fairness = bool(module.fair) or any(each.fair for each in module.actions)
        yield (
            "stuttering: no fair action is enabled in the last state"
            if has_fairness
            else ("stuttering: no action has a fairness condition")
        )


def required_fairness_lines(name: str, verdict: Holds | Inconclusive) -> Iterator[str]:
    """Yield each fairness condition that a claim needs, and what may repeat without it."""
    for each in verdict.needs:
        otherwise = "with weak fairness," if each.kind == "strong" else "otherwise"
        yield (
            f"{name} needs {each.kind} fairness of {each.name}; "
            f"{otherwise} {_loop_actions_text(each.counterexample)}"
        )


def missing_fairness_text(module: Module, loop: LassoLoop) -> str:
    """Describe the fairness conditions under which a violated claim would hold."""
    if loop.avoided_branch is not None:
        name, value = loop.avoided_branch
        span = module.action(name).function.span
        return (
            f"a cycle that is fair to every action avoids the branch {format_value(value)} of a "
            f"`oneof` in {name} ({span.path}:{span.line}). Fairness does not apply to branches: if "
            "that one must be taken in the end, split the action or write a `@fair` method"
        )
    if loop.is_unfixable_by_fairness:
        return "no fairness condition on actions would make the claim hold"
    wanted = " and ".join(f"{name} were {kind}ly fair" for name, kind in loop.missing)
    if loop.is_missing_vacuous:
        return f"if {wanted}, no fair behaviour within the constraints would test it"
    return f"it would hold if {wanted}"


def _loop_actions_text(violation: Violated) -> str:
    steps = violation.trace.steps[(violation.loop or LassoLoop(0)).start + 1 :]
    names = [*dict.fromkeys(each.action for each in steps if each.action is not None)]
    if not names:
        return "the system may stutter forever"
    shown = ", ".join(names[:_MAX_ACTIONS_SHOWN]) + (
        ", ..." if len(names) > _MAX_ACTIONS_SHOWN else ""
    )
    return f"{shown} may repeat forever"


def _fairness_condition_name(witness: FairnessWitness) -> str:
    arguments = ", ".join(format_value(value) for _, value in witness.binding)
    return f"{witness.name}({arguments})" if arguments else witness.name


def _fairness_evidence_text(witness: FairnessWitness) -> str:
    if witness.taken is not None:
        return f"taken in step {witness.taken}"
    return (
        f"disabled in the state after step {witness.disabled_after}"
        if witness.disabled_after
        else ("disabled in the initial state")
    )
