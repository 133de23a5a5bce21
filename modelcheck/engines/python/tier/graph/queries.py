"""Pure searches in the table of an object graph (`tables.py`).

They find shared objects, for the warning about an initial state and for the label of an option.
Neither touches a live object.  `start` is the number of the row that lists the roots; the rows
before it are the owners.

Row `n` describes object `n`.  Among its `references`, `~m`, which is negative, stands for object
`m`, and a positive integer for a value or a constant that all states share.  Its `children` are the
numbers `m` alone.  The *roots* are the fields, and the *owners* the spec and its components.

For example, `self.grid = [[0]] * 2` has the roots in row 1, the outer list `(~3, ~3)` in row 2, and
the inner list in row 3.  It is no tree, and `repeated_object` returns `Repetition(2, 0, 1)`.

The tests are in `tests/verdicts/test_object_graphs.py`.
"""

from __future__ import annotations

from types import FunctionType
from typing import Final, NamedTuple

from modelcheck.engines.python.tier.graph.tables import Table

_COLLECTIONS: Final = (list, tuple, dict)


class Repetition(NamedTuple):
    """The number of a collection, and two positions at which it holds the same object."""

    parent: int
    first: int
    second: int


def repeated_object(table: Table, start: int) -> Repetition | None:
    """Return the first collection that holds a mutable object twice, if there is one.

    The search passes only through lists, tuples and dicts.  It is applied to initial states, where
    a result gives a warning, or a rejection if a step has mutated a shared object.
    """
    pending, seen = [start], set[int]()
    for parent in pending:  # grows during iteration
        first_positions: dict[int, int] = {}
        for position, reference in enumerate(table[parent].references):
            child = ~reference
            if child < start:  # a value, a constant or an owner
                continue
            first = first_positions.setdefault(reference, position)
            is_repeated = first < position and parent != start  # Two fields may share it.
            if is_repeated and _is_mutable(table, child):
                return Repetition(parent, first, position)
            if child not in seen and issubclass(table[child].shape.cls, _COLLECTIONS):
                seen.add(child)
                pending.append(child)
    return None


def _is_mutable(table: Table, number: int) -> bool:
    """Return whether an object is mutable data, or a tuple that holds some."""
    shape = table[number].shape
    if shape.cls is tuple:
        return any(_is_mutable(table, child) for child in table[number].children)
    # Functions do not count as data, nor do the objects of `natives.py`, whose base is `None`.
    return not shape.is_frozen and shape.base not in (None, FunctionType)


def is_tree(table: Table) -> bool:
    """Return whether a table has neither sharing, nor an object that only a graph may hold.

    Those are the objects of `natives.py`, whose shapes have no base.
    """
    objects = [child for row in table for child in row.children]
    return len({*objects}) == len(objects) and all(row.shape.base for row in table)
