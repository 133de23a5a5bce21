"""The first-order encoding agrees with the Python engine on small sort sizes.

Proofs for all sizes rest on this encoding: if it lost a step, they would be about another spec.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.fuzzing import IS_FUZZING
from support.oracles.first_order_comparison import load_finite_instance
from support.spec_library import lower_cached_spec, main_spec_name

from modelcheck.ir.types import SortType

pytestmark = pytest.mark.thorough_except("best_effort_broadcast-1")

STATES: Final = 12 if IS_FUZZING else 1
SIZES: Final = (1, 2, 3)
HERE: Final = Path(__file__).parents[1] / "specs/of_any_size"
LIBRARY: Final = Path(__file__).parents[3] / "specs"
ENCODABLE: Final = (
    "best_effort_broadcast",
    "consensus_vote",
    "eager_reliable_broadcast",
    "g_set",
    "german",
    "gossip",
    "lazy_reliable_broadcast",
    "monotone_reliable_broadcast",
    "outbox",
    "perfect_links",
    "two_phase_commit",
    "two_phase_set",
    "uniform_reliable_broadcast",
)
"""The library specs that have a first-order encoding."""


def assert_encoding_agrees(path: Path, size: int, states: int) -> None:
    """Compare some states of a spec, with `size` elements in every sort."""
    named = lower_cached_spec(path, main_spec_name(path)).module.named
    sorts = [each.type.name for each in named if isinstance(each.type, SortType)]
    assert load_finite_instance(path, None, dict.fromkeys(sorts, size)).compare_states(states) > 0


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("name", ENCODABLE)
def test_the_encoding_of_a_library_spec_has_its_steps_and_claims(name: str, size: int) -> None:
    assert_encoding_agrees(LIBRARY / f"{name}.py", size, STATES)


def test_the_encoding_of_the_failure_detector_has_its_steps_and_claims(tmp_path: Path) -> None:
    # The comparison enumerates every type, so ages need a bound.
    text = (LIBRARY / "perfect_failure_detector.py").read_text(encoding="utf-8")
    bounded = text.replace("TypeAlias = int", "TypeAlias = Annotated[int, Interval(ge=0, le=D)]")
    (tmp_path / "detector.py").write_text(bounded, encoding="utf-8")
    assert_encoding_agrees(tmp_path / "detector.py", 1, STATES)


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("path", sorted(HERE.glob("*.py")), ids=lambda path: path.stem)
def test_the_encoding_is_correct_for_every_kind_of_value(path: Path, size: int) -> None:
    assert_encoding_agrees(path, size, STATES + 1)
