"""Sequential processes: the `@process` decorator, its handles, and the layout of an expansion.

The loader replaces each process by a field and ordinary actions (`loader/syntax/processes/`), so
the decorator runs only where a spec is imported as plain Python.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Any, Final, Generic, Literal, TypeAlias, overload

from modelcheck.lang.intrinsics import OutsideRunError
from modelcheck.lang.marks import MARK, Role

if TYPE_CHECKING:
    from typing_extensions import TypeVar

    _R = TypeVar("_R", default=None)
else:
    from typing import TypeVar

    _R = TypeVar("_R")  # a default needs Python 3.13, and matters only to type checkers

_I = TypeVar("_I")
_T = TypeVar("_T")
_S = TypeVar("_S")

Steps: TypeAlias = Generator[str, None, _R]
"""The result of a process, or of a helper that yields and then returns an `_R`."""

START: Final = "start"
DONE: Final = "done"
STOPPED: Final = "stopped"
ALL_ENDED: Final = "all_processes_ended"
"""The name of the generated `@final`."""

_LAYOUTS: Final = "__modelcheck_processes__"
_SEEN: Final = "__modelcheck_seen_processes__"
_OUTSIDE_RUN: Final = "a process runs only during a check: use `mc check`"

FAULTS: Final = {"cancels": "cancel", "crashes": "crash", "restarts": "restart"}
"""Each option of `@process` adds the counter `PROCESS_OPTION` and the action `PROCESS_FAULT`."""


class Cancelled(BaseException):
    """What `cancels=` throws. An instance from whose body it escapes is stopped."""


@dataclass(frozen=True, eq=False)
class ProcessDefinition:
    """A generator function with the arguments of its `@process`."""

    function: Callable[..., Steps[Any]]
    ids: Iterable[Any] | None
    fair: Literal["weak", "strong"] | None
    unfair: tuple[str, ...]
    cancels: int = 0
    crashes: int = 0
    restarts: int = 0


class ProcessHandle(ProcessDefinition):
    """One instance of a process."""

    def at(self, label: str, /, *labels: str) -> bool:
        """Return whether it waits at one of these labels, or "start", "done" or "stopped"."""
        raise OutsideRunError(_OUTSIDE_RUN)

    def local(self, name: str, cls: type[_T], /) -> _T:
        """Return a local of its body; an evaluation error if that is dead or not a `cls`.

        "helper x" names the local `x` of a helper, and "for x" the position of a loop over `x`.

        A position is the next value of a `range` with a constant end and no step. For a snapshot of
        the state, such as `sorted(self.hosts)` or `range(self.n)`, it is the tuple of the remaining
        items. Otherwise it is the number of items taken. It is dead where the loop cannot continue.
        A loop whose target is not a name is "for item".
        """
        raise OutsideRunError(_OUTSIDE_RUN)

    def restart(self) -> None:
        """Discard its locals, and return it to its beginning."""
        raise OutsideRunError(_OUTSIDE_RUN)

    def stop(self) -> None:
        """Discard its locals, and leave it at "stopped"."""
        raise OutsideRunError(_OUTSIDE_RUN)

    def throw(self, error: type[BaseException] | BaseException, /) -> None:
        """Raise `error` where it waits, and run it to its next `yield`, unless it has ended.

        That happens within the caller's step. `error` is created once when the spec is loaded, and
        in a step only if that reads it.
        """
        raise OutsideRunError(_OUTSIDE_RUN)


class ProcessFamily(ProcessDefinition, Generic[_I]):
    """The instances of a process, by identifier."""

    def __getitem__(self, identifier: _I, /) -> ProcessHandle:
        """Return one instance."""
        raise OutsideRunError(_OUTSIDE_RUN)


@overload
def process(
    ids: Iterable[_I],
    /,
    *,
    fair: Literal["weak", "strong"] | None = None,
    unfair: tuple[str, ...] = (),
    cancels: int = 0,
    crashes: int = 0,
    restarts: int = 0,
) -> Callable[[Callable[[_S, _I], Steps]], ProcessFamily[_I]]: ...  # pyright: ignore[reportInvalidTypeVarUse]
@overload
def process(method: Callable[[_S], Steps], /) -> ProcessHandle: ...
@overload
def process(
    *,
    fair: Literal["weak", "strong"] | None = None,
    unfair: tuple[str, ...] = (),
    cancels: int = 0,
    crashes: int = 0,
    restarts: int = 0,
) -> Callable[[Callable[[_S], Steps]], ProcessHandle]: ...  # pyright: ignore[reportInvalidTypeVarUse]
def process(
    argument: Any = None,
    /,
    *,
    fair: Literal["weak", "strong"] | None = None,
    unfair: tuple[str, ...] = (),
    cancels: int = 0,
    crashes: int = 0,
    restarts: int = 0,
) -> object:
    """Declare a sequential process: a generator whose steps run from one `yield` to the next.

    `yield "label"` names the place where the process waits, and the step that follows. With `ids`,
    a sort or a constant collection, there is one instance for each element. `fair` applies to
    every label and instance, except for the labels in `unfair`. The instances share a budget of
    faults: `cancels` calls of `throw(Cancelled)`, `crashes` of `stop` and `restarts` of `restart`.

    A helper may take a generator as `self.fetch`, `self.fetch(key)` or `lambda: self.fetch(key)`.
    It may have `*args` and `**kwargs`, and a call may unpack any collection. `yield from` may be
    inside an expression: `self.total += yield from self.price()` reads the total first, as CPython
    does. A nested function shares the locals around it, and may assign them with `nonlocal`.

    It is an error to call a generator or a coroutine and drop the result, in an action too. That is
    MC380 if the source shows the callee. Otherwise it is an evaluation error, but only where the
    call is a whole statement.
    """
    if callable(argument) and not isinstance(argument, type):
        return ProcessHandle(argument, None, fair, unfair)  # pyright: ignore[reportArgumentType]
    kind = ProcessHandle if argument is None else ProcessFamily

    def decorate(method: Callable[..., Steps]) -> ProcessDefinition:
        return kind(method, argument, fair, unfair, cancels, crashes, restarts)  # pyright: ignore[reportArgumentType]

    return decorate


# --- The layout of an expansion, which the generated code attaches to its class.


@dataclass(frozen=True)
class Site:
    """A `yield`, `yield from` or `for` in the method `function`, at its position in the AST.

    `file` is the real path of the method's source, or "" for the file of the layout.
    """

    function: str
    line: int
    column: int
    file: str = ""


@dataclass(frozen=True)
class Slot:
    """An attribute of a frame, for the generator at `depth`; the process body has depth 0.

    A "local" holds the local `name`, and a "temporary" a value that CPython keeps on its stack.
    The other kinds belong to the `for` at `loop`, whose target is `name`: the "next" value of a
    range, the "index" of the next item of a constant, or the "rest" of the items as a tuple.
    """

    attribute: str
    name: str
    depth: int
    kind: Literal["local", "temporary", "next", "index", "rest"] = "local"
    loop: Site | None = None


@dataclass(frozen=True)
class Location:
    """A place where an instance can wait, and the frozen dataclass `frame` that stands for it.

    `chain` has the `yield from`s, outermost first, and then the `yield`. It is empty at "start",
    "done" and "stopped"; the last two have no `action`. A `yield` in a `finally` has a location
    for each way out of its `try`, all with one `chain`.
    """

    label: str
    frame: type
    action: str | None
    chain: tuple[Site, ...]
    slots: tuple[Slot, ...]
    is_unfair: bool = False
    """Whether the label is listed in `unfair`."""
    is_idle: bool = False
    """Whether it is among the first `yield`s of an iteration of a server."""
    queries: tuple[tuple[str, str], ...] = ()
    """Each name that `local` can read here, with its attribute."""


@dataclass(frozen=True)
class ProcessLayout:
    """An expanded process, whose `def` is at `line` of `file`.

    The field `name` holds a frame, or with a `parameter` a dict from identifiers to frames. An
    instance begins at the first of `locations`.
    """

    name: str
    parameter: str | None
    module: str
    file: str
    line: int
    locations: tuple[Location, ...]
    helpers: tuple[str, ...]
    """The methods of the spec that were inlined."""
    members: tuple[str, ...]
    """The field and the methods that were generated."""
    is_server: bool = False
    """Whether the body has a top-level `while True:`."""
    faults: tuple[str, ...] = ()
    """The keys of `FAULTS` that its `@process` names."""
    inlined: tuple[Site, ...] = ()
    """The `def` of each inlined function that is no method of the spec, by its qualified name."""
    exceptions: tuple[tuple[str, str, str], ...] = ()
    """The file, the text and the `ancestry` of each entry of `Exceptions.assumed`."""


def ancestry(classes: object) -> str:
    """Return a text that names a class, or those in nested tuples, with all of their bases."""
    if isinstance(classes, tuple):
        return "".join(map(ancestry, classes))
    bases = classes.__mro__ if isinstance(classes, type) else ()
    return " ".join(base.__name__ for base in bases) + ";"


def expect_method(receiver: object, cls: type, name: str) -> None:
    """Check that `receiver.name` is the method of `cls`, which the loader has inlined.

    Raises: `TypeError` if it is another one.
    """
    if getattr(getattr(receiver, name), "__func__", None) is not getattr(cls, name):
        message = (
            f"expected `{cls.__name__}.{name}`, but the object is a `{type(receiver).__name__}`:"
            " annotate it with that class"
        )
        raise TypeError(message)


def declare_layouts(cls: type, seen: tuple[str, ...], *layouts: ProcessLayout) -> None:
    """Record the processes that the loader has `seen` in `cls`, and those that it has expanded."""
    setattr(cls, _SEEN, seen)
    setattr(cls, _LAYOUTS, layouts)
    for layout in layouts:
        for location in layout.locations:
            _add_queries(layout, location)


def _add_queries(layout: ProcessLayout, location: Location) -> None:
    """Give a frame `at` and `local`, for code that is not expanded, such as a log's mapping."""
    known = {START, DONE, STOPPED, *(other.label for other in layout.locations)}
    live = dict(location.queries)

    def at(_frame: object, *labels: str) -> bool:
        if unknown := sorted({*labels} - known):
            message = f"`{layout.name}` has no label {unknown[0]!r}"
            raise ValueError(message)
        return location.label in labels

    def local(frame: object, name: str, cls: type) -> object:
        if name not in live:
            message = f"`{name}` of `{layout.name}` is not live at {location.label!r}"
            raise UnboundLocalError(message)
        if not isinstance(value := getattr(frame, live[name]), cls):
            message = f"`{name}` of `{layout.name}` is not of class `{cls.__name__}`"
            raise TypeError(message)
        return value

    for query in (at, local):
        if query.__name__ not in live:
            setattr(location.frame, query.__name__, query)


def own_layouts(cls: type) -> tuple[ProcessLayout, ...]:
    """Return the processes that were expanded in the body of `cls`."""
    return vars(cls).get(_LAYOUTS, ())


def processes_of(cls: type) -> tuple[ProcessLayout, ...]:
    """Return the most derived expansion of each process of a loaded spec, inherited ones first."""
    layouts = (layout for base in reversed(cls.__mro__) for layout in own_layouts(base))
    return tuple({layout.name: layout for layout in layouts}.values())


def unseen_processes(cls: type) -> list[str]:
    """Return the inherited processes that the generated `@final` of `cls` does not account for."""
    return [x.name for x in processes_of(cls) if x.name not in getattr(cls, _SEEN)]


def identifiers_of(cls: type, layout: ProcessLayout) -> tuple[object, ...] | None:
    """Return the identifiers of a process's instances, or `None` if it is a single one."""
    return None if layout.parameter is None else tuple(getattr(cls, layout.name))


def replaced_members(cls: type, base: type) -> frozenset[str]:
    """Return the generated members of `base` that its subclass `cls`, or itself, does not have."""
    if not (active := processes_of(cls)):
        return frozenset()
    names = {name for x in own_layouts(base) if x not in active for name in x.members}
    has_own_final = any(
        name != ALL_ENDED and getattr(getattr(member, MARK, None), "role", None) is Role.FINAL
        for owner in cls.__mro__
        for name, member in vars(owner).items()
    )
    is_latest = base is next(owner for owner in cls.__mro__ if _LAYOUTS in vars(owner))
    return frozenset(names if is_latest and not has_own_final else {*names, ALL_ENDED})


def identifier_type(identifiers: Iterable[object]) -> object:
    """Return the type of a process's parameter that has no annotation."""
    classes = {type(identifier) for identifier in identifiers}
    return classes.pop() if len(classes) == 1 else Any


def check_identifiers(identifiers: Iterable[object], annotation: Callable[[], object]) -> None:
    """Raise what `element_type` does.  An annotation that cannot be evaluated yet admits all."""
    try:
        declared = annotation()
    except (AttributeError, NameError, TypeError):
        declared = Any
    element_type(identifiers, declared)


def element_type(items: Iterable[object], declared: object = Any) -> object:
    """Return the type of a constant's items: `declared`, with bounds if they are integers.

    Raises: `TypeError` for an iterator, or an item that is not of the class `declared`.
    """
    from annotated_types import Interval

    if isinstance(items, Iterator):
        message = "a process needs a collection, not an iterator: write `tuple(...)`"
        raise TypeError(message)
    listed = [*items[:1], *items[-1:]] if isinstance(items, range) else [*items]
    for item in listed:
        if declared is not Any and isinstance(declared, type) and not isinstance(item, declared):  # pyright: ignore[reportArgumentType]
            message = f"the identifier {item!r} is not a `{declared.__name__}`"
            raise TypeError(message)
    numbers = [item for item in listed if type(item) is int]
    if len(numbers) < len(listed) or declared not in (Any, int):
        return declared
    return Annotated[int, Interval(ge=min(numbers, default=0), le=max(numbers, default=0))]
