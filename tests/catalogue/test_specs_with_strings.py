"""Specs with strings, written without the manual, compile and match an independent search."""

from __future__ import annotations

import pytest
from support.state_counts import NATIVE_NO_SYMMETRY, engine_counts

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    ("name", "distinct", "violated"),
    [
        ("alternating_bit", 69, {}),
        ("bracha", 14_920, {}),
        ("or_set", 605, {"converged_when_quiet": 4}),
    ],
)
def test_a_spec_has_the_reference_counts(
    name: str, distinct: int, violated: dict[str, int]
) -> None:
    counts = engine_counts(f"tests/catalogue/specs/first_try/{name}.py", "", NATIVE_NO_SYMMETRY)
    assert (counts.distinct, counts.violated) == (distinct, violated)
