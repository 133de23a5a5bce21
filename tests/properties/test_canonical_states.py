"""For any field types, a state's canonical form is in its orbit and constant on it."""

from __future__ import annotations

import itertools
from functools import cache
from random import Random
from typing import TypeAlias

import pytest
from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st
from support.fuzzing import example_count
from support.oracles.brute_force_orbits import Canonicaliser, all_permutations
from support.oracles.engine_comparison import forced_sparse

from modelcheck.engines.native.symmetry.colour_refinement import refinement_stages
from modelcheck.engines.symmetry_group import (
    Permutation,
    SortPartition,
    SymmetryGroup,
    permute_state,
    permute_value,
)
from modelcheck.ir.bit_width import bit_width, cardinality
from modelcheck.ir.module import Field
from modelcheck.ir.sparse import storage_type
from modelcheck.ir.types import (
    BOOL,
    NONE,
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
    show_type,
)
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.trace import State

pytestmark = [
    pytest.mark.thorough_except(
        "test_the_canonical_state_is_constant_on_an_orbit",
        "test_the_excluded_bit_does_not_affect_the_canonical_state[3]",
        "two words",
        "test_the_permutations_of_five_nodes_have_one_orbit_for_each_cycle_type",
        "test_whole_orbits_of_each_container_have_one_canonical_state",
    ),
    pytest.mark.no_cover,  # coverage nearly doubles the time
]

Types: TypeAlias = st.SearchStrategy[Type]

PROCESS = SortType("Process", 5, symmetric=True)
MESSAGE = SortType("Message", 3, symmetric=True)
PLACE = SortType("Place", 2, symmetric=False)
PHASE = EnumType("Phase", ("OFF", "ON", "DONE"))
SCALARS: tuple[Type, ...] = (PROCESS, MESSAGE, PLACE, PHASE, BOOL, IntType(1, 3), IntType(2, 2))
COPY = RecordType("Copy", (("source", PROCESS), ("target", PROCESS)))
USUAL: tuple[Type, ...] = (
    SetType(PROCESS),
    SetType(COPY),
    SetType(RecordType("Sent", (("source", PROCESS), ("message", MESSAGE)))),
    SetType(SetType(PROCESS, frozen=True)),
    MapType(PROCESS, PHASE),
    MapType(PROCESS, PROCESS),
    MapType(PROCESS, SetType(PROCESS)),
    MapType(PROCESS, SetType(MESSAGE)),
    MapType(PROCESS, ListType(MESSAGE, 3)),
    MapType(PROCESS, MapType(PROCESS, BOOL)),
    MapType(MESSAGE, SetType(PROCESS)),
    MapType(MESSAGE, MapType(PLACE, PROCESS)),
    MapType(PLACE, SetType(PROCESS)),
    MapType(PLACE, SetType(COPY)),
    ListType(PROCESS, 4),
    ListType(SetType(PROCESS), 2),
    BagType(COPY, 2),
    UnionType((NONE, PROCESS)),
    COPY,
)
MAX_KEYS = 48
MAX_BITS = 600


@st.composite
def small_types(draw: st.DrawFn) -> Type:
    """Draw a type with few values, for set elements and dict keys."""
    scalar = st.sampled_from(SCALARS)
    type_: Type = draw(
        st.one_of(
            scalar,
            scalar,
            st.lists(scalar, min_size=1, max_size=3).map(record_type),
            st.lists(scalar, min_size=1, max_size=3).map(record_type).map(optional),
            scalar.map(lambda each: UnionType((record_type([PROCESS]), each))),
            scalar.map(lambda each: SetType(each, frozen=True)),
            st.tuples(scalar, scalar).map(lambda each: MapType(*each, frozen=True)),
        )
    )
    assume(cardinality(type_) <= MAX_KEYS)
    return type_


def record_type(types: list[Type]) -> Type:
    return RecordType(f"Record{len(types)}", tuple((f"part{i}", t) for i, t in enumerate(types)))


def optional(type_: Type) -> Type:
    return UnionType((NONE, type_))


def field_type_strategy() -> Types:
    return st.recursive(
        small_types(),
        lambda inner: st.one_of(
            small_types().map(SetType),
            st.builds(MapType, small_types(), inner),
            st.builds(ListType, inner, st.integers(1, 3)),
            st.builds(BagType, small_types(), st.integers(1, 2)),
            st.lists(inner, min_size=1, max_size=2).map(record_type),
        ),
        max_leaves=3,
    ).filter(lambda each: bit_width(each) <= MAX_BITS)


@cache
def value_strategy(type_: Type) -> st.SearchStrategy[Value]:
    match type_:
        case NoneType():
            return st.none()
        case BoolType():
            return st.booleans()
        case IntType(low=int() as low, high=int() as high):
            return st.integers(low, high)
        case EnumType(name=name, members=members):
            return st.sampled_from([Atom(name, each, i) for i, each in enumerate(members)])
        case SortType(name=name, size=size):
            return st.sampled_from([Atom(name, f"{name}{i + 1}", i) for i in range(size)])
        case RecordType(name=name, fields=fields):
            names = tuple(each for each, _ in fields)
            return st.tuples(*(value_strategy(part) for _, part in fields)).map(
                lambda parts: Record(name, names, parts)
            )
        case UnionType(options=options):
            return st.one_of(*map(value_strategy, options))
        case SetType(element=element):
            return st.frozensets(value_strategy(element), max_size=8)
        case MapType(key=key, value=value):
            return st.dictionaries(value_strategy(key), value_strategy(value), max_size=8).map(
                lambda items: MapValue(items.items())
            )
        case ListType(element=element, max_length=int() as most):
            return st.lists(value_strategy(element), max_size=most).map(tuple)
        case BagType(element=element, max_count=int() as most):
            counts = st.dictionaries(value_strategy(element), st.integers(1, most), max_size=6)
            return counts.map(lambda found: BagValue(found.items()))
        case _:
            raise AssertionError(type_)


@cache
def sample_groups() -> tuple[SymmetryGroup, ...]:
    """Return groups with one or several sorts, fixed elements, and several classes."""
    whole = SortPartition(PROCESS, ((0, 1, 2, 3, 4),))
    return (
        SymmetryGroup((whole,)),
        SymmetryGroup((SortPartition(PROCESS, ((0,), (1, 2, 3, 4))),)),
        SymmetryGroup((SortPartition(PROCESS, ((0, 2), (1, 3, 4))),)),
        SymmetryGroup((SortPartition(PROCESS, ((0, 3), (1,), (2,), (4,))),)),
        SymmetryGroup((whole, SortPartition(MESSAGE, ((0, 1, 2),)))),
        SymmetryGroup(
            (
                SortPartition(PROCESS, ((0, 2, 3), (1,), (4,))),
                SortPartition(MESSAGE, ((0, 2), (1,))),
            )
        ),
    )


def close_under_permutations(value: Value, permutations: list[Permutation]) -> Value:
    """Close a set or dict under the permutations, as far as possible."""
    match value:
        case frozenset():
            return frozenset(
                permute_value(each, permutation) for each in value for permutation in permutations
            )
        case MapValue(items=items):
            return MapValue(
                (
                    permute_value(key, permutation),
                    permute_value(close_under_permutations(item, permutations), permutation),
                )
                for permutation in permutations
                for key, item in items
            )
        case _:
            return value


def cyclic_group(renaming: Permutation) -> list[Permutation]:
    """Return the cyclic group that a permutation generates."""
    elements = [renaming]
    while True:
        last = elements[-1]
        following = {
            name: tuple(renaming[name][i] for i in permutation)
            for name, permutation in last.items()
        }
        if following == elements[0]:
            return elements
        elements.append(following)


SETTINGS = settings(
    deadline=None,
    max_examples=example_count(25, 100),
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
)


def check_canonical_forms(
    data: st.DataObject, types_: tuple[Type, ...], group: SymmetryGroup, *, is_sparse: bool = False
) -> None:
    """Check canonicalisation on random states and on highly symmetric ones."""
    canonical = (sparse_canonicaliser if is_sparse else cached_canonicaliser)(types_, group)
    group_elements = list(all_permutations(group))
    permutation = st.sampled_from(group_elements)
    for _ in range(3):
        drawn: State = data.draw(st.tuples(*map(value_strategy, types_)))
        # Such a state has elements that no signature distinguishes, yet cannot be swapped.
        permutations = cyclic_group(data.draw(permutation))
        for state in (
            drawn,
            tuple(close_under_permutations(value, permutations) for value in drawn),
        ):
            least = canonical.checked_canonical_form(
                state, data.draw(st.lists(permutation, min_size=20, max_size=20))
            )
            assert any(permute_state(state, each) == least for each in group_elements)


@cache
def cached_canonicaliser(types_: tuple[Type, ...], group: SymmetryGroup) -> Canonicaliser:
    return Canonicaliser.compile(
        tuple(Field(f"field{i}", each) for i, each in enumerate(types_)), group
    )


def sparse_canonicaliser(types_: tuple[Type, ...], group: SymmetryGroup) -> Canonicaliser:
    with forced_sparse():
        return cached_canonicaliser.__wrapped__(
            tuple(storage_type(each, lambda _: MAX_KEYS) for each in types_), group
        )


@SETTINGS
@given(
    st.data(),
    st.lists(st.one_of(st.sampled_from(USUAL), field_type_strategy()), min_size=1, max_size=3),
    st.sampled_from(sample_groups()),
)
def test_the_canonical_state_is_constant_on_an_orbit(
    data: st.DataObject, found: list[Type], group: SymmetryGroup
) -> None:
    check_canonical_forms(data, tuple(found), group)


@pytest.mark.parametrize("type_", USUAL, ids=show_type)
@settings(SETTINGS, max_examples=example_count(4, 25))
@given(st.data(), st.sampled_from(sample_groups()))
def test_the_canonical_state_is_constant_on_an_orbit_for_a_common_type(
    type_: Type, data: st.DataObject, group: SymmetryGroup
) -> None:
    check_canonical_forms(data, (type_,), group)


@settings(SETTINGS, max_examples=example_count(10, 100))
@given(
    st.data(),
    st.lists(st.one_of(st.sampled_from(USUAL), field_type_strategy()), min_size=1, max_size=2),
    st.sampled_from(sample_groups()),
)
def test_the_canonical_state_is_constant_on_an_orbit_of_sparse_collections(
    data: st.DataObject, found: list[Type], group: SymmetryGroup
) -> None:
    check_canonical_forms(data, tuple(found), group, is_sparse=True)


LOG = ListType(record_type([IntType(0, 2), MESSAGE]), 2)
PACKET = UnionType(
    (
        RecordType("Ask", (("source", PROCESS), ("term", IntType(-1, 1)), ("target", PROCESS))),
        RecordType("Push", (("log", LOG), ("source", PROCESS), ("now", BOOL))),
        RecordType("Vote", (("voters", SetType(PROCESS)), ("last", MapType(PLACE, MESSAGE)))),
    )
)
WIDE = IntType(0, 1 << 60)


@pytest.mark.parametrize(
    "packet",
    [PACKET, record_type([PROCESS, WIDE, PACKET]), record_type([PROCESS, WIDE, WIDE, PACKET])],
    ids=["one word", "two words", "unpacked"],
)
@settings(SETTINGS, max_examples=example_count(2, 100))
@given(st.data())
def test_the_canonical_state_is_constant_on_an_orbit_when_refined_in_stages(
    packet: Type, data: st.DataObject
) -> None:
    network = storage_type(BagType(packet, 2), lambda _: MAX_KEYS)
    types_ = (network, MapType(PROCESS, PROCESS), SetType(MESSAGE), MapType(PROCESS, LOG))
    group = sample_groups()[4]
    assert len(refinement_stages(cached_canonicaliser(types_, group).layout, group)) == 3
    check_canonical_forms(data, types_, group)


@pytest.mark.parametrize("size", [2, 3])
def test_the_excluded_bit_does_not_affect_the_canonical_state(size: int) -> None:
    sort = SortType("Node", size, symmetric=True)
    group = SymmetryGroup((SortPartition(sort, (tuple(range(size)),)),))
    edges = SetType(RecordType("Edge", (("source", sort), ("target", sort))))
    canonical = Canonicaliser.compile((Field("edges", edges),), group, has_excluded_bit=True)
    excluded = canonical.layout.excluded_mask
    for graph in range(1 << size * size):
        assert canonical(graph | excluded) == canonical(graph) | excluded


TRIO = SortType("Process", 3, symmetric=True)
ONE, TWO, THREE = (RecordType(name, (("node", TRIO),)) for name in ("One", "Two", "Three"))
MEMBERS: tuple[Type, ...] = (
    TRIO,
    optional(TRIO),
    record_type([TRIO, PHASE]),
    record_type([PLACE, TRIO, BOOL]),
    record_type([TRIO, TRIO]),
    record_type([MESSAGE, TRIO]),
    UnionType((ONE, TWO, THREE)),
    UnionType((NONE, record_type([BOOL, TRIO]), PHASE, TWO)),
)


def random_value(rng: Random, type_: Type) -> Value:
    """Return a value; small collections are the most likely to have ties between elements."""
    match type_:
        case SetType(element=element):
            return frozenset(random_value(rng, element) for _ in range(rng.randint(0, 5)))
        case ListType(element=element, max_length=int() as most):
            return tuple(random_value(rng, element) for _ in range(rng.randint(0, most)))
        case BagType(element=element, max_count=int() as most):
            keys = sorted(random_value(rng, SetType(element)), key=repr)
            return BagValue((key, rng.randint(1, most)) for key in keys)
        case MapType(key=key, value=value):
            keys = sorted(random_value(rng, SetType(key)), key=repr)
            return MapValue((each, random_value(rng, value)) for each in keys)
        case _:
            return rng.choice([*enumerate_type(type_)])


@pytest.mark.parametrize("member", MEMBERS, ids=show_type)
def test_whole_orbits_of_each_container_have_one_canonical_state(member: Type) -> None:
    rng = Random(0)  # noqa: S311  # not for secrets
    group = SymmetryGroup(tuple(SortPartition(sort, ((0, 1, 2),)) for sort in (TRIO, MESSAGE)))
    if "Message" not in repr(member):  # One sort has algorithms of its own.
        group = SymmetryGroup(group.sorts[:1])
    renamings = list(all_permutations(group))
    for types_ in (
        (SetType(member),),
        (BagType(member, 2), MapType(TRIO, PHASE)),
        (MapType(member, BOOL), member),
        (MapType(TRIO, member), ListType(member, 2)),
        (MapType(PLACE, SetType(member)), MapType(TRIO, SetType(PLACE))),
    ):
        canonical = cached_canonicaliser.__wrapped__(types_, group)
        for _ in range(240 // len(renamings)):
            state = tuple(random_value(rng, type_) for type_ in types_)
            least = canonical.checked_canonical_form(state, renamings)
            assert any(permute_state(state, each) == least for each in renamings)


def test_the_permutations_of_five_nodes_have_one_orbit_for_each_cycle_type() -> None:
    # Every node has one edge in and one out, so only trying them tells a pair from a triangle.
    canonical = cached_canonicaliser((MapType(PROCESS, PROCESS),), sample_groups()[0])
    nodes = enumerate_type(PROCESS)
    states = (
        (MapValue(zip(nodes, images, strict=True)),) for images in itertools.permutations(nodes)
    )
    assert len({canonical.checked_canonical_form(state, ()) for state in states}) == 7
