"""Name the objects of a graph by their shortest paths, and show the graph as trees in a trace.

A trace has a value for each field, but a graph may have shared objects and cycles.  So each mutable
object is written out once, at its *place*: the first path to it that a breadth-first search from
the roots finds.  Everywhere else, it appears as that path in angle brackets.

For example, after `self.a = self.b = [self]`, the place of the list is `self.a`.  A trace shows `a`
as `[<self>]`, and `b` as `<self.a>`.

The input is a table (`tables.py`), in which a positive reference is the node of a value, and `~n`
refers to object `n`.  The names are not only for display: `labels.py` uses them in the labels of
the objects that a step chooses.  So they must be the same for every copy of a state.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from types import CellType, FunctionType, MethodType
from typing import Final, TypeAlias

from modelcheck.engines.python.tier.graph.tables import Row
from modelcheck.engines.python.tier.state.heap import Heap, compound_value
from modelcheck.ir.values import Atom, Value, format_value, tracked

_Edge: TypeAlias = tuple[int, int]
"""The number of a parent object, and the position of a child among its references."""
_CODE: Final = (FunctionType, MethodType, CellType)
"""These are compared by what they hold, although they are not frozen."""


class Places:
    """The shortest path to each object of a table, given the names of the owners and the roots."""

    def __init__(
        self, heap: Heap, table: Sequence[Row], owners: Sequence[str], roots: Sequence[str]
    ) -> None:
        self._heap, self._table, self._roots = heap, table, roots
        self._identities: Sequence[int] = ()
        self._root_list = len(owners)
        """The number of the object that lists the roots."""
        self.names = dict(enumerate(owners))
        """The expression for each object, by its number."""
        self._parents: dict[int, _Edge] = {}
        """The parent and the position at which each object is to be shown."""
        pending = [self._root_list]
        for parent in pending:
            for position, reference in enumerate(table[parent].references):
                if reference < 0 and ~reference not in self.names:
                    self.names[~reference] = self.child_name(parent, position)
                    self._parents[~reference] = parent, position
                    pending.append(~reference)

    def child_name(self, parent: int, position: int) -> str:
        """Return the expression for a child of an object."""
        if parent == self._root_list:
            return self._roots[position]
        row, name = self._table[parent], self.names[parent]
        shape, count = row.shape, len(row.references) - len(row.shape.names)
        if position >= count:
            return f"{name}.{shape.names[position - count]}"
        entry = position - count // 2  # For a value of a mapping, this is the position of its key.
        if shape.is_mapping and entry >= 0 and row.references[entry] > 0:
            return f"{name}[{format_value(self._heap.value(row.references[entry]))}]"
        if shape.base in (list, tuple, deque):
            return f"{name}[{position}]"
        if shape.base is MethodType:
            return name + (".__func__", ".__self__")[position]
        if shape.base is FunctionType:
            # This is the order in which `structure.decompose` lists the children of a function.
            variables = ("__defaults__", "__kwdefaults__", *shape.detail.code.co_freevars)
            return f"{name}.<{variables[position]}>"
        return f"{name}.<{position}>"  # No expression reaches a member of a set, for example.

    def root_values(self, identities: Sequence[int] = ()) -> tuple[Value, ...]:
        """Return the roots for a trace: an object at its place, and `<place>` elsewhere.

        Given the `identities` of the objects by number, each mutable one is `Tracked`.
        """
        self._identities = identities
        return self._child_values(self._root_list, frozenset(), self._parents.copy())

    def _child_values(
        self, parent: int, enclosing: frozenset[int], unshown: dict[int, _Edge]
    ) -> tuple[Value, ...]:
        """Return the values of an object's children.  `enclosing` has the objects around them.

        Each object that is written out is removed from `unshown`, a copy of `_parents`.
        """
        values: list[Value] = []
        for position, reference in enumerate(self._table[parent].references):
            if reference > 0:
                values.append(self._heap.value(reference))
                continue
            number, shape = ~reference, self._table[~reference].shape
            # A tuple or a frozen record reads as a value, so it is written out everywhere.
            is_record = shape.is_frozen and number not in enclosing
            is_written_out = is_record or unshown.get(number) == (parent, position)
            if is_written_out:
                if not is_record:  # It is shown once, even if the record that holds it is not.
                    del unshown[number]
                children = self._child_values(number, enclosing | {number}, unshown)
                value = compound_value(shape, children)
            else:
                name = self.names[number]
                # The index of the atom is made from its name, so that it does not vary with the
                # numbering.
                value = Atom("reference", f"<{name}>", int.from_bytes(name.encode()))
            if self._identities and not shape.is_frozen and shape.base not in _CODE:
                value = tracked(self._identities[number], value, is_reference=not is_written_out)
            values.append(value)
        return tuple(values)
