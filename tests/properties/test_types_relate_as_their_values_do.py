"""Relations between types agree with relations between their sets of values."""

from __future__ import annotations

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st
from support.ir_expr_verifier import supports_less_than

from modelcheck.ir.type_relations import (
    assignable_join,
    erase_bounds,
    interval_join,
    is_assignable,
    is_comparable,
    is_consistent,
    is_overlapping,
    may_compare_equal,
    type_of_value,
    unbounded_join,
    unorderable_component,
    widen,
)
from modelcheck.ir.types import (
    BOOL,
    NONE,
    BagType,
    EnumType,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)
from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.semantics.interpreter.domains import bounds_violation, enumerate_type

NODE = SortType("Node", 2, symmetric=True)
SLOT = SortType("Slot", 3, symmetric=False)
COLOUR = EnumType("Colour", ("RED", "GREEN"))
VOTE = RecordType("Vote", (("slot", SLOT), ("rank", IntType(0, 2))))
LETTER = RecordType("Letter", (("to", NODE), ("urgent", BOOL), ("copies", IntType(1, 2))))

ranges = st.builds(
    lambda low, more: IntType(low, low + more), st.integers(-2, 2), st.integers(0, 3)
)
plain = st.sampled_from([BOOL, NONE, NODE, SLOT, COLOUR, VOTE, LETTER]) | ranges


def _disjoint_union(options: list[Type]) -> Type:
    """Return the union of `options`, dropping any that overlaps an earlier one."""
    kept: list[Type] = []
    for option in options:
        if not any(is_overlapping(option, other) for other in kept):
            kept.append(option)
    return kept[0] if len(kept) == 1 else UnionType(tuple(kept))


hashable = plain | st.lists(plain, min_size=2, max_size=3).map(_disjoint_union)
types = st.recursive(
    hashable,
    lambda inner: st.one_of(
        st.builds(SetType, hashable, st.booleans()),
        st.builds(ListType, inner, st.integers(0, 3)),
        st.builds(MapType, hashable, inner),
        st.builds(BagType, hashable, st.integers(1, 3)),
    ),
    max_leaves=3,
)


def value_strategy(type_: Type) -> st.SearchStrategy[Value]:
    match type_:
        case UnionType(options):
            return st.one_of(*map(value_strategy, options))
        case RecordType(name, fields):
            names = tuple(each for each, _ in fields)
            parts = st.tuples(*(value_strategy(each) for _, each in fields))
            return parts.map(lambda found: Record(name, names, found))
        case SetType(element):
            return st.frozensets(value_strategy(element), max_size=3)
        case ListType(element, most):
            return st.lists(value_strategy(element), max_size=most).map(tuple)
        case MapType(key, value):
            return st.dictionaries(value_strategy(key), value_strategy(value), max_size=3).map(
                lambda found: MapValue(found.items())
            )
        case BagType(element, most):
            return st.dictionaries(value_strategy(element), st.integers(1, most), max_size=3).map(
                lambda found: BagValue(found.items())
            )
        case _:
            return st.sampled_from(enumerate_type(type_))


typed = types.flatmap(lambda type_: st.tuples(st.just(type_), value_strategy(type_)))


def type_contains(type_: Type, value: Value) -> bool:
    return bounds_violation(value, type_, "it") is None


@pytest.mark.thorough
@given(typed, types)
def test_a_hull_has_the_values_of_both(one, other):
    type_, value = one
    assert type_contains(interval_join(type_, other), value)
    assert type_contains(interval_join(other, type_), value)
    assert type_contains(widen(other, interval_join(other, type_)), value)


@pytest.mark.thorough
@given(typed, types)
def test_an_unbounded_join_has_the_values_of_both(one, other):
    type_, value = one
    assert type_contains(unbounded_join(type_, other), value)
    assert type_contains(unbounded_join(other, type_), value)


@pytest.mark.thorough
@given(types, types)
def test_both_types_are_assignable_to_their_assignable_join(one, other):
    joined = assignable_join(one, other)
    assert is_assignable(one, joined)
    assert is_assignable(other, joined)


@pytest.mark.thorough
@given(typed, types)
def test_a_value_belongs_to_every_assignable_type_apart_from_bounds(one, other):
    type_, value = one
    assert type_contains(erase_bounds(type_), value)
    assert not is_assignable(type_, other) or type_contains(erase_bounds(other), value)


@pytest.mark.thorough
@given(types, types)
def test_assignable_implies_comparable_and_comparable_implies_consistent(one, other):
    assert not is_assignable(one, other) or is_comparable(one, other)
    assert not is_comparable(one, other) or is_consistent(one, other)


@pytest.mark.thorough
@given(typed, types)
def test_types_that_share_a_value_may_compare_equal(one, other):
    type_, value = one
    assume(not isinstance(value, BagValue))  # `Counter()` belongs to every bag type
    assert not type_contains(other, value) or may_compare_equal(type_, other)


@pytest.mark.thorough
@given(typed)
def test_a_value_belongs_to_its_narrowest_type(one):
    type_, value = one
    assert type_contains(type_of_value(value, type_), value)


@given(types)
def test_an_orderable_type_supports_less_than(type_):
    assert unorderable_component(type_) is not None or supports_less_than(type_)
