"""Reports for checks without a verdict: rejected, interrupted or crashed.

Whoever reads a report, and not the exit code, learns from it that nothing was established.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import SCHEMA
from modelcheck.source.quoting import escape_controls
from modelcheck.source.render import render

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.report.json_values import Json
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import SourceFile


class NoVerdictReason(Enum):
    """Why there is no verdict."""

    REFUSED = "refused"
    """The spec, or the call, is wrong."""
    INTERRUPTED = "interrupted"
    UNFINISHED = "unfinished"
    """The run goes on, or was killed."""
    BUG = "bug"


@dataclass(frozen=True)
class NoVerdict:
    """What was asked for, why it has no verdict, and what was found instead; at least one.

    `subject` is the spec or folder as it was typed; a run that goes on has no exit code yet.
    """

    subject: str | None
    why: NoVerdictReason
    exit_code: int | None
    findings: tuple[Diagnostic, ...]


def no_verdict_json(found: NoVerdict, kind: str = "spec") -> str:
    """Give one line of JSON, in which the subject stands under `kind`."""
    return json_line(no_verdict_object(found, kind))


def no_verdict_object(found: NoVerdict, kind: str) -> dict[str, Json]:
    """Give the object that stands where the report would: with `"verdict": null`."""
    return {
        "schema": SCHEMA,
        kind: found.subject,
        "verdict": None,
        "reason": found.why.value,
        "exit_code": found.exit_code,
        "findings": [diagnostic_json(each) for each in found.findings],
    }


def no_verdict_text(found: NoVerdict, sources: Mapping[str, SourceFile]) -> str:
    """Give the text that stands where the report would: no verdict, and the findings."""
    what = "" if found.subject is None else f"{escape_controls(found.subject)}: "
    return f"{what}no verdict ({found.why.value})\n\n{render(found.findings, sources)}"
