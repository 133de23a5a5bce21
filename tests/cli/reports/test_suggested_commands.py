"""A command that a report suggests works even if an assumption is false."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from support.fixtures import Mc

SPEC = """\
from modelcheck import Spec, action, assume, cover, invariant

N = 1


class Lamp(Spec):
    is_on: bool = False

    @action
    def switch(self) -> None:
        self.is_on = not self.is_on

    @assume
    def enough(self) -> bool:
        return N > 1

    @cover
    def light(self) -> bool:
        return self.is_on
"""
FALSE_CLAIM = """
    @invariant
    def dark(self) -> bool:
        return not self.is_on
"""
MANIFEST = """\
[models.default]
time = "fast"
result = "assumption failure"
distinctStates = 2
totalStates = 3
stateDepth = 1
holds = ["dark"]
covers = { light = 1 }
"""


@pytest.fixture(autouse=True)
def _in_folder_with_spec(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("lamp.py").write_text(SPEC, encoding="utf-8")


@pytest.mark.thorough
def test_the_command_for_a_cover_shows_its_trace(mc: Mc) -> None:
    (command,) = re.findall(r"look +mc (check .*)", mc("check lamp.py --regardless").out)
    assert "is_on: False -> True" in mc(command).out


def test_a_simulation_suggests_a_hunt_that_is_not_skipped(mc: Mc) -> None:
    assert "`mc check --hunt --regardless`" in mc("simulate lamp.py --runs 1").flat


@pytest.mark.thorough
def test_the_gate_suggests_a_command_that_shows_the_violation(mc: Mc) -> None:
    Path("lamp.py").write_text(SPEC + FALSE_CLAIM, encoding="utf-8")
    Path("lamp.toml").write_text(MANIFEST, encoding="utf-8")
    output = mc("gate lamp.py")
    (command,) = set(re.findall(r"`mc (check [^`]*)`", output.flat))
    assert "violated: dark" in mc(command).out
