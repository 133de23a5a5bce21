"""The promises of ISIS agree with handwritten claims about its logs."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest
from support.python_tier import depths

from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import Options
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program

pytestmark = pytest.mark.thorough

ISIS = Path(__file__).parents[3] / "specs" / "isis.py"

HANDWRITTEN = """\
    @invariant
    def prefixes(self, a: Receiver, b: Receiver) -> bool:
        one, other = self.log[a], self.log[b]
        return one == other[: len(one)] or other == one[: len(other)]

    def in_order(self, r: Receiver, first: Message, second: Message) -> bool:
        log = self.log[r]
        return first in log and second in log and log.index(first) < log.index(second)

    @invariant
    def uncrossed(self, a: Receiver, b: Receiver, first: Message, second: Message) -> bool:
        return not (self.in_order(a, first, second) and self.in_order(b, second, first))

    @invariant
    def once(self, r: Receiver, m: Message) -> bool:
        return self.log[r].count(m) <= 1

    @invariant
    def complete(self, r: Receiver, m: Message) -> bool:
        return not self.quiet() or self.phase[m] == Phase.IDLE or m in self.log[r]

"""
PAIRS = {
    "history.total_order": "prefixes",
    "history.pairwise_total_order": "uncrossed",
    "history.no_duplication": "once",
    "history.validity_when_quiet": "complete",
    "history.validity": "delivery",
}


@cache
def file_with_both() -> LoadedFile:
    text = ISIS.read_text(encoding="utf-8").replace("promises=(", 'promises=("validity",')
    text = text.replace("    @final\n", f"{HANDWRITTEN}    @final\n")
    return load_spec_file(ISIS.with_name("promising.py"), {}, text=text)


@pytest.mark.parametrize(
    "name",
    [
        "Isis",
        "WithoutTieBreak",
        "WithoutHoldingBack",
        "WithoutLearningNumbers",
        "FirstProposalWins",
    ],
)
def test_the_history_agrees_with_the_handwritten_claims(name: str) -> None:
    options = Options(keep_going=True, properties=frozenset({*PAIRS, *PAIRS.values()}))
    result = explore(build_program(lower(file_with_both(), name)), options)
    lengths = depths(result)
    assert result.complete
    assert "evaluation" not in lengths
    assert bool(lengths) == (name != "Isis")
    for promise, claim in PAIRS.items():
        assert lengths.get(promise) == lengths.get(claim), promise
