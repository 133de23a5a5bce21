"""Reports of `mc gate` for CI: JSON, SARIF, annotations and the pull request comment.

A mismatch is reported at a manifest key. Annotations move it to the claim in the spec's source.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Final

from modelcheck.commands.check.command import check
from modelcheck.gate.job import failed_row
from modelcheck.loader.syntax.outline import spec_locations
from modelcheck.loader.syntax.parser import read_source
from modelcheck.manifests import errors
from modelcheck.report.ci.annotations import format_annotation, format_notice, join_annotations
from modelcheck.report.ci.junit import gate_junit
from modelcheck.report.ci.markdown import join_markdown_sections, markdown_section
from modelcheck.report.ci.problems import Problem, problem_from_diagnostic
from modelcheck.report.ci.sarif import sarif_fragment, sarif_log
from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import dead_messages_json, timed_report
from modelcheck.report.json_values import Json
from modelcheck.report.markdown import COMMENT_LIMIT
from modelcheck.report.no_verdict import (
    NoVerdict,
    NoVerdictReason,
    no_verdict_object,
    no_verdict_text,
)
from modelcheck.report.terminal import RenderOptions
from modelcheck.report.text.gate import gate_markdown, gate_text, skipped_models_note
from modelcheck.results.gate import GateResult, GateRow
from modelcheck.results.outcome import Outcome
from modelcheck.runner.request import CheckRequest
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.span import SourceFile, Span

_UNKNOWN_EXIT_CODE = -1
_MISMATCHES: Final = (
    errors.UnmetExpectation,
    errors.ValueMismatch,
    errors.UnexpectedResult,
    errors.IncompleteCheck,
)
"""Diagnostics about a result, as opposed to errors in the manifest itself."""

_MAX_COUNTEREXAMPLES: Final = 3
"""Each counterexample shown costs another check, up to the violation."""
_DETAILS_LIMIT: Final = 45_000
"""Character limit for counterexamples; the table gets the rest of the comment."""

_QUOTED_NAME: Final = re.compile(r"`(?:\w+\.)*(\w+)`")


def gate_github_annotations(gate: GateResult) -> str:
    """Return an annotation per location and code, and notices for what was skipped."""
    notices = map(format_notice, (*gate.notes, *skipped_models_note(gate)))
    return join_annotations([*map(format_annotation, _gate_problems(gate)), *notices])


def _gate_sarif(gate: GateResult) -> str:
    """Return the gate's diagnostics as a SARIF log."""
    problems = _gate_problems(gate)
    located = [problem for problem in problems if problem.span.line]
    rest = [problem.message for problem in problems if not problem.span.line]
    return sarif_log([sarif_fragment(located), *(sarif_fragment((), text) for text in rest)])


def _gate_problems(gate: GateResult) -> list[Problem]:
    return [
        problem_from_diagnostic(row.title, diagnostic)
        for row in gate.rows
        for diagnostic in row.findings
    ]


def gate_json(gate: GateResult) -> str:
    """Return the gate's jobs, diagnostics and skipped models as one line of JSON."""
    report: dict[str, Json] = {
        "gate": gate.path,
        "exit_code": gate.exit_code,
        "as_declared": not gate.failed_rows,
        "runs": [_job_json(row) for row in gate.rows],
        "not_run": [{"spec": skipped.spec, "model": skipped.model} for skipped in gate.not_run],
        "notes": list(gate.notes),
    }
    return timed_report(report, gate.seconds)


def _job_json(row: GateRow) -> Json:
    statistics = row.figures
    return {
        "spec": row.spec,
        "model": row.model,
        "result": row.result,
        "reason": _no_result_reason(row),
        "exit_code": row.exit_code,
        "distinct": None if statistics is None else statistics.distinct,
        "generated": None if statistics is None else statistics.generated,
        "depth": None if statistics is None else statistics.depth,
        "orbits": row.orbits,
        "known": row.is_cached,
        "findings": [
            {**entry, "file": entry["path"]} for entry in map(diagnostic_json, row.findings)
        ],
        "seconds": {"total": round(row.seconds, 3)},
        **dead_messages_json(row.dead_messages),
    }


def _no_result_reason(row: GateRow) -> str | None:
    """Return why the job has no result, or `None` if it has one."""
    if row.stopped is not None:
        return row.stopped.value
    return NoVerdictReason.REFUSED.value if row.result is None else None


def aborted_gate_text(
    no_verdict: NoVerdict, done: Iterable[GateRow], sources: Mapping[str, SourceFile]
) -> str:
    """Return why the gate has no verdict, and the table of the jobs `done` so far."""
    reason, rows = no_verdict_text(no_verdict, sources), _sorted_by_file(done)
    seconds = sum(row.seconds for row in rows)
    gate = GateResult(no_verdict.subject or "", rows, seconds, no_verdict.exit_code or 0)
    return f"{reason}\n\n{gate_text(gate, RenderOptions())}" if rows else reason


def aborted_gate_json(no_verdict: NoVerdict, done: Iterable[GateRow]) -> str:
    runs = [_job_json(row) for row in _sorted_by_file(done)]
    return json_line({**no_verdict_object(no_verdict, "gate"), "as_declared": False, "runs": runs})


def aborted_gate_junit(no_verdict: NoVerdict, done: Iterable[GateRow]) -> str:
    return gate_junit(_aborted_gate(no_verdict, done))


def aborted_gate_sarif(no_verdict: NoVerdict, done: Iterable[GateRow]) -> str:
    return _gate_sarif(_aborted_gate(no_verdict, done))


def aborted_gate_annotations(no_verdict: NoVerdict, done: Iterable[GateRow]) -> str:
    return gate_github_annotations(_aborted_gate(no_verdict, done))


def aborted_gate_markdown(no_verdict: NoVerdict, done: Iterable[GateRow]) -> str:
    return gate_markdown(_aborted_gate(no_verdict, done))


def _aborted_gate(no_verdict: NoVerdict, done: Iterable[GateRow]) -> GateResult:
    """Return the jobs `done` so far, plus a failed one, so that no dashboard shows green."""
    name = no_verdict.subject or "mc gate"
    code = _UNKNOWN_EXIT_CODE if no_verdict.exit_code is None else no_verdict.exit_code
    row = failed_row(name, None, no_verdict.findings, code)
    return GateResult(name, (*_sorted_by_file(done), row), 0.0, code)


def _sorted_by_file(rows: Iterable[GateRow]) -> tuple[GateRow, ...]:
    return tuple(sorted(rows, key=lambda row: row.file))


def relocated_sarif(result: GateResult) -> str:
    return _gate_sarif(_relocate_to_specs(result))


def relocated_annotations(result: GateResult) -> str:
    return gate_github_annotations(_relocate_to_specs(result))


def comment_report(result: GateResult) -> str:
    return pull_request_comment(result).rstrip("\n")


def pull_request_comment(result: GateResult) -> str:
    """Render the gate's table as Markdown, followed by diagrams of the counterexamples."""
    violating = [row for row in result.failed_rows if row.model is not None and _breaks_holds(row)]
    requests = [
        CheckRequest(row.spec, model=row.model, hunt=False, regardless=True)
        for row in violating[:_MAX_COUNTEREXAMPLES]
    ]
    checked = [outcome for request in requests for outcome in check(request)]
    outcomes = [outcome for outcome in checked if isinstance(outcome, Outcome)]
    parts = [markdown_section(outcome, RenderOptions()) for outcome in outcomes]
    details = join_markdown_sections(parts, _DETAILS_LIMIT)
    table = gate_markdown(result, COMMENT_LIMIT - len(details))
    return f"{table}\n{details}" if details else table


def _breaks_holds(row: GateRow) -> bool:
    """Return whether a claim listed under `holds` is violated."""
    unmet = (found for found in row.findings if isinstance(found, errors.UnmetExpectation))
    return any(diagnostic.key == "holds" for diagnostic in unmet)


def _relocate_to_specs(result: GateResult) -> GateResult:
    """Move each mismatch diagnostic to the claim that it names, or else to the spec's class."""

    @cache
    def locations(path: str) -> dict[str, dict[str, Span]]:
        try:
            return spec_locations(read_source(Path(path), path))
        except (SpecError, ConfigError):
            return {}

    def relocate(row: GateRow, diagnostic: Diagnostic) -> Diagnostic:
        path, _, spec = row.spec.partition("::")
        spans = locations(path).get(spec, {})
        if not isinstance(diagnostic, _MISMATCHES) or spec not in spans:
            return diagnostic
        named = (name for name in _QUOTED_NAME.findall(diagnostic.message) if name in spans)
        return replace(diagnostic, span=spans[next(named, spec)])

    def relocate_row(row: GateRow) -> GateRow:
        return replace(row, findings=tuple(relocate(row, found) for found in row.findings))

    return replace(result, rows=tuple(map(relocate_row, result.rows)))
