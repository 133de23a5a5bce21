"""Proofs whose invariant is the reachable set: the diagram, the verdicts and the certificate."""

from __future__ import annotations

import json
from dataclasses import replace
from itertools import product
from pathlib import Path
from random import Random
from typing import Final

import pytest
from support.oracles.cvc5_solver import solve_with_cvc5

from modelcheck.cli.main import run
from modelcheck.commands.prove import inference
from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.induction import decision_diagram
from modelcheck.proofs.one_size.induction.k_induction import Proved
from modelcheck.proofs.prove import reachable_set
from modelcheck.proofs.prove.attempt import ProofTask
from modelcheck.proofs.prove.errors import NotEncodable
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.explicit.counterexamples import CounterexampleSearch
from modelcheck.proofs.prove.explicit.state_enumeration import StateSpace
from modelcheck.proofs.prove.preparation.smt_encoding import encode_within
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.certificates import read_certificate, serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.proofs.smt.solver import Sat, Solver, Unknown
from modelcheck.proofs.smt.terms import disj_all
from modelcheck.results.outcome import Outcome
from modelcheck.results.proof import ReachableSet
from modelcheck.results.verdict import Holds, Limits, Reason, Result
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

pytestmark = pytest.mark.thorough

SQUARES: Final = """\
from modelcheck import Spec, action, constraint, invariant, old, require, step_invariant

class Squares(Spec):
    n: int = 0
    total: int = 0
    odd: list[int] = []

    @action
    def add(self):
        require(self.n < 4)
        self.odd.append(2 * self.n + 1)
        self.total += self.odd[-1]
        self.n += 1

    @invariant
    def skips(self):
        return self.total != 15

    @step_invariant
    def slow(self):
        return self.total - old(self).total < 8
"""
"""Five states, in which `total` is 0, 1, 4, 9 and 16."""
WITHIN: Final = f"""{SQUARES.replace("require(self.n < 4)", "pass")}
    @constraint(within=True)
    def few(self):
        return self.n < 4
"""
"""The same states, of which the last is checked and not expanded."""
WITHIN_STEPS: Final = WITHIN.replace("return self.n < 4", "return old(self).n < 3")
SCOPE: Final = "proved at this size only, without readable lemmas"
each_form = pytest.mark.parametrize(
    "source", [SQUARES, WITHIN, WITHIN_STEPS], ids=["finite", "within", "within steps"]
)


@pytest.fixture(autouse=True)
def _without_time_for_lemmas(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(budgets, "SHORT_LEMMAS_S", 0.0)
    monkeypatch.setattr(budgets, "LONG_LEMMAS_S", 0.0)
    monkeypatch.chdir(tmp_path)


def write_spec(source: str) -> str:
    Path("squares.py").write_text(source, encoding="utf-8")
    return "squares.py"


def find(source: str, *properties: str) -> Result:
    (outcome,) = prove_all(ProveRequest(spec=write_spec(source), find=True, properties=properties))
    assert isinstance(outcome, Outcome)
    return outcome.result


def proved(result: Result) -> set[str]:
    return {claim.name for claim in result.properties if isinstance(claim.verdict, Holds)}


def find_nothing(*_: object) -> CounterexampleSearch:
    return CounterexampleSearch({}, is_complete=False)


def make_prover(source: str) -> reachable_set.ReachableSetProver:
    spec = prepare_single_spec(write_spec(source), ())
    space = reachable_set.enumerate_states(spec, Deadline(None))
    assert space is not None
    return reachable_set.ReachableSetProver(spec, space, Deadline(None))


@pytest.mark.parametrize("max_labels", [1, 8])
def test_the_clauses_accept_just_the_members_or_just_the_others(
    max_labels: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(decision_diagram, "_MAX_LABELS", max_labels)
    universe = [*product(range(-2, 2), range(4), [(), (0,), (1,)])]
    members = Random(max_labels).sample(universe, 20)  # noqa: S311  # reproducible
    system = encode_within(
        prepare_single_spec(write_spec(SQUARES), ()), universe, Deadline(None)
    ).system
    diagram = decision_diagram.build_diagram(system, members, never_cancel)
    backwards = decision_diagram.build_diagram(system, members[::-1], never_cancel)
    assert diagram.layers == backwards.layers
    unrolling = Unrolling(system)
    variables = [unrolling.variable_at(term, 0) for term in system.current]
    for is_member in (True, False):
        solver, found = Solver(Deadline(None), finite=True), set[object]()
        solver.add(unrolling.at_frame(system.domain, 0))
        solver.add(diagram.encode(unrolling, 0, is_member=is_member))
        while isinstance(answer := solver.check(), Sat):
            found.add(unrolling.decode_state(answer.model, 0))
            solver.add(
                disj_all(x != answer.model.eval(x, model_completion=True) for x in variables)
            )
        assert found == {state for state in universe if (state in members) == is_member}


@each_form
def test_any_lost_state_is_noticed(source: str) -> None:
    prover = make_prover(source)
    assert isinstance(prover.prove(()), Proved)
    states, excluded = prover.space
    for lost in states:
        fewer = StateSpace([state for state in states if state != lost], excluded)
        assert isinstance(replace(prover, space=fewer).prove(()), Unknown)


@each_form
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("!= 15", "!= 0"),
        ("!= 15", "!= 16"),
        ("< 8", "< 7"),
        ("self.total != 15", "1 // (16 - self.total) < 2"),
        ("self.n += 1", "self.n += 1 + 0 // (3 - self.n)"),
    ],
)
def test_z3_rejects_a_broken_variant_that_no_search_reported(
    source: str, old: str, new: str
) -> None:
    assert isinstance(make_prover(source.replace(old, new)).prove({"skips", "slow"}), Unknown)


def test_a_violation_beyond_the_short_search_gets_its_trace(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(ProofTask, "search", find_nothing)
    result = find(SQUARES.replace("!= 15", "!= 16"))
    assert [(x.name, verdict.trace.depth) for x, verdict in result.violations] == [("skips", 4)]
    assert result.cross_check is not None
    assert result.cross_check.traces == 1
    assert proved(result) == {"slow", "evaluation"}


def test_a_selected_claim_is_not_proved_if_a_step_raises() -> None:
    assert not proved(find(SQUARES.replace("n += 1", "n += 1 + 0 // (3 - self.n)"), "skips"))


def test_a_spec_that_the_templates_refuse_is_proved(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise ConfigError(NotEncodable("a template", "squares.py"))

    monkeypatch.setattr(inference, "prove_with_inferred_lemmas", refuse)
    assert proved(find(SQUARES)) == {"skips", "slow", "evaluation"}


@pytest.mark.parametrize(("limit", "size"), [("MAX_STATES", "1 states"), ("MAX_EDGES", "1 edges")])
def test_a_large_model_gets_advice(limit: str, size: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reachable_set, limit, 1)
    result = find(SQUARES)
    assert not proved(result)
    assert f"more than {size}" in str(result.note)
    assert "smaller parameters" in str(result.note)


def test_only_an_accepted_constraint_is_assumed(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", write_spec(WITHIN), "--find"]) == 0
    assert "skips within few" in capsys.readouterr().out
    result = find(WITHIN)
    assert (result.within, result.complete) == (("few",), False)
    result = find(WITHIN.replace("(within=True)", ""))
    assert not proved(result)
    assert "within=True" in str(result.note)


@pytest.mark.parametrize("report", ["text", "html", "markdown", "junit", "json"])
def test_a_report_states_the_scope(report: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", write_spec(SQUARES), "--find", "--report", report]) == 0
    text = " ".join(capsys.readouterr().out.split())
    if report == "json":
        assert '"reachable_states": 5' in json.dumps(json.loads(text))
    else:
        assert f"the 5 reachable states: {SCOPE}" in text


@each_form
def test_the_certificate_passes_a_recheck_and_cvc5(
    source: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["prove", write_spec(source), "--find", "--certificate", "proof.json"]) == 0
    capsys.readouterr()
    assert run(["prove", "--recheck", "proof.json"]) == 0
    report = " ".join(capsys.readouterr().out.split())
    assert f"{SCOPE}; this covers the same states as `mc check` spec" in report
    assert report.count("from the reachable set") == 3
    (induction,) = read_certificate(Path("proof.json")).inductions
    assert induction.claims == ("skips", "slow", "evaluation")
    for obligation in induction.obligations:
        assert solve_with_cvc5(obligation.smtlib) == obligation.answer.value


def test_an_edited_certificate_is_rejected() -> None:
    path = Path("proof.json")
    assert run(["prove", write_spec(WITHIN), "--find", "--certificate", str(path)]) == 0
    certificate = read_certificate(path)
    (induction,) = certificate.inductions
    shorter = replace(induction, obligations=induction.obligations[:-1])
    for edited in (
        replace(certificate, reachable_set=ReachableSet(4)),
        replace(certificate, inductions=()),
        replace(certificate, inductions=(shorter,)),
        replace(certificate, unknowns=("N",)),
        replace(certificate, claims=("other", *certificate.claims)),
    ):
        path.write_text(serialize_certificate(edited), encoding="utf-8")
        with pytest.raises(ConfigError) as error:
            recheck_certificate(path, None, None)
        assert error.value.diagnostics[0].code == "MC361"


def test_a_quick_proof_by_lemmas_enumerates_no_states(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(budgets, "SHORT_LEMMAS_S", 60.0)
    monkeypatch.delattr(reachable_set, "enumerate_states")
    assert "skips" in proved(find(SQUARES.replace("self.total != 15", "self.n < 5"), "skips"))


@pytest.mark.parametrize("load", [1, 2])
def test_the_load_does_not_shorten_the_search_for_lemmas(monkeypatch, load: int) -> None:
    processor_s = 0.0

    def use_up_the_budget(task: ProofTask, _: float) -> None:
        nonlocal processor_s
        while not task.proof_deadline.has_expired:
            processor_s += 1
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr("modelcheck.limits.process_time", lambda: processor_s)
    monkeypatch.setattr(inference, "_prove_readably", use_up_the_budget)
    spec = prepare_single_spec(write_spec(SQUARES), ())
    request = ProveRequest(spec=spec.spec, find=True, limits=Limits(seconds=600))
    deadline = Deadline(600.0, now=lambda: load * processor_s)
    attempt = inference.prove_with_inference(ProofTask.start(spec, request, deadline))
    assert (processor_s, attempt.reachable_set) == (200, ReachableSet(5))


def test_a_slow_enumeration_leaves_time_for_lemmas(monkeypatch: pytest.MonkeyPatch) -> None:
    def time_out(*_: object) -> None:
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr(reachable_set, "enumerate_states", time_out)
    spec = prepare_single_spec(write_spec(SQUARES.replace("self.total != 15", "self.n < 5")), ())
    request = ProveRequest(spec=spec.spec, find=True, properties=("skips",))
    attempt = inference.prove_with_inference(ProofTask.start(spec, request, Deadline.after(600)))
    assert isinstance(attempt.proofs[0][1], Proved)


def test_a_huge_range_is_not_enumerated(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(reachable_set, "reachable_states")
    source = SQUARES.replace("old,", "old, oneof,").replace("< 4", "> oneof(range(10**9))")
    spec = prepare_single_spec(write_spec(source), ())
    assert reachable_set.enumerate_states(spec, Deadline(None)) is None


def test_a_violation_survives_a_limit_in_the_diagram(monkeypatch: pytest.MonkeyPatch) -> None:
    def time_out(*_: object) -> None:
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr(ProofTask, "search", find_nothing)
    monkeypatch.setattr(counterexamples, "find_counterexamples", find_nothing)
    monkeypatch.setattr(reachable_set, "build_diagram", time_out)
    assert [x.name for x, _ in find(SQUARES.replace("!= 15", "!= 16")).violations] == ["skips"]


def test_a_rechecked_claim_names_its_constraints(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", write_spec(WITHIN), "--find", "--certificate", "proof.json"]) == 0
    assert run(["prove", "--recheck", "proof.json"]) == 0
    assert "rechecked  skips within few" in capsys.readouterr().out


def test_an_error_gets_no_advice_about_limits() -> None:
    result = find(SQUARES.replace("n += 1", "n += 1 + 0 // (3 - self.n)"))
    assert str(result.note).endswith("`evaluation` is violated: fix the evaluation error first")
