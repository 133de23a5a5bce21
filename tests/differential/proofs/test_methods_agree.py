"""Explicit search, bounded model checking and k-induction agree on small specs.

No proved claim has a counterexample, and all methods find short counterexamples of the same length.
`tests/campaigns/compare_engines.py --proofs` checks more generated specs.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from campaigns.compare_engines import compare_all
from support.fuzzing import example_count
from support.oracles.method_comparison import (
    compare_methods,
    compare_methods_on_generated,
    limited_z3,
)
from support.spec_library import spec_names

pytestmark = pytest.mark.thorough_except("perfect_links::SendingOnce")

ROOT: Final = Path(__file__).parents[3]
STATES: Final = 2_000
"""The state limit: enough for each of these specs entirely, or for more than three steps."""
PATHS: Final = (
    "specs/all_n/srikanth_toueg.py",
    "specs/perfect_failure_detector.py",
    "specs/perfect_links.py",
    "specs/two_phase_commit.py",
    "tests/differential/specs/groups.py",
)
CLASSES: Final = [(ROOT / path, name) for path in PATHS for name in spec_names(ROOT / path)]
GENERATED_COUNT: Final = example_count(10, 16)


@pytest.mark.parametrize(
    ("path", "name"), CLASSES, ids=[f"{path.stem}::{name}" for path, name in CLASSES]
)
def test_the_methods_agree(path: Path, name: str) -> None:
    with limited_z3():
        tally = compare_methods(f"{path}::{name}", STATES)
    assert not tally["unknown to z3"]
    assert not tally["too large"]
    assert (
        tally["traces of equal length"] + tally["without a trace in both"] + tally["hold in both"]
        > 0
    )
    assert tally["proved and not violated"] + tally["violated in both"] > 0


def test_the_methods_agree_on_generated_specs() -> None:
    with limited_z3():
        tally = compare_all(seed=0, specs=GENERATED_COUNT, compare=compare_methods_on_generated)
    assert tally["different"] == 0  # failing specs are printed
    assert tally["compared"] >= GENERATED_COUNT // 3
    for answers in ("traces of equal length", "violated in both", "proved and not violated"):
        assert tally[answers] >= GENERATED_COUNT // 4, answers


def test_z3_gives_up_at_its_resource_limit() -> None:
    with limited_z3(rlimit=1):
        tally = compare_methods(f"{ROOT / PATHS[0]}::{spec_names(ROOT / PATHS[0])[0]}", STATES)
    assert tally["unknown to z3"] > 0
