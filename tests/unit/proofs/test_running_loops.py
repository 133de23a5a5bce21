"""The ghost of running loops proves claims that are false inside a step, and no false ones."""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent, indent

import pytest

from modelcheck.limits import Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.encoding.concrete_steps import FirstOrderSteps
from modelcheck.proofs.every_size.proof_form.pipeline import proof_form
from modelcheck.proofs.every_size.proof_form.replay import OriginalSteps
from modelcheck.proofs.every_size.proof_form.running_loops import loop_arguments
from modelcheck.proofs.every_size.solving.certificate_obligations import proof_outline
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import (
    build_parameterized_certificate,
    recheck_certificate,
)
from modelcheck.results.proof import LoopExemption
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.interpreter.transition_system import reachable_steps

SPEC = """\
from typing import NamedTuple
from modelcheck import *
class P(Ordered, size=2): ...
class Packet(NamedTuple):
    target: P
class S(Spec):
    held: dict[P, int] = {{p: 0 for p in P}}
    @action
    def receive(self, p: P, q: P):
        require(self.held[p] == 0 and self.held[q] == 0)
{body}
    @action
    def restart(self, p: P):
        self.held[p] = 0
    @invariant
    def drained(self, node: P):
        return self.held[node] <= 0
"""
DRAINING = {
    "while": """
        self.held[p] = 2
        while self.held[p] > 0:
            self.held[p] -= 1""",
    "field of a record": """
        packet = Packet(q)
        self.held[packet.target] = 2
        while True:
            if self.held[packet.target] <= 0:
                return
            self.held[packet.target] -= 1""",
    "nested": """
        for r in sorted(P):
            self.held[r] = 2
            while self.held[r] > 0:
                self.held[r] -= 1""",
    "two loops": """
        self.held[p] = 2
        while self.held[p] > 0:
            self.held[p] -= 1
        self.held[q] = 2
        while self.held[q] > 0:
            self.held[q] -= 1""",
}
LEAKING = {
    "break": """
        self.held[p] = 2
        while self.held[p] > 0:
            self.held[p] -= 1
            if p != q:
                break""",
    "return from an inner loop": """
        for r in sorted(P):
            self.held[r] = 2
            while self.held[r] > 0:
                self.held[r] -= 1
                if r == q:
                    return""",
    "reassigned local": """
        r = p
        self.held[r] = 2
        while self.held[r] > 0:
            self.held[r] -= 1
            r = q""",
    "exhausted range": """
        self.held[p] = 3
        for _ in range(len(P)):
            if self.held[p] == 0:
                break
            self.held[p] -= 1""",
    "optional local": """
        r = p if p == q else None
        self.held[p] = 2
        while r is not None and self.held[r] > 0:
            self.held[r] -= 1""",
}


def make_prover(folder: Path, body: str, **options) -> ParameterizedProver:
    path = folder / "drain.py"
    path.write_text(SPEC.format(body=indent(dedent(body), " " * 8)), "utf-8")
    spec = prepare_single_spec(str(path), ())
    return ParameterizedProver(spec, ("P",), Deadline(None), **options)


def with_every_exemption(folder: Path, body: str) -> ParameterizedProver:
    form = proof_form(normalise(make_prover(folder, body).spec.loaded.module))
    exemptions = tuple(
        LoopExemption("drained", cut.iteration.name, (("node", local),))
        for cut in form.cuts["receive"]
        for local in (*loop_arguments(cut), "no such local")
    )
    return make_prover(folder, body, choices=EncodingChoices(exemptions=exemptions), is_trial=True)


@pytest.mark.thorough
@pytest.mark.parametrize("name", DRAINING)
def test_a_claim_that_a_loop_restores_is_proved_in_a_trial(tmp_path, name):
    assert "drained" in make_prover(tmp_path, DRAINING[name], is_trial=True).proved_names()


@pytest.mark.thorough
@pytest.mark.parametrize("name", LEAKING)
def test_a_claim_that_is_false_after_a_loop_is_not_proved(tmp_path, name):
    assert "drained" not in make_prover(tmp_path, LEAKING[name], is_trial=True).proved_names()
    assert "drained" not in with_every_exemption(tmp_path, LEAKING[name]).proved_names()


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("rest", "is_restored"),
    [("", False), ("self.held[p] = 0", True), ("while self.held[p] > 0: self.held[p] -= 1", True)],
)
def test_a_claim_that_only_a_complete_for_restores_is_not_tried(tmp_path, rest, is_restored):
    body = dedent(LEAKING["exhausted range"]).replace("= 3", "= 3" if rest else "= len(P)")
    prover = make_prover(tmp_path, f"{body}\n{rest}")
    if is_restored:
        assert "drained" in prover.proved_names()
    else:
        assert "loop in line 13; use `while`" in prover.encoding.unprovable["drained"].message
        assert not prover.encoding.form.ghosts


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", DRAINING | LEAKING)
def test_each_real_step_is_admitted_and_leaves_the_ghost_empty(tmp_path, name):
    prover = with_every_exemption(tmp_path, (DRAINING | LEAKING)[name])
    assert prover.encoding.form.ghosts
    encoding = OriginalSteps(FirstOrderSteps(prover.conditions, {"P": 2}, ()), prover.encoding.form)
    for before, step in reachable_steps(prover.spec.loaded.module):
        assert encoding.admits_step(before, step)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("exemptions", "proved"), [(None, {"drained", "evaluation"}), ((), {"evaluation"})]
)
def test_a_certificate_rechecks_with_the_exemptions_that_it_has(tmp_path, exemptions, proved):
    prover = make_prover(
        tmp_path, DRAINING["while"], choices=EncodingChoices(exemptions=exemptions)
    )
    outline = proof_outline(prover.conditions, prover.prove().results)
    path = tmp_path / "proof.json"
    text = serialize_certificate(build_parameterized_certificate(prover, outline))
    path.write_text(text, "utf-8")
    assert ("exemptions" in text) == (exemptions is None)
    assert {*recheck_certificate(path, str(tmp_path / "drain.py"), None).claims} == proved
