"""TLC agrees with the checker on the TLA+ exports of small specs.

The specs in the adjacent `specs` folder test fairness, with one temporal claim each.
`tests/campaigns/compare_with_tlc.py` compares every spec and variant of the library.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest
from support.engines import load_program
from support.oracles.tlc import NoVerdictError, needs_tlc
from support.oracles.tlc_comparison import compare_verdicts, tlc_disagreements
from support.spec_library import SPECS, spec_names

from modelcheck.runner.drivers.python import explore
from modelcheck.tla.module import export_module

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


@needs_tlc
def test_an_evaluation_error_in_tlc_confirms_no_verdict(tmp_path):
    program = load_program(Path(__file__).with_name("export_specs") / "verdicts.py", "Rides")
    module = export_module(program.module, with_symmetry=False)
    ill_typed = "rides == <>(place[0] = 1)"
    body = module.body.replace(module.definitions["rides"], ill_typed)
    claims = explore(program).properties
    with pytest.raises(NoVerdictError, match="applied as a function"):
        compare_verdicts(replace(module, body=body), claims, tmp_path)
