"""`import *` gives the released names and no others: a new one could replace a user's own."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import pytest

from modelcheck import lang
from modelcheck.cli.main import run

LANGUAGE = """
    Component Disabled Elements Formula Ghost Map Monotonic Ordered Spec Steps Symmetric
    action all_of always any_of assume constraint cover each eventually fail fair final
    happened implies init invariant leads_to old one oneof possible process recoverable
    refines require step_invariant subsets temporal the variant
"""
RELEASED = {
    "modelcheck": LANGUAGE,
    "modelcheck.lang": LANGUAGE,
    "modelcheck.components": """
        ByzantineFaults Clock CrashFaults FailureDetector FairLossLinks FifoLinks PeerLinks
        PerfectLinks
    """,
    "modelcheck.components.broadcast": """
        BestEffortBroadcast Broadcast BroadcastFactory CausalBroadcast CrashStopFaults
        EagerReliableBroadcast FifoBroadcast IsisBroadcast Layer LazyReliableBroadcast
        SequencerBroadcast UniformReliableBroadcast
    """,
    "modelcheck.guarantees": """
        BroadcastGuarantee BroadcastHistory BroadcastPromise ByzantineBroadcastHistory
        ByzantineGuarantee ByzantinePromise CallGuarantee CallHistory ConsensusGuarantee
        ConsensusHistory MulticastHistory
    """,
    "modelcheck.logs": """
        ANY Log Step sees step
    """,
    "modelcheck.testing": """
        DriveFailure DriverError Drives UnreachedWarning drive hypothesis refuses transitions
    """,
}


@pytest.mark.parametrize("module", RELEASED)
def test_a_star_import_gives_exactly_the_released_names(module: str) -> None:
    assert sorted(import_module(module).__all__) == RELEASED[module].split()


NEW_NAME = """
from modelcheck import *
from modelcheck import claim

class Switch(Spec):
    on: bool = False

    @action
    def flip(self) -> None:
        self.on = not self.on

    @claim
    def is_off(self) -> bool:
        return not self.on
"""


@pytest.mark.thorough
def test_a_name_outside_the_star_import_can_be_imported_by_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lang, "claim", lang.invariant, raising=False)
    monkeypatch.setattr(lang, "PUBLIC_NAMES", (*lang.PUBLIC_NAMES, "claim"))
    (tmp_path / "switch.py").write_text(NEW_NAME, encoding="utf-8")
    assert run(["check", str(tmp_path / "switch.py")]) == 12
