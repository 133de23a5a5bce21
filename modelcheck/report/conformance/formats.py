"""Dispatch on the report format of `mc conform`; renderers are imported on demand."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.conformance.text import conformance_summary, conformance_text
from modelcheck.report.format_names import CI_FORMATS

if TYPE_CHECKING:
    from modelcheck.report.results.conformance import Conformance
    from modelcheck.report.terminal.layout import RenderOptions


def render_conformance(result: Conformance, form: str, options: RenderOptions) -> str:
    """Return one log's part of a report in the format `form`, for `join_reports`."""
    match form:
        case "json":
            from modelcheck.report.conformance.json_report import conformance_json

            return conformance_json(result)
        case "summary":
            return conformance_summary(result)
        case "html":
            from modelcheck.report.html.render import conformance_section

            return conformance_section(result, conformance_text(result, options.for_file()))
        case _ if form in CI_FORMATS:
            from modelcheck.report.conformance.ci import conformance_for_ci

            return conformance_for_ci(result, form, conformance_text(result, options.for_file()))
        case _:
            return conformance_text(result, options)
