"""Refuse an object graph that could be flattened, but that cannot serve as a state.

`GraphInstances.frozen_fields` calls `StateChecker.check` once for each distinct table, before it
stores it.  The checks run in this order, and the first to fail gives the diagnostic:

1. The graph is small enough to copy for each run, and shallow enough to show in a report.
2. A copy can be built.  That calls the `__hash__` of each key, which is the user's code.
3. The state keeps the referent of each weak reference alive.  Otherwise a later step would depend
   on when the referent is collected.

Row `n` of a table (`tables.py`) describes object `n`.  Among its `references`, the negative number
`~m` stands for object `m`, and a positive one for a value that all states share.  Below, `start` is
the number of the row that lists the *roots*, which are the fields.  The rows before it stand for
the spec and its components.

The tests are in `tests/verdicts/test_object_graphs.py`.
"""

from __future__ import annotations

from collections.abc import Container
from typing import Final

from modelcheck.engines.python.tier.graph.copier import REPLAY_INPUTS_HINT, GraphCopier
from modelcheck.engines.python.tier.graph.natives import WEAK_REFERENCES
from modelcheck.engines.python.tier.graph.tables import Reference, Table, object_numbers
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.heap import Heap

MAX_OBJECTS: Final = 100_000
"""The most objects in one state.  Each run copies them all."""
MAX_DEPTH: Final = 100
"""The longest that the shortest path to an object may be.  Reports recurse along it."""


class StateChecker:
    """Checks the tables that `copier` has made from the fields of a spec."""

    def __init__(self, heap: Heap, copier: GraphCopier) -> None:
        self._heap, self._copier = heap, copier

    def check(self, table: Table) -> None:
        """Check the table of the running instance, `heap.root`.  Raises: `Unfreezable`."""
        self._check_limits(table)
        self._check_hashes(table)
        if self._copier.codec.has_weak_references:
            self._check_weak_references(table)

    def _check_limits(self, table: Table) -> None:
        """Check that a new table is neither too large nor too deep.  Raises: `Unfreezable`."""
        hint = "bound what the steps add with `require(...)`, or build a smaller object"
        if len(table) > MAX_OBJECTS:
            problem = f"the state has more than {MAX_OBJECTS:,} objects"
            raise errors.Unfreezable(problem, hint)
        if len(table) <= MAX_DEPTH:  # No path is longer than the table.
            return
        root = _too_deep_root(table, self._copier.owner_count, MAX_DEPTH)
        if root is not None:
            field = self._copier.field_names[root]
            problem = f"`{field}` is nested too deeply: over {MAX_DEPTH} levels"
            raise errors.Unfreezable(problem, hint)

    def _check_hashes(self, table: Table) -> None:
        """Build and discard a copy, to see that its keys can be hashed.  Raises: `Unfreezable`."""
        if any(row.is_hashed for row in table):
            try:
                self._copier.build(table, self._copier.owners(self._heap.root))
            except Exception:  # noqa: BLE001  # A `__hash__` is the user's code.
                problem = "the state has a key whose hash differs in a copy"
                raise errors.Unfreezable(problem, REPLAY_INPUTS_HINT) from None

    def _check_weak_references(self, table: Table) -> None:
        """Check that the state keeps every referent alive.  Raises: `Unfreezable`."""
        contents_of_values = self._heap.parts
        number = _weakly_held(table, self._copier.owner_count, contents_of_values)
        if number is not None:
            place = self._copier.places(table).names[number]
            problem = f"`{place}` is a weak reference to an object that may die at any time"
            hint = "keep that object in a field too; a frozen dataclass also needs `eq=False`"
            raise errors.Unfreezable(problem, hint)


def _too_deep_root(table: Table, start: int, max_depth: int) -> int | None:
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


def _weakly_held(table: Table, start: int, values: Container[Reference]) -> int | None:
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
