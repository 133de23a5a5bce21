"""The diagnostics for processes that both the loader and the Python tier report."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.source.diagnostic import Diagnostic


@dataclass(frozen=True)  # its subclasses inherit the fields
class ProcessDiagnostic(Diagnostic):
    """A problem with a process, and its fix."""

    message_template = "{problem}"
    help_template = "{instead}"

    problem: str
    instead: str


class InvalidLocal(ProcessDiagnostic):
    """A local of a process is unknown, may be unassigned, or cannot be part of a state."""

    code = "MC382"
