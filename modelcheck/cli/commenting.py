"""What a pull request is told of a gate: all runs, and how claims are broken that should hold."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.commands.again import check
from modelcheck.commands.request import CheckRequest
from modelcheck.manifests.errors import UnmetExpectation
from modelcheck.report.ci.markdown import markdown
from modelcheck.report.forms import render_outcome
from modelcheck.report.gate_text import gate_markdown
from modelcheck.report.markdown_syntax import COMMENT_LIMIT
from modelcheck.report.outcome import Outcome
from modelcheck.report.rows import RenderOptions

if TYPE_CHECKING:
    from modelcheck.report.gate import GateResult, GateRow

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
