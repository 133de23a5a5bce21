"""Label the arguments of actions and the options of `oneof`, when states are object graphs.

A transition records which object a step has chosen.  Each run has its own copy of the state, so it
records a *label*: a node of the heap, which is an integer with a value for traces.

    the option                      its label
    3, or a module's constant       the node that it has anyway
    ("ack", 3), or [1, 2]           the node of its contents, which form a tree
    an object on a cycle            a node that shows its place, such as `<self.nodes[0]>`

An option must get the same label in every copy of a state, or a trace would not replay.  So a label
is looked up only by classes, nodes, places and tables, none of which has an address of the copy.

A *table* is the hashable form of a graph, with a row for each mutable object.
`Numbering(codec, owners, roots)` makes one of all that the roots reach, without looking into the
*owners*, which are usually the spec and its components.  `Places` names and shows its objects.

Tests: `test_isomorphic_graphs_are_one_state` in `tests/verdicts/test_object_graphs.py`, and
`test_a_saved_trace_replays` in `tests/cli/test_object_graph_commands.py`.
"""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

from modelcheck.engines.python.tier.graph import queries
from modelcheck.engines.python.tier.graph.copier import GraphCopier
from modelcheck.engines.python.tier.graph.numbering import Numbering
from modelcheck.engines.python.tier.graph.places import Places
from modelcheck.engines.python.tier.graph.tables import Table
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.heap import NO_ORDER, Heap, Node
from modelcheck.ir.values import Value
from modelcheck.tier_runtime.structure import PyObject


class _NamedObjects(NamedTuple):
    """The objects of a state, and the expression for each."""

    objects: list[PyObject]
    names: list[str]


class OptionLabels:
    """The labels of one spec.  It reads `heap.root`, the running instance, and never sets it."""

    def __init__(self, heap: Heap, copier: GraphCopier) -> None:
        self._heap, self._copier, self._codec = heap, copier, copier.codec
        self._tuples: dict[tuple[object, ...], Node] = {}
        """The labels by `_tuple_contents`.  This memo saves flattening each message in each run."""
        self._places: dict[tuple[Value, Table], Node] = {}
        """The labels of options that are no trees, by how they are shown and what they hold."""

    def nodes(self, options: list[PyObject]) -> list[Node]:
        """Return the label of each option.  Raises: `Unfreezable`."""
        owners, fields = self._copier.present_fields(self._heap.root)
        nodes: list[Node] = []
        state: _NamedObjects | None = None  # It is costly, and seldom needed.
        for option in options:
            if (node := self._codec.node(option)) is not None:  # Immutable, or a constant.
                nodes.append(node)
            elif contents := self._tuple_contents(option):
                if contents not in self._tuples:
                    self._tuples[contents] = self._tree_label(option)
                nodes.append(self._tuples[contents])
            else:
                table = self._copier.flatten(owners, roots=[option], names=["choice"]).table
                if queries.is_tree(table):
                    nodes.append(self._tree_label(option))
                else:
                    state = state or self._named_objects(owners, fields)
                    nodes.append(self._place_label(option, table, state))
        return nodes

    def _tuple_contents(self, obj: PyObject) -> tuple[object, ...] | None:
        """Return a key for nested tuples of values that have nodes, and otherwise `None`."""
        cls, known = type(obj), self._codec.known_node
        if not issubclass(cls, tuple) or cls.__dictoffset__:  # Attributes would not be in the key.
            return None
        # `known` gives a node or `None`.  The heap numbers its nodes from 1, so each is true.
        items = [known(id(item)) or self._tuple_contents(item) for item in tuple.__iter__(obj)]
        return None if None in items else (cls, *items)

    def _tree_label(self, option: PyObject) -> Node:
        """Return the node of an option's contents.  `NO_ORDER` ignores the order of its dicts."""
        return errors.freeze_or_refuse(self._heap, option, NO_ORDER, "a choice")

    def _named_objects(self, owners: list[PyObject], fields: list[PyObject]) -> _NamedObjects:
        state = Numbering(self._codec, owners, fields)
        names = self._copier.places(state.table).names  # by the number of the object
        objects = [*map(state.objects.__getitem__, names)]
        return _NamedObjects(objects, names=[*names.values()])

    def _place_label(self, option: PyObject, table: Table, state: _NamedObjects) -> Node:
        """Return the label of an option whose flattened form, `table`, is no tree."""
        # This numbering stops at the state's objects, so they are shown by their names.
        outside_state = Numbering(self._codec, owners=state.objects, roots=[option]).table
        (value,) = Places(self._heap, outside_state, state.names, ["choice"]).root_values()
        if (value, table) not in self._places:
            self._places[value, table] = self._heap.add_label(value, partial(self._rebuild, table))
        return self._places[value, table]

    def _rebuild(self, table: Table) -> PyObject:
        """Return a new copy of an option, when the heap is asked for the object of its label.

        That may be in a later run, so references to the spec lead to the instance that runs then.
        """
        (option,) = self._copier.build(table, self._copier.owners(self._heap.root))
        return option
