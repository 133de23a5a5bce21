"""Thirty specs that a model wrote from the README alone get the right answers.

The specs are never edited. `expected.json` comes from an independent breadth-first search, and has
the number of states and the length of the shortest violation of each invariant and of deadlock.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native

from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program

pytestmark = pytest.mark.thorough

FOLDER: Final = Path(__file__).parent / "specs" / "first_try" / "readme_only"
EXPECTED: Final = json.loads((FOLDER / "expected.json").read_text(encoding="utf-8"))

COMPILED: Final = {
    *("causal_chat", "circuit_breaker", "condvar_queue", "lease_fencing", "payment_retries"),
    *("cache_aside", "consumer_group", "hash_ring", "timer_scheduler"),
    *("bank_locks", "or_set", "rolling_deploy", "two_phase_json", "work_stealing"),
    *("quorum_store", "raft_votes", "write_skew"),
    *("bakery_tickets", "ring_election", "rwlock_bits", "saga_orders", "sliding_window"),
    *("swim_gossip", "treiber_aba"),
    *("paxos_tuples", "snapshot_markers", "wal_recovery"),
}


def load(name: str) -> LoadedSpec:
    file = load_spec_file(FOLDER / f"{name}.py", {})
    return select_tier(file, file.main_spec().name)


@pytest.mark.parametrize("name", EXPECTED)
def test_a_spec_is_accepted_on_its_tier(name: str) -> None:
    assert (not load(name).reasons) == (name in COMPILED)


@pytest.mark.parametrize("name", EXPECTED)
def test_a_spec_agrees_with_an_independent_search(name: str) -> None:
    spec, options, expected = load(name), Options(keep_going=True), EXPECTED[name]
    program = build_program(spec)
    result = (
        explore(program, options)
        if spec.reasons
        else explore_native(program, options, 1, (OptLevel.NONE,))
    )
    verdicts = {each.name: each.verdict for each in result.properties}
    found = {key: each.trace.depth for key, each in verdicts.items() if isinstance(each, Violated)}
    depths = {**expected["invariants"], "deadlock": expected["deadlock"]}
    assert found == {key: depth for key, depth in depths.items() if depth is not None}
    assert result.statistics.distinct == expected["states"]
