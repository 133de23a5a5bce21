"""A failing proof ends early, and no proof depends on the solver's earlier work."""

from dataclasses import replace

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.solving import induction
from modelcheck.proofs.every_size.solving.bounded_sorts import BoundedSearch, WindowedSorts
from modelcheck.proofs.every_size.solving.induction import InductionProver, NotInductive
from modelcheck.proofs.every_size.solving.native_instantiation import NativeRefuter
from modelcheck.proofs.prove.explanation.small_models import ModelSearch
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.side_conditions.field_bounds import FieldBounds
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import prepare_single_spec, reload_spec

HALL = """\
from typing import Annotated
from annotated_types import Interval
from modelcheck import *
class Guest(Symmetric, size=2): ...
class Hall(Spec):
    inside: set[Guest] = set()
    count: Annotated[int, Interval(ge=0, le=40)] = 0
    @action
    def enter(self, g: Guest):
        require(g not in self.inside)
        self.inside.add(g)
        self.count += 1
    @invariant
    def fits(self): return {}
"""
# It lacks the lemma that `picked <= ordered`.
SHOP = """\
from modelcheck import *
class Guest(Symmetric, size=2): ...
class Shop(Spec):
    ordered: set[int] = set()
    picked: set[int] = set()
    packed: set[int] = set()
    shipped: set[int] = set()
    @action
    def pack(self, g: Guest): self.packed |= self.picked
    @action
    def ship(self): self.shipped |= self.packed
    @invariant
    def claim(self): return self.shipped <= self.ordered
    @invariant(lemma=True)
    def helper(self): return self.packed <= self.ordered
"""
COUNTED = """\
@invariant(lemma=True)
def counted(self) -> bool:
    return self.count == len(self.inside)
"""
SORTS = ("Guest",)


@pytest.fixture
def load(tmp_path):
    def load_spec(text):
        (tmp_path / "spec.py").write_text(text, "utf-8")
        return prepare_single_spec(str(tmp_path / "spec.py"), ())

    return load_spec


def make_prover(spec):
    conditions = ParameterizedProver(spec, SORTS, Deadline(None), is_trial=True).conditions
    return InductionProver(conditions, Deadline(None), expects_proofs=True)


def next_fresh_number():
    return int(str(z3.FreshBool()).partition("!")[2])


def test_a_missing_lemma_is_found_before_the_costly_attempts(load, monkeypatch):
    monkeypatch.delattr(NativeRefuter, "unsat_core_by_cases")
    monkeypatch.delattr(InductionProver, "_run_finder")
    results = make_prover(load(SHOP)).prove_all(["claim"])
    assert results["helper"] == results["claim"] == NotInductive({"Guest": 1})


def test_a_step_that_breaks_one_claim_is_tried_first_for_the_others(load, monkeypatch):
    other = "    @invariant\n    def other(self): return 7 not in self.packed - self.ordered\n"
    prove_steps, tried = InductionProver._prove_steps, []  # noqa: SLF001

    def record(self, name):
        tried.append(name)
        return prove_steps(self, name)

    monkeypatch.setattr(InductionProver, "_prove_steps", record)
    results = make_prover(load(SHOP + other)).prove_all(["helper", "other"])
    assert results["helper"] == results["other"] == NotInductive({"Guest": 1})
    assert tried == ["helper"]


@pytest.mark.thorough
def test_a_tiny_model_ends_a_query_after_one_undecided_attempt(load, monkeypatch):
    check, undecided = NativeRefuter._check, []  # noqa: SLF001

    def never_find_a_model(self, *arguments):
        if isinstance(answer := check(self, *arguments), frozenset):
            return answer
        undecided.append(arguments)
        return Unknown(Reason.UNKNOWN, "")

    monkeypatch.setattr(NativeRefuter, "_check", never_find_a_model)
    assert make_prover(load(SHOP)).prove_all(["helper"])["helper"] == NotInductive({"Guest": 1})
    assert len(undecided) == 1


@pytest.mark.thorough
def test_a_claim_that_loses_a_lemma_fails_without_another_attempt_at_a_proof(load, monkeypatch):
    prove_steps, tried = InductionProver._prove_steps, []  # noqa: SLF001

    def record(self, name):
        tried.append(name)
        return prove_steps(self, name)

    monkeypatch.setattr(InductionProver, "_prove_steps", record)
    assert make_prover(load(SHOP)).prove_all(["claim"])["claim"] == NotInductive({"Guest": 1})
    assert tried == ["claim", "helper"]


def test_a_model_in_the_window_satisfies_its_formula_at_every_integer():
    sent = z3.Function("sent", z3.IntSort(), z3.BoolSort())
    n, m, last = z3.Ints("n m last")
    has_no_gap = z3.ForAll([n], z3.Implies(z3.And(n >= 0, n < last), sent(n)))
    has_successors = z3.ForAll([n], z3.Implies(sent(n), z3.Exists([m], z3.And(m > n, sent(m)))))
    sorts = WindowedSorts({}, {}, {}, Deadline(None))

    def check(*formulas):
        solver = z3.SimpleSolver()
        solver.add(*map(sorts.expand, formulas))
        return solver.check()

    assert check(has_no_gap, last == 4) == z3.sat
    assert check(has_no_gap, last == 100, z3.Not(sent(50))) == z3.unsat
    assert check(z3.ForAll([n], z3.Not(sent(n))), sent(last)) == z3.unsat
    assert check(z3.Not(z3.Exists([n], n > last))) == z3.unsat
    assert check(z3.Exists([n], z3.And(n > 100, z3.Not(sent(n))))) == z3.sat
    assert check(has_successors, sent(0)) == z3.unsat
    assert "forall" not in sorts.expand(has_successors).sexpr()


@pytest.mark.thorough
def test_a_counterexample_that_needs_the_window_is_found_and_shown(load, monkeypatch):
    check = NativeRefuter._check  # noqa: SLF001

    def never_find_a_model(self, *arguments):
        answer = check(self, *arguments)
        return answer if isinstance(answer, frozenset) else Unknown(Reason.UNKNOWN, "")

    monkeypatch.setattr(NativeRefuter, "_check", never_find_a_model)
    monkeypatch.delattr(InductionProver, "_run_finder")
    for name in ("_TINY", "_SMALL"):
        monkeypatch.setattr(induction, name, getattr(induction, name)._replace(attempts=0))
    prover = make_prover(load(SHOP))
    results = prover.prove_all(["claim"])
    assert results["helper"].expansion is results["claim"].expansion is WindowedSorts
    conditions, query = prover.conditions, prover.failed_queries["helper"]
    search = ModelSearch(conditions, query, {"Guest": 1}, Deadline(None), WindowedSorts)
    model = search.solve(conditions.lemmas.values(), conditions.spec.fields.values())
    assert model.decode(conditions.spec.fields["ordered"]) == frozenset()
    assert len(model.decode(query.step.after.fields["packed"])) == 1


def test_a_model_is_loaded_again_only_if_it_differs(load):
    spec, larger = load(HALL.format("True")), (("Guest", "3"),)
    first = reload_spec(spec, larger).loaded
    assert reload_spec(spec, larger).loaded is first
    assert reload_spec(spec, ()).loaded is not first
    assert reload_spec(spec, larger, HALL.format("False")).loaded is not first
    options = replace(
        spec.loaded.options, unproved_bounds=frozenset({"the upper bound of `count`"})
    )
    relaxed = reload_spec(spec.for_reloads_with(options), larger)
    assert relaxed.loaded.module.fields != first.module.fields


def test_a_claim_that_waits_for_a_lemma_is_not_proved_twice(load, monkeypatch):
    prover = make_prover(load(SHOP))
    prover.prove_all(["claim"])
    assert "claim" in prover.retry("claim", ["helper"]).failures
    monkeypatch.delattr(InductionProver, "_prove_claim")
    assert "claim" not in prover.retry("claim", ()).failures
    assert "claim" in prover.failures


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(("guests", "rounds"), [(2, 1), (3, 1), (5, 2)])
def test_the_effort_is_raised_only_without_a_small_counterexample(
    load, monkeypatch, guests, rounds
):
    run_finder, efforts = InductionProver._run_finder, set()  # noqa: SLF001
    gave_up = induction._OUT_OF_EFFORT  # noqa: SLF001

    def give_up_on_steps(self, query, *arguments):
        efforts.add(self.effort)
        return gave_up if query.has_pre_state else run_finder(self, query, *arguments)

    monkeypatch.setattr(InductionProver, "_run_finder", give_up_on_steps)
    results = make_prover(load(HALL.format(f"len(self.inside) < {guests}"))).prove_all(["fits"])
    assert results["fits"] == (NotInductive({"Guest": guests}) if rounds == 1 else gave_up)
    assert len(efforts) == rounds


def test_a_true_step_has_no_small_model_and_the_search_leaves_no_trace(load):
    conditions = make_prover(load(HALL.format("self.count == len(self.inside)"))).conditions
    query = conditions.queries["fits"][-1]
    step = (*conditions.sort_axioms, *query.premise, query.failure)
    before = next_fresh_number()
    search = BoundedSearch(conditions, 3, Deadline(None))
    assert search.find_sizes(step, 400_000) == {"Guest": 1}
    assert search.find_sizes((*step, conditions.lemmas["fits"]), 400_000) is None
    assert next_fresh_number() == before + 1


@pytest.mark.thorough
def test_each_proof_has_its_own_context(load, tmp_path, monkeypatch):
    spec, contexts = load(HALL.format("True").replace("+= 1", "= 1")), [z3.main_ctx()]

    def record(_prover):
        contexts.append(z3.main_ctx())
        return ()

    monkeypatch.setattr(InductionProver, "check_consistency", record)
    list(prove_all(ProveRequest(str(tmp_path / "spec.py"), for_all=SORTS, cross_check=0)))
    reprove(spec, ["fits"], None, SORTS, cross_check=0)
    assert len({*contexts}) == 3
    assert z3.main_ctx() is contexts[0]


@pytest.mark.thorough
def test_the_proofs_of_a_false_bound_share_the_budget_of_the_searches(load, monkeypatch):
    def propose(*_):
        return [COUNTED]

    monkeypatch.setattr("modelcheck.proofs.budgets.BOUNDS_S", 0.1)
    monkeypatch.setattr(induction, "_EFFORTS", (10**12,))  # only the budget ends such a proof
    bounds = FieldBounds(load(HALL.format("self.count <= 50")), SORTS, Deadline(None), propose)
    assert bounds.void_claims(["fits"], []) == {"fits"}
    assert "assumes the upper bound of `count`, which" in bounds.describe()


@pytest.mark.thorough
def test_a_bound_that_is_proved_before_the_budget_ends_is_not_blamed(load, monkeypatch):
    leave = "    @action\n    def leave(self, g: Guest):\n        require(g in self.inside)\n"
    leave += "        self.inside.remove(g)\n        self.count -= 1\n"
    prove_claim = InductionProver._prove_claim  # noqa: SLF001

    def spend_the_budget_on_false_claims(self, name):
        if "counted" in self.cores and name not in {"counted", "the lower bound of `count`"}:
            self.deadline.budget_ends_at = 0
        return prove_claim(self, name)

    monkeypatch.setattr(InductionProver, "_prove_claim", spend_the_budget_on_false_claims)
    spec = load(HALL.format("self.count <= 50") + leave)
    bounds = FieldBounds(spec, SORTS, Deadline(None), lambda *_: [COUNTED])
    assert bounds.void_claims(["fits"], []) == {"fits"}
    assert "assumes the upper bound of `count`, which" in bounds.describe()
