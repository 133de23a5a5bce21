"""Raft with messages and Multi-Paxos have the counts that TLC finds in their exports."""

from __future__ import annotations

import pytest
from support.state_counts import NATIVE_NO_SYMMETRY, NATIVE_WITH_SYMMETRY, engine_counts

pytestmark = pytest.mark.thorough

TLC_COUNTS = [
    # spec, distinct, generated, distinct with symmetry
    ("raft_messages.py", 1727, 6719, 872),
    ("multi_paxos.py", 4268, 19785, 1262),
]

TLC_VIOLATION_DEPTHS = [
    ("raft_messages.py::TruncatesOnHeartbeat", {"state_machine_safety": 19}),
    ("multi_paxos.py::RecoveryStopsAtGap", {"agreement": 16, "proposals_keep_chosen_values": 14}),
]


@pytest.mark.parametrize(("spec", "distinct", "generated", "orbits"), TLC_COUNTS)
def test_a_spec_has_the_counts_of_tlc(
    spec: str, distinct: int, generated: int, orbits: int
) -> None:
    counts = engine_counts(f"specs/{spec}", "", NATIVE_NO_SYMMETRY)
    assert (counts.distinct, counts.generated, counts.violated) == (distinct, generated, {})
    assert engine_counts(f"specs/{spec}", "", NATIVE_WITH_SYMMETRY).distinct == orbits


@pytest.mark.parametrize(("variant", "depths"), TLC_VIOLATION_DEPTHS)
def test_a_variant_has_counterexamples_as_short_as_those_of_tlc(
    variant: str, depths: dict[str, int]
) -> None:
    assert engine_counts(f"specs/{variant}", "", NATIVE_NO_SYMMETRY).violated == depths
