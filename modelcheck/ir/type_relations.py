"""Relations and operations on IR types: parts, bounds, assignability, joins, order and overlap.

A union is compiled only if its members cannot compare equal (MC205, MC206).  That includes a union
that a body infers, as in `True if c else 1`.  CPython compares `NamedTuple`s as tuples, so
`Request(m) == Prepared(m)`, and a set keeps whichever was inserted first.  No engine may
distinguish what CPython does not.  Two messages with the same fields therefore need an enum tag, or
must be frozen dataclasses.

Rejected: a tagging base class is not plain Python, while `match` and type checkers already
understand `NamedTuple`.  Comparing by class in the other engines would make them silently disagree
with CPython.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import reduce
from itertools import combinations, product, starmap
from typing import TypeVar

from modelcheck.ir.bit_width import SATURATION_LIMIT, cardinality
from modelcheck.ir.types import (
    BOOL,
    INT,
    NEVER,
    NONE,
    STR,
    BagType,
    BoolType,
    EnumType,
    IntType,
    IterableType,
    ListKind,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    SortType,
    StrType,
    TupleType,
    Type,
    UnionType,
    is_dict_record,
    literal_type,
    tuple_type,
)
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value, frame_label, is_tuple
from modelcheck.source.frozen import memoised

_Kind = TypeVar("_Kind", bound=Type)

# --- Type accessors: union members, element types and unpacked item types.


def union_members(type_: Type) -> tuple[Type, ...]:
    """Return the members of a union; any other type is its own sole member."""
    return type_.options if isinstance(type_, UnionType) else (type_,)


def make_union(members: Iterable[Type]) -> Type:
    """Return the type with exactly these members, which must be distinct and not unions."""
    options = tuple(members)
    if len(options) > 1:
        return UnionType(options)
    return options[0] if options else NEVER


def dict_shapes(type_: Type) -> tuple[RecordType, ...]:
    """Return the members of a type if all are dicts with fixed keys, and otherwise none."""
    members = union_members(type_)
    records = tuple(member for member in members if isinstance(member, RecordType))
    return records if all(map(is_dict_record, members)) else ()


def frame_types(field: Type) -> list[RecordType]:
    """Return the frames that a field of this type can hold; none unless it is a process."""
    members = union_members(field.value if isinstance(field, MapType) else field)
    return [
        member
        for member in members
        if isinstance(member, RecordType) and frame_label(member.name) is not None
    ]


def string_types(type_: Type) -> tuple[StrType, ...]:
    """Return the string types within `type_`, in order."""
    return tuple(find_types(StrType, type_))


def find_types(kind: type[_Kind], type_: Type) -> list[_Kind]:
    """Return the `nested_types` of one class."""
    return [part for part in nested_types(type_) if isinstance(part, kind)]


def nested_types(type_: Type) -> tuple[Type, ...]:
    """Return `type_` and all the types within it, in pre-order."""
    match type_:
        case UnionType(parts) | TupleType(parts):
            pass
        case RecordType():
            return type_, *_types_in_fields(type_)
        case MapType(key, value):
            parts = (key, value)
        case IterableType(element) | ListType(element) | SetType(element) | BagType(element):
            parts = (element,)
        case _:
            return (type_,)
    return type_, *(inner for part in parts for inner in nested_types(part))


@memoised
def _types_in_fields(record: RecordType) -> tuple[Type, ...]:
    return tuple(inner for _, part in record.fields for inner in nested_types(part))


def try_element_type(type_: Type) -> Type | None:
    """Return the type that iteration yields, or `None` if the type is not iterable."""
    match type_:
        case IterableType(element) | ListType(element) | SetType(element) | BagType(element):
            return element
        case MapType(key):
            return key
        case _:
            return None


def element_type(type_: Type) -> Type:
    """Return the type that iteration yields, or `NEVER` if the type is not iterable."""
    return try_element_type(type_) or NEVER


def item_types(type_: Type) -> tuple[Type, ...] | None:
    """Return the item types of a tuple or record, or `None` if it cannot be unpacked."""
    match type_:
        case TupleType(items):
            return items
        case RecordType(fields=fields, by_class=False):
            return tuple(part for _, part in fields)
        case _:
            return None


def target_types(targets: tuple[str, ...], element: Type, *, unpack: bool) -> dict[str, Type]:
    """Return the types of loop targets that are bound to, or unpacked from, `element`."""
    items = item_types(element) if unpack else None
    if items is not None:
        return dict(zip(targets, items, strict=True))
    return dict.fromkeys(targets, NEVER if unpack else element)


def is_partial_type(type_: Type) -> bool:
    """Return whether the element type of an empty collection literal is still unknown."""
    match type_:
        case NeverType():
            return True
        case SetType(element) | ListType(element) | BagType(element):
            return is_partial_type(element)
        case MapType(key, value):
            return is_partial_type(key) or is_partial_type(value)
        case _:
            return False


# --- Erase, widen and narrow the bounds of types.


def erase_bounds(type_: Type) -> Type:
    """Return `type_` without bounds, as for a local: only state fields are bounded."""
    match type_:
        case IntType():
            return INT
        case StrType():
            return STR
        case SetType(element=element):
            return replace(type_, element=erase_bounds(element))
        case ListType(element=element):
            return replace(type_, element=erase_bounds(element), max_length=None)
        case BagType(element=element):
            return BagType(erase_bounds(element))
        case MapType(key=key, value=value):
            return replace(type_, key=erase_bounds(key), value=erase_bounds(value))
        case UnionType(options=options):
            members = tuple(dict.fromkeys(map(erase_bounds, options)))
            return make_union(members)
        case RecordType(name, fields) if is_tuple(name):  # named records keep their bounds
            erased = tuple_type(tuple(erase_bounds(part) for _, part in fields))
            return replace(erased, mutable=True) if type_.mutable else erased
        case _:
            return type_


def with_options(declared: Type, actual: Type) -> Type:
    """Return `declared`, with each plain list or dict of the class that it has in `actual`.

    An annotation has no `maxlen` or default factory, and may say `dict` of an `OrderedDict`.
    """
    match [declared, actual]:
        case UnionType(options), _:
            return UnionType(tuple(with_options(member, actual) for member in options))
        case _, UnionType(options):
            return reduce(with_options, options, declared)
        case MapType(frozen=False) as table, MapType() as given:
            if table.default is None and not table.is_ordered:
                table = replace(table, default=given.default, is_ordered=given.is_ordered)
            return replace(table, value=with_options(table.value, given.value))
        case ListType(kind=ListKind.LIST | ListKind.DEQUE) as items, ListType() as given:
            if given.kind is ListKind.DEQUE and items.maxlen is None:
                items = replace(items, kind=given.kind, maxlen=given.maxlen)
            return replace(items, element=with_options(items.element, given.element))
        case RecordType() as record, RecordType(name, others) if record.name == name:
            pairs = zip(record.fields, others, strict=True)
            fields = tuple((key, with_options(part, other)) for (key, part), (_, other) in pairs)
            return replace(record, fields=fields)
        case _:
            return declared


def widen(before: Type, after: Type) -> Type:
    """Return `after` without the bounds that differ from those of `before`."""
    if before == after:
        return after
    match before, after:
        case IntType(), IntType():
            low = after.low if before.low == after.low else None
            return IntType(low, after.high if before.high == after.high else None)
        case SetType(), SetType():
            return SetType(widen(before.element, after.element), frozen=after.frozen)
        case ListType(), ListType():
            max_length = after.max_length if before.max_length == after.max_length else None
            element = widen(before.element, after.element)
            return replace(after, element=element, max_length=max_length)
        case MapType(), MapType():
            key = widen(before.key, after.key)
            return MapType(key, widen(before.value, after.value), frozen=after.frozen)
        case BagType(), BagType():
            max_count = after.max_count if before.max_count == after.max_count else None
            return BagType(widen(before.element, after.element), max_count)
        case RecordType(), RecordType() if before.name == after.name:
            pairs = zip(before.fields, after.fields, strict=True)
            return replace(after, fields=tuple((name, widen(a, b)) for (name, a), (_, b) in pairs))
        case UnionType(), UnionType() if len(before.options) == len(after.options):
            return UnionType(tuple(map(widen, before.options, after.options)))
        case _:
            return after


def narrow_union(declared: Type, target: Type) -> Type:
    """Return the members of `declared` that match the unbounded type `target`."""
    matching = [
        member
        for member in union_members(declared)
        if any(same_erased_type(member, wanted) for wanted in union_members(target))
    ]
    if isinstance(target, IntType) and len(matching) > 1:
        return target
    return make_union(matching) if matching else target


def same_erased_type(left: Type, right: Type) -> bool:
    """Return whether two union members differ at most in their bounds."""
    if isinstance(left, RecordType) and isinstance(right, RecordType):
        return left.name == right.name
    return left == right or (
        type(left) is type(right)
        and isinstance(left, IntType | StrType | SetType | MapType | ListType | BagType)
    )


def max_size(type_: Type) -> int | None:
    """Return the maximum number of elements in a value of the type; `None` if unbounded."""
    match type_:
        case ListType(max_length=max_length):
            return max_length
        case SetType(element=element) | MapType(key=element):
            count = cardinality(element)
            return None if count >= SATURATION_LIMIT else count
        case BagType(element=element, max_count=count):
            distinct = max_size(SetType(element))
            return None if distinct is None or count is None else distinct * count
        case _:
            return None


def max_bound(left: int | None, right: int | None) -> int | None:
    """Return the larger of two bounds; `None` means unbounded."""
    return None if left is None or right is None else max(left, right)


def add_bounds(left: int | None, right: int | None) -> int | None:
    """Return the sum of two bounds; `None` means unbounded."""
    return None if left is None or right is None else left + right


# --- Assignability and comparability of types.


def is_assignable(source: Type, target: Type) -> bool:
    """Return whether a value of type `source` may be used where `target` is expected.

    Bounds are ignored: an out-of-bounds value is an evaluation error at run time.
    """
    if source is target:
        return True
    if type(source) is RecordType and type(target) is RecordType and source.name != target.name:
        return False  # the common case in a wide union
    # NOTE(pairs-in-lists): when matching a tuple, pyright narrows the remaining pairs of classes
    # after each `case`, which can take seconds; with a list it does not.
    match [source, target]:
        case NeverType(), _:
            return True
        case UnionType(options), _:
            return all(is_assignable(member, target) for member in options)
        case _, UnionType(options):
            return any(is_assignable(source, member) for member in options)
        case (IntType(), IntType()) | (StrType(), StrType()):
            return True
        case SetType(element, frozen), SetType(wanted, wants_frozen):
            return frozen == wants_frozen and is_assignable(element, wanted)
        case MapType() as given, MapType() as wanted:
            return (
                given.frozen == wanted.frozen
                and given.default == wanted.default
                and given.is_ordered == wanted.is_ordered
                and is_assignable(given.key, wanted.key)
                and is_assignable(given.value, wanted.value)
            )
        case ListType() as given, ListType() as wanted:
            is_same_class = given.kind is wanted.kind and given.maxlen == wanted.maxlen
            return is_same_class and is_assignable(given.element, wanted.element)
        case (BagType(element), BagType(wanted)) | (IterableType(element), IterableType(wanted)):
            return is_assignable(element, wanted)
        case TupleType(items), TupleType(others):
            return len(items) == len(others) and all(map(is_assignable, items, others))
        case RecordType(name, fields), RecordType(other, others) if name == other:
            return all(is_assignable(a, b) for (_, a), (_, b) in zip(fields, others, strict=True))
        case _:
            return source == target


def is_comparable(left: Type, right: Type) -> bool:
    """Return whether `left == right` can be true for some values."""
    if isinstance(left, UnionType) or isinstance(right, UnionType):
        pairs = ((a, b) for a in union_members(left) for b in union_members(right))
        return any(is_comparable(a, b) for a, b in pairs)
    if isinstance(left, SetType) and isinstance(right, SetType):
        return is_comparable(left.element, right.element)
    if isinstance(left, ListType) and isinstance(right, ListType) and left.maxlen != right.maxlen:
        return is_comparable(replace(left, maxlen=right.maxlen), right)
    if isinstance(left, MapType) and isinstance(right, MapType):
        same_kind = left.frozen == right.frozen
        return (
            same_kind
            and is_comparable(left.key, right.key)
            and is_comparable(left.value, right.value)
        )
    return is_assignable(left, right) or is_assignable(right, left) or NEVER in {left, right}


def is_consistent(left: Type, right: Type) -> bool:
    """Return whether some value could have both types, ignoring bounds."""
    match [left, right]:
        case (NeverType(), _) | (_, NeverType()):
            return True
        case UnionType(options), _:
            return any(is_consistent(member, right) for member in options)
        case _, UnionType(options):
            return any(is_consistent(left, member) for member in options)
        case (EnumType(left_arg), EnumType(right_arg)) | (SortType(left_arg), SortType(right_arg)):
            return left_arg == right_arg
        case RecordType(name, fields), RecordType(other_name, others):
            pairs = zip(fields, others, strict=False)
            return name == other_name and all(is_consistent(a, b) for (_, a), (_, b) in pairs)
        case (
            (SetType(left_arg), SetType(right_arg))
            | (ListType(left_arg), ListType(right_arg))
            | (BagType(left_arg), BagType(right_arg))
            | (IterableType(left_arg), IterableType(right_arg))
        ):
            return is_consistent(left_arg, right_arg)
        case MapType(left_key, left_arg), MapType(right_key, right_arg):
            return is_consistent(left_key, right_key) and is_consistent(left_arg, right_arg)
        case TupleType(left_arg), TupleType(right_arg):
            return len(left_arg) == len(right_arg) and all(map(is_consistent, left_arg, right_arg))
        case _:
            return type(left) is type(right)


# --- Joins (least upper bounds) of types, with three treatments of integer bounds.
#
#                      0..3 and 2..5   list[0..3] and list[2..5]
# `interval_join`      0..5            list[0..5]
# `assignable_join`    0..5            list[2..5]
# `unbounded_join`     int             list[int]


def interval_join(left: Type, right: Type) -> Type:
    """Return the least type that contains both, with the hull of their bounds."""
    match left, right:
        case (NeverType(), other) | (other, NeverType()):
            return other
        case IntType(), IntType():
            low = None if left.low is None or right.low is None else min(left.low, right.low)
            high = None if left.high is None or right.high is None else max(left.high, right.high)
            return IntType(low, high)
        case StrType(), StrType():
            return _join_strings(left, right)
        case SetType(), SetType():
            return SetType(interval_join(left.element, right.element), frozen=left.frozen)
        case ListType(), ListType():
            bound = max_bound(left.max_length, right.max_length)
            kind = ListKind.TUPLE if left.kind is right.kind is ListKind.TUPLE else ListKind.LIST
            return ListType(interval_join(left.element, right.element), bound, kind=kind)
        case MapType(), MapType():
            return MapType(
                interval_join(left.key, right.key),
                interval_join(left.value, right.value),
                frozen=left.frozen,
            )
        case BagType(), BagType():
            max_count = max_bound(left.max_count, right.max_count)
            return BagType(interval_join(left.element, right.element), max_count)
        case RecordType(), RecordType() if left.name == right.name:
            pairs = zip(left.fields, right.fields, strict=True)
            return replace(
                left, fields=tuple((name, interval_join(a, b)) for (name, a), (_, b) in pairs)
            )
        case TupleType(), TupleType():
            return TupleType(tuple(map(interval_join, left.items, right.items)))
        case IterableType(), IterableType():
            is_ordered = left.ordered and right.ordered
            return IterableType(interval_join(left.element, right.element), ordered=is_ordered)
        case _:
            return left if left == right else _join_as_union(left, right)


def _join_strings(left: StrType, right: StrType) -> StrType:
    if STR in {left, right}:
        return STR
    members = tuple(sorted({*left.members, *right.members}))
    return StrType(members=members, is_literal=left.is_literal and right.is_literal)


def _join_as_union(left: Type, right: Type) -> Type:
    members: list[Type] = []
    for member in (*union_members(left), *union_members(right)):
        for index, other in enumerate(members):
            if same_erased_type(member, other):
                members[index] = interval_join(member, other)
                break
        else:
            members.append(member)
    return make_union(members)


def assignable_join(left: Type, right: Type) -> Type:
    """Return a type that both are assignable to, preferably one of the two.

    Bounds are joined for top-level integers but not inside containers.  Strings are always joined.
    """
    if isinstance(left, IntType) and isinstance(right, IntType):
        return interval_join(left, right)
    if string_types(left) != string_types(right) and (
        is_assignable(left, right) or is_assignable(right, left)
    ):
        return interval_join(left, right)
    if is_assignable(left, right):
        return right
    if is_assignable(right, left):
        return left
    members = _merge_tuples(dict.fromkeys((*union_members(left), *union_members(right))))
    return make_union(members)


def _merge_tuples(members: Iterable[Type]) -> tuple[Type, ...]:
    """Join the tuples of one length item by item, since a union identifies records by name."""
    merged: dict[Type | str, Type] = {}
    for member in members:
        if isinstance(member, RecordType) and is_tuple(member.name):
            known, items = item_types(merged.get(member.name, member)), item_types(member)
            joined = tuple_type(tuple(map(assignable_join, known or (), items or ())))
            merged[member.name] = replace(joined, mutable=True) if member.mutable else joined
        else:
            merged[member] = member
    return tuple(merged.values())


def unbounded_join(first: Type, second: Type) -> Type:
    """Return a type that contains both, dropping bounds that differ."""
    if first == second:
        return first
    match first, second:
        case (NeverType(), other) | (other, NeverType()):
            return other
        case IntType(), IntType():
            return INT
        case _ if string_types(first) and string_types(second):
            return interval_join(first, second)
        case SetType(left), SetType(right):
            return SetType(unbounded_join(left, right), first.frozen)
        case ListType(left), ListType(right):
            return ListType(unbounded_join(left, right))
        case BagType(left), BagType(right):
            return BagType(unbounded_join(left, right))
        case MapType(), MapType():
            key = unbounded_join(first.key, second.key)
            return MapType(key, unbounded_join(first.value, second.value), first.frozen)
        case _:
            options = tuple(dict.fromkeys((*union_members(first), *union_members(second))))
            return make_union(options)


def make_optional(type_: Type | None) -> Type:
    """Return `type_ | None`."""
    return NONE if type_ is None else unbounded_join(type_, NONE)


# --- Decide whether a type is orderable and whether it has a defined iteration order.


def unorderable_component(type_: Type) -> Type | None:
    """Return the component that prevents a total order on the type, or `None`.

    Sets and unions are not totally ordered, although `<` may be defined on them.
    """
    match type_:
        case IntType() | BoolType() | NeverType():
            return None
        case SortType(symmetric=symmetric):
            return type_ if symmetric else None
        case EnumType() if type_.is_ordered:
            return None
        case RecordType(ordered=False):
            return type_
        case RecordType(fields=fields):
            return next(filter(None, (unorderable_component(part) for _, part in fields)), None)
        case ListType(element):
            return unorderable_component(element)
        case _:
            return type_


def has_iteration_order(type_: Type) -> bool:
    """Return whether values of the type have a defined iteration order.

    This looks only at the type; `modelcheck.ir.iteration_order` also looks at the expression.
    """
    return isinstance(type_, ListType | IterableType) and type_.ordered


# --- Decide whether two types overlap under CPython equality.
#
# NOTE(records-are-tuples): `NamedTuple`s compare as tuples, regardless of their class.  In a set of
# `Request | Reply`, records of different classes could be equal, so the members of a union must be
# disjoint.


def may_compare_equal(left: Type, right: Type) -> bool:
    """Return whether some value of `left` equals some value of `right` in CPython."""
    match [left, right]:
        case (UnionType(options), other) | (other, UnionType(options)):
            return any(may_compare_equal(option, other) for option in options)
        case RecordType() as left_record, RecordType() as other if (
            left_record.by_class or other.by_class
        ):
            return left_record.name == other.name
        case RecordType(fields=left_fields), RecordType(fields=right_fields):
            return len(left_fields) == len(right_fields) and all(
                may_compare_equal(a, b)
                for (_, a), (_, b) in zip(left_fields, right_fields, strict=True)
            )
        case (RecordType() as record, ListType() as items) | (
            ListType() as items,
            RecordType() as record,
        ):
            return items.kind is ListKind.TUPLE and not record.by_class
        case (RecordType() as record, MapType() | BagType()) | (
            MapType() | BagType(),
            RecordType() as record,
        ):
            return is_dict_record(record)
        case (IntType() as number, BoolType()) | (BoolType(), IntType() as number):
            return _range_contains(number, 0) or _range_contains(number, 1)
        case IntType(low, high), IntType(other_low, other_high):
            return not (_is_known_less(high, other_low) or _is_known_less(other_high, low))
        case (SetType(), SetType()) | (MapType(), MapType()) | (ListType(), ListType()):
            return True  # the empty collections are equal
        case StrType() | ListType(kind=ListKind.STR), StrType() | ListType(kind=ListKind.STR):
            return True
        case (EnumType(values=(value, *_)), other) | (other, EnumType(values=(value, *_))):
            return may_compare_equal(other, STR if isinstance(value, str) else INT)
        case _:
            return left == right


def _range_contains(type_: IntType, number: int) -> bool:
    return not (_is_known_less(number, type_.low) or _is_known_less(type_.high, number))


def _is_known_less(high: int | None, low: int | None) -> bool:
    return high is not None and low is not None and high < low


def overlapping_members(type_: Type) -> tuple[Type, Type] | None:
    """Return two overlapping members of a union within `type_`, or `None`.

    Two integer or string types do not count: a value in both is the same value.
    """
    match type_:
        case UnionType(options):
            pairs = combinations(may_overlap(options), 2)
            return next((pair for pair in pairs if _is_ambiguous_pair(*pair)), None)
        case SetType(element) | ListType(element) | BagType(element) | IterableType(element):
            return overlapping_members(element)
        case MapType(key, value):
            return overlapping_members(key) or overlapping_members(value)
        case RecordType(name, fields) if is_tuple(name):
            return next(filter(None, (overlapping_members(part) for _, part in fields)), None)
        case _:
            return None


def is_unassigned(type_: Type) -> bool:
    """Return whether `type_` is that of the placeholder in an unassigned local of a process."""
    return isinstance(type_, RecordType) and type_.name.startswith("_Unassigned")


def may_overlap(members: tuple[Type, ...]) -> tuple[Type, ...]:
    """Return the members to test in pairs: none if they are distinct dataclasses, as frames are."""
    names = {x.name for x in members if isinstance(x, RecordType) and x.by_class}
    return () if len(names) == len(members) else members


def _is_ambiguous_pair(left: Type, right: Type) -> bool:
    both = type(left) is type(right) and isinstance(left, IntType | StrType)
    return not both and is_overlapping(left, right)


def is_overlapping(left: Type, right: Type) -> bool:
    """Return whether the types share equal values or instances, and so cannot form a union."""
    match [left, right]:
        case (IntType(), BoolType()) | (BoolType(), IntType()):
            return True  # `isinstance(True, int)`, regardless of bounds
        case _:
            return may_compare_equal(left, right)


def overlapping_operands(left: Type, right: Type) -> tuple[Type, Type] | None:
    """Return two distinct types, one from each side, whose values can be equal, or `None`.

    In CPython, values of unrelated types can be equal: `S(1) == T(1)` and `1 == True`.
    """
    pairs = product(union_members(left), union_members(right))
    return next(filter(None, starmap(_find_overlapping_pair, pairs)), None)


def _find_overlapping_pair(left: Type, right: Type) -> tuple[Type, Type] | None:
    match [left, right]:
        case ListType(kind=kind), ListType(kind=other_kind) if kind is not other_kind:
            return left, right  # the back ends would compare their elements
        case (
            (IntType(), BoolType())
            | (BoolType(), IntType())
            | (RecordType() | StrType(), ListType())
            | (ListType(), RecordType() | StrType())
            | (RecordType(), MapType() | BagType())
            | (MapType() | BagType(), RecordType())
        ):
            return (left, right) if may_compare_equal(left, right) else None
        case (EnumType(values=(_, *_)), _) | (_, EnumType(values=(_, *_))) if left != right:
            return (left, right) if may_compare_equal(left, right) else None
        case RecordType(name=name), RecordType(name=other) if name != other:
            return (left, right) if may_compare_equal(left, right) else None
        case RecordType(fields=left_arg), RecordType(fields=right_arg):
            inner = ((a, b) for (_, a), (_, b) in zip(left_arg, right_arg, strict=False))
        case (
            (SetType(left_arg), SetType(right_arg))
            | (ListType(left_arg), ListType(right_arg))
            | (BagType(left_arg), BagType(right_arg))
        ):
            inner = iter([(left_arg, right_arg)])
        case MapType(left_key, left_arg), MapType(right_key, right_arg):
            inner = iter([(left_key, right_key), (left_arg, right_arg)])
        case _:
            return None
    return next(filter(None, starmap(overlapping_operands, inner)), None)


def type_of_value(value: Value, declared: Type) -> Type:
    """Return the narrowest type of `value`; `declared` supplies what the value leaves open."""
    match value:
        case bool():
            return BOOL
        case int():
            return IntType(value, value)
        case str():
            return literal_type([value])
        case tuple() if isinstance(declared, ListType):
            return ListType(_type_of_values(value, declared.element), len(value))
        case frozenset() if isinstance(declared, SetType):
            return SetType(_type_of_values(value, declared.element), frozen=declared.frozen)
        case MapValue(items=items) if isinstance(declared, MapType):
            key_type = _type_of_values((key for key, _ in items), declared.key)
            value_type = _type_of_values((item for _, item in items), declared.value)
            return MapType(key_type, value_type, frozen=declared.frozen)
        case Record(values=values) if isinstance(declared, RecordType):
            pairs = zip(declared.fields, values, strict=True)
            narrowed = tuple((field, type_of_value(v, t)) for (field, t), v in pairs)
            return replace(declared, fields=narrowed)
        case Atom() | BagValue() | None | tuple() | frozenset() | MapValue() | Record():
            return declared


def _type_of_values(values: Iterable[Value], declared: Type) -> Type:
    return reduce(interval_join, (type_of_value(value, declared) for value in values), NEVER)
