"""State diffs: one line for each value that a step changed."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value, format_value
from modelcheck.report.traces.state_diff import StateChange, diff_lists, diff_states, merge_alike

P1, P2, P3 = (Atom("P", f"P{n + 1}", n) for n in range(3))


def priority(number: int, who: Atom) -> Record:
    return Record("Priority", ("number", "proposer"), (number, who))


def entry(number: int, *, agreed: bool) -> Record:
    return Record("Entry", ("priority", "agreed"), (priority(number, P1), agreed))


@pytest.mark.parametrize(
    ("old", "new", "lines"),
    [
        (0, 1, ("x: 0 -> 1",)),
        (None, P1, ("x: None -> P1",)),
        (1, 1, ()),
        (frozenset[Value](), frozenset({P2, P1}), ("x: + P1, + P2",)),
        (frozenset({P1}), frozenset({P2}), ("x: - P1, + P2",)),
        ((), (P1,), ("x: + P1",)),
        ((P1,), (P1, P2, P3), ("x: + P2, P3",)),
        ((P1, P1), (P1, P1, P1), ("x: + P1",)),
        ((P1, P2), (P3, P1, P2), ("x: + P3 at the front",)),
        ((P1, P2), (P1, P3, P2), ("x: + P3 at [1]",)),
        ((P1, P2, P3), (P2, P3), ("x: - P1 from the front",)),
        ((P1, P1, P3), (P1, P3), ("x: - P1 from the front",)),
        ((P1, P2, P3), (P1, P2), ("x: - P3 from the end",)),
        ((P1, P2, P3), (P1, P3), ("x: - P2 from [1]",)),
        ((P1, P2, P1, P3), (P2, P3), ("x: - P1 from the front, - P1 from [2]",)),
        ((P1, P1), (P1,), ("x: - P1",)),
        ((P1, P2), (), ("x: - P1, P2",)),
        ((P1, P2, P3), (P2, P3, P1), ("x: - P1 from the front, + P1",)),
        ((P1, P2), (P2, P3), ("x: - P1 from the front, + P3",)),
        ((P1, P2, P3), (P2, P1, P3), ("x[0]: P1 -> P2", "x[1]: P2 -> P1")),
        ((0, 1, 1, 0), (1, 1, 0, 0), ("x[0]: 0 -> 1", "x[2]: 1 -> 0")),
        ((P1, P2, P3), (P1, P1), ("x: - P2, P3 from the end, + P1",)),
        (
            (priority(1, P1), priority(1, P2)),
            (priority(1, P1), priority(2, P2)),
            ("x[1].number: 1 -> 2",),
        ),
        (MapValue([(P1, (P1,))]), MapValue([(P1, (P1, P2))]), ("x[P1]: + P2",)),
        ((0,) * 300, (0,) * 150 + (1, 2) + (0,) * 150, ("x: + 1, 2 at [150]",)),
        (MapValue([(P1, 0)]), MapValue([(P1, 1)]), ("x[P1]: 0 -> 1",)),
        (MapValue([]), MapValue([(P1, priority(1, P2))]), ("x: + P1 -> Priority(1, P2)",)),
        (MapValue([(P1, 0), (P2, 0)]), MapValue([(P2, 0)]), ("x: - P1",)),
        (BagValue([]), BagValue([(P1, 1), (P2, 2)]), ("x: + P1, + P2 x2",)),
        (BagValue([(P1, 1)]), BagValue([(P1, 3)]), ("x[P1]: 1 -> 3",)),
        (BagValue([(P1, 2)]), BagValue([]), ("x: - P1 x2",)),
        (BagValue([(P1, 1)]), BagValue([(P2, -1)]), ("x: - P1", "x[P2]: 0 -> -1")),
        (priority(1, P1), priority(2, P1), ("x.number: 1 -> 2",)),
        (
            priority(1, P1),
            entry(1, agreed=True),
            ("x: Priority(1, P1) -> Entry(Priority(1, P1), True)",),
        ),
        (
            MapValue([(P1, MapValue([(P2, entry(1, agreed=False))]))]),
            MapValue([(P1, MapValue([(P2, entry(2, agreed=True))]))]),
            ("x[P1][P2].priority.number: 1 -> 2", "x[P1][P2].agreed: False -> True"),
        ),
    ],
)
def test_only_the_differences_are_listed(old: Value, new: Value, lines: tuple[str, ...]) -> None:
    assert tuple(map(str, diff_states(["x"], (old,), (new,)))) == lines


@pytest.mark.thorough
@given(st.lists(st.integers(0, 3), max_size=7), st.lists(st.integers(0, 3), max_size=7))
def test_applying_a_list_diff_yields_the_new_list(old: list[int], new: list[int]) -> None:
    changes = diff_lists(tuple(old), tuple(new))
    patched = list[Value](old)
    for each in reversed(changes):
        assert patched[each.old_index : each.old_index + len(each.removed)] == list(each.removed)
        patched[each.old_index : each.old_index + len(each.removed)] = each.inserted
    assert patched == new
    assert sum(len(each.inserted) for each in changes) <= len(new)
    assert all(
        new[each.new_index : each.new_index + len(each.inserted)] == list(each.inserted)
        for each in changes
    )


def test_changes_are_in_field_order() -> None:
    changes = diff_states(["b", "a"], (1, 1), (2, 2))
    assert [str(each) for each in changes] == ["b: 1 -> 2", "a: 1 -> 2"]


def test_a_negative_bag_count_is_shown_explicitly() -> None:
    assert format_value(BagValue([(P1, 2), (P2, -1)])) == "{P1 x2, P2: -1}"


def test_equal_changes_are_joined_only_where_every_combination_of_keys_has_them() -> None:
    places = ["net[A][B]", "net[A][C]", "net[B][C]", "log[A].term", "log[B].term", "log[C].vote"]
    changes = [StateChange(place, ("+ 1",)) for place in places]
    merged = merge_alike([*changes, StateChange("log[C].term", ("+ 2",))])
    assert [change.place for change in merged] == [
        "net[A][B]",
        "net[A|B][C]",
        "log[A|B].term",
        "log[C].vote",
        "log[C].term",
    ]
    assert [change.place for change in merge_alike(changes[:2])] == ["net[A][B|C]"]


def test_a_removed_key_is_not_joined_with_an_element_removed_from_an_entry() -> None:
    changes = [StateChange(place, ("- B",)) for place in ("edges", "edges[A]", "edges[A][C]")]
    assert merge_alike(changes) == changes
