"""Convert an actual result to manifest keys and values."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.gate.comparison import length_of, result_kind, untested_names, vacuous_names
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Violated

if TYPE_CHECKING:
    from modelcheck.gate.comparison import ActualResult
    from modelcheck.source.toml import TomlValue


def manifest_entries(explored: ActualResult, *, is_twin: bool) -> dict[str, TomlValue]:
    """Give what was found, in the words and the order of a manifest."""
    result, figures = explored.every_state, explored.every_state.figures
    found: dict[str, TomlValue] = {
        "result": result_kind(result).value,
        "distinctStates": figures.distinct,
        "totalStates": figures.generated,
        "stateDepth": figures.depth,
    }
    if explored.orbits is not None:
        found["orbits"] = explored.orbits.figures.distinct
    within = Inconclusive(Reason.CONSTRAINT)
    if not is_twin:
        found["holds"] = [
            each.name
            for each in result.properties
            if isinstance(each.verdict, Holds) or each.verdict == within
        ]
    missed = (f"{each.name}.{action}" for each in result.matched for action in each.missed)
    listed: dict[str, TomlValue] = {
        "violated": {
            each.name: length_of(each.verdict)
            for each in result.properties
            if isinstance(each.verdict, Violated)
        },
        "covers": {
            each.name: each.witness.depth for each in result.covers if each.witness is not None
        },
        "unreachable": [*(each.name for each in result.covers if each.witness is None), *missed],
        "dead": [each.name for each in result.actions if not each.taken],
    }
    if explored.stopped is Reason.CONSTRAINT and not result.within:
        listed["within"] = list(explored.constraints)
    found |= {key: value for key, value in listed.items() if value}
    if not is_twin:
        found["untested"] = list(untested_names(result))
        if explored.module.has_temporal_claims(None):
            found["vacuous"] = list(vacuous_names(result))
    return found
