"""Gate results as JSON, SARIF and GitHub annotations."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.ci.github import annotation, join_annotations, notice
from modelcheck.report.ci.junit import gate_junit
from modelcheck.report.ci.problems import problem_from_diagnostic
from modelcheck.report.ci.sarif import sarif, sarif_fragment
from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import SCHEMA
from modelcheck.report.no_verdict import NoVerdictReason, no_verdict_object
from modelcheck.report.results.gate import GateResult, GateRow
from modelcheck.report.text.gate import gate_markdown, skipped_line

if TYPE_CHECKING:
    from modelcheck.report.ci.problems import Problem
    from modelcheck.report.json_values import Json
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.source.diagnostic import Diagnostic

_UNKNOWN = -1


def gate_github(gated: GateResult) -> str:
    """Give an `error` command for each place and code: GitHub shows it at the line it is about.

    A `notice` says what was not run.
    """
    notices = map(notice, (*gated.notes, *skipped_line(gated)))
    return join_annotations([*map(annotation, _problems(gated)), *notices])


def gate_sarif(gated: GateResult) -> str:
    """Give what is not as declared in SARIF."""
    found = _problems(gated)
    placed = [each for each in found if each.span.line]
    rest = [each.message for each in found if not each.span.line]
    return sarif([sarif_fragment(placed), *(sarif_fragment((), each) for each in rest)])


def _problems(gated: GateResult) -> list[Problem]:
    return [problem_from_diagnostic(row.title, each) for row in gated.rows for each in row.findings]


def gate_json(gated: GateResult) -> str:
    """Give one object on one line: all runs, what is not as declared, and what was not run."""
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "gate": gated.path,
        "exit_code": gated.exit_code,
        "as_declared": not gated.red,
        "runs": [_run(row) for row in gated.rows],
        "not_run": [{"spec": each.spec, "model": each.model} for each in gated.not_run],
        "notes": list(gated.notes),
        "seconds": {"total": round(gated.seconds, 3)},
    }
    return json_line(report)


def _run(row: GateRow) -> Json:
    figures = row.figures
    return {
        "spec": row.spec,
        "model": row.model,
        "result": row.result,
        "reason": _reason(row),
        "exit_code": row.exit_code,
        "distinct": None if figures is None else figures.distinct,
        "generated": None if figures is None else figures.generated,
        "depth": None if figures is None else figures.depth,
        "orbits": row.orbits,
        "known": row.is_remembered,
        "findings": [_diagnostic(each) for each in row.findings],
        "seconds": {"total": round(row.seconds, 3)},
    }


def _reason(row: GateRow) -> str | None:
    """Say why there is no result."""
    if row.stopped is not None:
        return row.stopped.value
    return NoVerdictReason.REFUSED.value if row.result is None else None


def _diagnostic(found: Diagnostic) -> Json:
    entry = diagnostic_json(found)
    return {**entry, "file": entry["path"]}


def no_verdict_gate_report(found: NoVerdict, form: str, done: tuple[GateRow, ...] = ()) -> str:
    """Give the report, for machines, of a gate that has no result: as of one more red run."""
    if form == "json":
        rest: dict[str, Json] = {"as_declared": False, "runs": [_run(each) for each in done]}
        return json_line({**no_verdict_object(found, "gate"), **rest})
    name = found.subject or "mc gate"
    code = _UNKNOWN if found.exit_code is None else found.exit_code
    row = GateRow(name, None, None, None, None, 0.0, found.findings, code)
    gated = GateResult(name, (*done, row), 0.0, code)
    forms = {"junit": gate_junit, "sarif": gate_sarif, "markdown": gate_markdown}
    return forms.get(form, gate_github)(gated)
