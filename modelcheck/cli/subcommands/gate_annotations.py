"""Gate results for pull requests: the Markdown comment and annotation locations.

specs/outbox.toml:10  `charged_once` stands under `holds`, and it is violated
specs/outbox.py:111   the same
"""

from __future__ import annotations

import re
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Final

from modelcheck.commands.check import check
from modelcheck.commands.common.request import CheckRequest
from modelcheck.frontend.syntax.outline import spec_locations
from modelcheck.frontend.syntax.parser import read_source
from modelcheck.manifests.errors import (
    UnexpectedResult,
    Unfinished,
    UnmetExpectation,
    ValueMismatch,
)
from modelcheck.report.ci.markdown import markdown
from modelcheck.report.formats import render_outcome
from modelcheck.report.markdown.escaping import COMMENT_LIMIT
from modelcheck.report.results.gate import GateResult, GateRow
from modelcheck.report.results.outcome import Outcome
from modelcheck.report.terminal.layout import RenderOptions
from modelcheck.report.text.gate import gate_markdown
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.span import Span

_MAX_COUNTEREXAMPLES: Final = 3
"""How many specs are shown with a run: each is checked again, up to the violation."""
_DETAILS_LIMIT: Final = 45_000
"""The most characters for counterexamples; the table gets the rest of the comment."""


def pull_request_comment(gated: GateResult) -> str:
    """Give the table of a gate as Markdown, and below it diagrams of runs."""
    broken = [
        each for each in gated.red if each.model is not None and _has_unexpected_violation(each)
    ]
    requests = [CheckRequest(each.spec, model=each.model) for each in broken[:_MAX_COUNTEREXAMPLES]]
    found = [each for request in requests for each in check(request)]
    parts = [
        render_outcome(each, "markdown", RenderOptions())
        for each in found
        if isinstance(each, Outcome)
    ]
    details = markdown(parts, _DETAILS_LIMIT)
    table = gate_markdown(gated, COMMENT_LIMIT - len(details))
    return f"{table}\n{details}" if details else table


def _has_unexpected_violation(row: GateRow) -> bool:
    """Tell whether a claim is violated that the manifest declares to hold."""
    return any(isinstance(each, UnmetExpectation) and each.key == "holds" for each in row.findings)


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
