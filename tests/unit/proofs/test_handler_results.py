"""Proofs for every size know what is in the lists that handlers return."""

from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.solving import induction
from modelcheck.proofs.every_size.solving.certificate_obligations import proof_outline
from modelcheck.proofs.prove.loop_form import choose_loop_form
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import (
    build_parameterized_certificate,
    recheck_certificate,
)
from modelcheck.results.proof import LoopForm
from modelcheck.runner.spec_loading import prepare_single_spec

SPECS = Path(__file__).with_name("handler_specs")
ALL = {"no_creation", "evaluation"}


@pytest.fixture
def edited(write):
    def copy(name, old="", new=""):
        text = (SPECS / name).read_text("utf-8")
        assert old in text
        return str(write(name, text.replace(old, new)))

    return copy


def prover_for(path, **options):
    spec = prepare_single_spec(path, ())
    return ParameterizedProver(
        spec, ("Process", "Message"), Deadline(None), is_trial=True, **options
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("item", "proved"), [("body) for", ALL), ("m) for m in Message for", {"evaluation"})]
)
def test_a_list_of_messages_feeds_a_set(item, proved, edited):
    assert prover_for(edited("messages.py", "body) for", item)).proved_names() == proved


@pytest.mark.thorough
@pytest.mark.parametrize(("loop_form", "proved"), [(None, ALL), (LoopForm.SPLIT, {"evaluation"})])
def test_a_certificate_rechecks_in_the_form_that_it_names(tmp_path, loop_form, proved, edited):
    spec, path = edited("deliveries.py"), tmp_path / "proof.json"
    prover = prover_for(spec, choices=EncodingChoices(loop_form=loop_form))
    outline = proof_outline(prover.conditions, prover.prove().results)
    text = serialize_certificate(build_parameterized_certificate(prover, outline))
    path.write_text(text, "utf-8")
    assert ('"eliminates_loops"' in text) == (loop_form is None)
    assert {*recheck_certificate(path, spec, None).claims} == proved


@pytest.mark.thorough
def test_loops_are_eliminated_if_splitting_does_not_prove_the_claims(edited):
    assert choose_loop_form(prover_for(edited("deliveries.py"))).proved_names() == ALL


@pytest.mark.thorough
def test_a_claim_that_needs_an_induction_over_the_iterations_is_proved(capsys):
    options = ["--for-all", "Process", "--cross-check", "off", "--time", "60"]
    assert run(["prove", str(SPECS / "seats.py"), *options]) == 0
    assert "Each iteration of the loop" in capsys.readouterr().out


@pytest.mark.thorough
def test_a_proof_by_splitting_stays_if_a_bound_fails_in_both_forms(capsys, monkeypatch, edited):
    monkeypatch.setattr(induction, "_EFFORTS", (100_000,))  # the unrolled loop defeats any
    counter = """from typing import Annotated
from annotated_types import Le

class Seats(Spec):
    calls: Annotated[int, Le(2)] = 0

    @action
    def call(self, p: Process) -> None:
        self.calls = 3 if min(Process) < p < max(Process) else 0
"""
    path = edited("seats.py", "class Seats(Spec):", counter)
    assert run(["prove", path, "--for-all", "Process", "--cross-check", "off"]) != 0
    assert "proved enough" in " ".join(capsys.readouterr().out.split())


def test_a_loop_is_split_if_the_order_of_its_list_is_needed(edited):
    built = "out = [body]\n        for _ in range(len(self.sent)): out += [body] + [body]"
    loop = "for m in self.nodes[p].on_message(body):\n            self.log[p].append(m)"
    stored = built + "\n        self.log[p] += out"
    prover = prover_for(edited("deliveries.py", loop, stored))
    assert prover.conditions.spec.fragments


@pytest.mark.thorough
def test_a_list_of_unknown_length_is_blamed_on_its_loop(capsys, edited):
    path = edited("deliveries.py", "[body]", "[body for _ in range(len(self.seen))]")
    assert run(["prove", path, "--for-all", "Process,Message"]) == 20
    report = " ".join(capsys.readouterr().out.split())
    assert "the loop in line 39 is split into steps" in report
    assert "lemma" not in report
