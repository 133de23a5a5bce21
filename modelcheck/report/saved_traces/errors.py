"""Diagnostics for saved reports that are invalid or contain no usable trace."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class InvalidJson(Diagnostic):
    """A saved report is not JSON, or was cut off."""

    code: ClassVar[str] = "MC330"
    says: ClassVar[str] = "`{path}` is not JSON, or was cut off: {why}"
    advises: ClassVar[str] = (
        "name a complete file that `mc check SPEC --report json -o FILE` wrote; "
        "`mc replay` also reads TLC and ITF traces"
    )

    path: str
    why: str


class NotAReport(Diagnostic):
    """A file is JSON, but no report."""

    code: ClassVar[str] = "MC331"
    says: ClassVar[str] = "`{path}` is not a report of `mc check`: {why}"
    advises: ClassVar[str] = "name a file that `mc check SPEC --report json -o FILE` wrote"

    path: str
    why: str


class SchemaMismatch(Diagnostic):
    """A report has the form of another version."""

    code: ClassVar[str] = "MC332"
    says: ClassVar[str] = "`{path}` has the schema {found!r}, and this version reads {known!r}"
    advises: ClassVar[str] = "save a new report with this version, to another file"

    path: str
    found: str
    known: str


class ReportSpecMismatch(Diagnostic):
    """A report is about another spec."""

    code: ClassVar[str] = "MC333"
    says: ClassVar[str] = "`{path}` is about {found}, and not about {wanted}"
    advises: ClassVar[str] = "name the spec it is about, as in `path.py::{found}`"

    path: str
    found: str
    wanted: str


class InvalidTraceValue(Diagnostic):
    """A saved step has a value or a name that the spec does not know."""

    code: ClassVar[str] = "MC334"
    says: ClassVar[str] = "step {step} in `{path}` does not fit the spec: {problem}"
    advises: ClassVar[str] = (
        "name the spec and the parameters (`-p NAME=VALUE`) that the trace was made with"
    )

    path: str
    step: int
    problem: str


class NoTrace(Diagnostic):
    """A report shows no run."""

    code: ClassVar[str] = "MC335"
    says: ClassVar[str] = "`{path}` has no run of {spec}: nothing is violated, no cover reached"
    advises: ClassVar[str] = "save a report that has one: of a broken twin, say"

    path: str
    spec: str


class NoSuchTrace(Diagnostic):
    """A report shows no run for the property that was asked for."""

    code: ClassVar[str] = "MC336"
    says: ClassVar[str] = "`{path}` has no run for `{name}`"
    advises: ClassVar[str] = "it has one for {known}"

    path: str
    name: str
    known: str


class NoResult(Diagnostic):
    """A run has no result: it goes on, or ended before it had one."""

    code: ClassVar[str] = "MC374"
    says: ClassVar[str] = "there is no result: {why}"
    advises: ClassVar[str] = "{advice}"

    why: str
    advice: str


class DeadStore(Diagnostic):
    """A local is assigned a value that is never read."""

    code: ClassVar[str] = "MC296"
    severity: ClassVar[str] = "warning"
    says: ClassVar[str] = "the value assigned to `{name}` is never read"
    advises: ClassVar[str] = (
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
