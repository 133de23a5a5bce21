"""The fallback of each format whose renderer has failed: the plain text report, in that format.

Each imports only its own format, as `formats.py` does.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.report.text.plain import plain_text, plain_title

if TYPE_CHECKING:
    from modelcheck.report.ci.problems import Problem
    from modelcheck.results.outcome import Outcome


def plain_json(outcome: Outcome) -> str:
    """Return the JSON report without the warnings about vacuity and the code that never ran."""
    from modelcheck.report.json_diagnostics import json_line
    from modelcheck.report.json_report import report_object

    result = replace(outcome.result, untested=(), dead_code=())
    report = report_object(replace(outcome, result=result))
    report.pop("untested", None)  # An empty list would say that there are none.
    return json_line(report)


def plain_html(outcome: Outcome) -> str:
    from modelcheck.report.html.render import render_template

    return render_template("text.html", title=plain_title(outcome), text=plain_text(outcome))


def plain_itf(outcome: Outcome) -> str:
    from modelcheck.report.trace_formats.itf import itf_placeholder

    status = outcome.verdict.value
    return itf_placeholder(
        {"source": outcome.spec, "status": status, "reason": plain_text(outcome)}
    )


def plain_mermaid(outcome: Outcome) -> str:
    from modelcheck.report.trace_formats.mermaid import mermaid_placeholder

    return mermaid_placeholder(plain_text(outcome))


def plain_dot(outcome: Outcome) -> str:
    from modelcheck.report.trace_formats.dot import dot_placeholder

    return dot_placeholder(plain_text(outcome))


def plain_junit(outcome: Outcome) -> str:
    from modelcheck.report.ci.junit import junit_single_suite

    status = "failure" if outcome.exit_code else "passed"
    return junit_single_suite(
        outcome.spec,
        "whole",
        status,
        plain_title(outcome),
        plain_text(outcome),
        outcome.seconds.total,
    )


def plain_sarif(outcome: Outcome) -> str:
    from modelcheck.report.ci.sarif import sarif_fragment

    return sarif_fragment(_problems(outcome))


def plain_annotations(outcome: Outcome) -> str:
    from modelcheck.report.ci.annotations import format_annotations

    return format_annotations(_problems(outcome))


def plain_markdown(outcome: Outcome) -> str:
    from modelcheck.report.ci.markdown import markdown_verdict_section

    problems = [replace(problem, message=plain_title(outcome)) for problem in _problems(outcome)]
    return markdown_verdict_section(
        outcome.spec, outcome.verdict.value, problems, plain_text(outcome)
    )


def _problems(outcome: Outcome) -> list[Problem]:
    """Return one problem with the whole plain report, unless the spec has passed."""
    from modelcheck.report.ci.problems import Problem

    if not outcome.exit_code:
        return []
    module = outcome.module
    return [Problem(outcome.spec, "check", module.name, plain_text(outcome), module.span)]
