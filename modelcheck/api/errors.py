"""`CheckError` and the diagnostics it carries."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Finding:
    """What is wrong with a spec or a call, with its place if it has one.

    `mc explain CODE` says more.  Lines and columns are counted from 1.
    """

    code: str
    message: str
    help: str
    path: str | None
    line: int | None
    column: int | None


class CheckError(Exception):
    """There is no result: the spec, a parameter or a name is wrong, or the check has ended early.

    The text is what `mc check` prints, with the lines of source.
    """

    def __init__(self, text: str, findings: tuple[Finding, ...], exit_code: int) -> None:
        """Carry what is wrong: at least one finding."""
        super().__init__(text, findings, exit_code)
        self.findings = findings
        self.exit_code = exit_code

    def __str__(self) -> str:
        """Give the text."""
        return str(self.args[0])

    @property
    def code(self) -> str:
        """The code of the first finding."""
        return self.findings[0].code

    @property
    def help(self) -> str:
        """What to write instead, by the first finding."""
        return self.findings[0].help

    @property
    def path(self) -> str | None:
        """The file that the first finding is in."""
        return self.findings[0].path

    @property
    def line(self) -> int | None:
        """The line of the first finding."""
        return self.findings[0].line

    @property
    def column(self) -> int | None:
        """The column of the first finding."""
        return self.findings[0].column
