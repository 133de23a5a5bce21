"""Promote inconclusive verdicts to "holds" relative to accepted state constraints.

inconclusive, constraint   ->   holds within `small`
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import Completeness, Holds, Inconclusive, Reason

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import Result


def relative_to_constraints(result: Result, module: Module, requested: Iterable[str]) -> Result:
    """Turn `inconclusive` into `holds within` if every state constraint is accepted.

    A constraint is accepted if it is named in `requested` or declared with `within`.  The result is
    unchanged if anything else cut the search short.
    Requires: `result` is from a search that was exhaustive within the constraints.  It does not
    apply to proofs, which fail even if only traces outside the constraints violate the claim.
    """
    constraints = module.claims_of_kind(ClaimKind.CONSTRAINT)
    names = tuple(each.name for each in constraints)
    accepted = {*requested, *(each.name for each in constraints if each.within)}
    if result.stopped is not Reason.CONSTRAINT or not accepted.issuperset(names):
        return result
    completeness = Completeness(result.method, result.stopped)
    properties = tuple(
        replace(each, verdict=Holds(completeness, verdict.fair, verdict.needs, names))
        if isinstance(verdict := each.verdict, Inconclusive) and verdict.reason is Reason.CONSTRAINT
        else each
        for each in result.properties
    )
    return replace(result, properties=properties, within=names)
