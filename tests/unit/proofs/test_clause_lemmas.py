"""The search for clauses, as `mc prove --find` uses it."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Collection, Sequence
from dataclasses import replace
from pathlib import Path
from textwrap import indent
from typing import Any, Final

import pytest
from support.fixtures import Mc, Write

from modelcheck.commands.prove import all_sizes, command, inference
from modelcheck.limits import CancelledError, Progress, StageProgress
from modelcheck.proofs.find.clause_search import clause_lemmas, search
from modelcheck.proofs.find.clause_search.clause_lemmas import try_clause_lemmas
from modelcheck.proofs.find.clause_search.printing import print_cube
from modelcheck.proofs.find.clause_search.search import ClauseSearch
from modelcheck.proofs.prove import reachable_set
from modelcheck.proofs.prove.errors import InferenceUnsupported
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.proof import InferredLemma
from modelcheck.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError

pytestmark = pytest.mark.thorough

PROTOCOLS: Final = Path(__file__).parent / "clause_specs" / "protocols.py"

COURSE: Final = PROTOCOLS.with_name("course.py")

QUORUM_LEMMA: Final = """\
@invariant(lemma=True)
def leaders_implies_enough_vote(self, node: Node) -> bool:
    if node in self.leaders:
        return sum(1 for n in Node if self.vote[n] == node) >= MAJORITY
    return True"""

PRINT_LEMMAS: Final = """\
import sys
from modelcheck.limits import Deadline
from modelcheck.proofs.find.clause_search.clause_lemmas import clause_lemmas_at_size
from modelcheck.runner.spec_loading import prepare_single_spec

spec = prepare_single_spec(sys.argv[1], ())
for lemma in clause_lemmas_at_size(spec, ["one_leader"], Deadline.after(None), 7, print):
    print(lemma.method)
"""


@pytest.fixture
def clauses_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    """Turn off the other searches for every size."""
    monkeypatch.setattr(
        all_sizes, "search_lemmas", lambda trials, _: try_clause_lemmas(trials, trials.deadline)
    )


@pytest.fixture
def too_many_states(monkeypatch: pytest.MonkeyPatch) -> None:
    """At one size, let the brief search and the enumeration of the states both fail."""
    monkeypatch.setattr(inference, "_try_briefly", lambda _: None)
    monkeypatch.setattr(reachable_set, "MAX_STATES", 10)


@pytest.mark.usefixtures("clauses_alone")
def test_a_quorum_protocol_is_proved_and_its_lemma_can_be_pasted(mc: Mc, write: Write) -> None:
    found = mc("prove --for-all Node --find --json", f"{PROTOCOLS}::Majority")
    assert found.code == 0
    assert [lemma["method"] for lemma in found.json["found_lemmas"]] == [QUORUM_LEMMA]
    source = PROTOCOLS.read_text(encoding="utf-8")
    pasted = write("pasted.py", f"{source}\nclass Own(Majority):\n{indent(QUORUM_LEMMA, '    ')}\n")
    assert mc("prove --for-all Node", f"{pasted}::Own").code == 0
    assert mc("prove --for-all Node --json", f"{pasted}::Majority").code != 0


@pytest.mark.usefixtures("clauses_alone")
def test_a_quorum_that_is_too_small_by_one_is_not_proved(mc: Mc) -> None:
    output = mc("prove --for-all Node --find --json", f"{PROTOCOLS}::Half")
    assert output.verdicts["one_leader"] in {"violated", "inconclusive"}


@pytest.mark.usefixtures("clauses_alone")
def test_a_lemma_may_be_about_a_set_in_a_message(mc: Mc) -> None:
    output = mc("prove --for-all Node --find", f"{PROTOCOLS}::Certified")
    assert output.code == 0
    assert "node in msg.voters" in output.flat


@pytest.mark.usefixtures("too_many_states")
def test_a_model_with_too_many_states_is_proved_from_clauses(mc: Mc) -> None:
    output = mc("prove --find --json", f"{PROTOCOLS}::Majority")
    assert output.code == 0
    assert "leaders_implies_enough_vote" in [x["name"] for x in output.json["found_lemmas"]]


@pytest.mark.usefixtures("too_many_states")
@pytest.mark.parametrize(
    "error", [CancelledError(Reason.TIME), ConfigError(InferenceUnsupported("Market", "a lemma"))]
)
def test_other_searches_follow_if_the_proof_from_clauses_is_cut_short(
    mc: Mc, monkeypatch: pytest.MonkeyPatch, error: Exception
) -> None:
    def fail(*_: object) -> None:
        raise error

    monkeypatch.setattr(inference, "_prove_with_lemmas_of", fail)
    assert mc("prove --find --property lawful", f"{PROTOCOLS}::Market").code == 0


@pytest.mark.usefixtures("clauses_alone")
def test_a_lemma_that_cannot_be_pasted_leaves_its_claim_open(
    mc: Mc, monkeypatch: pytest.MonkeyPatch
) -> None:
    def misprint(*arguments: Any) -> InferredLemma:
        lemma = print_cube(*arguments)
        return replace(lemma, method=lemma.method.replace("self.", "self.missing_"))

    monkeypatch.setattr(search, "print_cube", misprint)
    output = mc("prove --for-all Node --find --property lawful --json", f"{PROTOCOLS}::Market")
    assert output.verdicts["lawful"] == "inconclusive"


@pytest.mark.usefixtures("clauses_alone", "too_many_states")
@pytest.mark.parametrize("sizes", ["", "--for-all Node"])
def test_each_seed_starts_a_different_search(
    mc: Mc, monkeypatch: pytest.MonkeyPatch, sizes: str
) -> None:
    seeds: list[int] = []

    def start(
        _: ClauseSearch,
        _claims: Sequence[str],
        _settled: Collection[str],
        seed: int,
        *_order: object,
    ) -> None:
        seeds.append(seed)
        raise KeyboardInterrupt

    monkeypatch.setattr(ClauseSearch, "start", start)
    for option in ("", "--seed 1"):
        mc(f"prove --find {sizes} {option}", f"{PROTOCOLS}::Majority")
    assert len({*seeds}) == len(seeds) == 2


def test_the_lemmas_of_a_seed_do_not_depend_on_hashes() -> None:
    first, second = (
        subprocess.run(
            [sys.executable, "-c", PRINT_LEMMAS, f"{PROTOCOLS}::Certified"],
            env={**os.environ, "PYTHONHASHSEED": hash_seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for hash_seed in ("1", "2")
    )
    assert "@invariant" in first
    assert first == second


@pytest.mark.usefixtures("clauses_alone")
def test_each_stage_is_reported_with_its_size() -> None:
    reports: list[Progress] = []
    request = ProveRequest(f"{PROTOCOLS}::Majority", for_all=("Node",), find=True, cross_check=0)
    list(command.prove_all(request, reports.append))
    stages = [report.stage for report in reports if isinstance(report, StageProgress)]
    assert "grounding the spec with Node=3" in stages
    assert "sampling states with Node=3" in stages
    assert "inferring lemmas with Node=3: 1 so far" in stages


@pytest.mark.usefixtures("clauses_alone")
def test_a_search_that_gives_up_shows_the_state_that_no_clause_excludes(mc: Mc) -> None:
    output = mc("prove --for-all Node,RESERVE --find", f"{PROTOCOLS}::Market")
    assert "proved lawful" in output.flat
    assert "not inductive balanced" in output.flat
    assert "audit has_deficit: False -> True" in output.flat
    assert "found no lemma that tells the first state from the reachable ones" in output.flat


@pytest.mark.usefixtures("clauses_alone")
@pytest.mark.parametrize(
    ("name", "for_all"),
    [
        ("VectorClocks", "Node,Value"),
        ("Terms", "Node,LAST_TERM"),
        ("Crashes", "Node,F"),
        ("Amplified", "Node,Value,F"),
        ("Numbered", "N"),
        ("TwoSets", "Node,Value"),
        ("CountedLog", "Value"),
    ],
)
def test_a_protocol_of_a_first_course_is_proved_and_rechecked(
    mc: Mc, tmp_path: Path, name: str, for_all: str
) -> None:
    proof = str(tmp_path / "proof.json")
    found = mc(f"prove --for-all {for_all} --find --json --certificate", proof, f"{COURSE}::{name}")
    assert found.code == 0
    assert found.json["found_lemmas"]
    assert mc("prove --recheck", proof, f"{COURSE}::{name}").code == 0


@pytest.mark.usefixtures("clauses_alone")
@pytest.mark.parametrize(
    ("name", "for_all", "claim"),
    [
        ("SaturatedClocks", "Node,Value", "h.causal_order"),
        ("LateRevotes", "Node,LAST_TERM", "one_leader"),
    ],
)
def test_a_claim_that_fails_only_beyond_the_integers_of_the_search_is_not_proved(
    mc: Mc, monkeypatch: pytest.MonkeyPatch, name: str, for_all: str, claim: str
) -> None:
    monkeypatch.setattr(clause_lemmas, "_ENOUGH_TRIALS", 1)
    monkeypatch.setattr(clause_lemmas, "_TRIALS_PER_STRATEGY", 1)
    output = mc(f"prove --for-all {for_all} --find --json", f"{COURSE}::{name}")
    assert output.verdicts[claim] in {"violated", "inconclusive"}
