"""Where a pull request shows what a gate finds: at the lines of the spec that it is about.

specs/outbox.toml:10  `charged_once` stands under `holds`, and it is violated
specs/outbox.py:111   the same
"""

from __future__ import annotations

import re
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.outline import spec_locations
from modelcheck.frontend.text import read_source
from modelcheck.manifests.errors import (
    UnexpectedResult,
    Unfinished,
    UnmetExpectation,
    ValueMismatch,
)
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from modelcheck.report.gate import GateResult, GateRow
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import Span

_MISMATCH_DIAGNOSTICS: Final = (UnmetExpectation, ValueMismatch, UnexpectedResult, Unfinished)
"""What is said of a run, and not of the manifest itself."""
_NAME: Final = re.compile(r"`(?:\w+\.)*(\w+)`")


def relocate_to_specs(gated: GateResult) -> GateResult:
    """Give the gate with the findings of runs at the claim that they name, or at the spec."""

    @cache
    def known(path: str) -> dict[str, dict[str, Span]]:
        try:
            return spec_locations(read_source(Path(path), path))
        except (SpecError, ConfigError):
            return {}

    def placed(row: GateRow) -> GateRow:
        path, _, spec = row.spec.partition("::")
        names = known(path).get(spec, {}) if row.findings else {}
        return replace(row, findings=tuple(_relocate(each, names, spec) for each in row.findings))

    return replace(gated, rows=tuple(map(placed, gated.rows)))


def _relocate(found: Diagnostic, names: dict[str, Span], spec: str) -> Diagnostic:
    if not isinstance(found, _MISMATCH_DIAGNOSTICS) or spec not in names:
        return found
    named = (each for each in _NAME.findall(found.message) if each in names)
    return replace(found, span=names[next(named, spec)])
