"""`mc classify LOG` agrees with the naive definitions on generated logs, in every file order."""

from __future__ import annotations

import json
import random
from itertools import permutations
from typing import TYPE_CHECKING

import pytest
from support.oracles import naive_log_guarantees as naive

from modelcheck.commands.classify.logs import classify_logs
from modelcheck.conformance.classify import broadcast, consensus
from modelcheck.conformance.classify import run as runs
from modelcheck.conformance.request import ClassifyRequest

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path


def generate(seed: int) -> tuple[naive.Lines, tuple[str, ...], bool, dict[str, str]]:
    """Return a log, its crashed processes, whether it is complete, and its verdicts."""
    rng, is_broadcast = random.Random(seed), seed % 4 > 0  # noqa: S311  # test data
    log = (naive.random_broadcast_log if is_broadcast else naive.random_consensus_log)(rng)
    crashed, is_complete = tuple(p for p in log if rng.random() < 0.2), rng.random() < 0.5
    oracle = naive.broadcast_verdicts if is_broadcast else naive.consensus_verdicts
    return log, crashed, is_complete, oracle(log, crashed, is_complete)


def verdicts(guarantees: Mapping[str, runs.Judgement]) -> dict[str, str]:
    return {name: it.verdict.replace("vacuous", "holds") for name, it in guarantees.items()}


@pytest.mark.thorough
def test_the_order_of_the_files_changes_nothing(tmp_path: Path) -> None:
    for seed in range(30):
        log, crashed, is_complete, expected = generate(seed)
        paths = [tmp_path / f"{process}.jsonl" for process in log]
        for path, events in zip(paths, log.values(), strict=True):
            path.write_text("".join(f"{json.dumps(event)}\n" for event in events))
        first, *others = (
            classify_logs(ClassifyRequest(order, (), is_complete, crashed)).histories
            for order in permutations(map(str, paths))
        )
        assert all(other == first for other in others), seed
        assert verdicts(first[0].guarantees) == expected, seed


@pytest.mark.parametrize("count", [150, pytest.param(2000, marks=pytest.mark.thorough)])
def test_every_order_of_the_processes_gives_the_verdicts_of_the_definitions(count: int) -> None:
    violated: set[tuple[object, str]] = set()
    for seed in range(count):
        log, crashed, is_complete, expected = generate(seed)
        judge = (
            consensus.judge_consensus if "termination" in expected else broadcast.judge_broadcast
        )
        violated |= {(judge, name) for name in expected if expected[name] == "violated"}
        sequences = {
            process: [
                runs.Event(
                    process,
                    line["event"] in {"deliver", "decide"},
                    line.get("message", line.get("value")),
                    to=frozenset(line["to"]) if "to" in line else None,
                    instance=line.get("instance"),
                )
                for line in lines
            ]
            for process, lines in log.items()
        }
        for order in permutations(sequences.items()):
            found = judge(runs.Run(dict(order), crashed, is_complete=is_complete))
            assert verdicts(found) == expected, seed
            witnesses = (witness for it in found.values() for witness in it.witnesses)
            assert all(len(witness.events) <= 2 * len(log) + 2 for witness in witnesses), seed
    assert len(violated) == 12 + 5
