"""Notes and JSON for the parts of a check that ran in Python or without symmetry reduction."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.semantics.results.slowdown import Effect
from modelcheck.semantics.results.verdict import Method, Violated
from modelcheck.source.quoting import escape_controls
from modelcheck.source.span import NO_SPAN

if TYPE_CHECKING:
    from modelcheck.report.json_values import Json
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.semantics.results.slowdown import Cause, Slowdown
    from modelcheck.semantics.results.verdict import Result

_PHRASES: Final = {
    Effect.NO_SYMMETRY: "symmetry reduction is off",
    Effect.INITIAL_STATES: "the Python engine enumerates the initial states, which is slow",
    Effect.LIVENESS: "liveness is checked by the Python engine, which is slow",
}


def result_notes(outcome: Outcome) -> list[str]:
    """Return the notes on the slowdowns, and the result's own note."""
    note = outcome.result.note
    return slowdown_notes(outcome) + ([] if note is None else [note])


def slowdown_notes(outcome: Outcome) -> list[str]:
    """Return a line for each slowdown: its effects, place, reason and fix."""
    result = outcome.result
    return [
        f"{_effects_text(each, outcome)}: {_cause_text(each.cause)}"
        for each in result.slowdowns
        if not _is_redundant(each, result)
    ]


def slow_path_steps(result: Result) -> int:
    """Return how many of the generated steps took the slow path."""
    # A limit can end the search before the steps of a slow expansion are all generated.
    return min(sum(each.steps for each in result.slowdowns), result.statistics.generated)


def slowdowns_json(result: Result) -> dict[str, Json]:
    """Return the report's keys for the slowdowns; there are none after a check at full speed."""
    if not result.slowdowns:
        return {}
    steps = slow_path_steps(result)
    return {
        "slowdowns": [_slowdown_json(each) for each in result.slowdowns],
        "slow_path": {"steps": steps, "share": steps / max(1, result.statistics.generated)},
    }


def _slowdown_json(slowdown: Slowdown) -> Json:
    cause = slowdown.cause
    return {
        "effects": [each.value for each in slowdown.effects],
        "reason": cause.reason,
        "help": cause.help,
        "path": cause.span.path or None,
        "line": cause.span.line or None,
        "steps": slowdown.steps,
    }


def _is_redundant(slowdown: Slowdown, result: Result) -> bool:
    """Return whether the note would only repeat the evaluation error that the report shows."""
    verdicts = (each.verdict for each in result.properties)
    return slowdown.cause.is_error and (
        Effect.NO_SYMMETRY not in slowdown.effects
        or any(isinstance(each, Violated) and each.trace.exceeds_bound for each in verdicts)
    )


def _effects_text(slowdown: Slowdown, outcome: Outcome) -> str:
    result, effects = outcome.result, slowdown.effects
    if Effect.PYTHON_ENGINE in effects:
        verb = "simulates" if result.method is Method.SIMULATION else "explores"
        if slowdown.cause.span == NO_SPAN:  # the machine: without a name, it is printed only once
            return f"the python engine {verb}"
        symmetry = ", without symmetry reduction" if Effect.NO_SYMMETRY in effects else ""
        return f"the python engine {verb} {outcome.spec}{symmetry}"
    phrases = (_PHRASES.get(each) or _share_text(slowdown.steps, result) for each in effects)
    is_partial = Effect.NO_SYMMETRY in effects and result.symmetry.group_order > 1
    return f"{outcome.module.name}: {', and '.join(phrases)}{' for one sort' if is_partial else ''}"


def _share_text(steps: int, result: Result) -> str:
    total = result.statistics.generated
    steps = min(steps, total)
    if not steps:
        return "some states took the slow path"
    percent = f"{steps / total:.0%}"
    share = "under 1%" if percent == "0%" else percent
    return f"{steps:,} of {total:,} steps ({share}) took the slow path"


def _cause_text(cause: Cause) -> str:
    place = "" if cause.span == NO_SPAN else f"{cause.span.path}:{cause.span.line}: "
    return escape_controls(f"{place}{cause.reason}{f'; {cause.help}' if cause.help else ''}")
