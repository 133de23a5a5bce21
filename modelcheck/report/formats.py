"""Dispatch on the report format, and join per-spec reports into one document.

Renderers other than text and JSON are imported on demand, to keep start-up fast.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.format_names import TRACE_FORMATS
from modelcheck.report.json_report import json_report
from modelcheck.report.no_verdict import no_verdict_json, no_verdict_text
from modelcheck.report.text.check import text_report
from modelcheck.semantics.results.verdict import Method
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.report.terminal.layout import RenderOptions
    from modelcheck.source.span import SourceFile


def render_outcome(
    outcome: Outcome, form: str, options: RenderOptions, *, titled: bool = False
) -> str:
    """Return one spec's part of a report in the format `form`, for `join_reports`.

    With `titled`, a text report starts with the name of the spec.
    """
    match form:
        case "json":
            return json_report(outcome)
        case "html":
            from modelcheck.report.html.render import spec_section
            from modelcheck.report.html.spec_view import build_spec_view

            text = _render_text(outcome, options.for_file(), titled=titled)
            return spec_section(build_spec_view(outcome, text))
        case _ if form in TRACE_FORMATS:
            from modelcheck.report.trace_formats.writers import render_trace

            return render_trace(outcome, form)
        case "junit":
            from modelcheck.report.ci.junit import junit_suite

            return junit_suite(outcome, lambda each: _render_text(each, options.for_file()))
        case "sarif" | "github":
            return _render_problems_for_ci(outcome, form)
        case "markdown":
            from modelcheck.report.ci.markdown import markdown_section

            return markdown_section(outcome, _render_text(outcome, options.for_file()))
        case _:
            return _render_text(outcome, options, titled=titled)


def _render_text(outcome: Outcome, options: RenderOptions, *, titled: bool = False) -> str:
    if outcome.result.method in {Method.INDUCTION, Method.FOR_ALL}:
        from modelcheck.report.text.prove import proof_report

        text = proof_report(outcome, options)
    else:
        text = text_report(outcome, options)
    return f"{escape_controls(outcome.spec)}\n{text}" if titled else text


def render_no_verdict(failure: NoVerdict, sources: Mapping[str, SourceFile], form: str) -> str:
    """Return the part of a report that replaces `render_outcome`'s when there is no verdict."""
    if form == "json":
        return no_verdict_json(failure)
    if form in TRACE_FORMATS:
        from modelcheck.report.trace_formats.writers import render_no_verdict_trace

        return render_no_verdict_trace(failure, sources, form)
    if form in {"sarif", "github"}:
        return _render_diagnostics_for_ci(failure, form)
    text = no_verdict_text(failure, sources)
    if form == "junit":
        from modelcheck.report.ci.junit import junit_error_suite

        return junit_error_suite(failure.subject or "mc", text)
    if form == "markdown":
        from modelcheck.report.ci.markdown import markdown_error_section

        return markdown_error_section(failure.subject or "mc", text)
    if form == "html":
        from modelcheck.report.html.render import text_section

        return text_section(*text.split("\n\n", 1))
    return text


def _render_problems_for_ci(outcome: Outcome, form: str) -> str:
    from modelcheck.report.ci.github import format_annotation
    from modelcheck.report.ci.problems import collect_problems
    from modelcheck.report.ci.sarif import sarif_fragment

    problems = collect_problems(outcome)
    if form == "github":
        return "\n".join(map(format_annotation, problems))
    return sarif_fragment(problems)


def _render_diagnostics_for_ci(failure: NoVerdict, form: str) -> str:
    from modelcheck.report.ci.github import format_annotation
    from modelcheck.report.ci.problems import problem_from_diagnostic
    from modelcheck.report.ci.sarif import sarif_fragment

    problems = [problem_from_diagnostic(failure.subject or "mc", each) for each in failure.findings]
    if form == "github":
        return "\n".join(map(format_annotation, problems))
    located = [each for each in problems if each.span.line]
    rest = "\n".join(each.message for each in problems if each not in located)
    return sarif_fragment(located, rest or f"no verdict: {failure.why.value}")


def join_reports(parts: Sequence[str], form: str, subject: str | None) -> str:
    """Join the parts of several specs into one document; `subject` is the HTML page's title."""
    match form:
        case "html":
            from modelcheck.report.html.render import html_document

            return html_document(subject or "modelcheck", parts)
        case "mermaid":
            from modelcheck.report.trace_formats.mermaid import join_diagrams

            return join_diagrams(parts)
        case "junit":
            from modelcheck.report.ci.junit import junit_document

            return junit_document("modelcheck", parts)
        case "sarif":
            from modelcheck.report.ci.sarif import sarif_log

            return sarif_log(parts)
        case "github":
            from modelcheck.report.ci.github import join_annotations

            return join_annotations(line for each in parts for line in each.splitlines())
        case "markdown":
            from modelcheck.report.ci.markdown import join_markdown_sections

            return join_markdown_sections(parts)
        case _:
            return ("\n\n" if form == "text" else "\n").join(parts)
