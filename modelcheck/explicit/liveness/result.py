"""Liveness verdicts, and their merge into the result of the safety search."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Violated

if TYPE_CHECKING:
    from modelcheck.explicit.options import Options
    from modelcheck.semantics.results.vacuity import Untested
    from modelcheck.semantics.results.verdict import PropertyResult, Result


@dataclass(frozen=True, slots=True)
class LivenessResult:
    """Verdicts on claims about whole runs, and what of them was not put to the test.

    `states` says in how many states runs were looked for, if there was a search of its own.
    """

    properties: tuple[PropertyResult, ...]
    untested: tuple[Untested, ...] = ()
    states: int | None = None
    note: str | None = None
    """What a person should know of how they were judged."""
    cutoff: Reason | None = None
    """The limit that ended the liveness check early."""


LivenessMemo: TypeAlias = "dict[tuple[str, Options], LivenessResult]"
"""The liveness results of complete searches, by module digest and options."""


def merge_results(result: Result, runs: LivenessResult) -> Result:
    """Give a result with what is known of runs.

    Several claims may say that something raises: one of them does.  A refinement that compares
    fairness holds if both say so.
    """
    asked_twice = {each.name: each for each in runs.properties if each.kind is ClaimKind.REFINEMENT}
    properties = tuple(
        _worse_verdict(each, asked_twice.get(each.name)) for each in result.properties
    )
    known = {each.name for each in properties}
    found = {each.name: each for each in reversed(runs.properties) if each.name not in known}
    added = (each for each in runs.properties if found.get(each.name) is each)
    # A refinement may be violated by a step although its fairness holds vacuously.
    violated = {each.name for each in properties if isinstance(each.verdict, Violated)}
    return replace(
        result,
        properties=(*properties, *added),
        untested=(*result.untested, *(e for e in runs.untested if e.name not in violated)),
        states_for_runs=runs.states,
        note=result.note or runs.note,
        liveness_cutoff=runs.cutoff,
    )


def _worse_verdict(one: PropertyResult, other: PropertyResult | None) -> PropertyResult:
    """Give what is so of a claim of which there are two verdicts: the worse one counts."""
    return one if other is None else max(one, other, key=_severity)


def _severity(found: PropertyResult) -> int:
    match found.verdict:
        case Violated():
            return 3
        case Inconclusive(Reason.CONSTRAINT):  # which may be a part of the question
            return 1
        case Inconclusive():
            return 2
        case Holds():
            return 0
