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


def relative_to_constraints(result: Result, module: Module, asked: Iterable[str]) -> Result:
    """Give what a result says if constraints are asked for: these, and those that the spec marks.

    It is the result itself where something else cut it off, or a constraint that nobody named.
    Requires: a search saw all there is within the constraints.  A proof says nothing like that:
    where only runs that leave them break a claim, it is not proved.
    """
    constraints = module.of_kind(ClaimKind.CONSTRAINT)
    names = tuple(each.name for each in constraints)
    known = {*asked, *(each.name for each in constraints if each.within)}
    if result.stopped is not Reason.CONSTRAINT or not known.issuperset(names):
        return result
    completeness = Completeness(result.method, result.stopped)
    properties = tuple(
        replace(each, verdict=Holds(completeness, cut.fair, cut.needs, names))
        if isinstance(cut := each.verdict, Inconclusive) and cut.reason is Reason.CONSTRAINT
        else each
        for each in result.properties
    )
    return replace(result, properties=properties, within=names)
