"""GitHub Actions workflow commands that annotate lines in a pull request."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.report.ci.problems import Problem

_MAX_ANNOTATIONS: Final = 10
"""How many errors GitHub shows of a step, and how many warnings."""


def annotation(problem: Problem) -> str:
    """Give the command for a problem, on a line."""
    span = problem.span
    named = {"file": span.path or problem.spec.partition("::")[0]}
    if span.line:
        named |= {
            "line": str(span.line),
            "col": str(span.column),
            "endLine": str(span.end_line),
            "endColumn": str(span.end_column),
        }
    named["title"] = f"{problem.code} in {escape_controls(problem.spec)}"
    escaped = (
        f"{name}={_escaped(text).replace(':', '%3A').replace(',', '%2C')}"
        for name, text in named.items()
    )
    kind = "warning" if problem.is_open else "error"
    return f"::{kind} {','.join(escaped)}::{_escaped(problem.message)}"


def notice(text: str) -> str:
    """Give the command for a text that is about no line."""
    return f"::notice::{_escaped(text)}"


def join_annotations(lines: Iterable[str]) -> str:
    """Join commands: of errors and of warnings, one for each place and code, ten at most."""
    found: dict[str, dict[str, str]] = {"error": {}, "warning": {}}
    others: list[str] = []
    for each in lines:
        kind, _, rest = each.removeprefix("::").partition(" ")
        if kind in found:
            place, _, title = rest.partition("::")[0].partition(",title=")
            found[kind].setdefault(f"{place} {title.partition(' in ')[0]}", each)
        else:
            others.append(each)
    for kind, each in found.items():
        if len(each) > _MAX_ANNOTATIONS:
            rest = f"{len(each) - _MAX_ANNOTATIONS} more {kind}s are in the job summary"
            others.append(notice(rest))
    return "\n".join(
        [
            *(line for each in found.values() for line in [*each.values()][:_MAX_ANNOTATIONS]),
            *others,
        ]
    )


def _escaped(text: str) -> str:
    return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")
