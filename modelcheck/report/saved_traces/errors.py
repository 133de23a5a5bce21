"""Diagnostics for saved reports that are invalid or contain no usable trace."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.host.supervisor import ChildOverrun
from modelcheck.source.diagnostic import Diagnostic


class InvalidJson(Diagnostic):
    """A saved report is not valid JSON, or is truncated."""

    code: ClassVar[str] = "MC330"
    message_template: ClassVar[str] = "`{path}` is not valid JSON, or is truncated: {why}"
    help_template: ClassVar[str] = (
        "pass a complete file written by `mc check SPEC --report json -o FILE`; "
        "`mc replay` also reads TLC and ITF traces"
    )

    path: str
    why: str


class NotAReport(Diagnostic):
    """A JSON file is not a report."""

    code: ClassVar[str] = "MC331"
    message_template: ClassVar[str] = "`{path}` is not a report of `mc check`: {why}"
    help_template: ClassVar[str] = "pass a file written by `mc check SPEC --report json -o FILE`"

    path: str
    why: str


class SchemaMismatch(Diagnostic):
    """A report has an unsupported schema version."""

    code: ClassVar[str] = "MC332"
    message_template: ClassVar[str] = (
        "`{path}` has schema {found!r}, but this version reads {known!r}"
    )
    help_template: ClassVar[str] = "save a new report with this version, to another file"

    path: str
    found: str
    known: str


class ReportSpecMismatch(Diagnostic):
    """A report belongs to a different spec."""

    code: ClassVar[str] = "MC333"
    message_template: ClassVar[str] = "`{path}` is a report for {found}, not for {wanted}"
    help_template: ClassVar[str] = "pass the spec that it was saved for, e.g. `path.py::{found}`"

    path: str
    found: str
    wanted: str


class InvalidTraceValue(Diagnostic):
    """A saved step has a value or name that the spec does not define."""

    code: ClassVar[str] = "MC334"
    message_template: ClassVar[str] = "step {step} in `{path}` does not fit the spec: {problem}"
    help_template: ClassVar[str] = (
        "pass the spec and parameters (`-p NAME=VALUE`) that produced the trace"
    )

    path: str
    step: int
    problem: str


class NoTrace(Diagnostic):
    """A report contains no trace."""

    code: ClassVar[str] = "MC335"
    message_template: ClassVar[str] = (
        "`{path}` has no trace for {spec}: no violation and no reached cover"
    )
    help_template: ClassVar[str] = "save a report that contains a trace, e.g. for a variant"

    path: str
    spec: str


class NoSuchTrace(Diagnostic):
    """A report contains no trace for the requested property."""

    code: ClassVar[str] = "MC336"
    message_template: ClassVar[str] = "`{path}` has no trace for `{name}`"
    help_template: ClassVar[str] = "it has traces for {known}"

    path: str
    name: str
    known: str


class NoResult(Diagnostic):
    """A check has no result: it is still running, or ended early."""

    code: ClassVar[str] = "MC374"
    message_template: ClassVar[str] = "there is no result: {why}"
    help_template: ClassVar[str] = "{advice}"

    why: str
    advice: str


def crash_diagnostic(subject: str, error: Exception) -> NoResult:
    """Return the diagnostic for a spec or command whose process died or could not start."""
    hint = "make sure that the spec does not end the process, and that there is enough memory"
    if isinstance(error, ChildOverrun):
        return NoResult(str(error) if subject == "mc" else f"`{subject}`: {error}", error.advice)
    return NoResult(f"`{subject}`: {str(error) or type(error).__name__}", hint)


class DeadStore(Diagnostic):
    """A local is assigned a value that is never read."""

    code: ClassVar[str] = "MC296"
    severity: ClassVar[str] = "warning"
    message_template: ClassVar[str] = "the value assigned to `{name}` is never read"
    help_template: ClassVar[str] = (
        "assigning a local does not change the state: store the value in a field, as in "
        "`self.table[key] = {name}`; if it is not needed, remove the assignment or assign to `_`"
    )

    name: str


REPORT_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    InvalidJson,
    NotAReport,
    SchemaMismatch,
    ReportSpecMismatch,
    InvalidTraceValue,
    NoTrace,
    NoSuchTrace,
    NoResult,
    DeadStore,
)
