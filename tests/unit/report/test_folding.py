"""Elision of steps in a long trace."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from modelcheck.report.step_table import (
    MAX_UNELIDED_STEPS,
    ElidedSteps,
    TraceRow,
    elide_steps,
    elision_text,
)


def elided_rows(*texts: str) -> list[TraceRow]:
    return elide_steps(["", *texts], 1, len(texts))


def test_repetitions_of_a_step_are_elided_except_the_last() -> None:
    assert elided_rows(*"abbbbbb") == [1, 2, ElidedSteps(3, 6, 1), 7]
    assert elided_rows("x: 1", "x: 2", "x: 3", "x: 4", "x: 5", "x: 6") == [
        1,
        ElidedSteps(2, 5, 1, False),
        6,
    ]


def test_a_repeated_group_of_steps_is_elided() -> None:
    assert elided_rows(*"abcbcbcbcd") == [1, 2, 3, ElidedSteps(4, 9, 2), 10]
    assert elided_rows(*"aaaabaaaabaaaabaaaabc") == [1, 2, 3, 4, 5, ElidedSteps(6, 20, 5), 21]


def test_names_that_differ_in_a_digit_are_not_repetitions() -> None:
    texts = [f"P{number}: x" for number in range(8)]
    assert elided_rows(*texts) == list(range(1, 9))


def test_a_few_repeated_steps_are_shown() -> None:
    assert elided_rows(*"abbbbc") == list(range(1, 7))


def test_the_middle_of_a_long_trace_without_repetition_is_elided() -> None:
    names = [chr(0x4E00 + number) for number in range(40)]
    assert elided_rows(*names) == [*range(1, 9), ElidedSteps(9, 28), *range(29, 41)]
    assert elided_rows(*names[:MAX_UNELIDED_STEPS]) == list(range(1, MAX_UNELIDED_STEPS + 1))


def test_an_elision_is_absorbed_if_the_steps_it_repeats_are_elided() -> None:
    names = [chr(0x4E00 + number) for number in range(28)]
    assert elided_rows(*names, *"abababab", *names[:11]) == [
        *range(1, 9),
        ElidedSteps(9, 36),
        *range(37, 48),
    ]


@pytest.mark.thorough
@given(st.lists(st.sampled_from(["a", "b", "x: 1", "x: 2"]), min_size=1, max_size=80))
def test_every_step_is_shown_or_elided_and_repeated_steps_are_shown_once(texts: list[str]) -> None:
    table = elided_rows(*texts)
    steps = [each for each in table if isinstance(each, int)]
    elisions = [each for each in table if isinstance(each, ElidedSteps)]
    elided = [step for each in elisions for step in range(each.first, each.last + 1)]
    assert sorted(steps + elided) == list(range(1, len(texts) + 1))
    assert steps[-1] == len(texts)
    for each in elisions:
        assert set(range(each.first - each.period, each.first)) <= set(steps)
        assert (each.last - each.first + 1) % (each.period or 1) == 0


def test_the_elision_text_names_the_steps_and_how_to_show_them() -> None:
    see = "(use --full to show)"
    assert elision_text(ElidedSteps(9, 28)) == f"20 steps omitted, 9 to 28 {see}"
    assert elision_text(ElidedSteps(3, 6, 1)) == f"steps 3 to 6 repeat step 2, 4 times {see}"
    other = "steps 5 to 10 repeat steps 3 and 4 with different numbers, 3 times"
    assert elision_text(ElidedSteps(5, 10, 2, is_exact=False)) == f"{other} {see}"
    assert (
        elision_text(ElidedSteps(5, 10, 3)) == f"steps 5 to 10 repeat steps 2 to 4, 2 times {see}"
    )
