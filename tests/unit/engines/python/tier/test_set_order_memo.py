"""The memo of sorted sets never changes the canonical order."""

from dataclasses import dataclass

from modelcheck.tier_runtime.control import StepControl


@dataclass(eq=False)
class Cell:
    value: int


def test_a_run_in_reverse_order_leaves_the_next_run_its_own_order() -> None:
    control, members = StepControl(), {1, 2, 3}
    control.keys.update({id(member): control.key(member) for member in members})
    for is_reversed in (True, True, False):
        control.is_reversed = is_reversed
        assert control.in_order(members) == sorted(members, reverse=is_reversed)


def test_a_set_is_sorted_again_after_a_member_has_changed() -> None:
    control, first, second = StepControl(), Cell(1), Cell(2)
    members = {first, second}
    assert control.in_order(members) == [first, second]
    first.value = 3
    assert control.in_order(members) == [second, first]
