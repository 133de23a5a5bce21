"""Instantiate the spec over a state and enumerate its choices by DFS with re-execution.

An instance over a state thaws each mutable field on first access.  After a method has run, the
instance's `__dict__` therefore holds everything that it may have changed.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from operator import attrgetter
from typing import NoReturn, Protocol, TypeAlias, cast

from modelcheck.engines.python import state_proxies
from modelcheck.engines.python.codec import Codecs, describe_type_error
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.value_conversion import to_declared_value, to_object, to_value
from modelcheck.engines.python.value_interning import TypeMismatch
from modelcheck.ir.module import Field, TrackedParameter
from modelcheck.ir.monotonic import sorts_in
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import IntType, ListType, MonotonicSort
from modelcheck.ir.values import Value
from modelcheck.lang import Disabled, oneof
from modelcheck.lang.defaults import assign_defaults
from modelcheck.lang.intrinsics import OutsideRunError, current_run
from modelcheck.lang.order import place_of
from modelcheck.passes.parameter_tracking import IS_FIXED, TRACKED_VALUE
from modelcheck.passes.shift_normalisation import shift_fields
from modelcheck.semantics.interpreter.environment import IS_SPECULATING, Misspeculation
from modelcheck.semantics.saved_references import Swizzler, saves_references
from modelcheck.semantics.shifts import counters_in, shift_value
from modelcheck.semantics.trace import State
from modelcheck.source.diagnostic import InternalError
from modelcheck.tier_runtime.searches import Rejection, Site
from modelcheck.tier_runtime.structure import PyObject

InternedState: TypeAlias = tuple[int, ...]
"""A state as the Python engine stores it: the id of each field's interned value."""


class OutOfBounds(Exception):
    """A step of the spec left a field outside its declared type."""


class InstanceFactory:
    """Converts between interned states and instances of the spec's class."""

    shifts: ShiftNormaliser | None = None
    """Set if states are identified modulo shifts."""
    _swizzler: Swizzler | None = None
    """Set if frames hold references in place of objects."""

    def __init__(self, program: Program) -> None:
        """Create a subclass whose fields come from a state, and one for `@init`."""
        self._codecs = Codecs(program.classes, program.is_speculative)
        self._program = program
        self._fields = [
            state_proxies.InternTable(field.name, field.type, self._codecs)
            for field in program.module.fields
        ]
        self._shape = state_proxies.build_object_layout(self._fields, program.components)
        self._proxy_class: PyObject = state_proxies.make_proxy_class(
            program.spec_class, self._shape, program.components
        )
        self._blank_class: PyObject = state_proxies.lookalike_subclass(
            program.spec_class, state_proxies.repr_attributes(self._shape)
        )
        self._valid_ids = {
            index: set[int]()
            for index, table in enumerate(self._fields)
            if table.name in program.field_hints
        }
        """For each field with bounds beyond its type, the values known to be within them."""
        if program.module.normalised:
            self.shifts = ShiftNormaliser(program, self._fields)
        if saves_references(program.module):
            self._swizzler = Swizzler(program.module, program.classes)

    def instance_over(self, state: InternedState) -> PyObject:
        """Return a new instance whose fields are those of the state."""
        instance: PyObject = object.__new__(self._proxy_class)
        instance.modelcheck_state = state
        if self._swizzler is not None:
            self._swizzler.convert(instance, to_objects=True)
        return instance

    def blank_instance(self) -> PyObject:
        """Return a new instance with only the fields that have defaults."""
        instance = object.__new__(self._blank_class)
        assign_defaults(instance, (*self._shape.fields, *self._shape.components))
        if self.shifts is not None:
            for name, value in self.shifts.defaults.items():
                setattr(instance, name, value)
        return instance

    def state_after_action(self, state: InternedState, instance: PyObject) -> InternedState:
        """Return the state of an instance over `state` after an action has run on it.

        Raises: `OutOfBounds`, naming the field that is outside its type.
        """
        value_ids = list(state)
        if self._swizzler is not None:  # An object without a place then fails a presumption.
            self._swizzler.convert(instance, to_objects=False)
        try:
            for field, table, obj in self._shape.touched_fields(instance):
                value_ids[field] = table.intern(obj)
        except TypeMismatch:
            raise self._out_of_bounds_error(instance) from None
        after = tuple(value_ids)
        if self._valid_ids:
            self._check_hints(after, instance)
        return after if self.shifts is None or after == state else self.shifts.normalise(after)

    def state_after_init(self, instance: PyObject) -> InternedState:
        """Return the state of a blank instance after `@init` has run on it.

        Raises: `OutOfBounds`, naming the field that is unset or outside its type.
        """
        fields = {table.name: obj for _, table, obj in self._shape.touched_fields(instance)}
        for field in self._fields:
            if field.name not in fields:
                message = f"{field.name} is not set"
                raise OutOfBounds(message)
        try:
            state = tuple(field.intern(fields[field.name]) for field in self._fields)
        except TypeMismatch:
            raise self._out_of_bounds_error(instance) from None
        self._check_hints(state, instance)
        return state if self.shifts is None else self.shifts.normalise(state, is_initial=True)

    def _check_hints(self, state: InternedState, instance: PyObject) -> None:
        for index, valid in self._valid_ids.items():
            if state[index] not in valid:
                name = self._fields[index].name
                if violation := self._program.bound_violation(name, attrgetter(name)(instance)):
                    raise OutOfBounds(violation)
                valid.add(state[index])

    def state_from_start(self, start: State) -> InternedState:
        """Return the state of an `@init` that gives the declared fields these values."""
        if self.shifts is None:
            return self.intern_values(start)
        hidden = (self.shifts.defaults[field.name] for field in self._fields[len(start) :])
        return self.shifts.normalise(self.intern_values((*start, *hidden)), is_initial=True)

    def _out_of_bounds_error(self, instance: PyObject) -> OutOfBounds:
        for index, field in enumerate(self._fields):
            if violation := self.field_violation(index, attrgetter(field.name)(instance)):
                return OutOfBounds(violation)
        message = "a type mismatch does not recur when the fields are frozen again"
        raise InternalError(message)

    def field_violation(self, field: int, obj: PyObject) -> str | None:
        """Describe how `obj` is outside the type of the field with this index, if it is."""
        table = self._fields[field]
        try:
            table.codec.freeze(obj)
        except TypeMismatch as error:
            has_range = any(isinstance(member, IntType) for member in union_members(error.type))
            limit = error.type.max_length if isinstance(error.type, ListType) else None
            is_too_long = limit is not None and type(error.obj) is list and len(error.obj) > limit
            exceeds_bound = is_too_long or (type(error.obj) is int and has_range)
            if self._codecs.is_speculative and not exceeds_bound:
                raise Misspeculation from None
            return describe_type_error(error, obj, table.type, table.name)
        return self._program.bound_violation(table.name, obj)

    def to_values(self, state: InternedState) -> State:
        return tuple(
            field.value(value_id) for field, value_id in zip(self._fields, state, strict=True)
        )

    def field_value(self, field: int, value_id: int) -> Value:
        """Return the value that has this id in the field with this index."""
        return self._fields[field].value(value_id)

    def intern_values(self, state: State) -> InternedState:
        """Intern a state that is given as values.

        Raises: `TypeError` or `TypeMismatch` if a value is not of its field's type.
        """
        pairs = zip(range(len(self._fields)), state, strict=True)
        return tuple(self.intern_field(field, value) for field, value in pairs)

    def intern_field(self, field: int, value: Value) -> int:
        """Return the id of a value in the field with this index; see `intern_values`."""
        table = self._fields[field]
        return table.intern(to_object(value, table.type, self._program.classes))

    def unchecked_values(self, instance: PyObject) -> State | None:
        """Return an instance's fields without checking bounds; `None` if one is not a value."""
        try:
            if self._swizzler is not None:
                self._swizzler.convert(instance, to_objects=False)
            values = tuple(
                to_declared_value(attrgetter(field.name)(instance), field.type)
                for field in self._fields
            )
        except (AttributeError, TypeError):
            return None
        if self._swizzler is not None:
            self._swizzler.convert(instance, to_objects=True)
        return values


class _Predicates(Protocol):
    """See `transition_system.ActionPredicates`, which runs actions in a context of its own."""

    def happened(self, before: PyObject, action: PyObject, prefix: PyObject, /) -> bool: ...
    def possible(self, action: PyObject, prefix: PyObject, /) -> bool: ...
    def aligned_source(self, before: PyObject, after: PyObject, /) -> PyObject: ...


class ActionContext:
    """The base of the contexts that run only actions, and so refuse the intrinsics of claims."""

    refusal = "only claims can use old(...), happened(...) and possible(...)"

    def before(self, state: object) -> NoReturn:
        raise OutsideRunError(self.refusal)

    def happened(self, action: object, first: tuple[object, ...]) -> NoReturn:
        raise OutsideRunError(self.refusal)

    def possible(self, action: object, first: tuple[object, ...]) -> NoReturn:
        raise OutsideRunError(self.refusal)


class ChoiceEnumerator:
    """The execution context, which enumerates choices depth first by re-running a method.

    The choices of the script are forced; beyond it, the first option in canonical order is taken.
    """

    is_silent = True
    """Whether `print` does nothing, unlike in the debugger."""

    def __init__(self, predicates: _Predicates) -> None:
        """Start with an empty script, outside any step."""
        self._predicates = predicates
        self.searches: Mapping[Site, Rejection] = {}
        """Those of the program; the rewritten spec looks its loops up here."""
        self.omitted_handlers: Collection[Site] = ()
        self.backtracks = 0
        """How often a method has been run again for its next sequence of choices."""
        self._script: list[tuple[list[PyObject], int]] = []
        self._forced_values: tuple[Value, ...] = ()
        self._forced_indexes: tuple[int, ...] = ()
        self._position = 0
        self.previous: PyObject = None
        """An instance over the source of the step that is being checked."""
        self.is_stuttering = False
        """Whether the position has a previous state but no step: it is initial or stuttering."""
        self.has_read_step = False
        """Set by `old` and `happened`.  Whoever reads it clears it."""

    def enter_handler(self, site: Site, error: BaseException) -> None:
        """Raise `Misspeculation`, or `error` as the IR does, if the IR lacks this handler."""
        if site in self.omitted_handlers:
            raise Misspeculation(site=site) if IS_SPECULATING.get() else error

    def reset(self) -> None:
        """Clear the script, before running another method."""
        self._script.clear()
        self._forced_values = self._forced_indexes = ()

    def force_values(self, choices: Sequence[Value]) -> None:
        """Force these choices, by value.  The method is disabled if it does not offer one."""
        self.reset()
        self._forced_values = tuple(choices)

    def force_indexes(self, indexes: Sequence[int]) -> None:
        """Force the options with these indexes in canonical order."""
        self.reset()
        self._forced_indexes = tuple(indexes)

    def rewind(self) -> None:
        """Rewind the script, before running the method again."""
        self._position = 0

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        """Return the forced option, or the first in canonical order."""
        position = self._position
        self._position += 1
        if position == len(self._script):
            ordered = [*iter(options)]  # the length of lazy options may overflow
            if len(ordered) > 1:
                ordered = sorted(dict.fromkeys(ordered), key=place_of)
            self._script.append((ordered, self._forced_index(position, ordered)))
        offered, chosen = self._script[position]
        return offered[chosen]

    @property
    def is_forced_by_value(self) -> bool:
        """Whether choices are forced by value, so that the method runs only once."""
        return bool(self._forced_values)

    def _forced_index(self, position: int, options: list[PyObject]) -> int:
        if position < len(self._forced_indexes):
            return self._forced_indexes[position]
        if position >= len(self._forced_values):
            return 0
        wanted = self._forced_values[position]
        indexes = [n for n, option in enumerate(options) if to_value(option) == wanted]
        if not indexes:
            raise Disabled
        return indexes[0]

    @property
    def choices(self) -> tuple[PyObject, ...]:
        """The choices of the last execution."""
        return tuple([offered[chosen] for offered, chosen in self._script]) if self._script else ()

    @property
    def option_count(self) -> int:
        """The number of options that the last execution was offered."""
        return sum(len(offered) for offered, _ in self._script) if self._script else 0

    def advance(self) -> bool:
        """Backtrack to the next sequence of choices; return whether there is one."""
        script = self._script
        while script:
            offered, chosen = script.pop()
            if chosen + 1 < len(offered):
                script.append((offered, chosen + 1))
                self.backtracks += 1
                return True
        return False

    def before(self, state: PyObject) -> PyObject:
        """Implement `old`: return the instance over the source of the current step."""
        if self.previous is None:
            message = "old(...) speaks of the step that is being checked: there is none"
            raise OutsideRunError(message)
        self.has_read_step = True
        return state_proxies.counterpart(
            state, self._predicates.aligned_source(self.previous, state)
        )

    def happened(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        """Return whether the current step is one of `action`, or of any action for `None`."""
        if self.previous is None:
            message = "happened(...) speaks of the step that is being checked: there is none"
            raise OutsideRunError(message)
        self.has_read_step = True
        if action is None or self.is_stuttering:
            return not self.is_stuttering
        return self._predicates.happened(self.previous, action, first)

    def possible(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        """Return whether `action` leads from the current state to a different one."""
        return self._predicates.possible(action, first)


@contextmanager
def use_context(context: ChoiceEnumerator) -> Generator[None]:
    """Make `context` the one that `oneof`, `old` and the like use."""
    token = current_run.set(context)
    try:
        yield
    finally:
        current_run.reset(token)


# --- Normalise interned states by their shift, exactly as `passes.shift_normalisation` does.


class _AlignedSource(tuple[int, ...]):
    """The source of a step, shifted along with its target."""

    __slots__ = ()


class ShiftNormaliser:
    """Maintains the hidden fields of a normalised module, which the spec's class does not know."""

    def __init__(self, program: Program, tables: Sequence[state_proxies.InternTable]) -> None:
        """Work on the states whose fields have these intern tables."""
        self._tables, self._classes = tables, program.classes
        self._tracked = program.module.tracked
        self._indexes = {table.name: index for index, table in enumerate(tables)}
        self._hidden = {sort: shift_fields(sort) for sort in program.module.normalised}
        self._holders = {
            sort: [index for index, table in enumerate(tables) if sort in sorts_in(table.type)]
            for sort in self._hidden
        }
        self._extremes = cache(self._find_extremes)
        self._lowered = cache(self._intern_lowered)
        pairs = (*self._hidden.values(), *([(TRACKED_VALUE, IS_FIXED)] if self._tracked else []))
        self.defaults = {a.name: 0 for a, _ in pairs} | {b.name: False for _, b in pairs}
        """The values of the hidden fields before `@init`."""

    def normalise(self, state: InternedState, *, is_initial: bool = False) -> InternedState:
        """Return the state to store for the outcome of `@init`, or of a step that changed it."""
        ids, tracked = list(state), self._tracked
        for sort, (amount, toggle) in self._hidden.items():
            shift = min(self._counters(ids, sort), default=0) // sort.period * sort.period
            repeats = shift != 0 and shift == self._read(ids, amount)
            self._lower(ids, sort, shift)
            # The toggle keeps a step that only repeats the last shift from looking like stuttering.
            self._write(ids, toggle, repeats and not self._read(ids, toggle))
            self._write(ids, amount, shift)
            if is_initial and tracked is not None and tracked.sort == sort:
                value = tracked.value
                first = (
                    tracked.floor + oneof(range(sort.period)) if value is None else value - shift
                )
                self._write(ids, TRACKED_VALUE, first)
                self._write(ids, IS_FIXED, value is not None)
        if tracked is not None and not self._read(ids, IS_FIXED):
            self._approach(ids, tracked)
        return tuple(ids)

    def was_shifted(self, state: InternedState, sort: MonotonicSort) -> bool:
        """Return whether the step that led to a state shifted the sort."""
        return self._read(state, self._hidden[sort][0]) != 0

    def aligned(
        self, before: InternedState, after: InternedState
    ) -> tuple[InternedState, InternedState]:
        """Return the states of a step as those of an equivalent step without a shift."""
        if isinstance(after, _AlignedSource):  # in a helper that was called on `old(self)`
            return after, after
        if before == after or not any(self.was_shifted(after, sort) for sort in self._hidden):
            return before, after
        source, target = list(before), list(after)
        for sort, (amount, toggle) in self._hidden.items():
            self._lower(source, sort, self._read(after, amount))
            for ids in (source, target):
                self._write(ids, amount, 0)
                self._write(ids, toggle, False)
        return _AlignedSource(source), tuple(target)

    def restored(self, state: InternedState) -> InternedState:
        """Return a state with the shift that it records added to its values again."""
        ids = list(state)
        for sort, (amount, _) in self._hidden.items():
            self._lower(ids, sort, -self._read(state, amount))
        return tuple(ids)

    def _approach(self, ids: list[int], tracked: TrackedParameter) -> None:
        """If the state has come near the tracked parameter, fix it or move it out of reach."""
        value, period = self._read(ids, TRACKED_VALUE), tracked.sort.period
        gap = max(self._counters(ids, tracked.sort), default=0) + tracked.margin - value
        if (periods := gap // period + 1) > 0:
            choice = oneof(range(periods + 2))
            self._write(ids, IS_FIXED, choice <= periods)
            self._write(ids, TRACKED_VALUE, value + min(choice, periods) * period)

    def _lower(self, ids: list[int], sort: MonotonicSort, shift: int) -> None:
        if shift == 0:
            return
        for index in self._holders[sort]:
            ids[index] = self._lowered(sort, index, ids[index], shift)
        if self._tracked is not None and self._tracked.sort == sort:
            value = self._read(ids, TRACKED_VALUE)
            clamped = max(value, self._tracked.floor + value % sort.period)
            self._write(ids, TRACKED_VALUE, clamped - shift)

    def _read(self, ids: Sequence[int], field: Field) -> int:
        index = self._indexes[field.name]
        return cast("int", self._tables[index].value(ids[index]))

    def _write(self, ids: list[int], field: Field, value: object) -> None:
        index = self._indexes[field.name]
        ids[index] = self._tables[index].intern(value)

    def _counters(self, ids: Sequence[int], sort: MonotonicSort) -> list[int]:
        return [n for at in self._holders[sort] for n in self._extremes(sort, at, ids[at])]

    def _find_extremes(self, sort: MonotonicSort, index: int, value_id: int) -> list[int]:
        table = self._tables[index]
        counters = sorted(counters_in(table.value(value_id), table.type, sort))
        return counters[:1] + counters[-1:]

    def _intern_lowered(self, sort: MonotonicSort, index: int, value_id: int, shift: int) -> int:
        table = self._tables[index]
        value = shift_value(table.value(value_id), table.type, {sort: -shift})
        return table.intern(to_object(value, table.type, self._classes))
