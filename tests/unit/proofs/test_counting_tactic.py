"""The counting tactic proves nested counts from the right lemmas, and refutes nothing true."""

from __future__ import annotations

import operator
from collections.abc import Callable, Sequence
from itertools import product
from pathlib import Path
from random import Random
from typing import Final

import pytest
from support.oracles.cvc5_solver import solve_with_cvc5

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition
from modelcheck.proofs.every_size.encoding.signature import CARDINALITY_PREFIX, sort_size_constant
from modelcheck.proofs.every_size.encoding.verification_conditions import (
    DERIVATION,
    VerificationConditions,
)
from modelcheck.proofs.every_size.solving import certificate_obligations
from modelcheck.proofs.every_size.solving.certificate_obligations import (
    generate_scripts,
    proof_outline,
)
from modelcheck.proofs.every_size.solving.counting_solver import Core, Normaliser
from modelcheck.proofs.every_size.solving.counting_tactic import refute_by_counting
from modelcheck.proofs.every_size.solving.induction import ProvedForAllSizes
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.proofs.smt.solver import SolverAnswer, Unknown, Unsat
from modelcheck.proofs.smt.terms import Substitution, Term, z3
from modelcheck.results.proof import (
    CardinalityAxiom,
    ExpectedStatus,
    Hints,
    InductionProof,
    Obligation,
)
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import prepare_single_spec

TWO_STEP: Final = """\
from modelcheck import Spec, Symmetric, action, assume, final, invariant, require

F = 0

class Node(Symmetric, size=3): ...

class Value(Symmetric, size=2): ...

class TwoStep(Spec):
    backs: dict[Node, set[Value]] = {n: set() for n in Node}
    heard: dict[Node, dict[Value, set[Node]]] = {n: {v: set() for v in Value} for n in Node}
    bad: set[Node] = set()

    @assume
    def resilient(self) -> bool:
        return F >= 0 and len(Node) > 5 * F

    def strong(self, p: Node, v: Value) -> bool:
        return len(self.heard[p][v]) >= len(Node) - 2 * F

    @action
    def corrupt(self, p: Node) -> None:
        require(len(self.bad) < F)
        self.bad.add(p)

    @action
    def first(self, p: Node, v: Value) -> None:
        require(not self.backs[p])
        self.backs[p].add(v)

    @action
    def hear(self, p: Node, q: Node, v: Value) -> None:
        require(q in self.bad or v in self.backs[q])
        self.heard[p][v].add(q)
        if self.strong(p, v):
            self.backs[p].add(v)

    @final
    def anywhere(self) -> bool:
        return True

    @invariant
    def one_strong_value(self, p: Node, q: Node, v: Value, w: Value) -> bool:
        return v == w or not self.strong(p, v) or not self.strong(q, w)

    @invariant(lemma=True)
    def few_bad(self) -> bool:
        return len(self.bad) <= F

    @invariant(lemma=True)
    def heard_is_backed(self, p: Node, q: Node, v: Value) -> bool:
        return q not in self.heard[p][v] or q in self.bad or v in self.backs[q]

    @invariant(lemma=True)
    def second_is_strong(self, p: Node, v: Value, w: Value) -> bool:
        both = v != w and v in self.backs[p] and w in self.backs[p]
        return not both or self.strong(p, v) or self.strong(p, w)

    @invariant(lemma=True)
    def strong_has_sole_backers(self, p: Node, v: Value, w: Value) -> bool:
        sole = sum(
            1 for z in Node if z in self.bad or (v in self.backs[z] and w not in self.backs[z])
        )
        return v == w or not self.strong(p, v) or sole >= len(Node) - 2 * F
"""

RELAY: Final = """\
from modelcheck import Spec, Symmetric, action, assume, invariant, require

F = 0

class Node(Symmetric, size=3): ...

class Value(Symmetric, size=2): ...

class Relay(Spec):
    heard: dict[Node, dict[Value, set[Node]]] = {n: {v: set() for v in Value} for n in Node}
    accepted: dict[Node, set[Value]] = {n: set() for n in Node}
    bad: set[Node] = set()

    @assume
    def resilient(self) -> bool:
        return F >= 0 and len(Node) > 3 * F

    @action
    def corrupt(self, p: Node) -> None:
        require(len(self.bad) < F)
        self.bad.add(p)

    @invariant
    def totality(self, p: Node, q: Node, v: Value) -> bool:
        return v not in self.accepted[p] or v in self.accepted[q]

    @invariant(lemma=True)
    def few_bad(self) -> bool:
        return len(self.bad) <= F

    @invariant(lemma=True)
    def accepts_on_a_quorum(self, p: Node, v: Value) -> bool:
        return (v in self.accepted[p]) == (len(self.heard[p][v]) >= len(Node) - F)

    @invariant(lemma=True)
    def all_hear_the_same(self, p: Node, q: Node, z: Node, v: Value) -> bool:
        return z in self.bad or z not in self.heard[p][v] or z in self.heard[q][v]

    @invariant(lemma=True)
    def relays(self, p: Node, v: Value) -> bool:
        return len(self.heard[p][v]) <= F or p in self.heard[p][v]
"""


def make_prover(folder: Path, text: str) -> ParameterizedProver:
    (folder / "two_step.py").write_text(text, encoding="utf-8")
    spec = prepare_single_spec(str(folder / "two_step.py"), ())
    return ParameterizedProver(spec, ("Node", "Value", "F"), Deadline(None))


def refute_step(folder: Path, text: str, claim: str, action: str) -> Core | None:
    return refute_query(make_prover(folder, text).conditions, claim, action)


def refute_query(conditions: VerificationConditions, claim: str, name: str) -> Core | None:
    """Give the tactic alone the query that an action preserves `claim`, or its derivation."""
    queries = (*conditions.queries[claim], conditions.derivations[claim])
    query = next(query for query in queries if query.name == name)
    formulas = (*conditions.sort_axioms, conditions.domain, *query.premise, query.failure)
    hypotheses = {**conditions.assumptions, **conditions.lemmas}
    if name == DERIVATION:
        del hypotheses[claim]
    counted = conditions.cardinalities
    return refute_by_counting(formulas, hypotheses, counted, Normaliser(), Deadline(None))


@pytest.mark.thorough
def test_the_right_lemmas_prove_nested_counts_and_cvc5_contradicts_no_obligation(
    tmp_path: Path,
) -> None:
    prover = make_prover(tmp_path, TWO_STEP)
    results = prover.prove().results
    assert all(isinstance(result, ProvedForAllSizes) for result in results.values())
    claim = results["one_strong_value"]
    assert isinstance(claim, ProvedForAllSizes)
    assert [*claim.hints] == [DERIVATION]
    outline = proof_outline(prover.conditions, results)
    for induction in generate_scripts(prover.conditions, outline, never_cancel):
        for obligation in induction.obligations:
            assert solve_with_cvc5(obligation.smtlib, 50_000) != "sat", obligation.name


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("claim", "query"), [("one_strong_value", DERIVATION), ("strong_has_sole_backers", "hear")]
)
def test_an_obligation_that_defeats_z3_is_rechecked_by_counting_from_its_own_hints(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, claim: str, query: str
) -> None:
    unknown = Unknown(Reason.UNKNOWN, "too hard")
    monkeypatch.setattr(certificate_obligations, "check_script", lambda *_: unknown)
    monkeypatch.setattr(certificate_obligations, "check_quantified_script", lambda *_: unknown)
    conditions = make_prover(tmp_path, TWO_STEP).conditions
    name = f"{claim}: {query}"
    core = refute_query(conditions, claim, query)
    assert core is not None
    lemmas, axioms = sorted(core.names & conditions.lemmas.keys()), sorted(core.axioms)

    def check(lemmas: Sequence[str], axioms: Sequence[CardinalityAxiom]) -> SolverAnswer:
        hinted = Obligation(name, ExpectedStatus.UNSATISFIABLE, "", Hints((*lemmas,), (*axioms,)))
        outline = [InductionProof((*conditions.invariants,), 1, (hinted,))]
        (induction,) = generate_scripts(conditions, outline, never_cancel)
        obligation = next(each for each in induction.obligations if each.name == name)
        return certificate_obligations.check_obligation(
            conditions, obligation, Deadline(None), None
        )

    assert isinstance(check(lemmas, axioms), Unsat)
    reordered = [axiom._replace(inside=axiom.inside[::-1]) for axiom in axioms]
    assert isinstance(check(lemmas, reordered), Unsat)
    assert check([lemma for lemma in lemmas if lemma != "few_bad"], axioms) == unknown
    # The claim is true, but with this axiom the script has a model.
    assert check(lemmas, [CardinalityAxiom("bonferroni", "Node", (), (), 1)]) == unknown


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("old", "harmless", "off_by_one", "claim"),
    [
        ("> 5 * F", ">= 5 * F + 1", ">= 5 * F", "strong_has_sole_backers"),
        (
            "v]) >= len(Node) - 2 * F",
            "v]) > len(Node) - 2 * F - 1",
            "v]) >= len(Node) - 2 * F - 1",
            "one_strong_value",
        ),
        (
            "sole >= len(Node)",
            "sole + 1 > len(Node)",
            "sole > len(Node)",
            "strong_has_sole_backers",
        ),
        (
            "sole >= len(Node)",
            "sole > -1 + len(Node)",
            "sole >= -1 + len(Node)",
            "one_strong_value",
        ),
        ("bad) <= F", "bad) < F + 1", "bad) <= F + 1", "one_strong_value"),
    ],
)
def test_a_step_is_refuted_at_a_threshold_but_not_off_by_one(
    tmp_path: Path, old: str, harmless: str, off_by_one: str, claim: str
) -> None:
    assert refute_step(tmp_path, TWO_STEP.replace(old, harmless), claim, "hear") is not None
    assert refute_step(tmp_path, TWO_STEP.replace(old, off_by_one), claim, "hear") is None


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("old", "new", "claim", "query"),
    [
        ("> 5 * F", "> 5 * F - {}", "one_strong_value", DERIVATION),
        ("bad) <= F", "bad) <= F + {}", "one_strong_value", DERIVATION),
        ("sole >=", "sole + {} >=", "one_strong_value", DERIVATION),
        ("sole >=", "sole - {} >=", "strong_has_sole_backers", "hear"),
        (
            "if self.strong(p, v):",
            "if len(self.heard[p][v]) + {} >= len(Node) - 2 * F:",
            "second_is_strong",
            "hear",
        ),
    ],
)
def test_a_threshold_that_is_off_by_one_only_at_large_sizes_is_not_proved(
    tmp_path: Path, old: str, new: str, claim: str, query: str
) -> None:
    harmless = TWO_STEP.replace(old, new.format("(1 if F < 0 else 0)"))
    off_by_one = TWO_STEP.replace(old, new.format("(1 if F > 3 else 0)"))
    assert refute_step(tmp_path, harmless, claim, query) is not None
    assert refute_step(tmp_path, off_by_one, claim, query) is None


@pytest.mark.thorough
def test_totality_is_derived_if_nodes_relay_early_enough(tmp_path: Path) -> None:
    one_too_late = RELAY.replace("v]) <= F or", "v]) <= F + 1 or")
    assert refute_step(tmp_path, RELAY, "totality", DERIVATION) is not None
    assert refute_step(tmp_path, one_too_late, "totality", DERIVATION) is None


@pytest.mark.thorough
def test_comparisons_are_merged_into_equivalent_formulas() -> None:
    a, b, c = z3.Ints("a b c")
    comparisons = (a < b, a > b, a <= b, z3.Not(a < b))
    equations = (a == b, b == a, a == c, a == a, z3.Not(a == b), z3.Not(a == c))  # noqa: PLR0124
    solver = z3.SimpleSolver()
    for join, first, second in product((z3.Or, z3.And), comparisons, equations):
        formula = join(first, second, c > 0)
        assert solver.check(Normaliser().merge_comparisons(formula) != formula) == z3.unsat


def test_comparisons_are_merged_under_quantifiers_and_negations() -> None:
    a, b = z3.Ints("a b")
    formula = z3.Exists([a], z3.And(z3.Not(a < b), z3.Not(b == a)))
    assert Normaliser().merge_comparisons(formula).eq(z3.Exists([a], z3.Not(a <= b)))


def test_comparisons_are_merged_in_a_quantifier_that_a_substitution_returned() -> None:
    a, b, c = z3.Ints("a b c")
    formula = Substitution([(b, c)])(z3.Exists([a], z3.Or(a < b, a == b)))
    assert Normaliser().merge_comparisons(formula).eq(z3.Exists([a], a <= c))


# --- Random queries, against the same formulas written out at each small size.

NODE: Final[Term] = z3.DeclareSort("Node")
SETS: Final[Sequence[Callable[[Callable[..., Term], Term, Term], Term]]] = (
    lambda holds, _, x: holds("faulty", x),
    lambda holds, p, x: holds("heard", p, x),
    lambda holds, p, x: holds("heard", x, p),
    lambda holds, p, x: z3.Or(holds("faulty", x), holds("heard", p, x)),
    lambda holds, p, x: z3.And(z3.Not(holds("faulty", x)), holds("heard", p, x)),
)
"""Whether `x` is in a set with the parameter `p`."""
RELATIONS: Final[Sequence[Callable[[Term, Term], Term]]] = (
    operator.lt,
    operator.gt,
    lambda left, right: z3.Or(left < right, left == right),
    lambda left, right: z3.Or(left > right, left == right),
)


class AnySize:
    """Writes formulas as the encoder does."""

    size = sort_size_constant("Node")

    def holds(self, name: str, *nodes: Term) -> Term:
        return z3.Function(name, *[NODE] * len(nodes), z3.BoolSort())(*nodes)

    def count(self, index: int, p: Term) -> Term:
        return z3.Function(f"{CARDINALITY_PREFIX}{index}", NODE, z3.IntSort())(p)

    def forall(self, body: Callable[[Term], Term]) -> Term:
        node = z3.FreshConst(NODE)
        return z3.ForAll([node], body(node))

    def definitions(self) -> dict[str, CardinalityDefinition]:
        p, x = z3.Consts("p x", NODE)
        names = [f"{CARDINALITY_PREFIX}{index}" for index in range(len(SETS))]
        return {
            name: CardinalityDefinition(name, (p,), x, contains(self.holds, p, x))
            for name, contains in zip(names, SETS, strict=True)
        }


class OneSize:
    """Writes formulas without quantifiers, and with each count as a sum."""

    def __init__(self, size: int) -> None:
        self.size, self.nodes = z3.IntVal(size), range(size)

    def holds(self, name: str, *nodes: int) -> Term:
        return z3.Bool(f"{name}{nodes}")

    def count(self, index: int, p: int) -> Term:
        return z3.Sum([z3.If(SETS[index](self.holds, p, x), 1, 0) for x in self.nodes])

    def forall(self, body: Callable[[int], Term]) -> Term:
        return z3.And([body(node) for node in self.nodes])


def random_formula(logic: AnySize | OneSize, seed: str) -> Term:
    """Return the same formula for a seed in each logic: two quantifiers around a clause."""
    random = Random(seed)  # noqa: S311
    first, second = random.choices(range(len(SETS)), k=2)
    relation, offset = random.choice(RELATIONS), random.randint(-1, 1)
    shape, (is_outer_all, is_inner_all) = random.randrange(5), random.choices((True, False), k=2)

    def clause(p: Term, q: Term) -> Term:
        left, right = logic.count(first, p), logic.count(second, q)
        is_member = SETS[second](logic.holds, p, q)
        return (
            relation(left, right + offset),
            relation(left + right, logic.size + offset),
            relation(2 * left, logic.size + offset),
            z3.Or(z3.Not(is_member), relation(2 * left, logic.size + offset)),
            z3.Not(z3.And(is_member, SETS[first](logic.holds, p, q))),
        )[shape]

    def quantify(body: Callable[[Term], Term], *, is_all: bool) -> Term:
        return logic.forall(body) if is_all else z3.Not(logic.forall(lambda x: z3.Not(body(x))))

    return quantify(
        lambda p: quantify(lambda q: clause(p, q), is_all=is_inner_all), is_all=is_outer_all
    )


@pytest.mark.thorough
def test_the_core_of_a_random_query_has_no_model_of_a_small_size() -> None:
    logic, by_counting = AnySize(), 0
    for number in range(40):
        goal, *lemmas = (f"{number}.{index}" for index in range(4))
        formulas = (logic.size >= 1, random_formula(logic, goal))
        hypotheses = {lemma: random_formula(logic, lemma) for lemma in lemmas}
        counted = logic.definitions()
        core = refute_by_counting(formulas, hypotheses, counted, Normaliser(), Deadline(None))
        if core is None:
            continue
        by_counting += any(axiom.schema == "bonferroni" for axiom in core.axioms)
        for size in range(1, 5):
            written_out = [random_formula(OneSize(size), seed) for seed in (goal, *core.names)]
            assert z3.SimpleSolver().check(*written_out) == z3.unsat, (number, size)
    assert by_counting > 0


def is_refuted(*formulas: Term) -> bool:
    counted = AnySize().definitions()
    return refute_by_counting(formulas, {}, counted, Normaliser(), Deadline(None)) is not None


@pytest.mark.thorough
def test_a_set_may_be_empty_or_full_but_no_smaller_or_larger() -> None:
    size, count = AnySize.size, AnySize().count(0, z3.Const("a", NODE))
    assert not is_refuted(size >= 1, count == 0)
    assert not is_refuted(size >= 1, count == size)
    assert is_refuted(count == -1)
    assert is_refuted(count == size + 1)


@pytest.mark.thorough
def test_a_majority_has_a_member_besides_its_owner_only_if_there_are_two_nodes() -> None:
    logic, (a, b) = AnySize(), z3.Consts("a b", NODE)
    only_itself = logic.forall(lambda x: z3.Implies(logic.holds("heard", a, x), x == a))
    twice, has_other = 2 * logic.count(1, a), z3.Exists([b], logic.holds("faulty", b))
    given = (only_itself, has_other, z3.Exists([b], z3.And(b == a, logic.holds("heard", b, b))))
    assert is_refuted(*given, z3.Not(logic.holds("faulty", a)), twice > logic.size)
    assert not is_refuted(*given, twice > logic.size)
    assert not is_refuted(*given, z3.Not(logic.holds("faulty", a)), twice >= logic.size)


@pytest.mark.thorough
def test_each_instance_of_a_lemma_has_its_own_witness() -> None:
    logic, (a, b, p, q) = AnySize(), z3.Consts("a b p q", NODE)
    hears = z3.And(logic.holds("heard", p, q), logic.count(1, p) >= 0)
    only_itself = z3.ForAll([p, q], z3.Implies(logic.holds("heard", p, q), p == q))
    assert not is_refuted(only_itself, z3.ForAll([p], z3.Exists([q], hears)), a != b)
    assert is_refuted(only_itself, z3.Exists([q], z3.ForAll([p], hears)), a != b)


def test_a_variable_that_occurs_only_under_other_quantifiers_is_instantiated() -> None:
    logic, (a, b, p, q) = AnySize(), z3.Consts("a b p q", NODE)
    are_empty = [z3.ForAll([q], z3.Not(logic.holds(kind, p, q))) for kind in ("echo", "vote")]
    assert is_refuted(z3.ForAll([p], z3.And(are_empty)), logic.holds("echo", a, b))
    assert not is_refuted(z3.ForAll([p], z3.Or(are_empty)), logic.holds("echo", a, b))


IN_FLIGHT: Final = """\
from modelcheck import *

F = 1
class Node(Symmetric, size=3): ...
class Value(Symmetric, size=1): ...

class Flood(Spec):
    pending: set[Node] = set()
    crashed: set[Node] = set()
    network: set[tuple[Node, Node]] = set()
    acks: dict[Node, set[Node]] = {n: set() for n in Node}
    is_delivered: bool = False
    done: set[Node] = set()
    values: set[Value] = set()

    @action
    def relay(self, p: Node) -> None:
        self.pending.add(p)

    @invariant(lemma=True)
    def minority_crashes(self) -> bool:
        return 2 * len(self.crashed) < len(Node)

    @invariant(lemma=True)
    def majority_has_it(self) -> bool:
        return not self.is_delivered or 2 * len(self.pending) > len(Node)

    @invariant(lemma=True)
    def in_flight_or_arrived(self, p: Node, q: Node) -> bool:
        is_due = p in self.pending and p not in self.crashed
        return not is_due or (p, q) in self.network or p in self.acks[q]

    @invariant(lemma=True)
    def arrival_is_relayed(self, p: Node, q: Node) -> bool:
        return p not in self.acks[q] or q in self.pending

    @invariant
    def all_done_when_idle(self, q: Node) -> bool:
        is_due = any(n not in self.done and 2 * len(self.acks[n]) > len(Node) for n in Node)
        return bool(self.network) or is_due or not self.is_delivered or q in self.done
"""


@pytest.mark.thorough
def test_a_lemma_without_a_trigger_is_instantiated_at_two_witnesses(tmp_path: Path) -> None:
    half_may_crash = IN_FLIGHT.replace("len(self.crashed) <", "len(self.crashed) <=")
    assert refute_step(tmp_path, IN_FLIGHT, "all_done_when_idle", DERIVATION) is not None
    assert refute_step(tmp_path, half_may_crash, "all_done_when_idle", DERIVATION) is None
