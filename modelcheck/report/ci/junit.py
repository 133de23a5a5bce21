"""JUnit XML report: a suite per spec, a test case per claim and cover."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final
from xml.etree import ElementTree as ET

from modelcheck.report.results.outcome import filter_outcome
from modelcheck.semantics.results.verdict import Inconclusive, Violated
from modelcheck.source.quoting import escape_controls, escape_controls_multiline

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from modelcheck.report.results.outcome import Outcome

_HEAD: Final = "<?xml version='1.0' encoding='utf-8'?>"


def junit_suite(outcome: Outcome, text_of: Callable[[Outcome], str]) -> str:
    """Give the suite of a spec, with the texts of reports on parts of it.

    What is violated or not reached is a failure; what is not known is an error, and never skipped,
    which dashboards show as green.
    """
    suite = _suite(outcome.spec, outcome.seconds.total)
    for name, kind, message in _cases(outcome):
        case = ET.SubElement(suite, "testcase", classname=escape_controls(outcome.spec), name=name)
        if kind is not None:
            problem = ET.SubElement(case, kind, message=escape_controls(message), type=kind)
            names = {name} if outcome.declared is None else {*_names(outcome)}
            problem.text = escape_controls_multiline(text_of(filter_outcome(outcome, names)))
    return _serialize(suite)


def junit_error_suite(spec: str, text: str) -> str:
    """Give the suite of what has no verdict."""
    suite = _suite(spec, 0)
    case = ET.SubElement(suite, "testcase", classname=escape_controls(spec), name="check")
    first, _, rest = escape_controls_multiline(text).partition("\n")
    ET.SubElement(case, "error", message=first, type="error").text = rest.strip()
    return _serialize(suite)


def junit(parts: Sequence[str]) -> str:
    """Give the whole file for suites."""
    return "\n".join([_HEAD, '<testsuites name="modelcheck">', *parts, "</testsuites>"])


def _suite(spec: str, seconds: float) -> ET.Element:
    return ET.Element("testsuite", name=escape_controls(spec), time=f"{seconds:.3f}")


def _serialize(suite: ET.Element) -> str:
    for kind in ("failure", "error"):
        suite.set(f"{kind}s", str(len(suite.findall(f"testcase/{kind}"))))
    suite.set("tests", str(len(suite)))
    ET.indent(suite)
    return ET.tostring(suite, encoding="unicode")


def _cases(outcome: Outcome) -> Iterator[tuple[str, str | None, str]]:
    """Yield the name of each case, what is wrong with it, and in which words."""
    failed = "failure" if outcome.exit_code else None
    if outcome.declared is not None:
        yield "as declared", failed, outcome.reason or ""
        return
    for each in outcome.result.properties:
        match each.verdict:
            case Violated(trace):
                yield each.name, "failure", f"violated after {trace.depth} steps"
            case Inconclusive(reason):
                yield each.name, "error", f"inconclusive: {reason.value}"
            case _:
                yield each.name, None, ""
    for cover in outcome.result.covers:
        is_missed = cover.witness is None and outcome.result.is_answered
        yield cover.name, "failure" if is_missed else None, "not reached"
    if outcome.reason is not None and outcome.result.stopped is None:
        yield "whole", failed, outcome.reason


def _names(outcome: Outcome) -> Iterator[str]:
    yield from (each.name for each in outcome.result.properties)
