"""Reports for checks without a verdict: rejected, interrupted or crashed.

They tell a reader who does not see the exit code that nothing was established.

In JSON, `reason` is `refused` for an invalid spec or a usage error, and `time` or `memory` for a
limit on a log. It is `unfinished` if the command is still running, was killed, or ran out of file
descriptors or memory.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum

from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_values import Json
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls
from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import SourceFile


class NoVerdictReason(Enum):
    """Why there is no verdict."""

    REFUSED = "refused"
    """The spec or the command line is invalid."""
    INTERRUPTED = "interrupted"
    UNFINISHED = "unfinished"
    """The command is still running, or was killed."""
    BUG = "bug"
    TIME = "time"
    MEMORY = "memory"


@frozen
class NoVerdict:
    """A command that produced no verdict, with at least one diagnostic.

    `subject` is the spec or folder as typed. `exit_code` is `None` while the command is running.
    """

    subject: str | None
    why: NoVerdictReason
    exit_code: int | None
    findings: tuple[Diagnostic, ...]
    spec: str | None = None
    """Set if `subject` is one of several logs that are checked against this spec."""


def no_verdict_json(no_verdict: NoVerdict, subject_key: str = "spec") -> str:
    """Return `no_verdict_object` as one line of JSON."""
    return json_line(no_verdict_object(no_verdict, subject_key))


def no_verdict_object(no_verdict: NoVerdict, subject_key: str) -> dict[str, Json]:
    """Return the report object with `"verdict": null` and the subject under `subject_key`."""
    from modelcheck.report.json_report import SCHEMA  # slow, and only JSON needs it

    names: dict[str, Json] = {subject_key: no_verdict.subject}
    if no_verdict.spec is not None:
        names = {"spec": no_verdict.spec, "log": no_verdict.subject}
    return {
        "schema": SCHEMA,
        **names,
        "verdict": None,
        "reason": no_verdict.why.value,
        "exit_code": no_verdict.exit_code,
        "findings": [diagnostic_json(diagnostic) for diagnostic in no_verdict.findings],
    }


def no_verdict_text(no_verdict: NoVerdict, sources: Mapping[str, SourceFile]) -> str:
    """Return a "no verdict" heading, a blank line and the diagnostics."""
    what = "" if no_verdict.subject is None else f"{escape_controls(no_verdict.subject)}: "
    diagnostics = render_diagnostics(no_verdict.findings, sources)
    return f"{what}no verdict ({no_verdict.why.value})\n\n{diagnostics}"
