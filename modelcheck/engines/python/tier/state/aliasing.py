"""Record which places of a state hold the same mutable object, and rebuild them that way.

The heap stores values, so it forgets that two places held one object.  When `instances.py` finds
after a step that some did, it keeps a *pattern* beside the nodes.  A *place* is a path of child
indexes from a field.  A pattern maps each later place of an object to its first place, or to a
module constant.

`find_pattern` walks the fields depth first, taking children in the order in which their node has
them, so that a place means the same in the object and in the node.  It does not descend into an
object that it meets again.  A target is therefore never an alias itself, and `SharedThawer` can
rebuild an alias by thawing its target.

For example, with the fields `a` and `b`, after `self.a = [[]]; self.b = self.a[0]` the pattern has
one alias, from the place (1,) to the target (0, 0).  To thaw `a`, the thawer builds the outer list
from its parts and remembers the object at (0, 0); thawing `b` returns that object.

The invariant is that a pattern depends only on the structure of the state, never on addresses, or
two runs of one step would give different states.  `suffixes.py` stores it in the state.

The heap *freezes* an object into a *node*, the number of its value, and *thaws* a node into a new
object.  Unless the node is a leaf, `heap.parts[node]` is its shape and its children: first the
items, or for a mapping all keys and then all values, and last the attributes in `shape.names`.
An *order mask* says which dicts within an object keep their order; the others are stored sorted.

The tests are in `tests/unit/engines/python/tier/audit/test_rejections.py` and
`tests/verdicts/test_saved_locals.py`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from types import MethodType
from typing import NamedTuple, TypeAlias

from modelcheck.engines.python.tier.state.entries import Entries
from modelcheck.engines.python.tier.state.heap import EVERY_ORDER, NO_ORDER, Heap, Node
from modelcheck.engines.python.tier.state.suffixes import (
    Alias,
    Path,
    Pattern,
    Suffix,
    has_tied_members,
)
from modelcheck.ir.values import format_value, written_name
from modelcheck.tier_runtime.structure import PyObject, compose

_Child: TypeAlias = tuple[int, PyObject, Node, int]
"""A field or a child of an object: its index, object, node and order mask."""
_Constants: TypeAlias = Mapping[int, tuple[PyObject, str]]
"""Each module constant and its name, by its `id`."""


class Plan(NamedTuple):
    """How to build and to walk the objects of one node, without `compose` and `decompose`."""

    cls: type[object] | None
    """The class of an instance, whose `__dict__` is the container; `None` for a bare container."""
    prototype: PyObject
    """The container with its immutable children, and `None` for the others.  Fill only a copy."""
    holes: list[tuple[int, PyObject, Node]]
    """The other children, each with its index in the node and its key in the container."""


Plans: TypeAlias = Callable[[Node], Plan | None]
"""`make_plan`, memoised.  A plan is only a short cut: each user also works without one.

`test_plans_change_no_transition` in `test_fast_paths.py` compares the two ways.
"""


def make_plan(heap: Heap, entries: Entries, node: Node) -> Plan | None:
    """Return the plan of a node, unless subscripts cannot reach all of its mutable children."""
    shape, children = heap.parts[node]
    items = [*map(heap.immutable.get, children)]  # with `None` for each hole
    cls = None
    start = 0  # The children before this index are the keys of a dict.
    keys: Sequence[PyObject]
    if shape.cls is list or shape.cls is deque:
        keys, prototype = range(len(items)), compose(shape, items)
    # The key of a hole must be the same object in every copy, so all keys must be immutable.
    elif shape.cls is dict and entries.keys(node) is not None:
        start = len(items) // 2
        keys, prototype = items[:start], compose(shape, items)
    elif heap.is_plain(shape) and not shape.has_only_slots:
        cls, keys, prototype = shape.cls, shape.names, dict(zip(shape.names, items, strict=True))
    else:
        return None
    slots = zip(range(start, len(items)), keys, children[start:], strict=True)
    holes = [(index, key, child) for index, key, child in slots if child not in heap.immutable]
    return Plan(cls, prototype, holes)


class AmbiguousOrder(Exception):
    """A dict is shared by two places, and only the second keeps its order.

    `PythonTierInstances._find_pattern` catches it.  It keeps the order in both places if the second
    is a saved local, and otherwise refuses the state.
    """

    def __init__(self, first_place: Path, later_place: Path) -> None:
        self.first_place, self.later_place = first_place, later_place


def find_pattern(
    heap: Heap,
    plans: Plans,
    fields: Sequence[_Child],
    constants: _Constants,
) -> Pattern:
    """Return the aliases among fields.

    Requires: the fields are in `SuffixTable.order`, which decides what is a first place, and no
    object has changed since it was frozen into its node.
    Raises: `AmbiguousOrder`.
    """
    finder = _AliasFinder(heap, plans, fields, constants)
    for index, obj, node, mask in fields:
        if node in heap.parts and node not in heap.immutable:
            finder.visit(obj, node, (index,), mask)
    return tuple(finder.aliases)


class _AliasFinder:
    """One depth-first walk.  It skips leaves and immutable nodes, which hold nothing mutable."""

    def __init__(
        self, heap: Heap, plans: Plans, fields: Sequence[_Child], constants: _Constants
    ) -> None:
        self._heap, self._plans, self._fields, self._constants = heap, plans, fields, constants
        self.aliases: list[Alias] = []
        self._first_visits: dict[int, tuple[Path, Node]] = {}  # of each mutable object, by `id`
        self._ranks: dict[int, int] = {}  # filled when the first tie is met

    def visit(self, obj: PyObject, node: Node, place: Path, mask: int) -> None:
        """Record an alias if the object is known, and otherwise visit its children."""
        heap = self._heap
        shape, stored = heap.parts[node]
        # A value such as a tuple gets no alias, as the spec cannot tell it from a shallow copy.
        # Its mutable children still may.
        if not (shape.is_frozen and heap.is_value(shape, stored)):
            if id(obj) in self._constants:
                self.aliases.append(Alias(place, id(obj), node in heap.with_identity))
                return
            target, first_node = self._first_visits.setdefault(id(obj), (place, node))
            if target != place:
                # One object has two nodes only if the places keep different orders of its dicts.
                # It is thawed from the first, so an order that this one needs might be lost.
                if mask != NO_ORDER and node != first_node:
                    raise AmbiguousOrder(target, place)
                self.aliases.append(Alias(place, target, node in heap.with_identity))
                return

        plan = self._plans(node)
        if plan is None:
            for index, child, child_node, child_mask in self._mutable_children(obj, node, mask):
                self.visit(child, child_node, (*place, index), child_mask)
        elif plan.holes:  # the same children, by their keys: `test_plans_change_no_transition`
            container = obj if plan.cls is None else obj.__dict__
            masks = heap.child_masks(shape, len(stored), mask)
            for index, key, child_node in plan.holes:
                if child_node in heap.parts:
                    self.visit(container[key], child_node, (*place, index), masks[index])

    def _mutable_children(self, obj: PyObject, node: Node, mask: int) -> list[_Child]:
        """Return the children that may hold a mutable object, in the order of the node.

        In `{"b": [], "a": []}`, the list of "a" has *position* 3 among the object's children.  If
        the node has sorted the keys, its *index* there is 2.  Only indexes leave this method.
        """
        heap = self._heap
        parts, immutable = heap.parts, heap.immutable
        shape, stored = parts[node]
        mutable_indexes = [
            index for index, child in enumerate(stored) if child not in immutable and child in parts
        ]
        if not mutable_indexes:
            return []
        _, children = heap.decompose(obj)
        masks = heap.child_masks(shape, len(children), mask)
        nodes: Sequence[Node] = stored
        positions: Sequence[int] = range(len(stored))
        if shape.is_set or shape.is_mapping:
            nodes = [*map(heap.freeze, children, masks)]
            positions = heap.child_order(shape, nodes, mask)
            if has_tied_members(shape, nodes):
                positions = self._break_ties(positions, children, nodes)
        found: list[_Child] = []
        for index in mutable_indexes:
            position = positions[index]
            found.append((index, children[position], nodes[position], masks[position]))
        return found

    def _break_ties(
        self, positions: Sequence[int], members: list[PyObject], nodes: Sequence[Node]
    ) -> list[int]:
        """Order a set's members with equal nodes by where else they occur, and not by address.

        See `test_equal_members_of_a_set_differ_in_who_refers_to_them`.
        """
        if not self._ranks:
            self._ranks = _ranks_outside_sets(self._heap, [obj for _, obj, _, _ in self._fields])

        def sort_key(position: int) -> tuple[PyObject, int]:
            elsewhere = self._ranks.get(id(members[position]), -1)  # first if it is only in sets
            return self._heap.rank(nodes[position]), elsewhere

        return sorted(positions, key=sort_key)


def _ranks_outside_sets(heap: Heap, roots: list[PyObject]) -> dict[int, int]:
    """Return a breadth-first number, by `id`, for each object that is held outside sets."""
    ranks: dict[int, int] = {}
    pending = [*roots]
    for obj in pending:
        if id(obj) not in ranks and heap.freeze(obj, EVERY_ORDER) in heap.parts:
            ranks[id(obj)] = len(ranks)
            shape, children = heap.decompose(obj)
            if not shape.is_set:
                pending += children
    return ranks


class SharedThawer:
    """Thaws the fields of one state so that they share objects as a pattern says.

    It remembers the objects that it hands out, so it serves one instance: each
    `PythonTierInstances.reset` makes a new thawer.
    """

    def __init__(
        self, heap: Heap, plans: Plans, nodes: Sequence[Node], suffix: Suffix, constants: _Constants
    ) -> None:
        self._heap, self._plans, self._nodes, self._constants = heap, plans, nodes, constants
        self._targets = suffix.targets
        """The target of each place that is an alias."""
        self._prefixes = suffix.prefixes
        """For each place above a shared object, the places of the children that lead to one."""
        self._objects: dict[Path, PyObject] = {}
        """The objects that have been built, by their first place."""

    def thaw(self, place: Path, node: Node | None = None) -> PyObject:
        """Return the object at a field or a place of the pattern; each call gives the same one.

        A caller that knows the node at `place` passes it, which saves looking it up.
        """
        target = self._targets.get(place, place)
        if isinstance(target, int):  # the `id` of a module constant
            constant, _ = self._constants[target]
            return constant
        if target not in self._objects:
            if node is None or target != place:
                node = node_at(self._heap, self._nodes, target)
            branches = self._prefixes.get(target)
            obj = self._build(node, branches) if branches else self._heap.thawers[node]()
            self._objects[target] = obj
        return self._objects[target]

    def _build(self, node: Node, branches: Mapping[int, Path]) -> PyObject:
        """Build an object whose children at the indexes in `branches` lead to shared objects."""
        thawers = self._heap.thawers
        if plan := self._plans(node):
            container = plan.prototype.copy()
            for index, key, child in plan.holes:
                place = branches.get(index)
                container[key] = self.thaw(place, child) if place else thawers[child]()
            if plan.cls is None:
                return container
            obj: PyObject = object.__new__(plan.cls)
            object.__setattr__(obj, "__dict__", container)
            return obj
        shape, children = self._heap.parts[node]
        parts = [
            self.thaw(branches[index], child) if index in branches else thawers[child]()
            for index, child in enumerate(children)
        ]
        if has_tied_members(shape, children):
            # Sort keys cannot order these members, so iterate in the order of their places.
            self._heap.control.note_positions(parts)
        return compose(shape, parts)


def node_at(heap: Heap, nodes: Sequence[Node], place: Path) -> Node:
    node = nodes[place[0]]
    for index in place[1:]:
        _, children = heap.parts[node]
        node = children[index]
    return node


def describe_place(heap: Heap, nodes: Sequence[Node], field: str, place: Path) -> str:
    """Return a place as an expression, such as `self.log[Node1]`."""
    text, node = f"self.{field}", nodes[place[0]]
    for index in place[1:]:
        shape, children = heap.parts[node]
        count = len(children) - len(shape.names)
        if index >= count:
            text += f".{written_name(shape.names[index - count])}"
        elif shape.is_mapping and index >= count // 2:
            text += f"[{format_value(heap.value(children[index - count // 2]))}]"
        elif shape.is_mapping or shape.is_set:
            text += "{...}"
        elif shape.base is MethodType:
            text += (".__func__", ".__self__")[index]
        else:
            text += f"[{index}]"
        node = children[index]
    return text
