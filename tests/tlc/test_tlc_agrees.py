"""TLC agrees with the checker on the TLA+ exports of small specs.

The specs in the adjacent `specs` folder test fairness, with one temporal claim each.
`tests/campaigns/compare_with_tlc.py` compares every spec and variant of the library.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.oracles.tlc import needs_tlc
from support.oracles.tlc_comparison import tlc_disagreements
from support.spec_library import SPECS, spec_names

pytestmark = pytest.mark.thorough

FAIR: Final = sorted(Path(__file__).with_name("specs").glob("*.py"))
LIBRARY: Final = {
    "german": "German",
    "leases": "Leases",
    "outbox": "WithoutMemory",
    "peterson": "Peterson",
    "raft": "VotesForAnybody",
    "srikanth_toueg_broadcast": "SrikanthTouegBroadcast",
    "two_phase_commit": "TwoPhaseCommit",
}
CASES: Final = [
    *((path, name) for path in FAIR for name in spec_names(path)),
    *((path, LIBRARY[path.stem]) for path in SPECS if path.stem in LIBRARY),
]


@needs_tlc
@pytest.mark.parametrize(("path", "name"), CASES, ids=[name for _, name in CASES])
def test_tlc_agrees(path: Path, name: str, tmp_path: Path) -> None:
    assert tlc_disagreements(path, name, tmp_path) == []
