"""Record which entries of a field a run reads and changes.

A cache that is keyed by whole fields seldom hits, since one dict holds the entries of every
process.  So on a miss `runs.py` runs the action between `ViewRecorder.start` and `stop`.  The
instrumented code then gets a *view* for `self.f` where that is consumed at once, as in `self.f[k]`.
A view adds a probe (`entries.py`) to `instances.reads` for what the run learns, and logs what it
changes.  The real container performs each operation, so a run behaves as it does without views.

For example, `self.f[0] = 1 - self.f[0]` on `{0: 0, 1: 7}` records the probe "the entry at 0", and
`changes` returns the edit "store 1 at 0".  On `{0: 0, 1: 8}` the probe has the same answer, so the
cache applies the edit and gets `{0: 1, 1: 8}` without running the action.

The invariant is that a run depends on nothing but its recorded reads; a missed read could give a
false `holds`.  So an operation that is not listed here reads the whole field, and so does any use
of `self.f` that is not instrumented.  To support another method, add it to the view of its class,
with a probe for all that decides its result or whether it raises: `discard` needs none, but
`remove` probes membership.  These rules avoid the known traps, as do those of `_View`, `_ListView`
and `ViewRecorder`:

- Insertion order may be observed, so edits apply in program order, under the order mask.
- Two orders of a set or dict may give different edits with one result.  So a run reads whole fields
  if its edits differ in reverse order, or if it may break a tie.  The run in reverse set order is
  never dropped, since the order may first matter in any state.
- An error may depend on an unread entry.  So deletion and assignment to a list item probe first,
  and an edit that leaves a bound runs the step.

A whole field is also read by a search or a `pop` of a list, a key with its own `__eq__`, and every
use in a claim.

A miss thaws every container that it touches, so specs that loop over a collection gain least.  An
action stops using views if its hit rate does not pay for them: the more often a run uses one, the
higher that rate must be.  Counts decide that, not time.

Rejected: views that thaw single entries would make a miss cheaper.  But they would have to
reproduce each container's behaviour, and merge back when the whole field is read.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from types import GeneratorType
from typing import Final, TypeAlias

from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.engines.python.tier.state.attributes import Template
from modelcheck.engines.python.tier.state.entries import Edit, Operation, Table, memoised
from modelcheck.engines.python.tier.state.heap import ABSENT, Node
from modelcheck.engines.python.tier.state.layouts import Slot
from modelcheck.tier_runtime.control import StepControl
from modelcheck.tier_runtime.structure import PyObject

Writes: TypeAlias = tuple[tuple[int, Node], ...]
"""The fields that a run replaces, each with its new node."""
Edits: TypeAlias = tuple[tuple[int, Table], ...]
"""The fields whose entries a run changes, each with a table from the old node to the new one."""


class _View:
    """A thawed container.  It stays bound to that container if the field is assigned.

    This class has what dicts and sets have in common, and the fallbacks that read the whole field.

    - If an operand assigns the field, the view stays bound to the old container, and the field is
      replaced.
    - A field may change its class, so every probe tests the class, and a view that is only edited
      probes just that.  Subclasses and `defaultdict`, whose reads may insert, get no view.
    """

    def __init__(
        self, instances: PythonTierInstances, owner: PyObject, slot: Slot, node: Node
    ) -> None:
        self._entries, self._reads = instances.entries, instances.reads
        self.owner, self.slot, self.node = owner, slot, node
        if instances.is_in_group(owner.modelcheck_state, slot.index):
            self.container: PyObject = instances.heap.root.modelcheck_thawer.thaw((slot.index,))
        else:
            self.container = instances.heap.thawers[node]()
        self._log: list[tuple[Operation, int]] = []
        """The edits so far.  Their values are known only at the end, as they may be mutated."""
        self._exposed: list[int] = []
        """The keys of the entries that the run has obtained, and so may mutate."""
        self._is_probed = False

    def close(self) -> None:
        """Record the class if no probe has: even a discarded edit would fail on another."""
        if not self._is_probed:
            self._probe(Operation.CLASS, 0)

    def _whole(self) -> PyObject:
        """Record a read of the whole field, and return the container."""
        self._reads.append(self.slot.index)
        return self.container

    def _probe(self, operation: Operation, key: int) -> None:
        table = self._entries.probes((type(self.container), operation, key))
        self._reads.append((self.slot.index, table))
        self._is_probed = True

    def _access(self, key: PyObject, probe: Operation | None, edit: Operation | None) -> PyObject:
        """Record an operation on a key of a dict or a set, and return the container."""
        node = self._entries.key_node(key)
        if node == ABSENT:
            return self._whole()
        if probe is not None:
            self._probe(probe, node)
        if probe is _ENTRY:
            self._exposed.append(node)
        if edit is not None:
            self._log.append((edit, node))
        return self.container

    def __getattr__(self, name: str) -> PyObject:
        return getattr(self._whole(), name)

    def __getitem__(self, key: PyObject, /) -> PyObject:
        return self._whole()[key]

    def __setitem__(self, key: PyObject, value: PyObject, /) -> None:
        self._whole()[key] = value

    def __delitem__(self, key: PyObject) -> None:
        del self._whole()[key]

    def __contains__(self, key: PyObject, /) -> bool:
        return key in self._access(key, _MEMBERSHIP, None)

    def __len__(self) -> int:
        if self._log:  # The length now depends on which of the edited keys were present.
            return len(self._whole())
        self._probe(Operation.LENGTH, 0)
        return len(self.container)

    def edits(self, _after: Node, /) -> Iterable[Edit]:
        """Return the edits that have turned the container into `after`."""
        return ((operation, key, ABSENT) for operation, key in self._log_by_key())

    def _log_by_key(self) -> list[tuple[Operation, int]]:
        """Return the log in canonical order, for a container in which different keys commute.

        The sort is stable, so the edits of one key stay in program order.
        """
        return sorted(self._log, key=lambda edit: self._entries.representatives(edit[1]))


class _SetView(_View):
    def add(self, key: PyObject) -> None:
        self._access(key, None, _STORE).add(key)

    def update(self, keys: PyObject) -> None:
        if type(keys) in _PLAIN_ITERABLES:
            for key in keys:
                self.add(key)
        else:
            self._whole().update(keys)

    def discard(self, key: PyObject) -> None:
        self._access(key, None, _DELETE).discard(key)

    def remove(self, key: PyObject) -> None:
        self._access(key, _MEMBERSHIP, _DELETE).remove(key)


class _DictView(_View):
    def __getitem__(self, key: PyObject) -> PyObject:
        return self._access(key, _ENTRY, None)[key]

    def __setitem__(self, key: PyObject, value: PyObject) -> None:
        self._access(key, None, _STORE)[key] = value

    def __delitem__(self, key: PyObject) -> None:
        del self._access(key, _MEMBERSHIP, _DELETE)[key]

    def get(self, key: PyObject, *default: PyObject) -> PyObject:
        return self._access(key, _ENTRY, None).get(key, *default)

    def pop(self, key: PyObject, *default: PyObject) -> PyObject:
        return self._access(key, _ENTRY, _DELETE).pop(key, *default)

    def edits(self, after: Node, /) -> Iterable[Edit]:
        entry = partial(self._entries.entry, dict)
        keeps_order = self.slot.mask & 1
        for operation, key in self._log if keeps_order else self._log_by_key():
            yield operation, key, entry(key, after) if operation is _STORE else ABSENT
        # An entry that was mutated in place, as by `self.f[k].append(x)`, counts as stored.
        for key in sorted({*self._exposed}):
            value = entry(key, after)
            if value not in (ABSENT, entry(key, self.node)) and (_STORE, key) not in self._log:
                yield _STORE, key, value


class _ListView(_View):
    """Its log has only stores; items beyond the old length have been appended.

    Two indexes may name one item.  So a negative index or a slice reads the whole field, and an
    index after `append` probes the length.
    """

    _appended = 0

    def _access_index(self, index: PyObject, probe: Operation) -> PyObject:
        """Record a probe of an item, and return the list."""
        if type(index) is not int or index < 0:  # Two indexes could name one item.
            return self._whole()
        if self._appended:  # The index could name an appended item.
            self._probe(Operation.LENGTH, 0)
        self._probe(probe, index)
        if index < len(self.container) - self._appended:
            self._exposed.append(index)
        return self.container

    def __getitem__(self, index: PyObject) -> PyObject:
        return self._access_index(index, _ENTRY)[index]

    def __setitem__(self, index: PyObject, value: PyObject) -> None:
        self._access_index(index, _MEMBERSHIP)[index] = value
        self._log.append((_STORE, index))

    def __contains__(self, item: PyObject) -> bool:
        return item in self._whole()

    def __len__(self) -> int:
        self._probe(Operation.LENGTH, 0)
        return len(self.container)

    def append(self, item: PyObject) -> None:
        self.container.append(item)
        self._appended += 1

    def edits(self, after: Node, /) -> Iterable[Edit]:
        item = partial(self._entries.entry, list)
        for index in sorted({*self._exposed}):
            if (_STORE, index) in self._log or item(index, after) != item(index, self.node):
                yield _STORE, index, item(index, after)
        for index in range(len(self.container) - self._appended, len(self.container)):
            yield Operation.APPEND, 0, item(index, after)


_ENTRY, _MEMBERSHIP = Operation.ENTRY, Operation.MEMBERSHIP
_STORE, _DELETE = Operation.STORE, Operation.DELETE
_PLAIN_ITERABLES: Final[tuple[type, ...]] = (GeneratorType, list, tuple, set, frozenset)
_VIEW_CLASSES: Final[dict[type, type[_View]]] = {set: _SetView, dict: _DictView, list: _ListView}


class ViewRecorder:
    """Gives views to one run at a time, and describes what that run has changed.

    These rules keep the record complete where objects are shared:

    - An entry may be stored in two places.  A run that leaves sharing reads whole fields, and edits
      the state's pattern of aliases.
    - A field may share an object in one state and not in another.  States with sharing have their
      own trees, and each read or write also tests the field's aliases (`state/suffixes.py`).
    - If a saved local refers to an object in a field, a step that touches the field tests that
      alias.  Claims and disabled runs test it only if they read the process.
    - The first guard of a process's action probes only the class of the frame.  So one entry covers
      all the locals and aliases of an instance that waits at another label.
    - A state is thawed in full, and not cached, if a shared object takes its dict order from
      another field, or if only sharing tells a set's members apart.
    """

    def __init__(self, instances: PythonTierInstances, control: StepControl) -> None:
        self._instances, self._control = instances, control
        self._instance: PyObject = None
        self._views: dict[tuple[int, str], _View] = {}
        self._in_place: dict[int, _View] = {}
        """The views whose container was still the field's at the end, by the field's index."""
        self._tables = memoised(self._table)
        self._template_tables = memoised(self._template_table)
        self.accesses = 0
        """How often a view has been asked for since `start`."""

    def start(self, instance: PyObject) -> None:
        """Switch views and lazy objects on.

        Requires: `instance` is lazy; `stop` follows, and after freezing `AttributeRecorder.stop`.
        """
        self._instances.attributes.start(instance)
        self._instance, self._control.view_of_field = instance, self._view
        self.accesses = 0

    def stop(self) -> None:
        """Switch views off, and make their containers ordinary attributes."""
        self._control.view_of_field = None
        self._in_place.clear()
        if not self._views:
            return
        for view in self._views.values():
            view.close()
            slot, attributes = view.slot, view.owner.__dict__
            attributes.pop(slot.viewed_attribute, None)
            # If the run has assigned the field, that value stays and the edits are irrelevant.
            is_kept = attributes.setdefault(slot.attribute, view.container) is view.container
            if is_kept and slot.owner(self._instance) is view.owner:
                self._in_place[slot.index] = view
        self._views.clear()

    def _view(self, owner: PyObject, name: str) -> PyObject:
        """Return a view of `owner.name`, or else that attribute itself."""
        instances = self._instances
        slot = instances.viewable_slots.get((type(owner), name))
        if slot is not None and slot.index not in instances.attributes.opened:
            self.accesses += 1
        # A field in `__dict__` has already been read as a whole, or assigned.
        if slot is None or name in owner.__dict__:
            return getattr(owner, name)
        view = self._views.get((id(owner), name))
        if view is None:
            node = owner.modelcheck_state[slot.index]
            # Aliases are positions, which only in the field of a process always mean the same keys.
            is_shared = instances.is_in_group(owner.modelcheck_state, slot.index)
            if is_shared and slot.index not in instances.processes:
                return getattr(owner, name)
            if instances.attributes.has_lazy_objects(node):
                return getattr(owner, name)
            # The value may be unfit for a view, or the owner may be a copy of a component.
            if instances.entries.keys(node) is None or slot.owner(self._instance) is not owner:
                return getattr(owner, name)
            instances.heap.root = self._instance
            view = _VIEW_CLASSES[instances.heap.parts[node][0].cls](instances, owner, slot, node)
            self._views[id(owner), name] = view
            owner.__dict__[slot.viewed_attribute] = view.container
        return view

    def changes(self, state: InternedState) -> tuple[Writes, Edits]:
        """Return what the last run has changed in `state`.  Requires: it has just been frozen."""
        views, reads = self._in_place, self._instances.reads
        templates = self._instances.attributes.templates
        writes: list[tuple[int, Node]] = []
        edits: list[tuple[int, Table]] = []
        for index, node in self._instances.writes:
            if index in reads:
                # The run is reused only where the field has this same value.
                if node != state[index]:
                    writes.append((index, node))
            elif index in templates:
                if (template := templates[index]) is not None:
                    edits.append((index, self._template_tables((index, template))))
            elif (view := views.get(index)) is None:
                # It was assigned without being read, so in another state it may be a change.
                writes.append((index, node))
            elif log := tuple(view.edits(node)):
                edits.append((index, self._tables((view.slot, type(view.container), log))))
        return tuple(writes), (*edits, *self._instances.suffix_edits)

    def _table(self, edits: tuple[Slot, type, tuple[Edit, ...]]) -> Table:
        """Return the table that applies a log of edits to a field, and checks its bounds."""
        slot, cls, log = edits
        edit = self._instances.entries.edit_function(cls, log, slot.mask)
        return memoised(edit if slot.hint is None else partial(self._checked, slot, edit))

    def _template_table(self, change: tuple[int, Template]) -> Table:
        """Return the table that applies a template to a field, and checks its bounds."""
        index, template = change
        slot, edit = (
            self._instances.slot(index),
            partial(self._instances.attributes.apply, template),
        )
        return memoised(edit if slot.hint is None else partial(self._checked, slot, edit))

    def _checked(self, slot: Slot, edit: Table, node: Node) -> Node:
        """Return a field after some edits.  Raises: `OutOfBounds`."""
        after = edit(node)
        if after not in slot.within_bounds:
            self._instances.check_bounds(slot, after)
        return after
