"""Print failures in the form of diagnostics, so that one problem matcher finds both."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.report.ci.problems import verdict_problems
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from modelcheck.report.results.outcome import Outcome


def failure_locations(outcome: Outcome) -> str:
    """Return two lines for each failure or vacuous claim: what it is, and where."""
    lines: list[str] = []
    for each in verdict_problems(outcome):
        # An editor cannot open the path under which a bundled component is shown.
        span = each.span if Path(each.span.path).is_file() else outcome.module.span
        severity = "warning" if each.is_viable else "error"
        lines.append(f"{severity}[{each.code}]: {' '.join(each.message.split())}")
        lines.append(f" --> {span.path}:{span.line}:{span.column}")
    return "\n".join(map(escape_controls, lines))
