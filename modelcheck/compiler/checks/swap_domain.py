"""The abstract domain of `list_orders.py`: lists up to exchanges of items (Mazurkiewicz traces).

A list that is built from a set has no defined order, yet some of its items may keep theirs.  A
`Value` says which.  Everything here is immutable; `list_orders.py` walks the code.

Terms:

- A *path* leads to a part of a value.  `(0,)` is its first field, and `()` is the whole value.
- An *exchange* transposes two neighbouring items of a list.
- A *swap* is a set of paths.  It permits the exchange of two items that differ at all those paths.
  So the empty swap permits any exchange, and a list without swaps has a defined order.
- A *copy* is a part of a value that equals a part of the current element of an enclosing loop.
- A value *separates* a swap of a loop if it has a copy of one of the swap's paths.  It then differs
  between any two iterations that this swap may exchange.

Invariant: any two orders that a list may have are connected by exchanges that its swaps permit.  It
is safe to add a swap or a class, or to forget a copy.  The opposite can give a false `holds`.

For example, with the symmetric sort `Node`:

    out = [(sender, ACK)] + [(peer, HELLO) for peer in Node]
    for target, message in out:
        self.links[me, target].append(message)

    the loop over `Node`    the swap {()}, since two peers differ
    `(peer, HELLO)`         Copy(path=(0,), depth=0, source=())
    the comprehension       the swap {(0,)}, since its items differ where they have the peer
    `out`, and its loop     the same swap, since `[(sender, ACK)]` has none
    `target`                Copy(path=(), depth=0, source=(0,))
    `(me, target)`          Copy(path=(1,), depth=0, source=(0,)), which separates that swap

Tests: in `tests/differential/engines/test_generated_handlers.py`,
`test_a_nearly_symmetric_handler_is_not_compiled` lists near misses, to which a new rule adds one.
`test_a_symmetric_handler_is_newly_compiled` guards the precision.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final, NamedTuple, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import Node
from modelcheck.ir.type_relations import element_type, union_members
from modelcheck.ir.values import MapValue
from modelcheck.source.frozen import frozen

_Path: TypeAlias = tuple[Hashable, ...]
"""Each step is a field index, or an injective function, which also preserves differences.

For example, `-x` has a copy of `x` at the path `(Negate,)`.
"""
Swap: TypeAlias = frozenset[_Path]
ItemClass: TypeAlias = str | None
"""The name of a record class, or `ANY_CLASS`."""
ANY_CLASS: Final[ItemClass] = None

_WHOLE_VALUE: Final[_Path] = ()
_ANY_EXCHANGE: Final[Swap] = frozenset()
_ANY_ORDER: Final[frozenset[Swap]] = frozenset({_ANY_EXCHANGE})
_FIXED_ORDER: Final[frozenset[Swap]] = frozenset()
_MAX_PATH_LENGTH: Final = 6
"""Deeper copies are forgotten, so that every fixpoint is reached."""


class Copy(NamedTuple):
    """A value has, at `path`, the part `source` of the current element of the loop at `depth`."""

    path: _Path
    depth: int
    source: _Path


_Copies: TypeAlias = frozenset[Copy]
_NO_COPIES: Final[_Copies] = frozenset()
_UNKNOWN_ITEMS: Final[frozenset[_Copies]] = frozenset({_NO_COPIES})
_NO_ITEMS: Final[frozenset[_Copies]] = frozenset()


@frozen
class Value:
    """What is known of a value; by default nothing.  All but `copies` describe its items.

    The items of a tuple are those of its lists, and `None` has none.
    """

    copies: _Copies = _NO_COPIES
    """The copies that the value itself certainly has."""
    items: frozenset[_Copies] = _UNKNOWN_ITEMS
    """Each item has the copies of one of these alternatives."""
    classes: frozenset[ItemClass] = frozenset({ANY_CLASS})
    """The classes that an item may have.  `Loop.concatenate` makes them `swapped_classes`."""
    swaps: frozenset[Swap] = _ANY_ORDER
    swapped_classes: frozenset[ItemClass] = frozenset({ANY_CLASS})
    """The classes of the items that may take part in an exchange: see `Loop.may_be_reordered`."""

    def join(self, other: Value) -> Value:
        """Return what is known of a value that is either of the two."""
        return Value(
            copies=self.copies & other.copies,
            items=self.items | other.items,
            classes=self.classes | other.classes,
            swaps=self.swaps | other.swaps,
            swapped_classes=self.swapped_classes | other.swapped_classes,
        )

    def in_fixed_order(self) -> Value:
        """Return these facts for a list in which no items change places."""
        return replace(self, swaps=_FIXED_ORDER, swapped_classes=frozenset())

    def common_copies(self) -> _Copies:
        """Return the copies that every item has; none if there are no items."""
        in_some_item = _NO_COPIES.union(*self.items)
        return in_some_item.intersection(*self.items)

    def outside(self, depth: int) -> Value:
        """Forget the copies from the loops at `depth` and deeper."""

        def kept(copies: _Copies) -> _Copies:
            return frozenset(copy for copy in copies if copy.depth < depth)

        return replace(self, copies=kept(self.copies), items=frozenset(map(kept, self.items)))


UNKNOWN: Final = Value()
EMPTY_LIST: Final = Value(items=_NO_ITEMS, classes=frozenset()).in_fixed_order()
"""A value without items.  A join with it keeps the other's items, and drops its own `copies`."""
Locals: TypeAlias = Mapping[str, Value]
"""A missing local is unknown."""


@frozen(eq=False)
class Loop:
    """A `for` statement or clause, inside `depth` others, as seen from one place in its body."""

    node: st.For | ex.Generator
    depth: int
    iterable: Value
    swaps: frozenset[Swap]
    """Which of the iterations that get here may be exchanged."""
    swapped_classes: frozenset[ItemClass]
    """The classes of the exchanged elements that may get here."""

    @classmethod
    def over(cls, node: st.For | ex.Generator, iterable: Value, depth: int) -> Loop:
        """Return the loop as seen from the start of its body."""
        swaps = iterable.swaps
        if _ANY_EXCHANGE in swaps:  # To exchange equal elements changes nothing.
            swaps = frozenset(swaps_of_unequal(element_type(node.iterable.type)))
        return cls(node, depth, iterable.outside(depth), swaps, iterable.swapped_classes)

    @property
    def may_be_reordered(self) -> bool:
        """Whether an iteration that gets here may take part in an exchange.

        If only `Send` items are exchanged, that is false under `if isinstance(element, Timer)`.
        """
        return bool(self.swapped_classes)

    def is_element(self, value: Value) -> bool:
        """Return whether `value` is certainly the current element of this loop."""
        return Copy(path=_WHOLE_VALUE, depth=self.depth, source=_WHOLE_VALUE) in value.copies

    def filtered_by(self, key: _Copies) -> Loop:
        """Return the loop after a filter `key == k`, where `k` is the same in all iterations.

        At most one of two elements that `key` separates can pass, so that swap disappears.  This
        covers `sorted`, `min` and `max` with a key on which unequal elements cannot tie.
        """
        swaps = frozenset(swap for swap in self.swaps if not self.separating(key, swap))
        return replace(self, swaps=swaps)

    def bind(self, state: Locals) -> Locals:
        """Return the locals at the start of an iteration."""
        # The element is a copy of itself, as a whole and at each path that a swap names.
        paths = {_WHOLE_VALUE}.union(*self.swaps)
        copies = self.iterable.common_copies() | {Copy(path, self.depth, path) for path in paths}
        # A copy that a local got in an earlier iteration is not one of the current element.
        bound = {name: value.outside(self.depth) for name, value in state.items()}
        for index, name in enumerate(self.node.targets):
            bound[name] = Value(_field(copies, index) if self.node.unpack else copies)
        return bound

    def separating(self, copies: _Copies, swap: Swap) -> dict[_Path, _Path]:
        """Return the paths, and their sources, at which a value differs across `swap`."""
        return {
            path: source for path, depth, source in copies if depth == self.depth and source in swap
        }

    def key_position(self, key: _Copies) -> Hashable:
        """Return where a key has its separating copies, or `None` unless it separates all swaps.

        The result is only compared.  Two keys with one position hold the same parts of the element
        at the same paths.  Exchanged elements differ in one of those parts, so the keys differ too.

        `(me, target)` and `(target, me)` have different positions: each differs from itself in
        another iteration, but it may equal the other.
        """
        position: set[tuple[_Path, _Path]] = set()
        for swap in self.swaps:
            sources_by_path = self.separating(key, swap)
            if not sources_by_path:
                return None
            position.update(sources_by_path.items())
        return frozenset(position)

    def concatenate(self, block: Value) -> Value:
        """Return the list to which each iteration adds a `block`.

        To exchange two elements is to exchange each item of one block with each of the other.
        Those differ wherever all items hold a copy of a part in which the elements differ.

        With the block `[(p, 1), (p, 2)]`, four exchanges lead from `a1 a2 b1 b2` to `b1 b2 a1 a2`.
        Each is of an `a` and a `b`, so the swap {(0,)} permits them, and `a1` stays before `a2`.
        """
        # The blocks of a loop without swaps keep their places, so only their own swaps remain.
        if not self.swaps:
            return block
        copies = block.common_copies()
        # If the items have no copy that separates a swap, it becomes `_ANY_EXCHANGE`.
        swaps = {frozenset(self.separating(copies, swap)) for swap in self.swaps}
        return replace(block, swaps=block.swaps | swaps, swapped_classes=block.classes)


def copies_in(node: Node, operands: list[Value]) -> _Copies:
    """Return the copies that the value of `node` takes over from its operands.

    `operands` are in the order of the node's fields, so a `Lookup` has its table and then its key.
    """
    match node:
        case ex.MakeRecord() | ex.MakeTuple():
            return _NO_COPIES.union(*map(_nested, range(len(operands)), operands))
        case ex.Attribute(operand=record, name=name):
            # The members of a union may have the field at different indexes.
            indexes = {_field_index(member, name) for member in union_members(record.type)}
            return _field(operands[0].copies, indexes.pop()) if len(indexes) == 1 else _NO_COPIES
        case ex.Negate() | ex.Not():
            return _nested(type(node), operands[0])
        case ex.Lookup(ex.Literal(MapValue() as table)) if _is_injective(table):
            return _nested(table, operands[1])  # such as the values of an enum
        case _:
            return _NO_COPIES


def _is_injective(table: MapValue) -> bool:
    return len(set(dict(table.items).values())) == len(table)


def _nested(step: Hashable, part: Value) -> _Copies:
    """Return the copies of a value that has `part` at `step`."""
    kept = (copy for copy in part.copies if len(copy.path) < _MAX_PATH_LENGTH)
    return frozenset(copy._replace(path=(step, *copy.path)) for copy in kept)


def _field_index(type_: ty.Type, name: str) -> int | None:
    names = type_.field_names if isinstance(type_, ty.RecordType) else ()
    return names.index(name) if name in names else None


def _field(copies: _Copies, index: int | None) -> _Copies:
    """Return the copies of one field of a value that has `copies`: the inverse of `_nested`."""
    return frozenset(
        copy._replace(path=copy.path[1:]) for copy in copies if copy.path[:1] == (index,)
    )


def singleton(item: Expr, value: Value) -> Value:
    """Return the facts about `[item]`, given those about `item`."""
    classes = classes_of(union_members(item.type))
    return replace(EMPTY_LIST, items=frozenset({value.copies}), classes=classes)


def classes_of(types: Iterable[ty.Type]) -> frozenset[ItemClass]:
    """Return the classes that a value of one of these types may have."""
    return frozenset(
        type_.name if isinstance(type_, ty.RecordType) else ANY_CLASS for type_ in types
    )


def swaps_of_unequal(type_: ty.Type, path: _Path = _WHOLE_VALUE) -> Iterator[Swap]:
    """Yield a swap for each part in which two values of a type, at `path`, may differ."""
    if isinstance(type_, ty.RecordType):
        for index, (_, field_type) in enumerate(type_.fields):
            yield from swaps_of_unequal(field_type, (*path, index))
    else:
        yield frozenset({path})
