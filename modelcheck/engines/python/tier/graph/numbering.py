"""Flatten an object graph into a table (`graph/tables.py`), by breadth-first numbering.

An object gets the next number when it is first met, so a table does not depend on addresses, and
equal tables have isomorphic graphs.  The members of a set have no order in which to meet them.
Sets are therefore visited last, when most members have numbers, and the others are sorted by what
they hold.  A tie can give one graph two tables, which duplicates a state, but never merges two.

Values and constants get no rows.  They are *nodes*, which all states share.  `codec.py` decides
which objects those are, and splits the others; this module decides only the order.

For example, after `self.a = self.b = [self]`, the spec is object 0 and the list of its fields is
object 1.  Visiting that list gives the inner list the number 2, and finds it numbered the second
time, so row 1 is `(~2, ~2)`.  Two separate lists would give `(~2, ~3)`, which is another state.

`graph/copier.py` makes a `Numbering` after each run, and its table serves as the identity of the
state.  A row must therefore have all that code could observe of its object.  The tests are in
`tests/verdicts/test_object_graphs.py`.
"""

from __future__ import annotations

import weakref
from collections import Counter, deque
from collections.abc import Container, Iterable, Sequence
from enum import IntEnum, auto
from itertools import chain
from types import MethodType
from typing import Final, NamedTuple

from modelcheck.engines.python.tier.graph.codec import GraphCodec
from modelcheck.engines.python.tier.graph.tables import (
    DICT,
    LIST,
    OWNER,
    Reference,
    Row,
    Table,
)
from modelcheck.lang import Map
from modelcheck.lang.order import Place
from modelcheck.tier_runtime import structure
from modelcheck.tier_runtime.structure import PyObject, Shape, UnsupportedObject, exact_shape

_METHOD: Final = exact_shape(MethodType, (), None)
_OUTLINE_DEPTH: Final = 4
"""How deeply the members of a set are compared.  The limit ends cycles, and can only add ties."""
_PLACEHOLDER: Final = OWNER
"""The row of a set until it is visited, and of an object that cannot be stored.

It must be `OWNER`, so that `shared_namespaces` skips the objects that have failed.
"""


class _Kind(IntEnum):
    """The first part of a result of `_outline`.  Results of one kind have comparable parts."""

    LEAF = auto()
    NEW = auto()
    NUMBERED = auto()
    UNSUPPORTED = auto()


class SharedNamespace(UnsupportedObject):
    """The `__dict__` of the argument is also held by something else."""


class Failure(NamedTuple):
    """An object that cannot be stored, and why."""

    number: int
    error: UnsupportedObject


class Numbering:
    """The table of the objects that `roots` reach without passing through `owners`.

    The owners, usually the spec and its components, are numbered but not looked into.  The
    constructor does the whole search, and does not raise for an unsupported object.  So a caller
    that stores `table` must first check `failures` and `shared_namespaces`.

    With `sorts_dicts`, graphs that differ only in the order of their dicts get the same table.
    """

    def __init__(
        self,
        codec: GraphCodec,
        owners: Sequence[PyObject],
        roots: list[PyObject],
        *,
        sorts_dicts: bool = False,
    ) -> None:
        self._codec, self._sorts_dicts = codec, sorts_dicts
        self.objects: list[PyObject] = [*owners, roots]
        """The objects by number.  Those without a row yet are the queue of the search."""
        self.references: dict[int, Reference] = {id(obj): ~n for n, obj in enumerate(self.objects)}
        """`~number` for each object, by its `id`, which `objects` keeps from being reused."""
        self.failures: list[Failure] = []
        """The objects that cannot be stored, by number.  If there are any, the table is partial."""
        self.with_zeros: set[int] = set()
        """The `id`s of the `Counter`s with a zero count, which the caller may want to delete."""
        self._sets: deque[tuple[int, Shape, list[PyObject]]] = deque()
        """The number, shape and children of each set whose members have yet to be visited."""
        self.table = self._search(len(owners))

    def _search(self, owner_count: int) -> Table:
        """Visit what lies outside sets, and then the members of one set after another."""
        rows = [OWNER] * owner_count
        self._visit_new_objects(rows)
        while self._sets:
            number, shape, children = self._sets.popleft()
            count = len(children) - len(shape.names)  # The attributes follow the members.
            children[:count] = sorted(children[:count], key=self.rank)
            rows[number] = self._row(shape, children)
            self._visit_new_objects(rows)
        if self._codec.has_weak_references and (by_age := self._weak_references_by_age()):
            # No row refers to this extra list.  It only records the order of the weak references.
            self.objects.append(by_age)
            self._visit_new_objects(rows)
        return tuple(rows)

    def _weak_references_by_age(self) -> list[PyObject]:
        """Return the graph's weak references, those to each object from the oldest to the newest.

        That decides the order of their callbacks.  A copy keeps it, as the last row is built first.
        """
        newest_first = chain.from_iterable(map(weakref.getweakrefs, self.objects))
        return [weak for weak in newest_first if id(weak) in self.references][::-1]

    def shared_namespaces(self, constants: Container[int]) -> list[Failure]:
        """Return a failure for each object whose `__dict__` has another holder.

        A copy gives each object a `__dict__` of its own, and would lose that sharing.
        """
        seen, failures = {*self.references}, list[Failure]()
        for number, obj in enumerate(self.objects):
            if type(obj).__dictoffset__ and self.table[number] is not OWNER:
                address = id(obj.__dict__)
                if address in seen or address in constants:
                    failures.append(Failure(number, SharedNamespace(obj)))
                seen.add(address)
        return failures

    def _visit_new_objects(self, rows: list[Row]) -> None:
        """Append a row for each numbered object that has none, which may number further objects.

        The first three cases inline `GraphCodec.decompose`, as does that of a dict in `_other_row`.
        `test_short_cuts_give_the_same_tables` checks that they agree with it.
        """
        objects, plain_classes, row = self.objects, self._codec.short_cuts.plain_classes, self._row
        while len(rows) < len(objects):
            obj = objects[len(rows)]
            cls = type(obj)
            if cls is list:
                rows.append(row(LIST, obj))
            elif cls is MethodType:
                rows.append(row(_METHOD, (obj.__func__, obj.__self__)))
            elif cls in plain_classes:
                rows.append(row(exact_shape(cls, (*obj.__dict__,), None), obj.__dict__.values()))
            else:
                try:
                    rows.append(self._other_row(len(rows), obj))
                except UnsupportedObject as error:
                    self.failures.append(Failure(len(rows), error))
                    rows.append(_PLACEHOLDER)

    def _other_row(self, number: int, obj: PyObject) -> Row:
        """Return the row of an object for which there is no short cut, or postpone a set."""
        children: list[PyObject]
        is_dict = type(obj) is dict
        shape, children = (DICT, [*obj, *obj.values()]) if is_dict else self._codec.decompose(obj)
        if shape.is_set:
            structure.check_keys(obj, shape.base)
            self._sets.append((number, shape, children))
            return _PLACEHOLDER
        if shape.base is Counter and 0 in dict.values(obj):
            self.with_zeros.add(id(obj))
        may_sort = shape.is_mapping and not shape.is_always_ordered
        # The order of a `Map`, the language's immutable mapping, is never part of a state.
        if may_sort and (self._sorts_dicts or shape.base is Map):
            # The children are the keys, their values, and any attributes.  Sort by the keys.
            half = (len(children) - len(shape.names)) // 2
            ranks = [*map(self.rank, children[:half])]
            order = sorted(range(half), key=ranks.__getitem__)
            children[: 2 * half] = [children[start + n] for start in (0, half) for n in order]
        row = self._row(shape, children)
        # As for a set, refuse a key whose hash has changed since it was inserted: a copy would hash
        # it afresh, and find an entry that the original does not.
        if row.is_hashed:
            structure.check_keys(obj, shape.base)
        return row

    def _row(self, shape: Shape, children: Iterable[PyObject]) -> Row:
        """Return the row with these children, and number those that are new."""
        codec, known, numbered = self._codec, self._codec.known_node, self.references.get
        parts: list[PyObject] = [shape]
        for child in children:
            address = id(child)
            # Try the two lookups before `new_node`, which has to examine the object.
            reference = known(address)
            if reference is None:
                reference = numbered(address)
                if reference is None:
                    reference = codec.new_node(child)
            if reference is None:
                reference = self.references[address] = ~len(self.objects)
                self.objects.append(child)
            parts.append(reference)
        key = tuple(parts)
        row = codec.rows.get(key)
        return codec.add_row(key) if row is None else row

    def rank(self, member: PyObject) -> Place:
        """Return the sort key of a member of a set, or of a key of a mapping.

        It depends on what has been numbered so far, so only keys taken at one time are comparable.
        `GraphInstances._by_place` also calls it after the search.

        Members without a number that have equal outlines are ordered by the postponed sets that
        also hold them, and then by their numbers in the table from which they were built.
        """
        outline = self._outline(member, _OUTLINE_DEPTH)
        if outline[0] != _Kind.NEW:
            return (outline,)
        other_sets = [number for number, _, others in self._sets if id(member) in map(id, others)]
        return outline, other_sets, self._codec.member_order.position(member)

    def _outline(self, obj: PyObject, depth: int) -> Place:
        """Describe an object down to `depth`, without using an address or numbering anything."""
        if (reference := self.references.get(id(obj))) is not None:
            return _Kind.NUMBERED, ~reference
        if (node := self._codec.node(obj)) is not None:
            return _Kind.LEAF, self._codec.node_rank(node)
        try:
            shape, children = self._codec.decompose(obj)
        except UnsupportedObject:
            return (_Kind.UNSUPPORTED,)
        # Tuples are often nested deeply, and cannot form a cycle by themselves.
        inner = depth if shape.cls is tuple else depth - 1
        parts = [self._outline(child, inner) for child in children] if depth else []
        return (
            _Kind.NEW,
            shape.cls.__qualname__,
            shape.names,
            sorted(parts) if shape.is_set else parts,
        )
