"""One mutable instance of a spec or of a sequential class, on which steps run in place."""

from __future__ import annotations

import sys
from abc import ABC, abstractmethod
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from copy import deepcopy
from heapq import heapreplace
from operator import attrgetter
from typing import Final

from modelcheck.conformance.search.list_index import IndexedList, append_only_fields, convert_lists
from modelcheck.conformance.search.problem import Branch
from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.python.choice_enumeration import (
    ActionContext,
    InternedState,
    OutOfBounds,
    use_context,
)
from modelcheck.engines.python.loaded_spec import Program, Runtime
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import Labelled, format_exception, to_value
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.ir.module import Field
from modelcheck.ir.types import BagType, ListType, MapType, RecordType, Type, UnionType
from modelcheck.lang import Disabled
from modelcheck.lang.intrinsics import current_run
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.order import class_of, is_a
from modelcheck.lang.sequential import executions, make_result, public_methods, state_of
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject, decompose, leaf_key

_STOPPING: Final = (KeyboardInterrupt, MemoryError, LimitExceeded)
_COLLECTIONS: Final = (list, set, frozenset, deque, Mapping)

_ITEMS_PER_TRACE: Final = 5_000
_ITEMS_PER_STEP: Final = 0.05
"""With `_ITEMS_PER_TRACE`, how many items of each field the checks of its bounds may visit."""
_ITEMS_PER_CHECK: Final = 4
"""The fixed cost of a check, in items."""
_MAX_SEARCHED: Final = 64
"""The size of the largest collection that is searched after every step."""
_FIRST_INDEXING: Final = 1024
"""The step after which lists get an index.  That is repeated whenever the steps have doubled."""


class FailedMove(Exception):
    """A move cannot be taken, or does not explain its event."""


class PlainInstance(ABC):
    """Runs steps on `instance`, which the step `INIT_ACTION` creates."""

    instance: PyObject = None

    @abstractmethod
    def run(
        self, action: int, arguments: Arguments, choices: Arguments
    ) -> tuple[Arguments, Arguments]:
        """Run a step, and return the arguments and choices that it had.  Raises: `FailedMove`."""

    def read(self, location: Callable[[PyObject], object]) -> PyObject:
        return location(self.instance)


def _failure(error: BaseException) -> FailedMove:
    if isinstance(error, Disabled):
        return FailedMove("a guard is false, or a choice is not offered")
    return FailedMove(f"the step raises {format_exception(error)}")


class PlainObject(PlainInstance):
    """An instance of a sequential class.  The only choice of a step is the method's result."""

    def __init__(self, cls: type) -> None:
        self._cls = cls
        self._methods = [
            (method, [*signature_of(method).parameters.values()][1:])
            for method in public_methods(cls).values()
        ]

    def run(
        self, action: int, arguments: Arguments, choices: Arguments
    ) -> tuple[Arguments, Arguments]:
        """Call the constructor or a method, with copies of the arguments."""
        wanted = (choices.state, *choices) if isinstance(choices, Branch) else None

        def run_once() -> tuple[PyObject, Arguments]:
            if action == INIT_ACTION:
                return self._cls(), ()
            instance = self.instance if wanted is None else deepcopy(self.instance)
            method, parameters = self._methods[action]
            pairs = [*zip(parameters, map(deepcopy, arguments), strict=True)]
            named = {
                formal.name: value for formal, value in pairs if formal.kind is formal.KEYWORD_ONLY
            }
            positional = (value for formal, value in pairs if formal.name not in named)
            return instance, (make_result(method(instance, *positional, **named)),)

        try:
            for outcome in executions(run_once):
                if outcome and (wanted is None or wanted == (state_of(outcome[0]), *outcome[1])):
                    self.instance = outcome[0]
                    return arguments, outcome[1]
                if wanted is None:  # It ran in place, so it cannot be tried again.
                    break
        except _STOPPING:
            raise
        except Exception as error:  # It is user code.
            raise _failure(error) from error
        raise _failure(Disabled())


class PlainSpec(PlainInstance):
    """An instance of a spec, on either tier.  Steps run inside `activate()`."""

    def __init__(self, program: Program, total_steps: int | None, *, is_thorough: bool) -> None:
        """Prepare for a trace of `total_steps`, `@init` included; `None` ignores bounds."""
        module, runtime = program.module, program.runtime
        self.system = TransitionSystem(program)
        self.implicit = ImplicitEntries(program, is_thorough=is_thorough)
        self.step_count = 0
        self._total_steps = total_steps
        self._runtime, self._actions = runtime, module.actions
        self._chooser = _ScriptedChooser(runtime)
        names = [*(action.name for action in module.actions), module.init.name]  # INIT_ACTION is -1
        self._methods = [*map(program.method if runtime is None else runtime.plain_step, names)]
        self._fields = [attrgetter(field.name) for field in module.fields]
        self._due = [(0, index) for index in range(len(module.fields))]
        """A heap of the step at which each field's bounds are next checked, and its index."""
        self._append_only = [] if runtime or is_thorough else append_only_fields(module)
        self._next_indexing = _FIRST_INDEXING
        self._indexed: list[Field] = []
        """The fields that now have `IndexedList`s, which a check of their type would reject."""
        self.has_used_indexes = False

    @contextmanager
    def activate(self) -> Generator[None]:
        """Route `oneof` to the choices of the step that runs."""
        token = current_run.set(self._chooser)
        try:
            with self.system.program.search_scope():
                yield
        finally:
            current_run.reset(token)
        self._drop_indexes()

    def run(
        self, action: int, arguments: Arguments, choices: Arguments
    ) -> tuple[Arguments, Arguments]:
        """Run `@init` or an action, checking its arguments and the bounds that are due."""
        if action == INIT_ACTION:
            self.instance, arguments = self.system.instances.blank_instance(), ()
        else:
            arguments = self._checked_arguments(action, arguments)
        chooser = self._chooser
        chooser.script = choices
        chooser.chosen.clear()
        try:
            self._methods[action](self.instance, *arguments)
        except _STOPPING:
            raise
        except BaseException as error:  # On the Python tier, the checks are not `Exception`s.
            raise _failure(error) from error
        if len(chooser.chosen) != len(choices):
            message = "the step makes fewer choices than its move"
            raise FailedMove(message)
        self.implicit.drop_zeros(self.instance)
        self.step_count += 1
        if self.step_count == self._next_indexing and self._append_only:
            self._next_indexing *= 2
            self._indexed, self.has_used_indexes = self._append_only, True
            self._convert_lists(self._indexed, IndexedList)
        if self._total_steps is not None:
            self._check_bounds(self._total_steps)
        return arguments, tuple(chooser.chosen)

    def read(self, location: Callable[[PyObject], object]) -> PyObject:
        """Return the value of a location, leaving the state as it is."""
        return self.implicit.read(location, self.instance)

    def state(self) -> InternedState:
        """Return the current state, at a cost of its size.  Raises: `FailedMove` out of bounds."""
        self._drop_indexes()
        try:
            return self.system.instances.state_after_init(self.instance)
        except OutOfBounds as error:
            raise FailedMove(str(error)) from None

    def _drop_indexes(self) -> None:
        self._convert_lists(self._indexed, list)
        self._indexed = []

    def _convert_lists(self, fields: Iterable[Field], cls: type[list[object]]) -> None:
        # In the compiled subset, nothing else refers to a list that changes.
        for field in fields:
            path, _, name = field.name.rpartition(".")
            owner = attrgetter(path)(self.instance) if path else self.instance
            setattr(owner, name, convert_lists(getattr(owner, name), field.type, cls))

    def _checked_arguments(self, action: int, arguments: Arguments) -> Arguments:
        system, declared = self.system, self._actions[action]
        if declared.timeout:
            with use_context(system.context):
                if not system.allows_timeouts(self.state()):
                    message = "a timeout occurs while an ordinary step is enabled"
                    raise FailedMove(message)
        if system.binder.recognises(action, arguments):
            return arguments
        if self._runtime is not None and any(
            isinstance(argument, Labelled) for argument in arguments
        ):
            values = [*map(to_value, arguments)]
            objects = self._runtime.arguments(declared.name, self.instance, values) or None
            # Without a domain there is no binding to look up, as for a logged `float`.
            if self._runtime.binding_count(declared.name) == sys.maxsize:
                thawed = (each.thaw() if isinstance(each, Labelled) else each for each in arguments)
                objects = system.binder.resolve(action, (*thawed,), self.instance)
        else:
            objects = system.binder.resolve(action, arguments, self.instance)
        if objects is None:
            message = "an argument is not a value of its parameter"
            raise FailedMove(message)
        if violation := system.binder.bound_violation(action, objects):
            raise FailedMove(violation)
        return objects

    def _check_bounds(self, total_steps: int) -> None:
        count, due = self.step_count, self._due
        if count == total_steps:
            self.state()
        while due and due[0][0] <= count:
            index = due[0][1]
            name = self.system.program.module.fields[index].name
            indexed = [field for field in self._indexed if field.name == name]
            self._convert_lists(indexed, list)
            try:
                value = self._fields[index](self.instance)
            except AttributeError as error:  # `@init` has not set it.
                raise _failure(error) from error
            if violation := self.system.instances.field_violation(index, value):
                raise FailedMove(violation)
            self._convert_lists(indexed, IndexedList)
            rate = _ITEMS_PER_STEP + _ITEMS_PER_TRACE / total_steps
            wait = int((_ITEMS_PER_CHECK + _item_count(value)) / rate)
            heapreplace(due, (count + max(1, wait), index))


def _item_count(value: PyObject) -> int:
    """Estimate the size of a value from its two outer levels."""
    if not is_a(value, _COLLECTIONS):
        return 1
    inner = value.values() if is_a(value, Mapping) else ()
    return len(value) + sum(len(item) for item in inner if hasattr(item, "__len__"))


class _ScriptedChooser(ActionContext):
    """The context of a step, which takes the choices of `script` if they are offered."""

    is_silent = True

    def __init__(self, runtime: Runtime | None) -> None:
        self._runtime = runtime
        self.script: Arguments = ()
        self.chosen: list[PyObject] = []

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        if len(self.chosen) == len(self.script):
            raise Disabled
        wanted = self.script[len(self.chosen)]
        equal = [option for option in options if wanted == option]
        if self._runtime is not None and isinstance(wanted, Labelled):
            equal = [self._runtime.chosen(options, wanted.value)]
        if not equal:
            raise Disabled
        # `1 == True`, so among equal options prefer one of the same class.
        same = (option for option in equal if class_of(option) is class_of(wanted))
        self.chosen.append(next(same, equal[0]))
        return self.chosen[-1]


# --- Remove the entries that a plain instance gains, but that are no part of the spec's state.
#
# A `Counter` loses its zero counts after each step, and a `defaultdict` does not
# keep the defaults that an observation looks up.


class ImplicitEntries:
    """Finds the counters and default dicts of an instance.

    Unless `is_thorough`, it skips large collections, so that a step takes constant time.
    """

    def __init__(self, program: Program, *, is_thorough: bool) -> None:
        self._fields = [
            attrgetter(field.name)
            for field in program.module.fields
            if program.runtime is not None or _has_defaults(field.type)
        ]
        self._is_thorough = is_thorough
        self.has_skipped = False

    def drop_zeros(self, instance: object) -> None:
        """Remove the zero counts that a step has left."""
        if self._fields:
            for mapping in self._mappings(instance):
                if is_a(mapping, Counter) and self._is_searched(mapping) and 0 in mapping.values():
                    for key in [key for key, count in mapping.items() if count == 0]:
                        del mapping[key]

    def read(self, location: Callable[[PyObject], object], instance: object) -> PyObject:
        """Return the value of a location, and remove the defaults that it has inserted."""
        if not self._fields:
            return location(instance)
        sizes = [(mapping, len(mapping)) for mapping in self._mappings(instance)]
        value = location(instance)
        for mapping, size in reversed(sizes):
            while len(mapping) > size:  # A dict pops the key that was inserted last.
                mapping.popitem()
        return value

    def _mappings(self, instance: object) -> Iterator[PyObject]:
        stack: list[PyObject] = []
        for field in self._fields:
            with suppress(AttributeError):  # The check of bounds reports an unset field.
                stack.append(field(instance))
        seen: set[int] = set()
        while stack:
            value = stack.pop()
            if id(value) in seen or is_a(value, (set, frozenset)) or leaf_key(value) is not None:
                continue
            seen.add(id(value))
            if is_a(value, (Counter, defaultdict)):
                yield value
            if not is_a(value, Counter) and self._is_searched(value):
                with suppress(UnsupportedObject):
                    stack += decompose(value)[1]

    def _is_searched(self, value: PyObject) -> bool:
        if self._is_thorough or not hasattr(value, "__len__") or len(value) <= _MAX_SEARCHED:
            return True
        self.has_skipped = True
        return False


def _has_defaults(type_: Type) -> bool:
    match type_:
        case BagType():
            return True
        case MapType(_, item):
            return type_.default is not None or _has_defaults(item)
        case ListType(element):
            return _has_defaults(element)
        case RecordType(_, fields):
            return any(_has_defaults(part) for _, part in fields)
        case UnionType(options=options):
            return any(map(_has_defaults, options))
        case _:
            return False
