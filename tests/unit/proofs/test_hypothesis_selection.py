"""A hard query is tried with subsets of its hypotheses."""

from __future__ import annotations

import pytest

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.solving.case_splitting import name_closed_quantifiers
from modelcheck.proofs.every_size.solving.model_finding import NnfConverter
from modelcheck.proofs.every_size.solving.native_instantiation import ATTEMPTS, NativeRefuter
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.verdict import Reason


class StallingRefuter(NativeRefuter):
    """Gives up whenever it is given the lemma `noise`, as z3 does in larger specs."""

    def __init__(self, noise: str) -> None:
        node = z3.DeclareSort("Node")
        a, b, c = z3.Consts("a b c", node)
        edge = z3.Function("edge", node, node, z3.BoolSort())
        lemmas = {
            "has_predecessor": z3.ForAll([a], z3.Exists([b], edge(b, a))),
            "has_successor": z3.ForAll([a], z3.Exists([b], edge(a, b))),
            "irreflexive": z3.ForAll([a], ~edge(a, a)),
            "no_triangle": z3.ForAll([a, b, c], ~z3.And(edge(a, b), edge(b, c), edge(c, a))),
        }
        super().__init__(lemmas, Deadline(None))
        self.noise = noise
        self.lemmas = {name: NnfConverter().convert(lemma) for name, lemma in lemmas.items()}
        self.loop, self.edge, self.sink = edge(a, a), edge(a, b), z3.ForAll([b], ~edge(a, b))

    def _check(self, formulas, names, options):
        if self.noise in names:
            return Unknown(Reason.UNKNOWN, "")
        return super()._check(formulas, names, options)


def test_one_forall_exists_lemma_is_used_without_another() -> None:
    refuter = StallingRefuter("has_predecessor")
    assert refuter.unsat_core([refuter.sink], refuter.lemmas, ATTEMPTS) is None
    assert refuter.unsat_core_by_cases([], refuter.sink, refuter.lemmas, "") == {"has_successor"}


def test_a_derivation_does_without_a_lemma_that_has_many_variables() -> None:
    refuter = StallingRefuter("no_triangle")
    assert refuter.unsat_core_by_width([refuter.sink], refuter.lemmas) == {"has_successor"}


def test_the_core_has_the_lemmas_of_every_case() -> None:
    refuter = StallingRefuter("no_triangle")
    core = refuter.unsat_core_by_cases([], refuter.loop | refuter.sink, refuter.lemmas, "")
    assert core == {"irreflexive", "has_successor"}


@pytest.mark.thorough
def test_a_query_with_one_satisfiable_case_is_not_refuted() -> None:
    refuter = StallingRefuter("no_triangle")
    assert refuter.unsat_core_by_cases([], refuter.loop | refuter.edge, refuter.lemmas, "") is None


def test_a_claim_is_not_its_own_hypothesis_unless_it_is_offered() -> None:
    refuter = StallingRefuter("no_triangle")
    del refuter.lemmas["irreflexive"]
    assert refuter.unsat_core_by_cases([], refuter.loop, refuter.lemmas, "irreflexive") is None


def test_only_a_nested_quantifier_without_free_variables_gets_a_name() -> None:
    a, b, c = z3.Consts("a b c", z3.DeclareSort("Node"))
    edge = z3.Function("edge", a.sort(), a.sort(), z3.BoolSort())
    closed = z3.Exists([b], z3.ForAll([c], edge(b, c)))
    dependent = z3.Exists([b, c], edge(a, b) & edge(b, c))
    named, (definition,) = name_closed_quantifiers(z3.ForAll([a], closed | dependent))
    atom, meaning = sorted(definition.children(), key=z3.is_quantifier)
    assert meaning.eq(closed)
    assert named.eq(z3.ForAll([a], atom | dependent))
    assert name_closed_quantifiers(closed)[1] == []
