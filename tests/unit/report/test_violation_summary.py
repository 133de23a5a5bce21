"""The one-sentence summary of a counterexample: how the claim's processes differ."""

from __future__ import annotations

import pytest
from support.state_counts import check_outcomes

from modelcheck.ir.module import Field
from modelcheck.ir.types import BOOL, INT, ListType, MapType, SetType, SortType, Type
from modelcheck.ir.values import Atom, MapValue, Value
from modelcheck.report.html.headline import violation_headline
from modelcheck.report.html.state_phrases import (
    change_phrases,
    difference_phrases,
    join_phrases,
    value_phrases,
)
from modelcheck.results.verdict import Violated

NODE = SortType("Node", 3, symmetric=True)
ONE, TWO, THREE = (Atom("Node", f"Node{number}", number - 1) for number in (1, 2, 3))


def per_node(*values: Value) -> MapValue:
    return MapValue(tuple(zip((ONE, TWO), values, strict=True)))


@pytest.mark.parametrize(
    ("inner", "first", "second", "expected"),
    [
        (
            ListType(NODE),
            (ONE, TWO),
            (ONE, THREE),
            "Node1 has Node2 second in `f`, and Node2 has Node3",
        ),
        (ListType(NODE), (), (THREE,), "Node2 has Node3 first in `f`, and Node1 has nothing"),
        (
            SetType(NODE),
            frozenset({THREE}),
            frozenset[Value](),
            "Node1 has Node3 in `f`, and Node2 does not",
        ),
        (
            SetType(NODE),
            frozenset({ONE}),
            frozenset({ONE, TWO}),
            "Node2 has Node2 in `f`, and Node1 does not",
        ),
        (
            SetType(NODE),
            frozenset({ONE}),
            frozenset({TWO}),
            "Node1 has Node1 in `f`, and Node2 has Node2",
        ),
        (BOOL, True, None, "Node1 has True in `f`, and Node2 has nothing"),
        (
            MapType(NODE, BOOL),
            MapValue([(THREE, True)]),
            MapValue([(THREE, False)]),
            "Node1 has Node3: True in `f`, and Node2 has Node3: False",
        ),
        (BOOL, True, True, ""),
    ],
)
def test_two_processes_are_contrasted_by_their_entries_in_a_dict(
    inner: Type, first: Value, second: Value, expected: str
) -> None:
    field = Field("f", MapType(NODE, inner))
    assert (
        join_phrases([*difference_phrases(field, per_node(first, second), (ONE, TWO))]) == expected
    )


def test_two_processes_are_contrasted_by_membership_in_a_set() -> None:
    actual = difference_phrases(Field("up", SetType(NODE)), frozenset({TWO}), (ONE, TWO))
    assert join_phrases([*actual]) == "Node1 is not in `up`, and Node2 is"


def test_a_single_process_is_described_by_its_values() -> None:
    fields: list[tuple[Field, Value]] = [
        (Field("up", SetType(NODE)), frozenset({TWO})),
        (Field("heard", MapType(NODE, BOOL)), MapValue(())),
        (Field("round", INT), 3),
    ]
    summary = [phrase for field, value in fields for phrase in value_phrases(field, value, (ONE,))]
    assert (
        join_phrases(summary)
        == "Node1 is not in `up`, and has nothing in `heard`, and `round` is 3"
    )


def test_two_identical_processes_are_not_described() -> None:
    assert not [*value_phrases(Field("f", MapType(NODE, BOOL)), per_node(True, True), (ONE, TWO))]


def test_a_step_is_described_by_what_it_changed() -> None:
    field = Field("f", MapType(NODE, SetType(NODE)))
    before, after = per_node(frozenset({THREE}), frozenset()), per_node(frozenset(), frozenset())
    assert join_phrases([*change_phrases(field, before, after, (ONE, TWO))]) == (
        "Node1 goes from Node3 to nothing in `f`"
    )


@pytest.mark.thorough
def test_a_liveness_violation_is_described_by_what_never_happens() -> None:
    spec = "tests/catalogue/specs/handwritten/fifo_broadcast.py::WithoutRescan"
    (outcome,) = check_outcomes(spec, selected=("delivery",))
    (actual,) = outcome.result.properties
    assert isinstance(actual.verdict, Violated)
    summary = violation_headline(outcome.module, actual, actual.verdict)
    assert summary == "Process1 never has Message(Process1, 2) in `log`."
