"""The sequential processes of a spec, as they were written before they became actions.

No engine reads this description: it lets reports speak of labels, lines and locals.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import PurePath
from typing import Final
from unicodedata import normalize

from modelcheck.ir import types as ty
from modelcheck.ir.values import (
    MapValue,
    Record,
    Value,
    format_label,
    format_value,
    is_tuple,
    mangle_label,
)
from modelcheck.source.frozen import frozen

BUNDLED_COMPONENTS: Final = "modelcheck/components/"
"""For code that is inlined from this folder, reports give the line of the user's call."""
DISABLED_FAULT: Final = (
    "the instance has ended or cannot unwind, or the budget for this fault is used up"
)


def label_identifier(label: str) -> str:
    """Return a label as the name of its action has it, normalised as Python's parser does."""
    return "".join(char if f"_{char}".isidentifier() else "_" for char in normalize("NFKC", label))


def frame_name(process: str, label: str) -> str:
    """Return the name of the class of a frame; further ones for this label end in `__2`, `__3`."""
    is_plain = label.isidentifier() and label == label_identifier(label)
    return f"{process}__at__{label if is_plain else mangle_label(label)}"


@frozen(slots=True)
class WaitingPlace:
    """Where an instance waits if its frame is a record named `frame`, and the `action` from there.

    `sites` has the path and line of each `yield from`, outermost first, and then of the `yield`,
    except those in bundled components.  At "start" it has the `def`.  An instance that has ended
    has no site and no action.
    """

    frame: str
    label: str
    action: str | None
    sites: tuple[tuple[str, int], ...]
    may_wait_forever: bool = False
    """Whether it is exempt from `stuck`: ended, at an `unfair` label, or an idle server."""

    @property
    def title(self) -> str:
        """The label on one line."""
        return format_label(self.label)

    @property
    def is_fault(self) -> bool:
        """Whether it stands for a generated fault, which can occur at any place."""
        return not self.frame

    @property
    def phrase(self) -> str:
        """`at swap`, or for a fault `cancel`."""
        return self.label if self.is_fault else f"at {self.title}"


@frozen(slots=True)
class Process:
    """A `@process` at `line` of `path`, whose frames are in the field `name`.

    With a `parameter`, that field is a map from identifiers, whose source text is `identifiers`.
    It `shares_identifiers` if another process has one of them too.
    """

    name: str
    parameter: str | None
    path: str
    line: int
    places: tuple[WaitingPlace, ...]
    identifiers: str
    shares_identifiers: bool
    faults: tuple[tuple[str, str], ...] = ()
    """Each generated fault, such as "cancel", with the field that counts it."""
    is_server: bool = False
    """Whether its body has a top-level `while True:`."""

    @property
    def fields(self) -> tuple[str, ...]:
        """The generated fields."""
        return self.name, *(counter for _, counter in self.faults)

    def instance_name(self, identifier: Value) -> str:
        """Return `handler` or `increment[Thread1]`."""
        return self.name if self.parameter is None else f"{self.name}[{format_value(identifier)}]"

    def instances(self, value: Value) -> Iterator[Instance]:
        """Yield the instances in a state in which the process's field has `value`."""
        for identifier, frame in value.items if isinstance(value, MapValue) else [(None, value)]:
            for place in self.places:
                if isinstance(frame, Record) and frame.type_name == place.frame:
                    yield Instance(self, identifier, place, frame)


@frozen(slots=True)
class Instance:
    """An instance of a process at one of its places; `frame` is `None` if no state is at hand."""

    process: Process
    identifier: Value
    place: WaitingPlace
    frame: Record | None = None

    @property
    def name(self) -> str:
        """`handler` or `increment[Thread1]`."""
        return self.process.instance_name(self.identifier)

    @property
    def location(self) -> str:
        """The `path:line` of its `yield`, or "" if it has ended."""
        return "".join(f"{path}:{line}" for path, line in self.place.sites[-1:])

    @property
    def short_location(self) -> str:
        """`line 12` in the file of its process, and otherwise `helpers.py:12`."""
        return "".join(
            f"line {line}" if path == self.process.path else f"{PurePath(path).name}:{line}"
            for path, line in self.place.sites[-1:]
        )

    def __str__(self) -> str:
        place = self.place.phrase if self.frame is None else f"at {format_value(self.frame)}"
        return f"{self.name} {place}"


def resumed_instance(
    processes: Iterable[Process], action: str | None, arguments: Iterable[tuple[str, Value]] = ()
) -> Instance | None:
    """Return the instance that takes a step, or `None` if the action is an ordinary one."""
    if action:
        for process in processes:
            for place in process.places:
                if place.action == action:
                    return Instance(process, dict(arguments).get(process.parameter or ""), place)
    return None


def interrupted_instance(
    processes: Iterable[Process], action: str | None, arguments: Iterable[tuple[str, Value]] = ()
) -> Instance | None:
    """Return the victim of a generated fault, with the fault as its label; otherwise `None`."""
    for process in processes:
        for fault, _ in process.faults:
            if action == f"{process.name}_{fault}":
                place = WaitingPlace("", fault, action, ())
                return Instance(process, dict(arguments).get(process.parameter or ""), place)
    return None


def local_class_name(type_: ty.Type | None) -> str:
    """Return the class to pass to `local` for a local of this type."""
    match type_:
        case ty.IntType():
            return "int"
        case ty.BoolType():
            return "bool"
        case ty.EnumType(name) | ty.SortType(name) | ty.RecordType(name):
            return "tuple" if is_tuple(name) else name
        case ty.SetType(frozen=frozen):
            return "frozenset" if frozen else "set"
        case ty.ListType(kind=ty.ListKind.LIST | ty.ListKind.TUPLE as kind):
            return kind.value
        case ty.MapType(frozen=False):
            return "dict"
        case _:
            return "object"
