"""Keep a spec's state in journalled containers; run the steps that match an event, or undo them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from copy import deepcopy
from dataclasses import replace
from functools import partial
from operator import attrgetter, call, is_
from typing import TypeAlias

from modelcheck.conformance.search.matching import ObservationError
from modelcheck.conformance.search.problem import Move
from modelcheck.conformance.trail.containers import (
    FastLookupDict,
    TrackedCounter,
    TrackedDefaultDict,
    TrackedDict,
    TrackedList,
    TrackedSet,
)
from modelcheck.conformance.trail.journal import Adopter, Box, Journal, Shape, Tracked, Write, undo
from modelcheck.conformance.trail.monotone_reads import monotone_fields
from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.python import choice_enumeration
from modelcheck.engines.python.codec import Codecs, describe_type_error
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import DomainError
from modelcheck.engines.python.parameter_values import ArgumentBinder
from modelcheck.engines.python.state_proxies import lookalike_subclass
from modelcheck.engines.python.transition_system import ActionPredicates
from modelcheck.engines.python.value_conversion import describe_exception, to_object
from modelcheck.engines.python.value_interning import TypeMismatch, int_freezer
from modelcheck.ir import types as ty
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import Type
from modelcheck.lang import Disabled
from modelcheck.lang.order import class_of
from modelcheck.logs.events import LogEvent, StepPattern, matches
from modelcheck.tier_runtime.description import ActionGuards, ArgumentSource
from modelcheck.tier_runtime.structure import PyObject

TrailStep: TypeAlias = tuple[Move, list[Write]]
"""A step, with the writes for `undo`: to take it back if it is applied, or else to apply it."""


class Stepper:
    """Runs a program that has an IR in place.  `context` must be active."""

    def __init__(self, program: Program, on_attempt: Callable[[], None]) -> None:
        """Prepare without running anything.  `on_attempt` may raise to stop the search."""
        self.program = program
        self.state = TrackedState(program)
        self.journal = self.state.journal
        self._instances = choice_enumeration.InstanceFactory(program)
        predicates = ActionPredicates(program, self._instances)
        self.context = choice_enumeration.ChoiceEnumerator(predicates)
        self._init_context = choice_enumeration.ChoiceEnumerator(predicates)
        self._on_attempt = on_attempt
        actions = program.module.actions
        self._bodies = [program.method(action.name) for action in actions]
        self._binder = ArgumentBinder(replace(program, guards=self._narrowed_guards))
        self._wanted: tuple[object, ...] = ()
        self.errors = 0
        """The number of attempts that raised or left a bound."""
        self.error: str | None = None
        """The description of the first of them."""
        self._monotone: Sequence[frozenset[str]] = ()
        """For each action, the fields whose lists it is not journalled as reading."""
        self.has_rewritten_list = False
        """Whether a step has changed such a list other than by appending to it."""

    def omit_monotone_reads(self) -> bool:
        """Leave them out of the journal until `initialise`; return whether an action has any."""
        actions = self.program.module.actions
        self._monotone = [monotone_fields(action.function) for action in actions]
        if not any(self._monotone):
            self._monotone = ()
        return bool(self._monotone)

    def initialise(self, *, journals_all_reads: bool = True) -> Move | None:
        """Reset the state to the current outcome of `@init`; return `None` if it is disabled."""
        self._on_attempt()
        self.journal.has_all_reads = journals_all_reads
        self._monotone, self.has_rewritten_list = (), False
        init = self.program.method(self.program.module.init.name)
        blank = self._instances.blank_instance()
        self._init_context.rewind()
        try:
            with choice_enumeration.use_context(self._init_context):
                init(blank)
            self.state.load(blank)
        except Disabled:
            return None
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # the general search reports it
            self._note_error(error, init)
            self.journal.is_exact = False
            return None
        return Move(None, INIT_ACTION, (), self._init_context.choices)

    def next_initial_state(self) -> bool:
        """Move on to the next outcome of `@init`; return whether there is one."""
        return self._init_context.advance()

    def take(self, event: LogEvent) -> TrailStep | None:
        """Apply the first step that explains `event`.  The journal has all that was read."""
        self.forget_reads()
        for index, pattern in enumerate(event.patterns):
            if outcome := self._search(pattern, event, index):
                return outcome
        return None

    def repeat(self, move: Move) -> TrailStep | None:
        """Apply the step of a move again, without its observations, if it is enabled."""
        self.forget_reads()
        pattern = StepPattern(move.action, move.arguments, move.choices)
        return self._search(pattern, move.event, move.pattern)

    def outcomes(self, event: LogEvent) -> list[TrailStep]:
        """Return every step that explains `event`, unapplied.  The journal has all their reads."""
        self.forget_reads()
        found: list[TrailStep] = []
        for index, pattern in enumerate(event.patterns):
            self._search(pattern, event, index, found)
        return found

    def matching(self, pattern: StepPattern) -> list[TrailStep]:
        """Return every step that matches a pattern, unapplied."""
        found: list[TrailStep] = []
        self._search(pattern, None, 0, found)
        return found

    def forget_reads(self) -> None:
        self.journal.reads.clear()
        self.journal.scans.clear()

    def _search(
        self,
        pattern: StepPattern,
        event: LogEvent | None,
        index: int,
        found: list[TrailStep] | None = None,
    ) -> TrailStep | None:
        """Apply and return the first matching step, or else add them all to `found`, unapplied."""
        action, arguments, choices, observations = pattern
        context = self.context
        run = self._run_without_monotone_reads if self._monotone else self._run
        for binding in ((),) if action is None else self._bindings(action, arguments):
            context.reset()
            while True:
                self._on_attempt()
                before = self._observe(event, pattern, self._lists_before) if observations else ()
                writes = list[Write]() if action is None else run(action, binding)
                if writes is not None:
                    chosen = context.choices
                    try:
                        is_match = (
                            choices is None or action is None or matches(choices, chosen)
                        ) and (
                            not observations
                            or self._observe(event, pattern, self._have_values, before, writes)
                        )
                    except ObservationError:
                        undo(writes)
                        raise
                    if not is_match:
                        undo(writes)
                    elif found is None:
                        return Move(event, action, binding, chosen, index), writes
                    else:
                        found.append((Move(event, action, binding, chosen, index), undo(writes)))
                if not context.advance():
                    break
        return None

    def _bindings(self, action: int, arguments: tuple[object, ...]) -> list[tuple[object, ...]]:
        if self._binder.recognises(action, arguments):
            return [arguments]
        self._wanted = arguments
        found: list[tuple[object, ...]] = []
        for binding in self._binder.bindings(action, arguments, self.state.instance):
            if isinstance(binding, DomainError):
                self._note_error(binding.error, self._bodies[action])
            elif self._binder.bound_violation(action, binding) is None:
                found.append(binding)
            else:
                self.journal.is_exact = False  # it is an error only if the step is enabled
        self.journal.roll_back()
        return found

    def _narrowed_guards(self, name: str) -> ActionGuards:
        guards = ActionGuards() if self.program.guards is None else self.program.guards(name)
        sources = (
            source._replace(values=partial(self._narrowed_values, source))
            for source in guards.sources
        )
        return guards._replace(sources=tuple(sources))

    def _narrowed_values(self, source: ArgumentSource, *arguments: object) -> Iterable[object]:
        """Return the values of a source.  Of a set, read only the members that the log allows."""
        members = source.values(*arguments)
        if type(members) is TrackedSet:
            return members.select(self._wanted[source.position])
        return members

    def _run(self, action: int, arguments: tuple[object, ...]) -> list[Write] | None:
        self.context.rewind()
        try:
            self._bodies[action](self.state.instance, *arguments)
            return self.state.commit()
        except Disabled:
            pass
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
            self._note_error(error, self._bodies[action])
        self.journal.roll_back()
        return None

    def _run_without_monotone_reads(
        self, action: int, arguments: tuple[object, ...]
    ) -> list[Write] | None:
        journal = self.journal
        journal.monotone_fields = self._monotone[action]
        journal.monotone_reads.clear()
        writes = self._run(action, arguments)
        journal.monotone_fields = frozenset()
        if writes is None:  # An append may enable the step.
            journal.reads += journal.monotone_reads
            return None
        for node, _, old, _ in writes:
            if type(node) is TrackedList:
                _, replaced = old
                if replaced and any(node.shape.field in fields for fields in self._monotone):
                    self.has_rewritten_list = True
        return writes

    def _note_error(self, error: Exception, body: PyObject) -> None:
        self.errors += 1
        # Where only a built-in container will do, a proxy causes one of these errors.
        if isinstance(error, TypeMismatch):
            if isinstance(error.obj, Tracked):
                self.journal.is_exact = False
            elif self.error is None:
                place = f"a value that {body.__name__} stores"
                self.error = describe_type_error(error, error.obj, error.type, place)
        elif isinstance(error, choice_enumeration.OutOfBounds):
            self.error = self.error or str(error)
        elif isinstance(error, TypeError):
            self.journal.is_exact = False
        elif self.error is None:
            self.error = describe_exception(error, body)

    def _observe(
        self, event: PyObject, pattern: StepPattern, read: Callable[..., PyObject], *rest: object
    ) -> PyObject:
        """Return `read(pattern, *rest)`, which calls the mapping's locations, or `None`."""
        try:
            return read(pattern, *rest)
        except LookupError:
            return None
        except TypeError:
            self.journal.is_exact = False
            return None
        except MemoryError:
            raise
        except Exception as error:
            raise ObservationError(event) from error
        finally:
            self.journal.roll_back()

    def _lists_before(self, pattern: StepPattern) -> list[tuple[PyObject, int]]:
        """Return each list that should grow, with its length; one without a proxy is copied."""
        lists: list[tuple[PyObject, int]] = []
        for observation in pattern.observations:
            if observation.is_suffix:
                items: PyObject = observation.read(self.state.instance)
                items = items if type(items) is TrackedList else deepcopy(tuple(items))
                lists.append((items, len(items)))
        return lists

    def _have_values(
        self, pattern: StepPattern, before: list[tuple[PyObject, int]] | None, writes: list[Write]
    ) -> bool:
        if before is None:
            return False
        lists = iter(before)
        for observation in pattern.observations:
            actual, logged = observation.read(self.state.instance), observation.value
            if not (
                _grows_by(*next(lists), actual, logged, writes)
                if observation.is_suffix
                else _matches(logged, actual)
            ):
                return False
        return True


def _matches(logged: object, actual: object) -> bool:
    """Return `matches`, which looks for wildcards only inside built-in containers."""
    return matches(logged, actual) or matches(logged, deepcopy(actual))


def _grows_by(
    old: PyObject, length: int, new: PyObject, logged: PyObject, writes: Sequence[Write]
) -> bool:
    """Return whether `new` is `old`, as it was before `writes`, followed by the logged items."""
    if type(old) is TrackedList:
        start, rest = next((value for node, _, value, _ in writes if node is old), (length, ()))
        if new is old:
            return matches((*rest, *logged), tuple(old.data[start:]))
        old = (*old.data[:start], *rest)
    return _matches((*old, *logged), tuple(new))


# --- One mutable instance of a spec, whose fields are journalled and bounds-checked as they change.


class Adopters:
    """Builds the function that checks a value of a type and converts it to its stored form."""

    def __init__(self, classes: Mapping[str, type], journal: Journal) -> None:
        self._codecs = Codecs(classes)
        self._journal = journal

    def for_type(self, type_: Type, field: str | None = None) -> Adopter:
        """Return the adopter of a type in `field`.  It copies mutable values, so none is shared."""
        match type_:
            case ty.SetType(element, frozen=False):
                return self._set(type_, self.for_type(element))
            case ty.MapType(key, item, frozen=False):
                shape = Shape(self.for_type(key), self.for_type(item, field))
                if type_.default is None:
                    return self._dict(type_, TrackedDict, shape, may_be_fast=not _is_boxed(item))
                default = partial(to_object, type_.default.value, item, self._codecs.classes)
                return self._dict(type_, TrackedDefaultDict, shape._replace(default=default))
            case ty.BagType(element, bound):
                shape = Shape(self.for_type(element), int_freezer(1, bound, ty.IntType(0, bound)))
                return self._dict(type_, TrackedCounter, shape)
            case ty.ListType(element, bound, kind=ty.ListKind.LIST) if not _is_boxed(type_):
                return self._list(type_, self.for_type(element), bound, field)
            case _:
                return self._leaf(type_)

    def _leaf(self, type_: Type) -> Adopter:
        codec = self._codecs.for_type(type_)
        if codec.is_mutable:
            return lambda value: Box(
                codec.freeze(value.codec.thaw(value.frozen) if type(value) is Box else value), codec
            )
        # The codec hash-conses records, which would keep every message of the log in memory.
        if isinstance(type_, ty.UnionType):
            options = {
                cls: self.for_type(option)
                for option in type_.options
                if isinstance(option, ty.RecordType)
                for cls in self._codecs.for_type(option).classes
                if cls is not tuple
            }
            return lambda value: options.get(type(value), codec.freeze)(value)
        if not isinstance(type_, ty.RecordType) or not hasattr(codec.classes[0], "_fields"):
            return codec.freeze
        cls, parts = codec.classes[0], [self.for_type(part) for _, part in type_.fields]

        def adopt_record(value: PyObject) -> PyObject:
            if class_of(value) is cls and all(map(is_, map(call, parts, value), value)):  # pyright: ignore[reportArgumentType]
                return value
            return codec.freeze(value)

        return adopt_record

    def _set(self, type_: Type, adopt_member: Adopter) -> Adopter:
        shape, journal = Shape(adopt_member, adopt_member), self._journal
        return lambda value: TrackedSet(
            set(map(adopt_member, _contents(value, set, type_))), shape, journal
        )

    def _dict(
        self, type_: Type, cls: type[TrackedDict], shape: Shape, *, may_be_fast: bool = False
    ) -> Adopter:
        def adopt_dict(value: PyObject) -> Tracked:
            pairs = _contents(value, cls.builtin, type_).items()
            if cls is TrackedCounter:
                pairs = [(key, count) for key, count in pairs if count != 0]
            data = {shape.adopt_key(key): shape.adopt_item(item) for key, item in pairs}
            is_fast = may_be_fast and not self._journal.has_all_reads
            return (FastLookupDict if is_fast else cls)(data, shape, self._journal)

        return adopt_dict

    def _list(
        self, type_: Type, adopt_item: Adopter, bound: int | None, field: str | None
    ) -> Adopter:
        def check(items: list[object]) -> list[object]:
            if bound is not None and len(items) > bound:
                raise TypeMismatch(list(items), type_)
            return items

        shape, journal = Shape(adopt_item, adopt_item, check, field=field), self._journal
        return lambda value: TrackedList(
            check(list(map(adopt_item, _contents(value, list, type_)))), shape, journal
        )


def _is_boxed(type_: Type) -> bool:
    """Return whether values of the type may be mutable, and have no proxy."""
    match type_:
        case ty.SetType() | ty.MapType() | ty.BagType():
            return False
        case ty.ListType(element, kind=ty.ListKind.LIST):
            return any(map(ty.is_mutable, union_members(element)))
        case _:
            return any(map(ty.is_mutable, union_members(type_)))


def _contents(value: PyObject, cls: type, type_: Type) -> PyObject:
    if not isinstance(value, cls):
        raise TypeMismatch(value, type_)
    return value.contents() if isinstance(value, Tracked) else value


class _Fields(TrackedDict):
    """The fields by their dotted names.  `data` is also the `__dict__` of the spec's instance."""

    __slots__ = ("_adopters",)

    def __init__(self, adopters: Mapping[PyObject, Adopter], journal: Journal) -> None:
        super().__init__({}, Shape(str, str), journal)
        self._adopters = adopters

    def adopt(self, key: object, item: PyObject, /) -> PyObject:
        return self._adopters[key](item)


class _Setter:
    """A descriptor that journals assignments.  Without `__get__`, reads go to the `__dict__`."""

    def __init__(self, fields: _Fields, name: str) -> None:
        self._fields, self._name = fields, name

    def __set__(self, instance: object, value: object) -> None:
        self._fields[self._name] = value


class TrackedState:
    """An `instance` of the spec's class on which methods run as transactions."""

    def __init__(self, program: Program) -> None:
        self._program = program
        self.journal = Journal()
        adopters = Adopters(program.classes, self.journal)
        by_field = {
            field.name: adopters.for_type(field.type, field.name) for field in program.module.fields
        }
        self._fields = _Fields(by_field, self.journal)
        self.instance: PyObject = None

    def load(self, source: object) -> None:
        """Create `instance`, with copies of the fields of a plain instance.

        Raises: `TypeMismatch` if one is outside its type, `AttributeError` if one is not set.
        """
        program = self._program
        for field in program.module.fields:
            value = attrgetter(field.name)(source)
            self._check_hint(field.name, value)
            self._fields.data[field.name] = self._fields.adopt(field.name, value)
        self.instance = self._new_object(program.spec_class, "")
        self.instance.__dict__ = self._fields.data
        objects: dict[str, PyObject] = {"": self.instance}
        for wiring in program.components:
            owner, _, name = wiring.path.rpartition(".")
            objects[wiring.path] = self._new_object(wiring.cls, wiring.path)
            vars(objects[owner])[name] = objects[wiring.path]
        for wiring in program.components:
            owner = objects[wiring.path.rpartition(".")[0]]
            objects[wiring.path].__dict__.update(wiring.things, **wiring.bound_handlers(owner))

    def _new_object(self, cls: type, path: str) -> PyObject:
        namespace: dict[str, object] = {
            name.rpartition(".")[2]: self._descriptor(name)
            for name in (field.name for field in self._program.module.fields)
            if name.rpartition(".")[0] == path
        }
        return object.__new__(lookalike_subclass(cls, namespace))

    def _descriptor(self, name: str) -> object:
        fields, setter = self._fields, _Setter(self._fields, name)
        if self.journal.has_all_reads or type(fields.data[name]) is Box:
            return property(lambda _: fields[name], setter.__set__)
        if "." in name:  # `get` runs no Python code; its default is never used
            return property(partial(fields.data.get, name), setter.__set__)
        return setter

    def _check_hint(self, name: str, value: object) -> None:
        if violation := self._program.bound_violation(name, value):
            raise choice_enumeration.OutOfBounds(violation)

    def commit(self) -> list[Write]:
        """End a transaction, and return its writes.

        Raises: `TypeMismatch` or `OutOfBounds`; the caller then rolls back.
        """
        dirty, fields = self.journal.dirty, self._fields
        for name in self._program.field_hints:
            if name in (fields.saved or ()) or any(
                _contains(fields.data[name], node) for node in dirty
            ):
                # This journals a read of the whole field, on which the step's success depends.
                self._check_hint(name, deepcopy(fields[name]))
        for node in dirty:
            try:
                node.normalise()
            except TypeMismatch:
                if _contains(self._fields, node):  # only the state after the step has bounds
                    raise
        writes: list[Write] = []
        for node in dirty:
            node.commit(writes)
        dirty.clear()
        return writes


def _contains(value: PyObject, node: Tracked) -> bool:
    """Return whether `node` is reachable through proxies.  Any other reference adopts a copy."""
    return value is node or (
        isinstance(value, TrackedDict)
        and any(_contains(item, node) for item in value.data.values())
    )
