"""Explorer, bounded model checking and induction agree where they overlap, on small specs.

What is proved, the explorer does not break; what one breaks in few steps, the others break too,
in as many.  `python tests/compare_engines.py --proofs` looks at more made-up specs.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from compare_engines import compare_all
from support.oracles.method_comparison import compare, compare_made_up, limited_z3
from support.spec_library import names
from support.thoroughness import IS_FULL

ROOT: Final = Path(__file__).parents[3]
STATES: Final = 2_000
"""How many states the explorer looks at: all of these specs, or more than three steps of them."""
PATHS: Final = (
    "specs/all_n/srikanth_toueg.py",
    "specs/perfect_failure_detector.py",
    "specs/perfect_links.py",
    "specs/two_phase_commit.py",
    "tests/differential/specs/groups.py",
)
MOST: Final = None if IS_FULL else 3
"""How many classes of a file are looked at."""
CLASSES: Final = [(ROOT / path, name) for path in PATHS for name in names(ROOT / path)[:MOST]]
MADE_UP: Final = 16


@pytest.mark.parametrize(
    ("path", "name"), CLASSES, ids=[f"{path.stem}::{name}" for path, name in CLASSES]
)
def test_the_methods_agree(path: Path, name: str) -> None:
    with limited_z3():
        told = compare(f"{path}::{name}", STATES)
    assert not told["left open by z3"]
    assert not told["too large"]
    assert told["runs of one length"] + told["without a run in both"] + told["hold in both"] > 0
    assert told["proved and not broken"] + told["broken in both"] > 0


def test_the_methods_agree_on_made_up_specs() -> None:
    with limited_z3():
        told = compare_all(seed=0, specs=MADE_UP, compare=compare_made_up)
    assert told["different"] == 0  # the specs are printed
    assert told["compared"] >= MADE_UP // 3
    for answers in ("runs of one length", "broken in both", "proved and not broken"):
        assert told[answers] >= MADE_UP // 4, answers


def test_z3_gives_up_without_a_clock() -> None:
    with limited_z3(effort=1):
        told = compare(f"{ROOT / PATHS[0]}::{names(ROOT / PATHS[0])[0]}", STATES)
    assert told["left open by z3"] > 0
