"""The names of sets of guarantees, after Cachin, Guerraoui and Rodrigues."""

from __future__ import annotations

from typing import get_args

import pytest

from modelcheck.guarantees import BroadcastGuarantee, ByzantineGuarantee, ConsensusGuarantee
from modelcheck.report.classification import textbook_name
from modelcheck.results.classification import GuaranteeResult, GuaranteeVerdict, Row
from modelcheck.results.verdict import Statistics

NAMED = [name for name in get_args(BroadcastGuarantee) if name != "fifo_with_gaps"]
GUARANTEES = {
    "BroadcastHistory": NAMED[:-1],
    "MulticastHistory": NAMED,
    "ByzantineBroadcastHistory": get_args(ByzantineGuarantee),
    "ConsensusHistory": get_args(ConsensusGuarantee),
    "CallHistory": ("linearizable", "sequentially_consistent"),
    "Custom": ("a", "b"),
}
VERDICTS = {
    "y": (GuaranteeVerdict.HOLDS, None),
    "t": (GuaranteeVerdict.HOLDS, "trivial"),
    "n": (GuaranteeVerdict.VIOLATED, None),
    "?": (GuaranteeVerdict.INCONCLUSIVE, "limit"),
}


@pytest.mark.parametrize(
    ("kind", "verdicts", "name"),
    [
        ("BroadcastHistory", "yyyyy yy yyy", "uniform reliable, causal, totally ordered"),
        ("BroadcastHistory", "yyyyt yn ttt", "reliable, FIFO; not causal"),
        ("BroadcastHistory", "yyyyn tt ttt", "reliable; not uniform reliable"),
        (
            "BroadcastHistory",
            "yyynn nn nnn",
            "best-effort; not reliable, not FIFO, not totally ordered",
        ),
        (
            "BroadcastHistory",
            "ynyyy tn ttt",
            "not best-effort (violates no_duplication), not causal",
        ),
        ("BroadcastHistory", "yyyyt tt yny", "reliable, totally ordered; not prefix-ordered"),
        ("BroadcastHistory", "yy??? ?n ???", "not causal; otherwise inconclusive"),
        ("BroadcastHistory", "????? ?? ???", "inconclusive"),
        (
            "BroadcastHistory",
            "yyyyy tt yyn",
            "uniform reliable, totally ordered; not uniformly ordered",
        ),
        ("MulticastHistory", "yyyyt tt yytn", "reliable, pairwise ordered; not globally ordered"),
        ("MulticastHistory", "yyyyt tt yyty", "reliable, totally ordered"),
        ("ByzantineBroadcastHistory", "yyyyy", "Byzantine reliable"),
        ("ByzantineBroadcastHistory", "yyyyn", "Byzantine consistent; not Byzantine reliable"),
        ("ByzantineBroadcastHistory", "yyyny", "not Byzantine consistent (violates consistency)"),
        ("ConsensusHistory", "yyyyy", "uniform consensus"),
        ("ConsensusHistory", "yyyny", "consensus; not uniform consensus"),
        ("ConsensusHistory", "yyyyn", "not consensus (violates termination)"),
        ("BroadcastHistory", "yyyyt ty yyt", "reliable, totally ordered"),
        ("BroadcastHistory", "yyyty tt tty", "best-effort"),
        ("ConsensusHistory", "yytyy", "unclassified: agreement not tested"),
        ("ConsensusHistory", "ttttt", "unclassified: no guarantee is tested"),
        ("CallHistory", "yy", "linearizable"),
        ("CallHistory", "ny", "sequentially consistent; not linearizable"),
        ("CallHistory", "nn", "not sequentially consistent"),
        ("Custom", "yn", "a; not b"),
    ],
)
def test_a_name_has_the_strongest_level_reached_and_the_weakest_violated(
    kind: str, verdicts: str, name: str
) -> None:
    guarantees = tuple(
        GuaranteeResult(guarantee, VERDICTS[letter][0], reason=VERDICTS[letter][1])
        for guarantee, letter in zip(GUARANTEES[kind], verdicts.replace(" ", ""), strict=True)
    )
    row = Row("a.py::A", (), "history", kind, guarantees, 0, "", Statistics(1, 1, 0))
    assert textbook_name(row) == name
