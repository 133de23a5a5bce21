"""Failures as annotations of source lines: for GitHub Actions, and for an editor."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.report.ci.problems import collect_problems, no_verdict_problems, verdict_problems
from modelcheck.source.quoting import escape_controls, escape_controls_multiline

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.report.ci.problems import Problem
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.results.outcome import Outcome


_MAX_ANNOTATIONS: Final = 10
"""GitHub shows this many errors per step, and as many warnings."""


def outcome_annotations(outcome: Outcome) -> str:
    return format_annotations(collect_problems(outcome))


def no_verdict_annotations(no_verdict: NoVerdict) -> str:
    return format_annotations(no_verdict_problems(no_verdict))


def format_annotations(problems: Iterable[Problem]) -> str:
    """Return a block with one command per line."""
    return "\n".join(map(format_annotation, problems))


def format_annotation(problem: Problem) -> str:
    """Return the `::error` or `::warning` command for a problem."""
    span = problem.span
    properties = {"file": span.path or problem.spec.partition("::")[0]}
    if span.line:
        properties |= {
            "line": str(span.line),
            "col": str(span.column),
            "endLine": str(span.end_line),
            "endColumn": str(span.end_column),
        }
    properties["title"] = f"{problem.code} in {escape_controls(problem.spec)}"
    escaped = (
        f"{name}={_escape_command_data(text).replace(':', '%3A').replace(',', '%2C')}"
        for name, text in properties.items()
    )
    kind = "warning" if problem.is_viable else "error"
    return f"::{kind} {','.join(escaped)}::{_escape_command_data(problem.message)}"


def format_notice(text: str) -> str:
    """Return a `::notice` command without a location."""
    return f"::notice::{_escape_command_data(text)}"


def join_annotation_blocks(blocks: Iterable[str]) -> str:
    return join_annotations(line for block in blocks for line in block.splitlines())


def join_annotations(lines: Iterable[str]) -> str:
    """Join commands, dropping duplicates by location and code and those over GitHub's limit."""
    by_level: dict[str, dict[str, str]] = {"error": {}, "warning": {}}
    others: list[str] = []
    for line in lines:
        kind, _, rest = line.removeprefix("::").partition(" ")
        if kind in by_level:
            place, _, title = rest.partition("::")[0].partition(",title=")
            by_level[kind].setdefault(f"{place} {title.partition(' in ')[0]}", line)
        else:
            others.append(line)
    shown: list[str] = []
    for kind, commands in by_level.items():
        shown += [*commands.values()][:_MAX_ANNOTATIONS]
        if (omitted := len(commands) - _MAX_ANNOTATIONS) > 0:
            others.append(format_notice(f"{omitted} more {kind}s are in the job summary"))
    return "\n".join([*shown, *others])


def _escape_command_data(text: str) -> str:
    encoded = text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")
    return escape_controls_multiline(encoded)


def failure_locations(outcome: Outcome) -> str:
    """Return two lines for each failure or vacuous claim: what it is, and where.

    They have the form of diagnostics, so that one problem matcher of an editor finds both.
    """
    lines: list[str] = []
    for problem in verdict_problems(outcome):
        # An editor cannot open the path under which a bundled component is shown.
        span = problem.span if Path(problem.span.path).is_file() else outcome.module.span
        severity = "warning" if problem.is_viable else "error"
        lines.append(f"{severity}[{problem.code}]: {' '.join(problem.message.split())}")
        lines.append(f" --> {span.path}:{span.line}:{span.column}")
    return "\n".join(map(escape_controls, lines))
