"""Flatten the objects of a spec into a table, build copies of it, and refuse what a copy falsifies.

A *table* has one row for each mutable object, in which `~n` refers to the object of row `n`.  The
first rows stand for the *owners*: the spec's instance and its components, which are not copied.
The next lists the *roots*, which are usually the fields.  With `self.a = self.b = [self]`:

    0  OWNER                the spec
    1  list (~2, ~2)        the fields `a` and `b`
    2  list (~0,)

`Numbering` makes a table, and `GraphBuilder` makes objects from one.  Neither knows the spec.
`GraphCopier` adds the owners, the names of the fields, and the checks.

The invariant is that a step behaves on a copy as it would on the original objects.  Where it would
not, `flatten` raises `Unfreezable`, as with "`self.a[0]` is a lock that is still held when the step
ends".  It makes the checks that need the live objects.  Those that need only the table are made
once for each distinct state, in `state_checks.py`.

The tests are in `tests/verdicts/test_object_graphs.py`.  For a new refusal, add a case to
`test_a_refusal_names_the_place`.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import suppress
from contextvars import Context
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Final

from modelcheck.engines.python.state_proxies import component_at
from modelcheck.engines.python.tier.graph.codec import GraphCodec
from modelcheck.engines.python.tier.graph.constants import Constants
from modelcheck.engines.python.tier.graph.natives import LOCKS
from modelcheck.engines.python.tier.graph.numbering import Numbering, SharedNamespace
from modelcheck.engines.python.tier.graph.places import Places
from modelcheck.engines.python.tier.graph.tables import GraphBuilder, Table
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.addresses import refuse_stored_address
from modelcheck.engines.python.tier.state.heap import Heap
from modelcheck.engines.python.tier.state.layouts import Layout, Slot
from modelcheck.engines.python.tier.watching.globals_snapshot import GlobalsSnapshot
from modelcheck.lang import Component, Spec
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject

REPLAY_INPUTS_HINT: Final = (
    "keep the object's inputs in a field, and build it from them in each step"
)


class GraphCopier:
    """Copies the graphs of one spec.

    There is a layout for each owner and a slot for each field.  `processes` has the indexes of the
    fields that hold the saved locals of processes.  The running instance is `heap.root`.

    What is not copied is kept elsewhere: `heap` has the immutable values that all states share, and
    `snapshot` has the objects that modules and classes hold.  `codec` recognises both kinds.
    """

    def __init__(
        self,
        heap: Heap,
        snapshot: GlobalsSnapshot,
        layouts: Sequence[Layout],
        slots: Sequence[Slot],
        processes: set[int],
    ) -> None:
        self._heap, self._snapshot = heap, snapshot
        self._slots, self._processes = slots, processes
        self._constants = Constants(heap, snapshot)
        self.codec = GraphCodec(heap, self._constants)
        self._paths = [layout.description.path for layout in layouts]
        self.owner_count = len(self._paths)
        """This is also the number of the row that lists the fields."""
        self._owner_names = [f"self.{path}".rstrip(".") for path in self._paths]
        self.field_names = [f"self.{slot.name}" for slot in slots]

    def owners(self, root: PyObject) -> list[PyObject]:
        """Return the spec's instance and its components, in the order of their rows."""
        return [component_at(root, path) for path in self._paths]

    def present_fields(self, instance: PyObject) -> tuple[list[PyObject], list[PyObject]]:
        """Return the owners and the fields in the middle of a run, when some may be missing."""
        owners = [instance] * self.owner_count
        with suppress(AttributeError):
            owners = self.owners(instance)
        return owners, [
            getattr(slot.owner(instance), "__dict__", {}).get(slot.attribute)
            for slot in self._slots
        ]

    def places(self, table: Table) -> Places:
        """Return the names of a state's objects, such as `self.a[0]`, and their values."""
        return Places(self._heap, table, self._owner_names, self.field_names)

    # Copying

    def flatten(
        self, owners: list[PyObject], roots: list[PyObject], names: Sequence[str]
    ) -> Numbering:
        """Return the numbering of `roots`, which have these names.  Raises: `Unfreezable`."""
        numbering = Numbering(self.codec, owners, roots)
        global_ids = self._snapshot.held
        if failures := numbering.failures + numbering.shared_namespaces(global_ids):
            number, error = failures[0]
            places = Places(self._heap, numbering.table, self._owner_names[: len(owners)], names)
            culprit = numbering.objects[number]
            self._refuse_saved_local(culprit, error, owners)
            refusal = self._refusal(culprit, error, places.names[number])
            if any(map(_is_suspended_code, numbering.objects)):
                raise errors.Unfreezable(refusal.args[0], errors.PATHS_HINT, True)
            raise refusal
        if self._heap.has_new_address:
            self._check_addresses(roots, names)
        return numbering

    def build(self, table: Table, owners: list[PyObject]) -> list[PyObject]:
        """Return the roots of a new copy of a table, whose sets iterate alike in every copy."""
        builder = GraphBuilder(self._heap, table, owners)
        roots = builder.build()
        # The spec's own loops sort a set, and break ties by this record.  It must not keep the
        # members alive if a weak reference or a `__del__` would notice.
        observes_deaths = self.codec.has_weak_references | self._heap.has_finalisers
        self.codec.member_order.record(table, builder.objects, keeps_alive=not observes_deaths)
        # Code that is not instrumented sees CPython's order, which `arrange` makes repeatable.
        for row, obj in zip(table, builder.objects, strict=True):
            if row.shape.base is set and self._snapshot.has_unanalysed_code:
                self._heap.set_layouts.arrange(obj)
        return roots

    def copy(self, obj: PyObject, name: str) -> PyObject:
        """Return a deep copy that shares only values and constants.  Raises: `Unfreezable`."""
        table = self.flatten(owners=[], roots=[obj], names=[name]).table
        (copy,) = self.build(table, owners=[])
        return copy

    def copy_default(self, default: PyObject, name: str) -> PyObject:
        """Like `copy`, for the default of a field, which is copied although its class holds it."""
        with self._constants.copying_default(default):
            return self.copy(default, name)

    # Refusals

    def _refuse_saved_local(
        self, culprit: PyObject, error: UnsupportedObject, owners: list[PyObject]
    ) -> None:
        """Raise `Unfreezable` with the name of a process's local, if one reaches `culprit`."""
        _, fields = self.present_fields(self._heap.root)
        for index in self._processes:
            for local, value in self._heap.frames.saved_values(fields[index]):
                reached_ids = Numbering(self.codec, owners, [value]).references
                if id(culprit) in reached_ids:
                    raise errors.refusal(error, local, is_local=True)

    def _refusal(
        self, culprit: PyObject, error: UnsupportedObject, place: str
    ) -> errors.Unfreezable:
        """Word the error for an object that cannot be stored, at a place such as `self.a[0]`."""
        if is_a(culprit, LOCKS):
            problem = f"`{place}` is a lock that is still held when the step ends"
            hint = "release it in the same step, or assign the attribute a stand-in with a flag"
            return errors.Unfreezable(problem, hint)
        if isinstance(error, SharedNamespace):
            problem = f"`{place}` shares its `__dict__`, which a copy would not"
            return errors.Unfreezable(problem, REPLAY_INPUTS_HINT)
        usual = errors.refusal(error, f"`{place}`")
        has_specific_cause = type(error) is not UnsupportedObject  # such as `MutatedKey`
        if place in self.field_names or has_specific_cause or is_a(culprit, (Spec, Component)):
            return usual
        # The usual hint is to store something else, but a library may have stored this object.
        problem = usual.args[0]
        hint = f"replace it from the spec with plain data or a stand-in; or {REPLAY_INPUTS_HINT}"
        return errors.Unfreezable(problem, hint)

    def _check_addresses(self, roots: list[PyObject], names: Sequence[str]) -> None:
        """Refuse a stored `id(obj)`, which is wrong in a copy.  Raises: `Unfreezable`."""
        # This walk is slow, so it waits until the heap meets another integer that looks like one.
        self._heap.has_new_address = False
        never_copied = self._heap.by_id
        refuse_stored_address(zip(roots, names, strict=True), never_copied)


def _is_suspended_code(obj: PyObject) -> bool:
    """Return whether an object is a coroutine, a generator, a context, a task or a future."""
    # Without asyncio, there is no future.
    future = getattr(sys.modules.get("asyncio"), "Future", Context)
    return is_a(obj, (CoroutineType, GeneratorType, AsyncGeneratorType, Context, future))
