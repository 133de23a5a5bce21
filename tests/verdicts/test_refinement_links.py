"""A link to a proved broadcast is violated if the logs or the history have the wrong order."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough

SPECS = Path(__file__).parents[2] / "specs"

BACKWARDS = '''\
"""A sequencer whose receivers deliver each batch of buffered messages backwards."""

from sequencer_refinement import SequencerRefinement
from sequencer_total_order import Numbered, Process


class Backwards(SequencerRefinement):
    def accept(self, p: Process, m: Numbered) -> None:
        before = len(self.log[p])
        super().accept(p, m)
        self.log[p] = self.log[p][:before] + self.log[p][before:][::-1]
'''

# The library's variant reverses both.  This one sorts the logs again, so only its history is wrong.
RECORDING_BACKWARDS = """\
from sequencer_refinement import DeliveringBackwards
from sequencer_total_order import Numbered, Process


class RecordingBackwards(DeliveringBackwards):
    def accept(self, p: Process, m: Numbered) -> None:
        before = len(self.log[p])
        super().accept(p, m)
        self.log[p] = self.log[p][:before] + self.log[p][before:][::-1]
"""


@pytest.mark.parametrize("flags", [(), ("--cross-check", "off")], ids=["default", "off"])
@pytest.mark.parametrize(
    ("source", "total_order"),
    [(BACKWARDS, "violated"), (RECORDING_BACKWARDS, "holds")],
    ids=["log", "history"],
)
def test_a_reversed_batch_violates_the_link(source, total_order, flags, tmp_path, capsys):
    path = shutil.copytree(SPECS, tmp_path / "specs") / "backwards.py"
    path.write_text(source, encoding="utf-8")
    claims = ("--property", "slotted", "--property", "total_order")
    run(["check", str(path), "--keep-going", *claims, *flags, "--json"])
    report = json.loads(capsys.readouterr().out)
    verdicts = {each["name"]: each["verdict"] for each in report["properties"]}
    assert (verdicts["slotted"], verdicts["total_order"]) == ("violated", total_order)
