"""Liveness verdicts, and their merge into the result of the safety search."""

from __future__ import annotations

from dataclasses import replace
from typing import TypeAlias

from modelcheck.engines.options import Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.results import verdict as verdicts
from modelcheck.results.slowdown import Slowdown
from modelcheck.results.vacuity import VacuousPass
from modelcheck.results.verdict import Result
from modelcheck.source.frozen import frozen


@frozen(slots=True)
class LivenessResult:
    """The liveness verdicts and their vacuity notes.

    `states` is the size of the graph, if liveness needed a search of its own.
    """

    properties: tuple[verdicts.PropertyResult, ...]
    untested: tuple[VacuousPass, ...] = ()
    states: int | None = None
    slowdowns: tuple[Slowdown, ...] = ()
    """Why the Python engine checked the claims for the native one."""
    cutoff: verdicts.Reason | None = None
    """The limit that ended the liveness check early."""
    is_reduced: bool = False
    """Whether safety checks on an acyclic graph gave the verdicts."""


LivenessMemo: TypeAlias = dict[tuple[str, Options], LivenessResult]
"""The liveness results of complete searches, by module digest and options."""


def merge_results(result: Result, liveness: LivenessResult) -> Result:
    """Merge the liveness results into the result of the safety search.

    Only the first of several evaluation errors is kept. A refinement that also checks fairness
    holds only if both checks pass.
    """
    refinements = {
        claim.name: claim for claim in liveness.properties if claim.kind is ClaimKind.REFINEMENT
    }
    properties = tuple(
        _worse_verdict(claim, refinements.get(claim.name)) for claim in result.properties
    )
    known = {claim.name for claim in properties}
    first_by_name = {
        claim.name: claim for claim in reversed(liveness.properties) if claim.name not in known
    }
    added = (claim for claim in liveness.properties if first_by_name.get(claim.name) is claim)
    # A refinement may be violated by a step although its fairness holds vacuously.
    violated = {claim.name for claim in properties if isinstance(claim.verdict, verdicts.Violated)}
    return replace(
        result,
        properties=(*properties, *added),
        untested=(
            *result.untested,
            *(note for note in liveness.untested if note.name not in violated),
        ),
        liveness_states=liveness.states,
        slowdowns=(*result.slowdowns, *liveness.slowdowns),
        liveness_cutoff=liveness.cutoff,
        is_liveness_reduced=result.is_liveness_reduced or liveness.is_reduced,
    )


def _worse_verdict(
    one: verdicts.PropertyResult, other: verdicts.PropertyResult | None
) -> verdicts.PropertyResult:
    return one if other is None else max(one, other, key=_severity)


def _severity(result: verdicts.PropertyResult) -> int:
    match result.verdict:
        case verdicts.Violated():
            return 4
        case verdicts.Inconclusive() if result.has_violation:
            return 3
        case verdicts.Inconclusive(verdicts.Reason.CONSTRAINT):  # which `--within` may accept
            return 1
        case verdicts.Inconclusive():
            return 2
        case verdicts.Holds():
            return 0
