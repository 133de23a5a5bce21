"""Classify one object of a graph: give it a node, or split it into a shape and children.

`numbering.py` walks a graph, and asks `GraphCodec` about each object that it meets.  An object that
all states can share gets a *node* of the heap (`heap.py`): a leaf such as a number, a constant that
a module holds, or a deeply immutable value.  Any other needs a *row* (`tables.py`), and is copied
for each run.

The first of these kinds that fits decides:

    kind        examples                            its node stands for
    opaque      a logger, `sys.stdout`              the first object with its `opaque_key`
    leaf        1, "a", a class, a global function  any equal object
    constant    `NOBODY`, which a module holds      that very object
    value       `frozenset({1})`, `(1, NOBODY)`     any object with the same class and children
    other       `[1]`, `(1, [])`, a closure         (it has none)

So `node([1])` is `None`, and `decompose([1])` then gives the shape of a list and the child 1.

A *shape* (`tier_runtime/structure.py`) is an object's class and the names of its attributes.  To
*intern* a value is to keep one object for all that are equal to it.  To *pin* an object is to give
it a node that stands for that very object, whose contents are then no part of the state.

An object with a node never changes, or else `Constants` has it watched.  A shape with its children
has all that code can observe of an object, so that distinct states stay apart.  The tests named
`..._as_in_cpython` in `tests/verdicts/test_object_graphs.py` compare copies with the originals.

To support a class that is written in C, extend `natives.py`, and add a line to `HOLDINGS` in those
tests.  This module then needs no change.
"""

from __future__ import annotations

import weakref
from functools import partial
from itertools import chain
from logging import StreamHandler
from operator import attrgetter
from types import BuiltinMethodType, FunctionType, MethodType
from typing import Final

from modelcheck.engines.python.tier.graph.constants import Constants
from modelcheck.engines.python.tier.graph.natives import WEAK_REFERENCES, decompose_native
from modelcheck.engines.python.tier.graph.opaque import opaque_key
from modelcheck.engines.python.tier.graph.tables import Row, Table
from modelcheck.engines.python.tier.state.frames import CapturedLocal
from modelcheck.engines.python.tier.state.heap import EVERY_ORDER, NO_ORDER, Heap, Node
from modelcheck.lang import Component, Spec
from modelcheck.lang.order import Place
from modelcheck.tier_runtime import structure
from modelcheck.tier_runtime.structure import PyObject, Shape, UnsupportedObject, exact_shape

_FUNCTION_ATTRIBUTES: Final = ("__name__", "__qualname__", "__module__", "__doc__")
"""What `functools.wraps` assigns outside `__dict__`, and a copy of a closure must keep."""
_SOMETIMES_CONSTANT: Final = (FunctionType, BuiltinMethodType, StreamHandler)
"""The mutable classes of which only some instances need a row."""
_MAX_VALUE_DEPTH: Final = 32
"""A value that is nested more deeply gets rows.  It may be a frozen record that holds itself."""
_MAX_POSITIONS: Final = 4096
"""The number of remembered members of sets at which those of earlier copies are forgotten."""


class ShortCuts:
    """What the first instance of a class has shown about all its instances.

    These are memos, which only `GraphCodec` fills.  Each entry gives the answer that examining the
    object would give, so a table never depends on which objects were met before.
    `test_short_cuts_give_the_same_tables` compares the two ways.
    """

    def __init__(self) -> None:
        self.mutable_classes: set[type] = {list, dict, set, MethodType}
        """Their instances have no node, unless a module holds them."""
        self.plain_classes: set[type] = set()
        """Their instances are mutable, and their children are the values of their `__dict__`."""
        self.tuple_shapes: dict[type, Shape] = {}
        """The classes of tuples that have only items, but need rows as code may apply `is`."""


class MemberOrder:
    """Breaks ties between the members of a set that have equal contents, alike in each copy.

    A member's *position* is its row number in the table from which it was built.  The spec's loops
    over sets read the same dict, through `by_position` in `tier_runtime/control.py`.
    """

    def __init__(self, positions: dict[int, tuple[int, PyObject]]) -> None:
        self._positions = positions

    def record(self, table: Table, objects: list[PyObject], *, keeps_alive: bool) -> None:
        """Record the position of each member of a set among the `objects` built from a table.

        Without `keeps_alive`, a new object may inherit the `id` and the position of a dead one.
        That only reorders tied members, which never gives two distinct graphs the same table.
        """
        if len(self._positions) > _MAX_POSITIONS:
            self._positions.clear()
        for number in chain.from_iterable(map(attrgetter("members"), table)):
            member = objects[number]
            self._positions[id(member)] = number, member if keeps_alive else None

    def position(self, member: PyObject) -> int:
        """Return the recorded position; -1 for an object that has none."""
        number, _ = self._positions.get(id(member), (-1, None))
        return number


class GraphCodec:
    """What all graphs of a spec share: the interned rows, and what is known about classes."""

    def __init__(self, heap: Heap, constants: Constants) -> None:
        self._heap, self._constants = heap, constants
        self.rows: dict[tuple[PyObject, ...], Row] = {}
        """The one `Row` for each `(shape, *references)`, so that rows compare by identity."""
        self.known_node = heap.by_id.get
        """Returns the node of an interned or pinned object, given its `id`, and else `None`."""
        self._refuse_stray_component = heap.owner_node
        """Raises for a spec or component that is held as data, if it has actions or claims."""
        self.member_order = MemberOrder(heap.control.positions)
        self.short_cuts = ShortCuts()
        self._opaque_nodes: dict[object, Node] = {}
        """The node for each result of `opaque_key`."""
        self.has_weak_references = False
        """Whether `decompose` has ever met one.  Until then, callers need not look for them."""

    def add_row(self, key: tuple[PyObject, ...]) -> Row:
        """Create the row for a `(shape, *references)` that `rows` lacks."""
        row = self.rows[key] = Row(key[0], key[1:], self._heap.immutable)
        return row

    def node_rank(self, node: Node) -> Place:
        """Return the sort key of a node in the canonical order."""
        return self._heap.rank(node)

    def node(self, obj: PyObject, depth: int = 0) -> Node | None:
        """Return the node of an object, which is interned if need be; `None` if it needs a row.

        `depth` is the number of values around it that are being interned.
        """
        node = self.known_node(id(obj))
        return self.new_node(obj, depth) if node is None else node

    def new_node(self, obj: PyObject, depth: int = 0) -> Node | None:
        """Like `node`, for an object that `known_node` does not know."""
        cls = type(obj)
        # These three cases are short cuts, and agree with `_classify`.
        if cls in (str, int):
            return self._heap.freeze(obj, NO_ORDER)
        if cls in self.short_cuts.mutable_classes:
            return self._constants.node(obj)
        if cls in self.short_cuts.tuple_shapes and tuple.__len__(obj):  # `()` is always a value.
            return self._constants.node(obj)
        return self._classify(obj, depth)

    def _classify(self, obj: PyObject, depth: int) -> Node | None:
        """Try the kinds in the order of the module's table.  No node is 0."""
        self._constants.discover(type(obj))
        if key := opaque_key(obj):
            if key not in self._opaque_nodes:
                text, _ = key
                self._opaque_nodes[key] = self._heap.pin(obj, text)
            return self._opaque_nodes[key]
        if _is_leaf(obj):
            return self._heap.freeze(obj, NO_ORDER)  # It holds no dict whose order could matter.
        # `discover` may have just pinned the object, if its own class holds it.
        constant = self.known_node(id(obj)) or self._constants.node(obj)
        return constant or self._value_node(obj, depth)

    def _value_node(self, obj: PyObject, depth: int) -> Node | None:
        """Intern an object if it and all within it are immutable."""
        try:
            # An error is left to `Numbering`, which meets it again and can say where the object is.
            shape, children = self.decompose(obj)
        except UnsupportedObject:
            return None
        # A frozen object, such as a tuple, is no value if the spec may tell it from a copy by `is`.
        is_value = self._heap.is_value(shape, children)
        self._add_short_cuts(shape, is_value=is_value)
        if depth == _MAX_VALUE_DEPTH or not is_value:
            return None
        nodes: list[Node] = []
        for child in children:
            node = self.node(child, depth + 1)
            if node is None:
                return None
            nodes.append(node)
        return self._heap.intern(shape, nodes, EVERY_ORDER)  # Graphs keep the order of all dicts.

    def _add_short_cuts(self, shape: Shape, *, is_value: bool) -> None:
        """Record the class of a shape, if `_value_node` would refuse all its instances."""
        if not shape.is_frozen and shape.cls not in _SOMETIMES_CONSTANT:
            self.short_cuts.mutable_classes.add(shape.cls)
        has_only_items = shape.base is tuple and not shape.cls.__dictoffset__
        if has_only_items and not is_value:
            self.short_cuts.tuple_shapes[shape.cls] = shape

    def decompose(self, obj: PyObject) -> tuple[Shape, list[PyObject]]:
        """Return the shape and the children of an object.  Raises: `UnsupportedObject`.

        It also notes what it has met, in `has_weak_references`, the heap's `has_finalisers` and
        `short_cuts`.  These only grow, so it is harmless to decompose an object again.
        """
        cls = type(obj)
        if shape := self.short_cuts.tuple_shapes.get(cls):
            return shape, [*tuple.__iter__(obj)]
        if native := decompose_native(obj):  # A class that is written in C, such as `partial`.
            self.has_weak_references |= issubclass(cls, WEAK_REFERENCES)
            return native
        # A finaliser keeps its callback in a registry of its class, in which a copy has no entry.
        if cls is weakref.finalize:
            raise UnsupportedObject(obj)
        shape, children = self._heap.decompose(obj)  # Its items, and then its attributes.
        self._heap.has_finalisers |= shape.has_finaliser
        if issubclass(cls, (Spec, Component)):
            self._refuse_stray_component(obj)
        elif cls is FunctionType:
            # Each step of a process has new cells for its locals, so a stored closure over one
            # would miss later assignments.
            if obj.__code__ in self._heap.frames.capturing_code:
                raise CapturedLocal(obj)
            # The `detail` of a function's shape identifies its code.
            shape = exact_shape(cls, shape.names + _FUNCTION_ATTRIBUTES, shape.detail)
            children += map(partial(getattr, obj), _FUNCTION_ATTRIBUTES)
        elif structure.has_only_dict(cls) and not shape.is_frozen:
            self.short_cuts.plain_classes.add(cls)
            return exact_shape(cls, (*obj.__dict__,), None), [*obj.__dict__.values()]
        return shape, children


def _is_leaf(obj: PyObject) -> bool:
    """Return whether an object has no parts that a state has to store."""
    # The qualified name of a closure or a lambda contains `<`.  `leaf_key` tests the function's
    # name, which `wraps` may have replaced, so test that of its code.
    is_closure = type(obj) is FunctionType and "<" in obj.__code__.co_qualname
    return not is_closure and structure.leaf_key(obj) is not None
