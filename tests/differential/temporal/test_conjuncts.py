"""A claim that is checked part by part has the result of the whole claim on the Python engine."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Final
from unittest.mock import patch

import pytest
from support.engines import explore_native, load_program, native_options
from support.fuzzing import fuzz_spec_count

from modelcheck.engines.options import Options, OptLevel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.liveness.automata.conjuncts import conjuncts
from modelcheck.liveness.lasso_validation import confirm_bad_prefix, validate_lasso
from modelcheck.liveness.native import checker
from modelcheck.liveness.quotient import selection
from modelcheck.results.verdict import Holds, Result, Violated
from modelcheck.runner.drivers import native
from modelcheck.runner.drivers.python import explore
from modelcheck.semantics import ltl

ALL: Final = Options(keep_going=True)
SEATS: Final = 9

QUEUE: Final = f"""
from modelcheck.lang import *

SEATS = {SEATS}

class Model(Spec):
    waiting: int = -1
    turn: int = 0

    @action
    def ask(self) -> None:
        require(self.waiting < 0)
        self.waiting = oneof(range(SEATS))

    @action(fair="weak")
    def rotate(self) -> None:
        self.turn = (self.turn + 1) % 3

    @action(fair="strong")
    def serve(self) -> None:
        require(self.waiting >= 0 and self.turn == 2)
        self.waiting = -1

    def served(self, p: int, bad: int) -> Formula:
        return leads_to(lambda: self.waiting == p, lambda: self.waiting < 0 and p != bad)

    def avoided(self, p: int, bad: int) -> Formula:
        return implies(lambda: self.waiting == p, lambda: p != bad or self.turn < 1)

    def seated(self, p: int, bad: int) -> Formula:
        return all_of(lambda: self.waiting == p, lambda: p == bad)

    @temporal
    def small(self) -> Formula:
        return always(any_of(self.served(0, -1), self.avoided(0, -1), self.seated(0, 0)))
"""

FORMS: Final = {
    "top": "all_of(*(self.served(p, BAD) for p in range(SEATS)))",
    "always": "always(all_of(*(self.served(p, BAD) for p in range(SEATS))))",
    "nested": "always(all_of(*(implies(lambda: self.turn > 0, all_of(*(self.served(3 * i + j, BAD)"
    " for j in range(3)))) for i in range(3))))",
    "stable": "eventually(always(all_of(*(self.avoided(p, BAD) for p in range(SEATS)))))",
    "premise": "implies(eventually(all_of(lambda: self.turn == 1, any_of(*(self.seated(p, BAD)"
    " for p in range(SEATS))))), lambda: False)",
}


def claim(name: str, formula: str) -> str:
    return f"\n    @temporal\n    def {name}(self) -> Formula:\n        return {formula}\n"


def load(folder: Path, text: str) -> Program:
    (path := folder / "spec.py").write_text(text, encoding="utf-8")
    return load_program(path, "Model")


def verdicts(result: Result) -> dict[str, type]:
    return {each.name: type(each.verdict) for each in result.properties}


def compare(program: Program, options: Options = ALL) -> Result:
    """Return the native result, which must need no fallback, after comparing and replaying it."""
    with patch.object(checker, "PythonStateGraph", side_effect=AssertionError):
        actual = explore_native(program, options, 1, (OptLevel.NONE,))
    expected = explore(program, options)
    assert (verdicts(actual), actual.untested) == (verdicts(expected), expected.untested)
    for name, found in actual.violated.items():
        if found.loop is None:
            confirm_bad_prefix(program, name, found.binding, found.trace)
        else:
            replayed = validate_lasso(program, name, found.binding, found.trace, found.loop.start)
            assert isinstance(replayed, Violated)
    return actual


@pytest.mark.parametrize("form", FORMS)
def test_a_violated_part_is_found_at_every_position(tmp_path: Path, form: str) -> None:
    claims = (claim(f"c{bad}", FORMS[form].replace("BAD", str(bad))) for bad in range(SEATS + 1))
    found = verdicts(compare(load(tmp_path, QUEUE + "".join(claims))))
    assert [found[f"c{bad}"] for bad in range(SEATS + 1)] == [*[Violated] * SEATS, Holds]


def test_a_bad_prefix_of_the_last_part_is_found_within_a_constraint(tmp_path: Path) -> None:
    cut = "\n    @constraint\n    def early(self) -> bool:\n        return self.turn < 2\n"
    safe = claim("safe", "always(all_of(*(self.avoided(p, 8) for p in range(SEATS))))")
    assert compare(load(tmp_path, QUEUE + cut + safe)).violated["safe"].trace.depth == 2


def test_an_antecedent_after_many_propositions_is_reported_if_it_never_holds(
    tmp_path: Path,
) -> None:
    never = "leads_to(lambda: self.turn == 7, lambda: self.turn == 0)"
    formula = f"all_of({FORMS['always'].replace('BAD', '-1')}, {never})"
    assert len(compare(load(tmp_path, QUEUE + claim("live", formula))).untested) == 1


def test_a_violated_part_does_not_hide_an_error_in_a_later_one(tmp_path: Path) -> None:
    raises = "always(lambda: 1 // (self.waiting - 8) < 2)"
    formula = f"all_of({FORMS['top'].replace('BAD', '0')}, {raises})"
    program = load(tmp_path, QUEUE + claim("live", formula))
    actual = explore_native(program, ALL, 1, (OptLevel.NONE,))
    assert "evaluation" in actual.violated
    assert actual == explore(program, ALL)


def test_a_claim_that_fits_is_not_split(tmp_path: Path) -> None:
    formula = "all_of(self.served(0, -1), self.served(1, 1))"
    with patch.object(checker, "conjuncts", side_effect=AssertionError):
        compare(load(tmp_path, QUEUE + claim("live", formula)))


SYMMETRIC: Final = """
from modelcheck.lang import *

class P(Symmetric, size=9): ...

class Model(Spec):
    waiting: set[P] = set()

    @action
    def ask(self, p: P) -> None:
        self.waiting.add(p)

    @action(fair="weak")
    def serve(self, p: P) -> None:
        self.waiting.discard(p)

    def served(self, p: P, most: int) -> Formula:
        return implies(
            lambda: p in self.waiting,
            eventually(lambda: p not in self.waiting and len(self.waiting) <= most),
        )
"""


def test_the_quotient_checks_one_part_of_each_orbit(tmp_path: Path) -> None:
    formula = "always(all_of(*(self.served(p, {}) for p in P)))"
    text = SYMMETRIC + claim("live", formula.format(8)) + claim("idle", formula.format(0))
    with (
        patch.object(selection, "_MIN_ORBIT_SIZE", 0),
        patch.object(selection, "_NODE_COST", 1),
        patch.object(checker, "_search_all_states", side_effect=AssertionError),
    ):
        found = verdicts(native.explore(load(tmp_path, text), ALL, native_options()))
    assert (found["live"], found["idle"]) == (Holds, Violated)


# --- Generated formulas.


def random_formula(random: Random, depth: int) -> ltl.Formula:
    if depth == 0 or random.random() < 0.1:
        return ltl.Proposition(random.randrange(5))
    kind = random.choice(
        [ltl.Always, ltl.Eventually, ltl.Implies, ltl.Conjunction, ltl.Disjunction]
    )
    operands = [random_formula(random, depth - 1) for _ in range(3)]
    if kind in {ltl.Conjunction, ltl.Disjunction}:
        return kind(tuple(operands[: random.choice([0, 1, 2, 2, 2, 3])]))
    return kind(*operands[: 2 if kind is ltl.Implies else 1])


def project(labels: list[int], part: ltl.GroundFormula) -> list[int]:
    return [sum((x >> old & 1) << new for new, old in enumerate(part.conditions)) for x in labels]


def satisfies(formula: ltl.Formula, labels: list[int], loop: int) -> bool:
    return ltl.satisfies(formula, ltl.Lasso(tuple(map(ltl.Position, labels)), loop))


def test_the_conjuncts_mean_what_the_formula_means() -> None:
    random = Random(0)  # noqa: S311
    for _ in range(1500):
        formula = random_formula(random, 4)
        parts = conjuncts(ltl.GroundFormula(formula, tuple(range(5))))
        used = {x.number for x in ltl.subformulas(formula) if isinstance(x, ltl.Proposition)}
        assert {number for part in parts for number in part.conditions} == used
        for _ in range(6):
            labels = [random.randrange(32) for _ in range(random.randint(1, 4))]
            loop = random.randrange(len(labels))
            projected = [(part.formula, project(labels, part)) for part in parts]
            assert satisfies(formula, labels, loop) == all(satisfies(*x, loop) for x in projected)
            assert ltl.is_refuted(formula, labels) == any(ltl.is_refuted(*x) for x in projected)


ATOMS: Final = (
    *("self.waiting < 0", "self.waiting == 4", "self.turn == 0", "self.turn < 2"),
    "happened(self.serve)",
)


def source(formula: ltl.Formula) -> str:
    match formula:
        case ltl.Proposition(number):
            return f"lambda: {ATOMS[number]}"
        case ltl.Always(of) | ltl.Eventually(of):
            return f"{type(formula).__name__.lower()}({source(of)})"
        case ltl.Implies(first, then):
            return f"implies({source(first)}, {source(then)})"
        case _:
            word = "all_of" if isinstance(formula, ltl.Conjunction) else "any_of"
            return f"{word}({', '.join(map(source, formula.of or [ltl.Proposition(0)]))})"


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(fuzz_spec_count(3)))
def test_generated_claims_have_the_same_verdicts_when_split(tmp_path: Path, seed: int) -> None:
    random = Random(seed)  # noqa: S311
    formulas = (source(random_formula(random, 3)) for _ in range(25))
    text = QUEUE + "".join(claim(f"c{n}", f"all_of({each})") for n, each in enumerate(formulas))
    with patch.object(checker.NativeLassoFinder, "_try_tabulating", return_value=False):
        result = compare(load(tmp_path, text))
    assert 0 < len(result.violated) < 25
