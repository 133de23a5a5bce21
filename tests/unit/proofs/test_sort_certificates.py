"""Certificates of proofs for sorts of every size."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import Any, Final

import pytest
from support.certificates import all_obligations
from support.oracles.cvc5_solver import solve_with_cvc5
from support.oracles.first_order_comparison import expand_quantifiers

from modelcheck.cli.main import run
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition
from modelcheck.proofs.every_size.encoding.signature import sort_size_constant
from modelcheck.proofs.every_size.solving.certificate_obligations import cardinality_axiom
from modelcheck.proofs.one_size.induction.certificate_obligations import InvalidCertificateError
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.stored.certificates import read_certificate, serialize_certificate
from modelcheck.proofs.prove.stored.recheck import (
    build_parameterized_certificate,
    recheck_certificate,
)
from modelcheck.proofs.smt import smtlib
from modelcheck.proofs.smt.smtlib import check_script
from modelcheck.proofs.smt.solver import SolverAnswer, Unknown
from modelcheck.proofs.smt.terms import as_term, z3
from modelcheck.results.proof import (
    CardinalityAxiom,
    Certificate,
    ExpectedStatus,
    Hints,
    InductionProof,
    Obligation,
)
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import load_target, prepare_spec, resolve_single_target
from modelcheck.source.diagnostic import ConfigError

# `Bool`, `distinct` and `ite` are reserved in SMT-LIB.
SPEC: Final = """
from enum import Enum
from typing import Any, Final

from modelcheck.lang import *

class Bool(Symmetric, size=3): ...

class Topic(Enum):
    A = 0
    B = 1
    C = 2
    D = 3

OPEN: Final = frozenset({Topic.A, Topic.B, Topic.C})
QUORUM: Final[int] = 2

class Poll(Spec):
    distinct: set[Bool]
    ite: set[Bool]
    topic: Topic

    @init
    def start(self) -> None:
        self.distinct = set()
        self.ite = set()
        self.topic = oneof(OPEN)

    @action
    def yes(self, p: Bool) -> None:
        require(p not in self.ite)
        self.distinct.add(p)

    @action
    def no(self, p: Bool) -> None:
        require(p not in self.distinct and self.topic in OPEN)
        self.ite.add(p)

    @assume
    def majority(self) -> bool:
        return QUORUM > len(Bool) // 2

    @invariant(lemma=True)
    def once(self, p: Bool) -> bool:
        return not (p in self.distinct and p in self.ite)

    @invariant
    def agreement(self) -> bool:
        return len(self.distinct) < QUORUM or len(self.ite) < QUORUM

    @invariant
    def nobody(self) -> bool:
        return not self.ite

    @step_invariant
    def grows(self) -> bool:
        return old(self).distinct <= self.distinct
"""
NAMES: Final = ("Bool", "QUORUM")


@pytest.fixture(scope="module")
def certificate(tmp_path_factory: pytest.TempPathFactory) -> Certificate:
    folder = tmp_path_factory.mktemp("poll")
    (folder / "poll.py").write_text(SPEC, encoding="utf-8")
    call = ["prove", str(folder / "poll.py"), "--for-all", ",".join(NAMES)]
    assert run([*call, "--certificate", str(folder / "proof.json")]) == 12
    return replace(read_certificate(folder / "proof.json"), spec="poll.py::Poll")


@pytest.fixture(autouse=True)
def _spec(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("poll.py").write_text(SPEC, encoding="utf-8")


def save(certificate: Certificate) -> Path:
    path = Path("proof.json")
    path.write_text(serialize_certificate(certificate), encoding="utf-8")
    return path


def rejection(certificate: Certificate) -> str:
    with pytest.raises(ConfigError) as error:
        recheck_certificate(save(certificate), None, None)
    (diagnostic,) = error.value.diagnostics
    return diagnostic.code


@pytest.mark.thorough
def test_a_certificate_lists_the_claims_in_proof_order(certificate: Certificate) -> None:
    assert (certificate.version, certificate.unknowns) == (3, NAMES)
    assert certificate.not_proved == ("nobody",)
    groups = [each.claims for each in certificate.inductions]
    assert groups == [("once", "agreement"), ("grows",), ("evaluation",)]


@pytest.mark.thorough
@pytest.mark.parametrize("seed", ["1", "2"])
def test_another_process_rechecks_the_certificate(certificate: Certificate, seed: str) -> None:
    call = ["prove", "--recheck", str(save(certificate))]
    script = f"from modelcheck.cli.main import run; raise SystemExit(run({call}))"
    environment = {**os.environ, "PYTHONHASHSEED": seed}
    subprocess.run([sys.executable, "-c", script], env=environment, check=True)


@pytest.mark.thorough
def test_cvc5_confirms_every_obligation(certificate: Certificate) -> None:
    obligations = all_obligations(certificate)
    assert any(each.hints.axioms for each in obligations)
    for each in obligations:
        assert solve_with_cvc5(each.smtlib) == each.answer.value, each.name


@pytest.mark.thorough
def test_an_undecided_obligation_makes_a_recheck_inconclusive(
    certificate: Certificate, monkeypatch: pytest.MonkeyPatch
) -> None:
    unknown = Unknown(Reason.UNKNOWN, "incomplete quantifiers")
    monkeypatch.setattr(smtlib, "check_script", lambda *_, **__: unknown)
    assert run(["prove", "--recheck", str(save(certificate))]) == 20


@pytest.mark.thorough
def test_an_undecided_obligation_is_tried_again_with_another_seed(
    certificate: Certificate, monkeypatch: pytest.MonkeyPatch
) -> None:
    def stuck_with_first_seed(*arguments: Any, **options: int) -> SolverAnswer:
        if options["random_seed"] == 0:
            return Unknown(Reason.TIME, "")
        return check_script(*arguments, **options)

    monkeypatch.setattr(smtlib, "check_script", stuck_with_first_seed)
    assert recheck_certificate(save(certificate), None, None).undecided is None


def with_hints(certificate: Certificate, name: str, hints: Hints) -> Certificate:
    first, *others = certificate.inductions
    changed = [replace(o, hints=hints) if o.name == name else o for o in first.obligations]
    assert changed != [*first.obligations]
    return replace(certificate, inductions=(replace(first, obligations=tuple(changed)), *others))


@pytest.mark.thorough
def test_a_forged_certificate_is_rejected(certificate: Certificate) -> None:
    first, *others = certificate.inductions
    forgeries = [
        replace(certificate, version=2),
        replace(certificate, version=1, sizes=()),
        replace(certificate, claims=(*certificate.claims, "nobody"), not_proved=()),
        replace(certificate, inductions=(replace(first, k=2), *others)),
        replace(
            certificate, inductions=(replace(first, obligations=first.obligations[1:]), *others)
        ),
        replace(certificate, inductions=(replace(first, claims=("wealth",)), *others)),
        with_hints(certificate, "once: no", Hints(axioms=(CardinalityAxiom("", "", (), (), 1),))),
    ]
    assert {rejection(each) for each in forgeries} == {"MC361"}


def encode(*outline: InductionProof) -> Certificate:
    """Return the certificate of inductions that need not be proofs."""
    target = resolve_single_target("poll.py")
    file, (cls,) = load_target(target, ())
    prover = ParameterizedProver(prepare_spec(target, (), file, cls), NAMES, Deadline(None))
    return build_parameterized_certificate(prover, outline)


@pytest.mark.thorough
def test_the_obligations_of_a_false_claim_fail() -> None:
    assert rejection(encode(InductionProof(("nobody",), 1))) == "MC362"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("obligation", "lemma"),
    [("once: yes", "nobody"), ("once: yes", "grows"), ("once: @init", "once")],
)
def test_a_hint_cannot_assume_an_unproved_claim_or_anything_in_an_initial_state(
    obligation: str, lemma: str
) -> None:
    hinted = Obligation(obligation, ExpectedStatus.UNSATISFIABLE, "", Hints((lemma,)))
    with pytest.raises(InvalidCertificateError):
        encode(InductionProof(("grows",), 1), InductionProof(("once",), 1, (hinted,)))


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("size", [1, 2, 3])
def test_every_cardinality_axiom_is_true_of_finite_sets(size: int) -> None:
    sort = z3.DeclareSort("Thing")
    element = z3.Const("element", sort)
    universe = [z3.Const(f"thing {at}", sort) for at in range(size)]
    contains = {name: z3.Function(f"in {name}", sort, z3.BoolSort()) for name in "ABC"}
    counted = {
        name: CardinalityDefinition(name, (), element, has(element))
        for name, has in contains.items()
    }
    solver = z3.SimpleSolver()
    solver.add(z3.Distinct(*universe), sort_size_constant("Thing") == size)
    for name, has in contains.items():
        solver.add(z3.Int(name) == z3.Sum([z3.If(has(each), 1, 0) for each in universe]))
    accepted: set[str] = set()
    schemas = ("bonferroni", "distinct", "exchange")
    for schema, inside, outside, count in product(schemas, ("", "A", "AB"), ("", "C"), range(3)):
        axiom = CardinalityAxiom(schema, "Thing", tuple(inside), tuple(outside), count)
        try:
            formula = as_term(cardinality_axiom(axiom, counted))
        except ValueError:
            continue
        accepted.add(schema)
        assert solver.check(z3.Not(expand_quantifiers(formula, {"Thing": universe}))) == z3.unsat, (
            axiom
        )
    assert accepted == {*schemas}
