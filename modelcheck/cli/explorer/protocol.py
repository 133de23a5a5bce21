"""The calls of the explorer's page, as validated values, and the answers to them.

A trace is a list of step keys, starting with that of the initial state.  Keys and names are only
ever compared with those of the spec: nothing in a request is evaluated, or used as a path.
`violation` is the text of a `TemporalViolation` that the trace may show, and `skip` names the
actions that the user has left out because they do not end.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import TYPE_CHECKING, Final, Literal, TypeAlias, TypeVar

if TYPE_CHECKING:
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.source.span import SourceFile

Answer: TypeAlias = dict[str, object]
"""A JSON object."""
ErrorKind: TypeAlias = Literal["spec", "step", "request"]
"""The spec does not load; its code did not finish; the request cannot be met."""

_MAX_RANDOM_STEPS: Final = 1000


@dataclass(frozen=True)
class TraceFile:
    """The content of a saved report, and optionally the claim or cover whose trace is wanted."""

    path: Path
    text: str
    name: str | None = None


@dataclass(frozen=True)
class ExploreRequest:
    """The model to explore, the trace to start with, and the limits on each call."""

    spec: str
    parameters: RawParameters = ()
    model: str | None = None
    trace: TraceFile | None = None
    step_limit_s: float = 10.0
    step_limit_bytes: int = 2 << 30


@dataclass(frozen=True)
class Loaded:
    """A worker's first message: the files to watch, and the spec's code or its diagnostics."""

    imports: tuple[Path, ...] = ()
    sources: tuple[SourceFile, ...] = ()
    error: str | None = None
    is_usage_error: bool = False
    actions: tuple[str, ...] = ()


@dataclass(frozen=True)
class View:
    """Render the longest possible prefix of a trace, with step `at` selected."""

    trace: list[str] = field(default_factory=list)
    at: int | None = None
    query: str = ""
    page: int = 0
    with_trace: bool = True
    violation: str = ""
    skip: list[str] = field(default_factory=list)


@dataclass(frozen=True)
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


@dataclass(frozen=True)
class Search:
    """Extend a trace to the claim or cover `target`, or to any violation if it is empty."""

    trace: list[str] = field(default_factory=list)
    target: str = ""


@dataclass(frozen=True)
class Marks:
    """Find whether a violation is unavoidable in a trace, and after `steps` from step `at`."""

    trace: list[str] = field(default_factory=list)
    at: int | None = None
    steps: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Load:
    """Read the traces of an uploaded report."""

    text: str = ""


@dataclass(frozen=True)
class Start:
    """Return the trace from the command line."""


@dataclass(frozen=True)
class Save:
    """Write a trace in the format of `mc replay`."""

    trace: list[str] = field(default_factory=list)
    violation: str = ""
    skip: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Wait:
    """Answer when the spec's version differs from `version`, or after a while."""

    version: int | None = None


@dataclass(frozen=True)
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
    types = {each.name: str(each.type) for each in fields(kind)}
    for name, value in body.items():
        if name not in types:
            message = f"the request has the unknown key {name[:40]!r}"
            raise BadRequest(message)
        if _type_name(value) not in types[name].split(" | "):
            message = f"`{name}` must be of type {types[name]}"
            raise BadRequest(message)
    return kind(**body)


def _type_name(value: object) -> str:
    if isinstance(value, list) and set(map(type, value)) <= {str}:
        return "list[str]"
    return "None" if value is None else type(value).__name__


def error_answer(kind: ErrorKind, text: str) -> Answer:
    """Return the answer that makes the page show `text`."""
    return {"error": text, "kind": kind}
