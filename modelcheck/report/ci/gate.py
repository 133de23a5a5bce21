"""Gate results as JSON, JUnit XML, SARIF and GitHub annotations."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

from modelcheck.report.ci.github import annotation, join_annotations, notice
from modelcheck.report.ci.problems import problem_from_diagnostic
from modelcheck.report.ci.sarif import sarif, sarif_fragment
from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import SCHEMA
from modelcheck.report.no_verdict import NoVerdictReason, no_verdict_object
from modelcheck.report.results.gate import GateResult, GateRow, SkippedModel
from modelcheck.report.text.gate import gate_markdown, skipped_line
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from modelcheck.report.ci.problems import Problem
    from modelcheck.report.json_values import Json
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.source.diagnostic import Diagnostic

_MISMATCH = 14
_UNKNOWN = -1


def gate_junit(gated: GateResult) -> str:
    """Give the XML that most dashboards read: a suite per spec, a case per run.

    What is not as declared is a failure; what did not come to an end, or could not be run, is an
    error: it is never skipped, which dashboards show as green.  Slow models that were left to
    `mc gate --all` are skipped.
    """
    root = ET.Element("testsuites", name=f"mc gate {escape_controls(gated.path)}")
    for file, rows in groupby(gated.rows, lambda row: row.spec.partition("::")[0]):
        _suite(root, file, list(rows), [each for each in gated.not_run if each.file == file])
    ET.indent(root)
    document: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return document.decode()


def _suite(root: ET.Element, file: str, rows: list[GateRow], not_run: list[SkippedModel]) -> None:
    failures = sum(_is_failure(row) for row in rows)
    suite = ET.SubElement(
        root,
        "testsuite",
        name=escape_controls(file),
        tests=str(len(rows) + len(not_run)),
        failures=str(failures),
        errors=str(sum(bool(row.findings) for row in rows) - failures),
        skipped=str(len(not_run)),
        time=f"{sum(row.seconds for row in rows):.3f}",
    )
    for row in rows:
        name = escape_controls(row.title.partition("::")[2] or row.title)
        case = ET.SubElement(
            suite, "testcase", classname=escape_controls(file), name=name, time=f"{row.seconds:.3f}"
        )
        if row.findings:
            first = row.findings[0]
            kind = "failure" if _is_failure(row) else "error"
            problem = ET.SubElement(case, kind, message=first.message, type=first.code)
            problem.text = "\n".join(map(_line, row.findings))
    for each in not_run:
        name = escape_controls(each.title.partition("::")[2])
        case = ET.SubElement(
            suite, "testcase", classname=escape_controls(file), name=name, time="0.000"
        )
        ET.SubElement(case, "skipped", message="slow model: use `mc gate --all` to run it")


def _is_failure(row: GateRow) -> bool:
    return bool(row.findings) and row.exit_code == _MISMATCH


def _line(found: Diagnostic) -> str:
    place = f"{escape_controls(found.span.path)}:{found.span.line}: " if found.span.path else ""
    return f"{place}[{found.code}] {found.message}; {found.help}"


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
