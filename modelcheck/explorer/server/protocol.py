"""The calls of the explorer's page, as validated values, with their answers and diagnostics.

A trace is a list of step keys, starting with that of the initial state.  Keys and names are only
ever compared with those of the spec: nothing in a request is evaluated, or used as a path.
`violation` is the text of a `TemporalViolation` that the trace may show, and `skip` names the
actions that the user has left out because they do not end.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field, fields, replace
from pathlib import Path
from typing import TYPE_CHECKING, Final, Literal, TypeAlias, TypeVar

from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import NO_SPAN, SourceFile, Span

if TYPE_CHECKING:
    from modelcheck.manifests.parameters import RawParameters


Answer: TypeAlias = dict[str, object]
"""A JSON object."""
ErrorKind: TypeAlias = Literal["spec", "step", "request"]
"""The spec does not load; its code did not finish; the request cannot be met."""

_MAX_RANDOM_STEPS: Final = 1000
TEXT_WIDTH: Final = 80


@frozen
class TraceFile:
    """The content of a saved report, and optionally the claim or cover whose trace is wanted."""

    path: Path
    text: str
    name: str | None = None


@frozen
class ExploreRequest:
    """The model to explore, the trace to start with, and the limits on each call."""

    spec: str
    parameters: RawParameters = ()
    model: str | None = None
    trace: TraceFile | None = None
    step_limit_s: float = 10.0
    step_limit_bytes: int = 2 << 30


@frozen
class Loaded:
    """A worker's first message: the files to watch, and the spec's code or its diagnostics."""

    imports: tuple[Path, ...] = ()
    sources: tuple[SourceFile, ...] = ()
    error: str | None = None
    is_usage_error: bool = False
    actions: tuple[str, ...] = ()


@frozen
class View:
    """Render the longest possible prefix of a trace, with step `at` selected."""

    trace: list[str] = field(default_factory=list)
    at: int | None = None
    query: str = ""
    page: int = 0
    with_trace: bool = True
    violation: str = ""
    skip: list[str] = field(default_factory=list)


@frozen
class RandomWalk:
    """Extend a trace by up to `count` random steps."""

    trace: list[str] = field(default_factory=list)
    count: int = 1
    seed: int = 0
    skip: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        if not 0 <= self.count <= _MAX_RANDOM_STEPS:
            message = f"`count` must be between 0 and {_MAX_RANDOM_STEPS}"
            raise BadRequest(message)


@frozen
class Search:
    """Extend a trace to the claim or cover `target`, or to any violation if it is empty."""

    trace: list[str] = field(default_factory=list)
    target: str = ""


@frozen
class Marks:
    """Find whether a violation is unavoidable in a trace, and after `steps` from step `at`."""

    trace: list[str] = field(default_factory=list)
    at: int | None = None
    steps: list[str] = field(default_factory=list)


@frozen
class Load:
    """Read the traces of an uploaded report."""

    text: str = ""


@frozen
class Start:
    """Return the trace from the command line."""


@frozen
class Save:
    """Write a trace in the format of `mc replay`."""

    trace: list[str] = field(default_factory=list)
    violation: str = ""
    skip: list[str] = field(default_factory=list)


@frozen
class Wait:
    """Answer when the spec's version differs from `version`, or after a while."""

    version: int | None = None


@frozen
class Cancel:
    """Cancel the running search."""


WorkerCall: TypeAlias = View | RandomWalk | Search | Marks | Load | Start | Save
Call: TypeAlias = WorkerCall | Wait | Cancel
CALLS: Final[Mapping[str, type[Call]]] = {
    "view": View,
    "random": RandomWalk,
    "search": Search,
    "marks": Marks,
    "load": Load,
    "start": Start,
    "save": Save,
    "wait": Wait,
    "cancel": Cancel,
}
"""The calls by their paths."""

_CallT = TypeVar("_CallT", bound=Call)


class BadRequest(Exception):
    """A request is malformed, or does not fit the spec."""


def parse_call(kind: type[_CallT], body: Mapping[str, object]) -> _CallT:
    """Return the call that a JSON object describes.  Raises: `BadRequest`."""
    types = {member.name: str(member.type) for member in fields(kind)}
    for name, value in body.items():
        if name not in types:
            message = f"the request has the unknown key {name[:40]!r}"
            raise BadRequest(message)
        if _type_name(value) not in types[name].split(" | "):
            message = f"`{name}` must be of type {types[name]}"
            raise BadRequest(message)
    return kind(**body)  # pyright: ignore[reportArgumentType]


def _type_name(value: object) -> str:
    if isinstance(value, list) and set(map(type, value)) <= {str}:
        return "list[str]"
    return "None" if value is None else type(value).__name__


def error_answer(kind: ErrorKind, text: str) -> Answer:
    """Return the answer that makes the page show `text`."""
    return {"error": text, "kind": kind}


def located_text(
    diagnostic: Diagnostic, frames: Iterable[tuple[str, int]], sources: Sequence[SourceFile]
) -> str:
    """Render a diagnostic at the first of `frames` (file, line) that is in `sources`."""
    span = NO_SPAN
    for path, number in frames:
        if (source := _find_source(path, sources)) is not None:
            line = source.line(number)
            indent = len(line) - len(line.lstrip())
            span = Span(source.path, number, indent + 1, number, len(line) + 1)
            break
    files = {source.path: source for source in sources}
    return render_diagnostics([replace(diagnostic, span=span)], files, TEXT_WIDTH)


def running_actions(
    frames: Iterable[tuple[str, str]], sources: Sequence[SourceFile], actions: Iterable[str]
) -> list[str]:
    """Return those of `actions` whose method is in one of `frames` (file, function)."""
    names = {name for path, name in frames if _find_source(path, sources) is not None}
    return [action for action in actions if action.rpartition(".")[2] in names]


def _find_source(path: str, sources: Sequence[SourceFile]) -> SourceFile | None:
    return next(
        (file for file in sources if _ascii(os.path.realpath(file.path)) == _ascii(path)), None
    )


def _ascii(path: str) -> bytes:
    """Escape a path as `faulthandler` does."""
    return path.encode("ascii", "backslashreplace")


class StepTimeout(Diagnostic):
    """The spec's code runs for too long while a state is computed."""

    code = "MC901"
    message_template = "the spec's code was stopped after {seconds:g} s"
    help_template = (
        "every action and claim runs to show a state: make sure that each of them ends, or choose "
        "a smaller model with `-p`"
    )

    seconds: float


class StepOutOfMemory(Diagnostic):
    """The spec's code uses too much memory while a state is computed."""

    code = "MC902"
    message_template = "the spec's code was stopped because it ran out of memory"
    help_template = (
        "every action and claim runs to show a state: make sure that none builds a huge value, or "
        "choose a smaller model with `-p`"
    )


class CannotListen(Diagnostic):
    """The system refuses a socket on the loopback interface."""

    code = "MC903"
    message_template = "cannot listen on 127.0.0.1: {reason}"
    help_template = "allow local connections in your sandbox or firewall; `mc simulate` needs none"

    reason: str
