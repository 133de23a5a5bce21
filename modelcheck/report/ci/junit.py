"""JUnit XML writer, and the test suites of `mc check` and `mc gate`.

A missing verdict is an error, never a skipped test, which dashboards show as green.
"""

from __future__ import annotations

from collections import Counter
from itertools import groupby
from typing import TYPE_CHECKING, Final, Literal, TypeAlias
from xml.etree import ElementTree as ET

from modelcheck.report.no_verdict import NoVerdict, no_verdict_text
from modelcheck.report.notes import python_tier_note
from modelcheck.report.phrases import inconclusive_text, reachable_set_text
from modelcheck.report.terminal import RenderOptions
from modelcheck.report.text.check import text_report
from modelcheck.report.text.gate import gate_counterexamples
from modelcheck.results.outcome import Outcome, filter_outcome
from modelcheck.results.verdict import Inconclusive, Violated
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls, escape_controls_multiline

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.results.gate import GateResult, GateRow, SkippedModel
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import SourceFile

_XML_DECLARATION: Final = "<?xml version='1.0' encoding='utf-8'?>"
_CHECK_ATTRIBUTES: Final = ("time", "failures", "errors", "tests")
_GATE_ATTRIBUTES: Final = ("tests", "failures", "errors", "skipped", "time")

_Status: TypeAlias = Literal["passed", "failure", "error", "skipped"]


@frozen
class _TestCase:
    name: str
    status: _Status = "passed"
    message: str = ""
    error_type: str | None = None
    details: str | None = None
    seconds: float | None = None


def junit_document(suites: Sequence[str], name: str = "modelcheck") -> str:
    """Return the XML document that contains the serialized `suites`."""
    root = ET.tostring(ET.Element("testsuites", name=escape_controls(name)), encoding="unicode")
    return "\n".join([_XML_DECLARATION, f"{root.removesuffix(' />')}>", *suites, "</testsuites>"])


def _serialize_suite(
    name: str,
    seconds: float,
    cases: Sequence[_TestCase],
    attributes: Sequence[str] = _CHECK_ATTRIBUTES,
    level: int = 0,
    output: str | None = None,
) -> str:
    """Return a `<testsuite>` with the totals named in `attributes`, indented `level` times."""
    counts = Counter(case.status for case in cases)
    totals = {
        "tests": len(cases),
        "failures": counts["failure"],
        "errors": counts["error"],
        "skipped": counts["skipped"],
        "time": f"{seconds:.3f}",
    }
    name = escape_controls(name)
    suite = ET.Element("testsuite", {"name": name} | {key: str(totals[key]) for key in attributes})
    for case in cases:
        element = ET.SubElement(suite, "testcase", classname=name, name=escape_controls(case.name))
        if case.seconds is not None:
            element.set("time", f"{case.seconds:.3f}")
        if case.status != "passed":
            child = ET.SubElement(element, case.status, message=escape_controls(case.message))
            child.text = case.details and escape_controls_multiline(case.details)
            if case.status != "skipped":
                child.set("type", case.error_type or case.status)
    if output is not None:
        ET.SubElement(suite, "system-out").text = output
    ET.indent(suite, level=level)
    return "  " * level + ET.tostring(suite, encoding="unicode")


def junit_suite(outcome: Outcome, options: RenderOptions) -> str:
    """Return the suite of a checked spec: a test case per claim and cover, or one for a variant.

    A violation or an unreached cover is a failure, with its text report as the details.
    """
    claims = {claim.name for claim in outcome.result.properties}
    cases: list[_TestCase] = []
    statuses = list(_case_statuses(outcome))
    if outcome.exit_code and all(status == "passed" for _, status, _ in statuses):
        # The implicit claims have no test case unless they are violated.
        statuses.append(("whole", "error", f"{outcome.verdict.value}: {outcome.reason}"))
    for name, status, message in statuses:
        names = {name} if outcome.declared is None else claims
        details = None
        if status != "passed":
            details = text_report(filter_outcome(outcome, names), options.for_file())
        cases.append(_TestCase(name, status, message, details=details))
    note = python_tier_note(outcome)
    output = None if note is None else f"note: {note.text}"
    if scope := reachable_set_text(outcome.result.proofs):
        output = f"note: the invariant is {scope}"
    return _serialize_suite(outcome.spec, outcome.seconds.total, cases, output=output)


def junit_error_suite(no_verdict: NoVerdict, sources: Mapping[str, SourceFile]) -> str:
    """Return the suite of a spec without a verdict."""
    text = escape_controls_multiline(no_verdict_text(no_verdict, sources))
    heading, _, rest = text.partition("\n")
    case = _TestCase("check", "error", heading, details=rest.strip())
    return _serialize_suite(no_verdict.subject or "mc", 0, [case])


def junit_single_suite(
    suite: str, case: str, status: _Status, message: str, text: str, seconds: float
) -> str:
    """Return a suite of one test case; `text` is its details, or the output if it passed."""
    output = escape_controls_multiline(text) if status == "passed" else None
    cases = [_TestCase(case, status, message, details=text, seconds=seconds)]
    return _serialize_suite(suite, seconds, cases, output=output)


def _case_statuses(outcome: Outcome) -> Iterator[tuple[str, _Status, str]]:
    """Yield the name, status and message of each test case."""
    overall: _Status = "failure" if outcome.exit_code else "passed"
    if outcome.declared is not None:
        yield "as declared", overall, outcome.reason or ""
        return
    for result in outcome.result.properties:
        match result.verdict:
            case Violated(trace, explanation=explanation):
                reason = "" if explanation is None else f": {explanation.text}"
                yield result.name, "failure", f"violated after {trace.depth} steps{reason}"
            case Inconclusive() if result.has_violation:
                yield result.name, "error", f"inconclusive: {inconclusive_text(result.verdict)}"
            case Inconclusive(reason):
                yield result.name, "error", f"inconclusive: {reason.value}"
            case _:
                yield result.name, "passed", ""
    for cover in outcome.result.covers:
        if cover.witness is not None:
            yield cover.name, "passed", ""
        elif outcome.result.is_exhaustive_within_constraints:
            yield cover.name, "failure", "not reached"
        else:
            yield cover.name, "error", "inconclusive: not reached by an incomplete search"
    if outcome.reason is not None and outcome.result.stopped is None:
        yield "whole", overall, outcome.reason


def gate_junit(gate: GateResult) -> str:
    """Return the document of a gate: a suite per spec file, a test case per job.

    A mismatch with the manifest is a failure.  Only slow models that were left out are skipped.
    """
    suites: list[str] = []
    for file, group in groupby(gate.rows, lambda row: row.file):
        rows = list(group)
        cases = [_gate_row_case(row) for row in rows]
        cases += [_skipped_model_case(model) for model in gate.not_run if model.file == file]
        seconds = sum(row.seconds for row in rows)
        suites.append(_serialize_suite(file, seconds, cases, _GATE_ATTRIBUTES, level=1))
    return junit_document(suites, f"mc gate {gate.path}")


def _gate_row_case(row: GateRow) -> _TestCase:
    name = row.title.partition("::")[2] or row.title
    if not row.findings:
        return _TestCase(name, seconds=row.seconds)
    status: _Status = "failure" if row.exit_code == ExitCode.UNREACHED else "error"
    first, errors = row.findings[0], "\n".join(map(_format_diagnostic, row.findings))
    details = "\n\n".join([*gate_counterexamples([row], RenderOptions()), errors])
    return _TestCase(name, status, first.message, first.code, details, row.seconds)


def _skipped_model_case(model: SkippedModel) -> _TestCase:
    message = "slow model: use `mc gate --all` to run it"
    return _TestCase(model.title.partition("::")[2], "skipped", message, seconds=0)


def _format_diagnostic(diagnostic: Diagnostic) -> str:
    span = diagnostic.span
    location = f"{escape_controls(span.path)}:{span.line}: " if span.path else ""
    return f"{location}[{diagnostic.code}] {diagnostic.message}; {diagnostic.help}"
