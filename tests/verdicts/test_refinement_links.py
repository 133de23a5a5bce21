"""The links to the proved broadcasts compare deliveries; a mapping of only counts still works."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest
from support.spec_library import lower_cached_spec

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

COUNTING = """\
from all_n.sequencer import Node
from sequencer_refinement import SequencerBatches, SequencerRefinement

from modelcheck.lang import refines


class Counting(SequencerRefinement):
    @refines(SequencerBatches)
    def counted(self, abstract: SequencerBatches) -> None:
        abstract.requested = set(self.message)
        abstract.slot = {name: self.slot[m] for name, m in self.message.items() if m in self.slot}
        abstract.next_slot = self.last_number
        abstract.expected = {n: len(self.log[self.process[n]]) for n in Node}
"""


def check(source, flags, tmp_path, capsys) -> dict[str, str]:
    """Return the verdicts of a user's spec that sits next to a copy of the library."""
    path = shutil.copytree(SPECS, tmp_path / "specs") / "mine.py"
    path.write_text(source, encoding="utf-8")
    run(["check", str(path), "--keep-going", *flags, "--json"])
    report = json.loads(capsys.readouterr().out)
    return {each["name"]: each["verdict"] for each in report["properties"]}


@pytest.mark.parametrize("flags", [(), ("--cross-check", "off")], ids=["default", "off"])
@pytest.mark.parametrize(
    ("source", "total_order"),
    [(BACKWARDS, "holds"), (RECORDING_BACKWARDS, "violated")],
    ids=["log", "history"],
)
def test_a_reversed_batch_violates_the_link(source, total_order, flags, tmp_path, capsys):
    claims = ("--property", "slotted", "--property", "total_order")
    verdicts = check(source, (*claims, *flags), tmp_path, capsys)
    # The promise reads the history and not the logs, but the link compares both.
    assert (verdicts["slotted"], verdicts["history.total_order"]) == ("violated", total_order)


def test_a_mapping_of_only_counts_onto_the_batches_holds(tmp_path, capsys):
    assert check(COUNTING, ("--property", "counted"), tmp_path, capsys)["counted"] == "holds"


@pytest.mark.parametrize(
    ("link", "batches", "stem", "proved"),
    [
        ("fifo", "FifoBatches", "fifo_numbers", "FifoNumbers"),
        ("causal", "CausalBatches", "vector_clocks", "VectorClocks"),
        ("sequencer", "SequencerBatches", "sequencer", "Sequencer"),
        ("isis", "IsisBatches", "isis_priorities", "IsisPriorities"),
    ],
)
def test_the_batches_add_no_variable_that_a_mapping_must_assign(link, batches, stem, proved):
    extended = lower_cached_spec(SPECS / f"{link}_refinement.py", batches).module
    original = lower_cached_spec(SPECS / "all_n" / f"{stem}.py", proved).module
    assert [each.name for each in extended.fields] == [each.name for each in original.fields]
