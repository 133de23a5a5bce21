"""Convert an actual result to manifest keys and values."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.gate.comparison import (
    counterexample_length,
    result_kind,
    untested_names,
    vacuous_names,
)
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Violated

if TYPE_CHECKING:
    from modelcheck.gate.comparison import ActualResult
    from modelcheck.source.toml import TomlValue


def manifest_entries(actual: ActualResult, *, is_variant: bool) -> dict[str, TomlValue]:
    """Return the manifest entries that describe `actual`, in the conventional key order."""
    result, figures = actual.unreduced, actual.unreduced.statistics
    entries: dict[str, TomlValue] = {
        "result": result_kind(result).value,
        "distinctStates": figures.distinct,
        "totalStates": figures.generated,
        "stateDepth": figures.depth,
    }
    if actual.orbits is not None:
        entries["orbits"] = actual.orbits.statistics.distinct
    within = Inconclusive(Reason.CONSTRAINT)
    if not is_variant:
        entries["holds"] = [
            each.name
            for each in result.properties
            if isinstance(each.verdict, Holds) or each.verdict == within
        ]
    missed = (
        f"{each.name}.{action}" for each in result.refinement_coverage for action in each.missed
    )
    optional: dict[str, TomlValue] = {
        "violated": {
            each.name: counterexample_length(each.verdict)
            for each in result.properties
            if isinstance(each.verdict, Violated)
        },
        "covers": {
            each.name: each.witness.depth for each in result.covers if each.witness is not None
        },
        "unreachable": [*(each.name for each in result.covers if each.witness is None), *missed],
        "dead": [each.name for each in result.actions if not each.taken],
    }
    if actual.stop_reason is Reason.CONSTRAINT and not result.within:
        optional["within"] = list(actual.constraint_names)
    entries |= {key: value for key, value in optional.items() if value}
    if not is_variant:
        entries["untested"] = list(untested_names(result))
        if actual.module.has_temporal_claims(None):
            entries["vacuous"] = list(vacuous_names(result))
    return entries
