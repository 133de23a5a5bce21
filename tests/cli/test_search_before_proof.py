"""`mc prove` searches at the declared size before it asks z3, and only once."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.prove import command, fixed_size
from modelcheck.engines.options import Engine
from modelcheck.proofs.every_size.solving.induction import InductionProver
from modelcheck.proofs.one_size.induction.k_induction import Proved
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.results.verdict import Limits

SPEC = """\
from typing import Final

from modelcheck import *

N: Final[int] = 2


class Node(Symmetric, size=3): ...


class Count(Spec):
    count: int = 0

    @assume
    def is_large(self) -> bool:
        return N >= 2

    @action
    def step(self) -> None:
        require(self.count < 6)
        self.count += 1

    @invariant
    def below_limit(self) -> bool:
        return self.count <= 3 * N

    @invariant
    def below_five(self) -> bool:
        return self.count < 5


class WithLemma(Count):
    @invariant(lemma=True)
    def natural(self) -> bool:
        return self.count >= 0


class Constrained(Count):
    @constraint(within=True)
    def is_small(self) -> bool:
        return self.count < 3


class Marks(Spec):
    marked: set[Node] = set()

    @action
    def mark(self, p: Node) -> None:
        self.marked.add(p)

    @invariant
    def below_five(self) -> bool:
        return any(p not in self.marked for p in Node)
"""
FALSE_CLAIM = ("--property", "below_five")


@pytest.fixture
def prove(tmp_path, capsys):
    """Return the verdict of each claim, in the order of the report; or the error codes."""

    def run_prover(name, *options, text=SPEC):
        (path := tmp_path / "spec.py").write_text(text, "utf-8")
        run(["prove", f"{path}::{name}", *options, "--cross-check", "off", "--json"])
        report = json.loads(capsys.readouterr().out)
        if "properties" not in report:
            return [finding["code"] for finding in report["findings"]]
        return {claim["name"]: claim["verdict"] for claim in report["properties"]}

    return run_prover


@pytest.mark.thorough
@pytest.mark.parametrize("find", [(), ("--find",)])
@pytest.mark.parametrize("spec", ["Count", "Count --for-all N", "Marks --for-all Node"])
def test_no_method_runs_if_the_search_refutes_every_selected_claim(prove, monkeypatch, spec, find):
    monkeypatch.delattr(command, "_attempt_proof")
    assert prove(*spec.split(), *find, *FALSE_CLAIM) == {"below_five": "violated"}


@pytest.mark.thorough
def test_a_refuted_claim_keeps_its_place_and_gets_no_induction(prove, monkeypatch):
    tried, original = [], fixed_size.prove_by_induction

    def record(context, goal, k):
        tried.append(goal.name)
        return original(context, goal, k)

    monkeypatch.setattr(fixed_size, "prove_by_induction", record)
    assert [*prove("Count").items()] == [
        ("below_limit", "holds"),
        ("below_five", "violated"),
        ("evaluation", "holds"),
    ]
    assert "below_five" not in tried


@pytest.mark.thorough
def test_a_refuted_claim_gets_no_induction_for_every_size(prove, monkeypatch):
    monkeypatch.delattr(InductionProver, "_solve_claim")
    verdicts = {"below_five": "violated", "evaluation": "holds"}
    assert prove("Marks", "--for-all", "Node") == verdicts


@pytest.mark.thorough
@pytest.mark.parametrize(
    "spec", ["Count", "WithLemma", "Count --find", "Marks --find", "Marks --for-all Node"]
)
def test_the_declared_size_is_searched_once(prove, monkeypatch, spec):
    searches, original = [], counterexamples.search_and_cross_check

    def record(*arguments):
        searches.append(arguments)
        return original(*arguments)

    monkeypatch.setattr(counterexamples, "search_and_cross_check", record)
    assert prove(*spec.split())["below_five"] == "violated"
    assert len(searches) == 1


@pytest.mark.thorough
def test_a_declared_size_that_breaks_an_assumption_refutes_nothing(prove):
    options = ("--for-all", "N", "--property", "below_limit")
    text = SPEC.replace("[int] = 2", "[int] = 1")
    assert prove("Count", *options, text=text) == {"below_limit": "holds"}


@pytest.mark.thorough
def test_a_search_within_the_constraints_neither_refutes_nor_proves_a_claim_beyond_them(prove):
    assert prove("Constrained", *FALSE_CLAIM) == {"below_five": "inconclusive"}


@pytest.mark.parametrize("spec", ["Count --for-all Typo", "Marks --for-all Node,Typo"])
def test_an_unknown_parameter_is_refused_although_the_claim_is_false(prove, spec):
    assert prove(*spec.split(), *FALSE_CLAIM) == ["MC340"]


def test_a_proof_of_a_refuted_claim_is_an_internal_error(prove, monkeypatch):
    def prove_everything(task):
        attempt = fixed_size.prove_at_fixed_size(task)
        return replace(attempt, proofs=[(goal, Proved(1, ())) for goal, _ in attempt.proofs])

    monkeypatch.setattr(command, "_attempt_proof", prove_everything)
    assert prove("Count") == ["MC374"]


def test_ctrl_c_during_the_search_leaves_every_claim_inconclusive(prove, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(counterexamples, "search_and_cross_check", interrupt)
    assert {*prove("Count").values()} == {"inconclusive"}


WIDE_SPEC = """\
from typing import Final

from modelcheck import *

N: Final[int] = {size}


class Node(Symmetric, size=40): ...


class Wide(Spec):
    count: int = N

    @action
    def pick(self{parameter}) -> None:
        {body}

    @invariant
    def natural(self) -> bool:
        return self.count >= 0
"""


@pytest.mark.parametrize(
    ("size", "parameter", "body"),
    [
        (10**9, "", "self.count = oneof(range(N))"),
        (10**9, "", "self.count = oneof(range(self.count))"),
        (0, "", "self.count = len(oneof(subsets(Node)))"),
        (32, "", "self.count = oneof(range(2**N))"),
        (10**9, ", new: int", "require(0 <= new < N); self.count = new"),
    ],
)
def test_a_spec_with_a_huge_choice_is_not_searched_first(prove, monkeypatch, size, parameter, body):
    monkeypatch.delattr(counterexamples, "search_and_cross_check")
    monkeypatch.setattr(command, "_needs_prover", lambda _: False)
    assert prove("Wide", text=WIDE_SPEC.format(size=size, parameter=parameter, body=body)) == {}


def test_a_huge_number_outside_the_ranges_does_not_prevent_the_search(prove, monkeypatch):
    monkeypatch.delattr(command, "_attempt_proof")
    text = WIDE_SPEC.format(size=10**9, parameter="", body="self.count = -oneof(range(2))")
    assert prove("Wide", "--property", "natural", text=text) == {"natural": "violated"}


def test_the_search_leaves_a_small_memory_limit_to_the_proof(prove, monkeypatch):
    engines, original = [], counterexamples.search_and_cross_check

    def record(spec, options, engine_options):
        engines.append(engine_options.engine)
        return original(spec, options, engine_options)

    monkeypatch.setattr(counterexamples, "search_and_cross_check", record)
    monkeypatch.setattr(command, "_needs_prover", lambda _: False)
    monkeypatch.setattr(Limits, "bounds_resources", False)  # stay in this process
    text = WIDE_SPEC.format(size=0, parameter="", body="self.count += 1")
    prove("Wide", "--memory", "1000M", text=text)
    assert engines == [Engine.PYTHON]
