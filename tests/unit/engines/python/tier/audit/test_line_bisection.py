"""The line to blame in a long step is found with few tests of the state."""

from __future__ import annotations

import pytest
from support.python_tier import rejection, spec_with

from modelcheck.engines.python.tier.instances import PythonTierInstances

LOOP = "for n in range(300): m = n"


def test_the_state_is_not_read_after_every_line(monkeypatch: pytest.MonkeyPatch) -> None:
    calls: list[object] = []
    refusal = PythonTierInstances.refusal
    monkeypatch.setattr(PythonTierInstances, "refusal", lambda *a: calls.append(a) or refusal(*a))
    step = f"{LOOP};;self.x = iter([])  # here;;{LOOP}"
    assert rejection(spec_with("self.x = 0", step)).code == "MC407"
    assert len(calls) < 60


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("code", "step", "claim"),
    [
        ("MC401", "self.y.append(1)  # here", "pass"),
        ("MC402", "LOG.append(1)  # here", "pass"),
        ("MC403", "pass", "self.x.append(1)  # here"),
    ],
)
def test_a_late_line_is_blamed(code: str, step: str, claim: str) -> None:
    members = f"@invariant;;def c(self):;;     {LOOP};;     {claim};;     {LOOP};;     return True"
    init = "self.x = []; self.y = self.z = []"
    assert rejection(spec_with(init, f"{LOOP};;{step};;{LOOP}", members, "LOG = []")).code == code
