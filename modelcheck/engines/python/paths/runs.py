"""One new instance of a spec, which follows a path by calling the methods of its class."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextvars import Context
from copy import deepcopy
from functools import partial
from itertools import count
from operator import attrgetter
from typing import NamedTuple, NoReturn, TypeVar

from modelcheck.bounds import first_violation, is_within_bounds
from modelcheck.crosscheck import rules
from modelcheck.crosscheck.values import Reader
from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.python.choice_enumeration import OutOfBounds
from modelcheck.engines.python.paths.display import Display
from modelcheck.engines.python.state_proxies import component_at
from modelcheck.engines.python.tier.choices import MAX_CHOICES, ChoiceLimit
from modelcheck.engines.python.value_conversion import format_object
from modelcheck.ir.values import Value
from modelcheck.lang import Disabled
from modelcheck.lang.event_loops import is_loop_class
from modelcheck.lang.intrinsics import OutsideRunError, SetMembers, current_run
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime.control import MAX_ITERATIONS, IterationLimit
from modelcheck.tier_runtime.description import (
    MethodDescription,
    ObjectDescription,
    SpecDescription,
    TypeHint,
)
from modelcheck.tier_runtime.structure import PyObject

_T = TypeVar("_T")


class Move(NamedTuple):
    """A step without its objects: an action, and the index of each argument and each choice."""

    action: int
    arguments: tuple[int, ...] = ()
    choices: tuple[int, ...] = ()


class NeedsOtherStates(BaseException):
    """A claim has used `old`, `happened` or `possible`, which one instance cannot answer."""


class Blueprint:
    """What the runs of one spec share.  `field_names` are the dotted names that a trace shows."""

    def __init__(self, description: SpecDescription, field_names: Sequence[str]) -> None:
        self.description, self.field_names = description, field_names
        hints = dict(_field_hints(description.root))
        self.bounded = {name: hint for name, hint in hints.items() if hint.has_bounds}
        self.with_counters = [
            name for name, hint in hints.items() if any(part.cls is Counter for part in hint.walk())
        ]
        self.with_loops = [
            name
            for name, hint in hints.items()
            if any(is_loop_class(part.cls) for part in hint.walk())
        ]
        """The dotted names that may hold an `EventLoop`.  The first run adds any others."""
        self.has_run = False

    def method(self, action: int) -> MethodDescription:
        """Return the action with this index, or `@init`."""
        description = self.description
        return description.init if action == INIT_ACTION else description.actions[action]


def _field_hints(owner: ObjectDescription) -> Iterator[tuple[str, TypeHint]]:
    prefix = f"{owner.path}." if owner.path else ""
    for name, hint in owner.fields.items():
        yield prefix + name, hint
    for component in owner.components.values():
        yield from _field_hints(component)


class Run:
    """An instance with its own context variables.  It implements the language's `Run`.

    A step that is disabled or raises is not undone, so the run is then of no further use.
    """

    def __init__(self, blueprint: Blueprint) -> None:
        """Create the instance with the defaults of its fields, and run no step."""
        self._blueprint, self._description = blueprint, blueprint.description
        root = self._description.root
        self.instance: PyObject = object.__new__(root.cls)
        self.context = Context()
        names, sentinels = (*root.fields, *root.components), dict(self._description.sentinels)
        self.context.run(rules.assign_defaults, self.instance, names, sentinels)
        self.context.run(current_run.set, self)
        self._script: Sequence[int] | None = None
        self.task_names = map("Task-{}".format, count(1))
        """The default names that an `EventLoop` gives its tasks."""
        self.widths: list[int] = []
        """The number of options of each choice of the last step."""
        self.labels: list[Value] | None = None
        """If it is a list, it receives each argument and choice as a trace shows it."""

    def call(self, function: Callable[..., _T], *arguments: object) -> _T:
        """Call the spec's code.  Raises: what it raises; `IterationLimit`."""
        control = self._description.control
        control.fuel = MAX_ITERATIONS
        result = self.context.run(control.call, function, *arguments)
        if control.fuel < 0:  # A task has caught the exception.
            raise IterationLimit
        return result

    def owner(self, method: MethodDescription) -> PyObject:
        """Return the spec or the component that has `method`."""
        return component_at(self.instance, method.path)

    # Steps

    def take(self, move: Move) -> None:
        """Make a move, and take the first option in any further choice.

        Raises: `Disabled`; `OutOfBounds`; what the method raises.
        """
        method, arguments = self.begin(move)
        take = partial(self.call, method.function, self.owner(method), *arguments)
        for loop in self.loops():
            if loop._defers_input or loop._patience < math.inf:  # noqa: SLF001
                take = loop._around_action()(take)  # noqa: SLF001
        take()
        self._script = None
        if not self._blueprint.has_run:
            self._find_loops()
        for name in self._blueprint.with_counters:
            self._drop_zero_counts(name)

    def begin(self, move: Move) -> tuple[MethodDescription, list[PyObject]]:
        """Return the method and the arguments of a move, and follow its choices from now on."""
        method = self._blueprint.method(move.action)
        self.widths = []
        arguments = self.arguments(method, move.arguments)
        self._script = move.choices
        return method, arguments

    def _drop_zero_counts(self, name: str) -> None:
        """Apply the language's rule for `Counter`s to a field."""
        reader, find_kept = Reader(), self._description.observations.library_counters.find
        reader.read_field(attrgetter(name)(self.instance))
        parts = (obj for _, obj in reader.parts)
        rules.drop_zero_counts(parts, lambda: find_kept(self.fields().values()))

    def check_bounds(self) -> None:
        """Raise `OutOfBounds` if a field is outside its declared bounds."""
        for name, hint in self._blueprint.bounded.items():
            field = attrgetter(name)(self.instance)
            if violation := first_violation(field, hint, name, format_object):
                raise OutOfBounds(violation)

    def fields(self) -> dict[str, PyObject]:
        """Return the fields by their dotted names.  Raises: `AttributeError` if one is not set."""
        return {name: attrgetter(name)(self.instance) for name in self._blueprint.field_names}

    def display(self) -> Display:
        """Return the display of the fields that are set."""
        return Display(self.instance, self._assigned(self._blueprint.field_names))

    def loops(self) -> list[PyObject]:
        """Return the `EventLoop`s in the fields, and in their attributes."""
        fields = self._assigned(self._blueprint.with_loops).values()
        return [obj for obj in fields if is_loop_class(type(obj))]

    def _find_loops(self) -> None:
        """Add the loops that no annotation shows, such as one within another object."""
        blueprint, display = self._blueprint, self.display()
        places = map(display.place, display.loops())
        blueprint.with_loops = [*dict.fromkeys([*blueprint.with_loops, *filter(None, places)])]
        blueprint.has_run = True

    def _assigned(self, names: Iterable[str]) -> dict[str, PyObject]:
        fields: dict[str, PyObject] = {}
        for name in names:
            try:
                fields[name] = attrgetter(name)(self.instance)
            except AttributeError:  # `@init` is still running.
                continue
        return fields

    # Arguments and choices

    def arguments(self, method: MethodDescription, indexes: Iterable[int]) -> list[PyObject]:
        """Return the leading arguments with these indexes.  Raises: what a domain raises."""
        arguments: list[PyObject] = []
        for index in indexes:
            arguments.append(self._pick(self.options(method, arguments), index))
        return arguments

    def options(self, method: MethodDescription, earlier: Sequence[PyObject]) -> list[PyObject]:
        """Return the values of the parameter after `earlier`.  Raises: what its domain raises."""
        domain = method.domains[len(earlier)]
        if not callable(domain.values):
            return [obj if is_a(obj, Hashable) else deepcopy(obj) for obj in domain.values]
        members = self._ordered(self.call(domain.values, self.owner(method), *earlier))
        hint = domain.hint
        return [
            member
            for member in map(hint.as_argument, members)
            if hint.matches_shape(member) and is_within_bounds(member, hint.outermost)
        ]

    def _ordered(self, members: Iterable[PyObject]) -> list[PyObject]:
        if is_a(members, (set, frozenset, SetMembers)):
            return sorted(members, key=self._description.control.key)
        return [*members]

    def _pick(self, options: Sequence[PyObject], index: int) -> PyObject:
        if index >= len(options):  # Only in a path that is not repeatable.
            raise Disabled
        if self.labels is not None:
            self.labels.append(self.display().value(options[index]))
        return options[index]

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        """Implement `oneof`."""
        if self._script is None:
            message = "a claim cannot use oneof(...): use all(...) or any(...)"
            raise OutsideRunError(message)
        position = len(self.widths)
        if position == MAX_CHOICES:
            raise ChoiceLimit
        self.widths.append(len(options))
        index = self._script[position] if position < len(self._script) else 0
        return self._pick(self._ordered(options), index)

    def before(self, *_: object, **__: object) -> NoReturn:
        """Raise `NeedsOtherStates`."""
        raise NeedsOtherStates

    happened = possible = before
