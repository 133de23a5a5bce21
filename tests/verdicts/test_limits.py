"""A limit is never a verdict.  The limits are injected, so no test depends on the time."""

from __future__ import annotations

import json
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.mutate import runner as mutant_runner
from modelcheck.commands.mutate.report import MutantStatus
from modelcheck.engines.options import ALL_TRANSITIONS
from modelcheck.limits import Deadline
from modelcheck.loader.errors.loading import ImportTimeout
from modelcheck.proofs.every_size.solving import induction
from modelcheck.proofs.prove.cross_check import comparison as cross_check
from modelcheck.proofs.prove.preparation import relational_form
from modelcheck.proofs.prove.stored import manifest_proofs
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.verdict import Reason
from modelcheck.runner import spec_loading
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import file_span

SPEC = """
from modelcheck import Spec, Symmetric, action, init, invariant

class Node(Symmetric, size=2): ...

class Relay(Spec):
    sent: set[Node]
    seen: set[Node]
    done: set[Node]

    @init
    def start(self) -> None:
        self.sent, self.seen, self.done = set(), set(), set()

    @action
    def advance(self, n: Node) -> None:
        if n in self.seen:
            self.done.add(n)
        elif n in self.sent:
            self.seen.add(n)
        else:
            self.sent.add(n)

    @invariant(lemma=True)
    def seen_was_sent(self) -> bool:
        return all(n in self.sent for n in self.seen)

    @invariant
    def done_was_sent(self) -> bool:
        return all(n in self.sent for n in self.done)
"""
MANIFEST = 'holds = ["seen_was_sent", "done_was_sent"]\nproved = ["done_was_sent"]\n'
FOR_ALL = 'forAll = ["Node"]\n'


@pytest.fixture
def spec(tmp_path):
    path = tmp_path / "relay.py"
    path.write_text(SPEC, encoding="utf-8")
    return path


@pytest.fixture
def gate(spec, capsys):
    def gate(keys, *flags):
        spec.with_suffix(".toml").write_text(MANIFEST + keys, encoding="utf-8")
        code = run(["gate", str(spec), "--workers", "1", *flags])
        return code, " ".join("".join(capsys.readouterr()).split())

    return gate


@pytest.mark.thorough
@pytest.mark.parametrize(
    "keys", ["", pytest.param(FOR_ALL, marks=pytest.mark.thorough)], ids=["fixed", "for all"]
)
@pytest.mark.parametrize("flags", [(), ("--cross-check", "off")], ids=["default", "off"])
def test_the_gates_proofs_have_the_time_that_the_user_gave(keys, flags, gate, monkeypatch):
    class Suspended:
        """Makes deadlines whose clock jumps by 10 minutes after its first reading."""

        @staticmethod
        def after(seconds, _is_interrupted):
            readings = count()
            return replace(Deadline(seconds), now=lambda: 600 if next(readings) else 0)

    monkeypatch.setattr(manifest_proofs, "Deadline", Suspended)
    code, text = gate(keys, "--time", "5m", *flags)
    assert (code, "did not finish" in text, "1-inductive" in text) == (20, True, False), text
    assert gate(keys, "--time", "1h", *flags)[0] == 0
    assert gate(keys, "--fresh", *flags)[0] == 0


@pytest.mark.thorough
def test_a_claim_whose_lemma_is_undecided_did_not_finish(gate, monkeypatch):
    solve = induction.InductionProver._solve_claim  # noqa: SLF001

    def give_up_on_the_lemma(self, query):
        is_lemma = query in self.conditions.queries["seen_was_sent"]
        return Unknown(Reason.UNKNOWN, "") if is_lemma else solve(self, query)

    monkeypatch.setattr(induction.InductionProver, "_solve_claim", give_up_on_the_lemma)
    code, text = gate(FOR_ALL, "--fresh")
    assert (code, "did not finish" in text, "1-inductive" in text) == (20, True, False), text


@pytest.mark.thorough
def test_a_proof_says_if_the_check_of_its_axioms_gave_up(spec, gate, capsys, monkeypatch):
    command = ["prove", str(spec), "--for-all", "Node"]
    assert run([*command, "--json"]) == 0
    assert "unchecked_axioms" not in json.loads(capsys.readouterr().out)
    monkeypatch.setattr(induction, "_CONSISTENCY_ITERATIONS", 0)
    assert run([*command, "--json"]) == 0
    assert "advance" in json.loads(capsys.readouterr().out)["unchecked_axioms"]
    assert run(command) == 0
    assert "side axioms gave up" in " ".join(capsys.readouterr().out.split())
    code, text = gate(FOR_ALL, "--fresh")
    assert (code, "side axioms gave up" in text) == (0, True)
    certificate = str(spec.with_suffix(".json"))
    assert run([*command, "--certificate", certificate]) == 0
    capsys.readouterr()
    assert run(["prove", str(spec), "--recheck", certificate]) == 0
    assert "side axioms gave up" in " ".join(capsys.readouterr().out.split())


@pytest.mark.thorough
def test_a_mutant_whose_import_times_out_is_undecided(spec, capsys, monkeypatch):
    def time_out(*_, **__):
        raise SpecError(ImportTimeout("5", span=file_span(str(spec))))

    monkeypatch.setattr(mutant_runner, "load_spec_file", time_out)
    assert run(["mutate", str(spec), "--workers", "1", "--json"]) == 20
    assert MutantStatus.UNDECIDED.value in capsys.readouterr().out


@pytest.mark.thorough
@pytest.mark.parametrize("size", [3, 13], ids=["next", "distant"])
def test_a_proof_is_refused_if_the_import_at_another_size_times_out(
    size, spec, capsys, monkeypatch
):
    load = spec_loading.load_target

    def time_out(target, parameters, *rest):
        if ("Node", str(size)) in parameters:
            raise SpecError(ImportTimeout("5", span=file_span(str(spec))))
        return load(target, parameters, *rest)

    monkeypatch.setattr(spec_loading, "load_target", time_out)
    assert run(["prove", str(spec), "--for-all", "Node", "--cross-check", "off"]) == 150
    text = " ".join("".join(capsys.readouterr()).split())
    assert ("MC119" in text, f"`Node={size}`" in text) == (True, True), text


@pytest.mark.thorough
def test_a_proof_is_refused_if_the_import_of_the_other_form_times_out(capsys, monkeypatch):
    path = Path(__file__).parents[2] / "specs/all_n/sequencer.py"

    def time_out(*_):
        raise SpecError(ImportTimeout("5", span=file_span(str(path))))

    monkeypatch.setattr(relational_form, "reload_spec", time_out)
    assert run(["prove", str(path), "--for-all", "Process,Message"]) == 150
    assert "MC119" in "".join(capsys.readouterr())


def test_the_gate_walks_a_proof_with_the_default_budget_for_all_transitions(spec, monkeypatch):
    budgets = []
    monkeypatch.setattr(
        cross_check._Comparison,  # noqa: SLF001
        "run",
        lambda _self, _model, _encodings, budget, _depth: budgets.append(budget),
    )
    prepared = prepare_single_spec(str(spec), ())
    assert manifest_proofs.reprove(prepared, ["done_was_sent"], None, (), ALL_TRANSITIONS).proved
    assert budgets == [None]
