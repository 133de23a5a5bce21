"""Convert between instances of a spec and states that are object graphs.

The tier first stores each field as a tree (`tier/instances.py`).  If that fails, as for a cycle, a
lock or the mutation of a shared object, `runner/spec_loading.py` starts again with this class.  All
fields then form one graph, with its sharing and the order of its dicts.  Each run gets a new copy
of the whole graph, and none is memoised.

`GraphCopier` flattens the fields into a *table*: a hashable tuple with one row for each mutable
object.  It also builds new objects from a table.  For both it needs the *owners*, which are the
spec's instance and its components: fields may refer to them, but they are not copied.

This class gives each distinct table a number.  Every position of a state holds that number, so code
that indexes a state by field needs no special case.

For example, `self.a = self.b = []` in `@init` gives table 1, and so the state `(1, 1)`.  For the
step `self.a.append(0)`, `reset` builds one list and assigns it to both fields.  Afterwards
`state_after_action` flattens the fields into a new table, and returns `(2, 2)`.

`heap.root` is the instance that was last thawed or frozen.  `unordered`, `_by_place` and
`option_nodes` are given no instance, and use that one.  After a nested run,
`MethodRunner.run_isolated` sets it back.

The invariant is that equal states have graphs that no step can distinguish.  The tests are in
`tests/verdicts/test_object_graphs.py`.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import MISSING
from functools import lru_cache, partial
from operator import attrgetter
from typing import Final

from modelcheck.engines.python.choice_enumeration import InternedState, OutOfBounds
from modelcheck.engines.python.tier.graph import queries
from modelcheck.engines.python.tier.graph.copier import GraphCopier
from modelcheck.engines.python.tier.graph.labels import OptionLabels
from modelcheck.engines.python.tier.graph.numbering import Numbering
from modelcheck.engines.python.tier.graph.places import Places
from modelcheck.engines.python.tier.graph.state_checks import StateChecker
from modelcheck.engines.python.tier.graph.tables import Table
from modelcheck.engines.python.tier.instances import PythonTierInstances, zero_keys
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.heap import ABSENT, Node
from modelcheck.ir.values import Value
from modelcheck.lang.order import Place, class_of
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.tier_runtime import structure
from modelcheck.tier_runtime.description import MethodDescription, SpecDescription
from modelcheck.tier_runtime.structure import PyObject, attributes_of

_KEY_DEPTH: Final = 4
"""How many levels of an object its sort key looks at."""
_TRUNCATED_KEY: Final = (9, "")
"""The sort key of all that lies deeper.  It has the form of the heap's keys for references."""
_CACHED_VALUES: Final = 256
"""For how many tables the values for traces are kept."""
_NO_TABLE: Final = ABSENT
"""The number 0, with which the base class fills the state before `@init`.  Its table is empty."""
_UNSET: Final = object()
"""Stands in a table for an attribute that is not a declared field, and is not set."""


class GraphInstances(PythonTierInstances):
    """Overrides how the base class stores fields.  Every instance has all its fields at once.

    The public methods and `_by_place` are overrides.  The base class provides:

        _layouts, _root     the attributes of each owner, and those of the spec itself
        _slots, _bounded    the positions of a state, and those whose fields declare bounds
        processes           the positions that hold the saved locals of processes
        heap                an integer *node* for each value that all states share; `pin` adds one
        globals             the objects that modules and classes hold
        _freeze_object      validates each field, and stores `_freeze_field` of it in a given list
        writes              a log of changed fields for memoising runs, which is only cleared here
        _library_counters   finds the `Counter`s whose zero counts a library may see
    """

    is_graph = True

    def __init__(self, description: SpecDescription) -> None:
        super().__init__(description)
        self._description, self._is_eager = description, True
        self._copier = GraphCopier(
            self.heap, self.globals, self._layouts, self._slots, self.processes
        )
        self._codec = self._copier.codec
        self._checker = StateChecker(self.heap, self._copier)
        self._labels = OptionLabels(self.heap, self._copier)
        self._tables: list[Table] = [()]
        """The tables by number, starting with that of `_NO_TABLE`."""
        self._numbers: dict[Table, int] = {}
        """The inverse of `_tables`."""
        self._values = lru_cache(_CACHED_VALUES)(self._field_values)
        self._freeze_field = _box
        self._configure_heap()
        if isinstance(cause := description.graph_cause, errors.SharedMutation):
            self._warn(errors.SharedObject(cause.first, cause.second, span=cause.span))

    def _configure_heap(self) -> None:
        """Adapt the heap that the base class has made for trees, before any step runs."""
        self.heap.keeps_zeros = True  # `_delete_zero_counts` decides which `Counter`s lose them.
        self.heap.pin(_UNSET, "<unset>")
        # A copy of the generator behind `random.choice` would escape the guard against randomness.
        self.heap.pin(vars(random)["_inst"], "random")
        self.heap.root = _UNSET  # Constant domains are labelled before there is an instance.
        # The spec's loops over sets sort by `control.key`.  The usual key would not end on a cycle.
        control: PyObject = self.heap.control
        control.key = self._sort_key

    # Defaults

    def pin_default_callables(self) -> None:
        """Pin none: a closure is copied along with the default that it refers to."""

    def copy_default(self, name: str, default: PyObject) -> PyObject:
        """Return a copy of the default of a field, or `MISSING` to leave it in the class."""
        if hasattr(class_of(default), "__get__") and default is getattr(self._root.eager, name):
            return MISSING  # The instance has to read a descriptor through its class.
        return self._copier.copy_default(default, f"self.{name}")

    # Thawing

    def reset(self, instance: PyObject, state: InternedState | None = None) -> None:
        """Give an instance a new copy of the fields of `state`, or else of its own state."""
        self._restore(instance, self._tables[_table_number(state or instance.modelcheck_state)])

    def _restore(self, instance: PyObject, table: Table) -> None:
        """Replace the fields of an instance and of its components by a new copy of a table."""
        owners, self.heap.root = self._copier.owners(instance), instance
        if not table:  # The domains of `@init` are listed before there is a state.
            return
        fields = self._copier.build(table, owners)
        for layout, owner in zip(self._layouts, owners, strict=True):
            attributes = attributes_of(owner)
            restored = {name: attributes[name] for name in layout.components}
            for name, slot in layout.slots.items():
                if fields[slot.index] is not _UNSET:
                    restored[name] = fields[slot.index]
            if layout.order is not None:  # The spec may see the order of `vars(self)`.
                restored = {name: restored[name] for name in fields[layout.order.index]}
            attributes.clear()
            attributes.update(restored)

    # Freezing

    def _slot_objects(self, instance: PyObject) -> list[PyObject]:
        """Return the object in each slot.  Raises: `OutOfBounds`; `Unfreezable`."""
        boxes: list[PyObject] = [ABSENT] * self.size
        self.heap.root = instance
        self._freeze_object(self._root, instance, boxes)
        # Only trees need these two logs, which would otherwise grow without end.
        self.writes.clear()
        self.heap.visited.clear()
        return [_UNSET if box == ABSENT else box[0] for box in boxes]

    def _normalise_and_flatten(self, instance: PyObject) -> Table:
        """Delete the zero counts of an instance's bags, and return its table."""
        fields, owners = self._slot_objects(instance), self._copier.owners(instance)
        numbering = self._copier.flatten(owners, fields, self._copier.field_names)
        if not numbering.with_zeros:
            return numbering.table
        self._delete_zero_counts(numbering, owners, fields)
        return self._copier.flatten(owners, fields, self._copier.field_names).table

    def _delete_zero_counts(
        self, numbering: Numbering, owners: list[PyObject], fields: list[PyObject]
    ) -> None:
        """Edit the bags in place.  They are this run's copies, so no stored state changes.

        A *bag* is a `Counter` in which a count of zero means the same as no entry.  A library's
        `Counter` is no bag, nor is one that only the saved locals of processes hold.
        """
        bags = numbering.with_zeros - self._library_counters.find(fields)
        ordinary_fields = [obj for index, obj in enumerate(fields) if index not in self.processes]
        for obj in Numbering(self._codec, owners, ordinary_fields).objects:
            if id(obj) in bags:
                for key in zero_keys(obj):
                    dict.__delitem__(obj, key)

    def frozen_fields(self, state: InternedState, instance: PyObject) -> list[int]:
        """Return the number of the instance's table in every position; check the table if new."""
        table = self._normalise_and_flatten(instance)
        number = self._numbers.get(table)
        if number is None:
            self._checker.check(table)
            number = self._numbers[table] = len(self._tables)
            self._tables.append(table)
        return [number] * self.size

    def state_after_action(self, state: InternedState, instance: PyObject) -> InternedState:
        """Return the state of an instance after a step from `state`.

        `Slot.within_bounds` holds numbers of tables here, so each table is checked once.

        Raises: `OutOfBounds`; `Unfreezable`; `SpecError` from `_check_repetition`.
        """
        successor = self.frozen_fields(state, instance)
        number = _table_number(successor)
        for slot in self._bounded:
            if number not in slot.within_bounds:
                if violation := self.field_violation(slot.index, attrgetter(slot.name)(instance)):
                    raise OutOfBounds(violation)
                slot.within_bounds.add(number)
        if _table_number(state) == _NO_TABLE:  # The run was one of `@init`.
            self._check_repetition(self._tables[number])
        return tuple(successor)

    def _check_repetition(self, table: Table) -> None:
        """Look for `[[0]] * 2` or `dict.fromkeys(keys, [])` in the fields of an initial state.

        A collection that holds one mutable object twice is usually a mistake, and gets a warning.
        Raises: `SpecError` with the mutation of a shared object, if that has led to this mode.
        """
        repetition = queries.repeated_object(table, self._copier.owner_count)
        if repetition is None:
            return
        if isinstance(cause := self._description.graph_cause, errors.SharedMutation):
            raise SpecError(cause)
        name = partial(self._copier.places(table).child_name, repetition.parent)
        span = self._description.init.span
        self._warn(errors.SharedObject(name(repetition.first), name(repetition.second), span=span))

    def refusal(self, instance: PyObject) -> errors.Unfreezable | None:
        """Return the reason why an instance cannot be stored, if there is one.

        `runs.py` asks in the middle of a step, to find the line to blame.  So a field that is not
        yet set is no error.
        """
        self.heap.root = instance
        try:
            self._copier.flatten(*self._copier.present_fields(instance), self._copier.field_names)
            with suppress(OutOfBounds):
                self._slot_objects(instance)
        except errors.Unfreezable as error:
            return error
        return None

    def undo_claim(self, instance: PyObject, claim: MethodDescription, *, warns: bool) -> None:
        """Discard what a claim has changed in an instance.

        A change does not reject the spec, since a library's query may fill a cache.  Detecting it
        flattens the state, so `claims.py` sets `warns` only for a sample of the evaluations.
        """
        if warns and (field := self._changed_field(instance)):
            self._warn(errors.UndoneClaimMutation(claim.name, field, span=claim.span))
        self.reset(instance)

    def _warn(self, warning: Diagnostic) -> None:
        """Have the reports show a warning, if it is the first of its kind."""
        self._description.warnings.setdefault(warning.code, warning)

    def _changed_field(self, instance: PyObject) -> str | None:
        """Return a field in which an instance differs from its state; "..." if it is unknown.

        A difference that a trace would not show gives `None`.  It need not be a change, since one
        graph can have two tables if members of a set tie.
        """
        before = _table_number(instance.modelcheck_state)
        try:
            table = self._normalise_and_flatten(instance)
        except (errors.Unfreezable, OutOfBounds):
            return "..."
        if table == self._tables[before]:
            return None
        rows = zip(
            self._slots, self._values(before), self._copier.places(table).root_values(), strict=True
        )
        return next((slot.name for slot, old, new in rows if old != new), None)

    def has_running_process(self, state: InternedState) -> bool:
        return False  # The caller then evaluates its claim, which is always correct.

    def unordered(self, state: InternedState) -> object:
        """Return a key that is equal for states that differ only in the order of their dicts."""
        owners = self._copier.owners(self.heap.root)
        roots = self._copier.build(self._tables[_table_number(state)], owners)
        return Numbering(self._codec, owners, roots, sorts_dicts=True).table

    # Arguments and choices

    def _sort_key(self, obj: PyObject, depth: int = _KEY_DEPTH) -> Place:
        """Return a key in the canonical order that ends on cycles.  `_by_place` breaks its ties."""
        if depth < 0:
            return _TRUNCATED_KEY
        inner = depth if class_of(obj) in (tuple, frozenset) else depth - 1
        known = self.heap.control.keys.get(id(obj))
        return known or structure.sort_key(obj, partial(self._sort_key, depth=inner))

    def _by_place(self, members: Iterable[PyObject]) -> list[PyObject]:
        """Sort objects whose sort keys tie by where the running instance holds them."""
        numbering = Numbering(self._codec, *self._copier.present_fields(self.heap.root))
        return sorted(members, key=numbering.rank)

    def option_nodes(self, objects: list[PyObject]) -> list[Node]:
        """Return the nodes that label arguments or the options of `oneof` in a transition."""
        return self._labels.nodes(objects)

    def copy(self, obj: PyObject) -> PyObject:
        return self._copier.copy(obj, "argument")

    # Values

    def step_weight(self) -> int:
        """Return the number of objects in the newest state, since a step rebuilds all of them."""
        return max(1, len(self._tables[-1]))

    def value(self, obj: PyObject) -> Value:
        """Return an object as a trace shows it.  References within it call the object `it`."""
        table = Numbering(self._codec, [], [obj]).table
        return Places(self.heap, table, [], ["it"]).root_values()[0]

    def tracked_values(
        self, instance: PyObject, known: dict[int, tuple[int, object]]
    ) -> tuple[Value, ...]:
        """Return the fields of an instance, with each mutable object `Tracked`.

        `known` has the identity of each object by its `id`, and keeps it alive.  It grows.
        """
        fields, owners = self._slot_objects(instance), self._copier.owners(instance)
        numbering = self._copier.flatten(owners, fields, self._copier.field_names)
        identities = [known.setdefault(id(obj), (len(known), obj))[0] for obj in numbering.objects]
        return self._copier.places(numbering.table).root_values(identities)

    def _field_values(self, number: int) -> tuple[Value, ...]:
        return self._copier.places(self._tables[number]).root_values()

    def field_value(self, field: int, value_id: int) -> Value:
        """Return a field as a trace shows it.  `value_id` is the number of the state's table."""
        return self._values(value_id)[field]


def _box(field: PyObject, _order_mask: int) -> tuple[PyObject]:
    """Wrap a field instead of freezing it, since all fields must be flattened together.

    The tuple lets `_slot_objects` tell a field that holds 0 from one that is `ABSENT`.
    """
    return (field,)


def _table_number(state: Sequence[int]) -> int:
    return state[0]  # Every position holds the same number.
