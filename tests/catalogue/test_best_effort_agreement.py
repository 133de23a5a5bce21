"""Best-effort broadcast has agreement only without crashes.

The claim belongs to a variant, and a manifest cannot list a variant that holds, so it is tested
here.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough

SPEC = Path(__file__).parents[2] / "specs" / "best_effort_broadcast.py"
COMMAND = ["check", f"{SPEC}::ExpectingAgreement", "--property", "agreement_when_quiet", "--json"]

MODELS = [
    ("F=0", 3, None),
    ("F=1", 3, 3),
    ("F=1", 5, 3),
]


@pytest.mark.parametrize(("crashes", "processes", "steps"), MODELS)
def test_best_effort_broadcast_has_agreement_only_without_crashes(
    crashes: str, processes: int, steps: int | None, capsys: pytest.CaptureFixture[str]
) -> None:
    code = run([*COMMAND, "-p", crashes, "-p", f"Process={processes}"])
    report = json.loads(capsys.readouterr().out)
    depths = {each["name"]: each["depth"] for each in report["properties"]}
    assert depths["agreement_when_quiet"] == steps
    assert code == (0 if steps is None else 12)
