"""Dispatch on the report format, and join per-spec reports into one document."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.semantics.results.verdict import Method
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.report.terminal.layout import RenderOptions
    from modelcheck.source.span import SourceFile

TRACE_FORMATS: Final = ("itf", "mermaid", "dot")
"""The forms that have one run of a spec, and nothing else."""

DIAGRAM_FORMATS: Final = frozenset({"html", *TRACE_FORMATS})
"""The forms that show runs, those to covers where no claim is violated."""

CI_FORMATS: Final = ("junit", "sarif", "github", "markdown")
"""The forms that dashboards, code scanning and pull requests show."""

TOGETHER: Final = frozenset({"html", "mermaid", *CI_FORMATS})
"""The forms in which several specs are not simply written one after the other."""


# What a form needs is loaded where it is asked for: most reports are text.
def render_outcome(
    outcome: Outcome, form: str, page: RenderOptions, *, titled: bool = False
) -> str:
    """Give what a report in `form` says of a spec; a text is written on `page`.

    Where there are several, each text is `titled`.
    """
    match form:
        case "json":
            from modelcheck.report.json_report import json_report

            return json_report(outcome)
        case "html":
            from modelcheck.report.html.render import section
            from modelcheck.report.html.spec_view import build_spec_view

            return section(build_spec_view(outcome, _text(outcome, page.in_file(), titled=titled)))
        case _ if form in TRACE_FORMATS:
            from modelcheck.report.trace_formats.writers import render_trace

            return render_trace(outcome, form)
        case "junit":
            from modelcheck.report.ci.junit import junit_suite

            return junit_suite(outcome, lambda each: _text(each, page.in_file(), titled=False))
        case "sarif":
            from modelcheck.report.ci.problems import collect_problems
            from modelcheck.report.ci.sarif import sarif_fragment

            return sarif_fragment(collect_problems(outcome))
        case "github":
            from modelcheck.report.ci.github import annotation
            from modelcheck.report.ci.problems import collect_problems

            return "\n".join(map(annotation, collect_problems(outcome)))
        case "markdown":
            from modelcheck.report.ci.markdown import markdown_section

            return markdown_section(outcome, _text(outcome, page.in_file(), titled=False))
        case _:
            return _text(outcome, page, titled=titled)


def _text(outcome: Outcome, page: RenderOptions, *, titled: bool) -> str:
    if outcome.result.method in {Method.INDUCTION, Method.FOR_ALL}:
        from modelcheck.report.text.prove import proof_report

        text = proof_report(outcome, page)
    else:
        from modelcheck.report.text.check import text_report

        text = text_report(outcome, page)
    return f"{escape_controls(outcome.spec)}\n{text}" if titled else text


def render_no_verdict(found: NoVerdict, sources: Mapping[str, SourceFile], form: str) -> str:
    """Give what a report in `form` says of what has no verdict."""
    from modelcheck.report.no_verdict import no_verdict_json, no_verdict_text

    if form == "json":
        return no_verdict_json(found)
    if form in TRACE_FORMATS:
        from modelcheck.report.trace_formats.writers import render_no_verdict_trace

        return render_no_verdict_trace(found, sources, form)
    if form in {"sarif", "github"}:
        return _unjudged_problems(found, form)
    text = no_verdict_text(found, sources)
    if form == "junit":
        from modelcheck.report.ci.junit import junit_error_suite

        return junit_error_suite(found.subject or "mc", text)
    if form == "markdown":
        from modelcheck.report.ci.markdown import markdown_error_section

        return markdown_error_section(found.subject or "mc", text)
    if form == "html":
        from modelcheck.report.html.render import text_section

        return text_section(*text.split("\n\n", 1))
    return text


def _unjudged_problems(found: NoVerdict, form: str) -> str:
    from modelcheck.report.ci.github import annotation
    from modelcheck.report.ci.problems import problem_from_diagnostic
    from modelcheck.report.ci.sarif import sarif_fragment

    told = [problem_from_diagnostic(found.subject or "mc", each) for each in found.findings]
    if form == "github":
        return "\n".join(map(annotation, told))
    placed = [each for each in told if each.span.line]
    rest = "\n".join(each.message for each in told if each not in placed)
    return sarif_fragment(placed, rest or f"no verdict: {found.why.value}")


def join_reports(parts: Sequence[str], form: str, subject: str | None) -> str:
    """Join what is said of each spec to what a file of this form has."""
    if form == "html":
        from modelcheck.report.html.render import document

        return document(subject or "modelcheck", parts)
    if form == "mermaid":
        from modelcheck.report.trace_formats.mermaid import join_diagrams

        return join_diagrams(parts)
    if form in CI_FORMATS:
        return _for_teams(parts, form)
    return ("\n\n" if form == "text" else "\n").join(parts)


def _for_teams(parts: Sequence[str], form: str) -> str:
    match form:
        case "junit":
            from modelcheck.report.ci.junit import junit

            return junit(parts)
        case "sarif":
            from modelcheck.report.ci.sarif import sarif

            return sarif(parts)
        case "github":
            from modelcheck.report.ci.github import join_annotations

            return join_annotations(line for each in parts for line in each.splitlines())
        case _:
            from modelcheck.report.ci.markdown import markdown

            return markdown(parts)
