"""`CheckError` and the diagnostics it carries."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Finding:
    """A diagnostic about a spec or a call, with its source location if it has one.

    Lines and columns start at 1.  `mc explain CODE` describes the code.
    """

    code: str
    message: str
    help: str
    path: str | None
    line: int | None
    column: int | None


class CheckError(Exception):
    """A check has no result: the spec, a parameter or a name is invalid, or the process died.

    `str(error)` is what `mc check` would print, including source lines.
    """

    def __init__(self, text: str, findings: tuple[Finding, ...], exit_code: int) -> None:
        """Store the rendered text and at least one diagnostic."""
        super().__init__(text, findings, exit_code)
        self.findings = findings
        self.exit_code = exit_code

    def __str__(self) -> str:
        """Return the rendered diagnostics."""
        return str(self.args[0])

    @property
    def code(self) -> str:
        """The error code of the first diagnostic."""
        return self.findings[0].code

    @property
    def help(self) -> str:
        """The suggested fix of the first diagnostic."""
        return self.findings[0].help

    @property
    def path(self) -> str | None:
        """The file of the first diagnostic."""
        return self.findings[0].path

    @property
    def line(self) -> int | None:
        """The line of the first diagnostic."""
        return self.findings[0].line

    @property
    def column(self) -> int | None:
        """The column of the first diagnostic."""
        return self.findings[0].column
