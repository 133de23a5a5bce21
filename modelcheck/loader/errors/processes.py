"""Diagnostics for processes."""

from __future__ import annotations

from modelcheck.source.process_errors import InvalidLocal, ProcessDiagnostic

__all__ = [
    "InvalidLabel",
    "InvalidLocal",
    "InvalidProcessUse",
    "ProcessDiagnostic",
    "UnsupportedInProcess",
]


class UnsupportedInProcess(ProcessDiagnostic):
    """A process or a generator helper has a form that is not supported."""

    code = "MC380"


class InvalidLabel(ProcessDiagnostic):
    """A label is unknown, reserved, repeated or not a literal."""

    code = "MC381"


class InvalidProcessUse(ProcessDiagnostic):
    """A process is used other than by `at`, `local`, `restart` and `stop`, or stops itself."""

    code = "MC383"
