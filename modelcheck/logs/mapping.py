"""The language of mapping files: `Log` registers functions from logged events to `Step`s."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Concatenate, Generic, NamedTuple, ParamSpec, TypeAlias, TypeVar, overload

from modelcheck.lang.processes import ProcessDefinition, ProcessFamily, ProcessHandle
from modelcheck.lang.sorts import Sort
from modelcheck.logs.entries import LineParser
from modelcheck.logs.events import ANY, Observation

_S = TypeVar("_S")
_S_contra = TypeVar("_S_contra", contravariant=True)
_T = TypeVar("_T")
_P = ParamSpec("_P")
_Handler = TypeVar("_Handler", bound=Callable[..., object])
_Parser = TypeVar("_Parser", bound=LineParser)

Action: TypeAlias = Callable[..., object] | ProcessDefinition | str
"""A method or a process of the spec, or a name such as `links.receive` or `process.label`."""

Order: TypeAlias = Sequence[str | int] | Callable[[str], Any]
"""All identifiers of a sort, least first, or a key function that sorts them."""


class Alternative(NamedTuple):
    """One way to explain an event, as the mapping wrote it.  `action` is `None` for `sees`."""

    action: Action | None
    arguments: tuple[object, ...]
    keywords: Mapping[str, object]
    observations: tuple[Observation, ...]
    result: object


class Step(Generic[_S_contra]):
    """What the spec must do to explain an event.  Create one with `step` or `sees`.

    A *location* is a function of the state, such as `lambda s: s.finished[who]`.  It must not
    change the state, or depend on the order of a set or a dict.  It may call the `at` and `local`
    of a `@process`.
    """

    __slots__ = ("alternatives",)

    def __init__(self, alternatives: list[Alternative]) -> None:
        """Wrap the alternatives, of which any one suffices."""
        self.alternatives = alternatives

    def gives(self: Step[_S], location: Callable[[_S], _T], value: _T) -> Step[_S]:
        """Return this step, after which `location` must have `value`."""
        return self if value is ANY else self._observing(Observation(location, value))

    def appends(
        self: Step[_S], location: Callable[[_S], Sequence[_T]], items: Iterable[_T]
    ) -> Step[_S]:
        """Return this step, which must append exactly `items` to the list at `location`.

        A list that does not exist yet counts as empty.
        """
        if items is ANY:
            return self
        return self._observing(Observation(location, [*items], is_suffix=True))

    def returns(self: Step[_S], result: object) -> Step[_S]:
        """Return this call of a sequential class's method, which must return `result`."""
        return Step([alternative._replace(result=result) for alternative in self.alternatives])

    def __or__(self: Step[_S], other: Step[_S]) -> Step[_S]:
        """Return a step that is either this one or `other`."""
        return Step(self.alternatives + other.alternatives)

    def _observing(self: Step[_S], observation: Observation) -> Step[_S]:
        return Step(
            [
                Alternative(action, arguments, keywords, (*observations, observation), result)
                for action, arguments, keywords, observations, result in self.alternatives
            ]
        )


@overload
def step(
    action: Callable[Concatenate[_S, _P], object], /, *arguments: _P.args, **keywords: _P.kwargs
) -> Step[_S]: ...
@overload
def step(action: ProcessFamily[_T], identifier: _T, /) -> Step[Any]: ...
@overload
def step(action: ProcessHandle, /) -> Step[Any]: ...
@overload
def step(action: str, /, *arguments: object, **keywords: object) -> Step[Any]: ...
def step(action: Action, /, *arguments: object, **keywords: object) -> Step[Any]:
    """Return a step of `action`.  Write `ANY` for an argument that was not logged.

    `ANY` may also be an item of a record, a tuple or a list, but not of a set or a dict.

    - `step(Spec.action, a, b)` is a step of an action.  Type checkers verify the arguments.
    - `step("links.receive", a, b, m)` is a step of a component's action.
    - `step("increment.swap", t)` is the step of a `@process` from one label, and
      `step(Spec.increment, t)` from any.
    """
    return Step([Alternative(action, arguments, keywords, (), ANY)])


def sees(location: Callable[[_S], _T], value: _T) -> Step[_S]:
    """Return the observation that `location` has `value`, which is not a step of the spec."""
    observations = () if value is ANY else (Observation(location, value),)
    return Step([Alternative(None, (), {}, observations, ANY)])


class Log(Generic[_S]):
    """How the logs of an implementation map to a spec.  A mapping file creates exactly one.

    `--map FILE` names that file.  It imports the spec by its file's name, from any folder, and is
    executed twice: before and after the spec is loaded at the log's sizes.  An event without a
    function is still mapped by name.

    For `mc classify`, write `Log()`.  The steps are then `"broadcast"`, `"deliver"`, `"propose"`
    and `"decide"`, whose parameters are the keys of those events.
    """

    def __init__(
        self,
        spec: type[_S] = object,
        *,
        hidden: Iterable[Action] = (),
        ignore: Iterable[str] = (),
        order: Mapping[type[Sort], Order] | None = None,
        split: str | None = None,
        event_key: str | None = None,
        process_key: str | None = None,
        time_key: str | None = None,
        process_by_file: bool = False,
        strict_fail: bool = False,
    ) -> None:
        """Declare a mapping to `spec`, or to a sequential class; `mc classify` needs neither.

        - `hidden` actions may happen at any time without being logged.  A `@process` stands for all
          its steps.
        - `ignore` names events that are not steps.
        - `order` lists all identifiers of a sort, least first, or gives a key function that sorts
          them.
        - `split` is a key.  The entries of each of its values are checked separately, from an
          initial state.  That they are independent is your assertion.
        - `event_key`, `process_key` and `time_key` hold an entry's event, process and time.
        - With `process_by_file`, the process is the file's name.
        - With `strict_fail`, Jepsen's `:fail` without an error says that a Boolean operation
          returned false.
        """
        self.spec = spec
        self.hidden = _as_tuple(hidden)
        self.ignore = _as_tuple(ignore)
        self.order = dict(order or {})
        self.split = split
        self.event_key, self.process_key, self.time_key = event_key, process_key, time_key
        self.process_by_file = process_by_file
        self.strict_fail = strict_fail
        self.events: dict[str, Callable[..., object]] = {}
        self.calls: dict[str, Callable[..., object]] = {}
        self.parse: LineParser | None = None

    @overload
    def event(self, function: _Handler, /) -> _Handler: ...
    @overload
    def event(self, name: str, /, *names: str) -> Callable[[_Handler], _Handler]: ...
    def event(self, first: Callable[..., object] | str, /, *names: str) -> object:
        """Map the events of the function's name, or of the given names.

        Write `@log.event` or `@log.event("name", ...)`.  Each parameter gets the entry's key of
        that name, converted to the annotated type.  Positional arguments (`args`, or Jepsen's
        `:value`) fill the remaining parameters in order.

        `who` is the process, unless the entry has such a key.  A parameter with a default, as in
        `id: Job = ANY`, may be missing.  `from_` gets the key `from`, and likewise for other
        keywords.  `**rest` gets the other keys, unconverted.

        The function returns a step, or `a | b` for either of two, or `None` to ignore the entry.
        It may also return a list of steps, between which other processes may act.
        """
        return _register(self.events, first, names)

    @overload
    def call(self, function: _Handler, /) -> _Handler: ...
    @overload
    def call(self, name: str, /, *names: str) -> Callable[[_Handler], _Handler]: ...
    def call(self, first: Callable[..., object] | str, /, *names: str) -> object:
        """Like `event`, for a call with its return, which is one step between the two.

        The parameter `result` is what the call returned, or `ANY` if it never did.

        For `result: bool` and a call that never returned, the function is called with both values,
        and either step may happen.
        """
        return _register(self.calls, first, names)

    def parser(self, function: _Parser, /) -> _Parser:
        """Read each line, or each indented JSON document, with `function`.

        It returns the keys of an entry, an iterable of several entries, or `None` to skip the text.

        The keys are those of JSON lines, including `process`, `time` and `clock`.  The function
        must itself reject a line that is cut, by raising an exception.
        """
        self.parse = function
        return function


def _as_tuple(items: Iterable[_T]) -> tuple[_T, ...]:
    """Return the items; a string or a function stands for itself."""
    single: Any = items
    return (single,) if isinstance(items, str) or callable(items) else tuple(items)


def _register(
    handlers: dict[str, Callable[..., object]],
    first: Callable[..., object] | str,
    others: tuple[str, ...],
) -> object:
    def register(function: Callable[..., object]) -> Callable[..., object]:
        for name in (first, *others) if isinstance(first, str) else (function.__name__,):
            if name in handlers:
                message = f"`{name}` is already mapped by `{handlers[name].__name__}`"
                raise ValueError(message)
            handlers[name] = function
        return function

    return register if isinstance(first, str) else register(first)
