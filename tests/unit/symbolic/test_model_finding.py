"""A search that finds no world is right: there is none of a few elements."""

from __future__ import annotations

from collections import Counter
from typing import Final

from hypothesis import given, seed, settings
from hypothesis import strategies as st
from support.oracles.first_order_comparison import grounded

from modelcheck.symbolic.first_order.model_finding import make_model_finder
from modelcheck.symbolic.first_order.negation_normal_form import NnfConverter
from modelcheck.symbolic.first_order.signature import exists, size_of
from modelcheck.symbolic.smt.solver import Deadline, Unsat
from modelcheck.symbolic.smt.terms import Term, as_term, z3

SORT: Final[Term] = z3.DeclareSort("Thing")
X: Final[Term] = z3.Const("x", SORT)
Y: Final[Term] = z3.Const("y", SORT)
A: Final[Term] = z3.Const("a", SORT)
P: Final[Term] = z3.Function("p", SORT, z3.BoolSort())
R: Final[Term] = z3.Function("r", SORT, SORT, z3.BoolSort())
F: Final[Term] = z3.Function("f", SORT, SORT)
FEW: Final = 10
"""How often each answer is given at least."""


def made(kind: int, one: Term, other: Term) -> Term:
    """Give one of the formulas that can be made of two."""
    ways = (
        lambda: z3.And(one, z3.Not(other)),
        lambda: z3.Or(one, other),
        lambda: one == other,
        lambda: z3.Exists([X], one),
        lambda: z3.Exists([Y], one),
        lambda: z3.ForAll([X], one),
        lambda: z3.ForAll([Y], one),
    )
    return ways[kind]()


ELEMENTS: Final[tuple[Term, ...]] = (X, Y, A, F(X), F(A))
ATOMS: Final[tuple[Term, ...]] = (
    *(P(one) for one in ELEMENTS),
    *(R(one, other) for one in ELEMENTS for other in ELEMENTS),
    *(one == other for one in ELEMENTS for other in ELEMENTS),
    size_of("Thing") <= 2,
)


def deeper(inner: st.SearchStrategy[Term]) -> st.SearchStrategy[Term]:
    """Give formulas made of others."""
    return st.builds(made, st.integers(0, 6), inner, inner)


atoms: st.SearchStrategy[Term] = st.sampled_from(ATOMS)
formulas: st.SearchStrategy[Term] = st.recursive(atoms, deeper, max_leaves=6)


def test_no_world_is_found_only_where_there_is_none() -> None:
    answers: Counter[str] = Counter()

    @seed(1)
    @settings(max_examples=100, deadline=None, database=None)
    @given(st.lists(formulas, min_size=2, max_size=4), formulas)
    def look(said: list[Term], known: Term) -> None:
        reader = NnfConverter()
        there = [size_of("Thing") >= 1, *said]
        clock = Deadline.of(None)
        answer = make_model_finder(
            there, {"known": reader.read(known)}, {}, reader, clock, 0
        ).answer(6)
        answers[type(answer).__name__] += 1
        if isinstance(answer, Unsat):
            assert not any(has_world([*there, known], many) for many in (1, 2, 3))

    look()
    assert min(answers["Unsat"], answers["Sat"]) > FEW


@seed(1)
@settings(max_examples=60, deadline=None, database=None)
@given(formulas, formulas)
def test_constants_that_equal_a_term_are_left_out(one: Term, other: Term) -> None:
    short = as_term(exists([X, Y], one, other))
    assert not has_world([short != z3.Exists([X, Y], z3.And(one, other))], 2)


def has_world(said: list[Term], many: int) -> bool:
    """Tell whether formulas are true together of so many elements."""
    every = [z3.Const(f"element {at}", SORT) for at in range(many)]
    solver = z3.SimpleSolver()
    solver.add(z3.Distinct(*every) if many > 1 else True, size_of("Thing") == many)
    solver.add(*(grounded(each, {"Thing": every}) for each in said))
    solver.add(*(z3.Or([term == e for e in every]) for term in (X, Y, A, *map(F, every))))
    return bool(solver.check() == z3.sat)
