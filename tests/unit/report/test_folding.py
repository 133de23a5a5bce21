"""What is left out of a long run."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from modelcheck.report.traces.elision import (
    MAX_UNELIDED_STEPS,
    ElidedSteps,
    TraceRow,
    elide_steps,
    elision_text,
)


def rows(*told: str) -> list[TraceRow]:
    return elide_steps(["", *told], 1, len(told))


def test_steps_that_repeat_one_are_left_out_but_for_the_last() -> None:
    assert rows(*"abbbbbb") == [1, 2, ElidedSteps(3, 6, 1), 7]
    assert rows("x: 1", "x: 2", "x: 3", "x: 4", "x: 5", "x: 6") == [
        1,
        ElidedSteps(2, 5, 1, False),
        6,
    ]


def test_several_steps_repeat_together() -> None:
    assert rows(*"abcbcbcbcd") == [1, 2, 3, ElidedSteps(4, 9, 2), 10]
    assert rows(*"aaaabaaaabaaaabaaaabc") == [1, 2, 3, 4, 5, ElidedSteps(6, 20, 5), 21]


def test_a_name_with_a_number_is_no_number() -> None:
    told = [f"P{number}: x" for number in range(8)]
    assert rows(*told) == list(range(1, 9))


def test_a_few_repeated_steps_are_shown() -> None:
    assert rows(*"abbbbc") == list(range(1, 7))


def test_of_many_steps_that_differ_the_middle_is_left_out() -> None:
    names = [chr(0x4E00 + number) for number in range(40)]
    assert rows(*names) == [*range(1, 9), ElidedSteps(9, 28), *range(29, 41)]
    assert rows(*names[:MAX_UNELIDED_STEPS]) == list(range(1, MAX_UNELIDED_STEPS + 1))


def test_a_fold_goes_with_the_steps_that_it_repeats() -> None:
    names = [chr(0x4E00 + number) for number in range(28)]
    assert rows(*names, *"abababab", *names[:11]) == [
        *range(1, 9),
        ElidedSteps(9, 36),
        *range(37, 48),
    ]


@given(st.lists(st.sampled_from(["a", "b", "x: 1", "x: 2"]), min_size=1, max_size=80))
def test_every_step_has_its_place_and_what_is_repeated_is_shown(told: list[str]) -> None:
    found = rows(*told)
    steps = [each for each in found if isinstance(each, int)]
    folds = [each for each in found if isinstance(each, ElidedSteps)]
    spared = [step for each in folds for step in range(each.first, each.last + 1)]
    assert sorted(steps + spared) == list(range(1, len(told) + 1))
    assert steps[-1] == len(told)
    for each in folds:
        assert set(range(each.first - each.period, each.first)) <= set(steps)
        assert (each.last - each.first + 1) % (each.period or 1) == 0


def test_a_fold_says_which_steps_it_is_and_how_to_see_them() -> None:
    see = "(use --full to show)"
    assert elision_text(ElidedSteps(9, 28)) == f"20 steps omitted, 9 to 28 {see}"
    assert elision_text(ElidedSteps(3, 6, 1)) == f"steps 3 to 6 repeat step 2, 4 times {see}"
    other = "steps 5 to 10 repeat steps 3 and 4 with different numbers, 3 times"
    assert elision_text(ElidedSteps(5, 10, 2, is_exact=False)) == f"{other} {see}"
    assert (
        elision_text(ElidedSteps(5, 10, 3)) == f"steps 5 to 10 repeat steps 2 to 4, 2 times {see}"
    )
