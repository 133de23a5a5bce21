"""Pure searches in the table of an object graph (`tables.py`).

They find what a copy would falsify, what a report could not show, and what is probably a mistake.
None touches a live object.  `start` is always the number of the row that lists the roots; the rows
before it are the owners.

Row `n` describes object `n`.  Among its `references`, `~m`, which is negative, stands for object
`m`, and a positive integer for a value or a constant that all states share.  Its `children` are the
numbers `m` alone.  The *roots* are the fields, and the *owners* the spec and its components.

For example, `self.grid = [[0]] * 2` has the roots in row 1, the outer list `(~3, ~3)` in row 2, and
the inner list in row 3.  It is no tree, and `repeated_object` returns `Repetition(2, 0, 1)`.

The tests are in `tests/verdicts/test_object_graphs.py`.
"""

from __future__ import annotations

from collections.abc import Container
from types import FunctionType
from typing import Final, NamedTuple

from modelcheck.engines.python.tier.graph.natives import WEAK_REFERENCES
from modelcheck.engines.python.tier.graph.tables import Reference, Table, object_numbers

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


def too_deep_root(table: Table, start: int, max_depth: int) -> int | None:
    """Return the position of a root that leads to an object deeper than `max_depth`.

    Depth is the length of the shortest path from any root, along which a report recurses.  A root
    itself has depth 1.  Return `None` if no object is too deep.
    """
    # Breadth first: `level` maps each object at the current distance to the position of its root.
    level = {root: table[start].references.index(~root) for root in table[start].children}
    seen = {*level}
    for _ in range(max_depth):
        level = {
            child: root
            for parent, root in level.items()
            for child in {*table[parent].children} - seen
        }
        seen.update(level)
    return min(level.values(), default=None)


def weakly_held(table: Table, start: int, values: Container[Reference]) -> int | None:
    """Return the number of a weak reference whose referent the roots do not keep alive, if any.

    `values` has the nodes of compound values, such as frozen dataclasses.  A weak reference to one
    is always returned: the heap keeps such a value forever, while in CPython it could die.
    """
    strong = {*range(start + 1)}  # the objects that ordinary references reach
    weak: dict[int, Reference] = {}  # the referent of each weak reference among them
    pending = [start]
    for number in pending:
        references = table[number].references
        if issubclass(table[number].shape.cls, WEAK_REFERENCES):
            # The first child is the referent.  The others, such as a callback, are held strongly.
            weak[number], references = references[0], references[1:]
        new = {*object_numbers(references)} - strong
        strong |= new
        pending += sorted(new)
    for number, referent in weak.items():
        if referent in values or (referent < 0 and ~referent not in strong):
            return number
    return None
