"""What is said of sizes where a made-up world breaks it is true of all finite sets."""

from __future__ import annotations

from typing import Final

from hypothesis import given, seed, settings
from hypothesis import strategies as st
from support.oracles.first_order_comparison import grounded

from modelcheck.symbolic.first_order.cardinality_axioms import CountedSet, violated_axioms
from modelcheck.symbolic.first_order.signature import size_of
from modelcheck.symbolic.smt.terms import Term, as_term, z3

SORT: Final[Term] = z3.DeclareSort("Thing")
NAMED: Final[tuple[Term, ...]] = tuple(z3.Const(f"named {at}", SORT) for at in range(3))
SETS: Final = tuple(CountedSet(z3.Int(f"how many {n}"), SORT, n, (), True) for n in "ABC")
MOST: Final = 4

worlds = st.tuples(
    st.integers(1, 3),
    st.integers(1, 5),
    st.lists(st.tuples(st.integers(0, 5), st.integers(0, 7)), min_size=3, max_size=3),
    st.integers(0, 3),
)


@seed(1)
@settings(max_examples=40, deadline=None, database=None)
@given(worlds)
def test_what_a_world_breaks_is_true_of_finite_sets(
    made: tuple[int, int, list[tuple[int, int]], int],
) -> None:
    known, size, sets, first = made
    terms = NAMED[:known]
    solver = z3.SimpleSolver()
    solver.add(z3.Distinct(*terms) if known > 1 else True, size_of("Thing") == size)
    for each, (count, members) in zip(SETS, sets, strict=True):
        solver.add(each.size == count)
        solver.add(*(each.has(e) == bool(members >> at & 1) for at, e in enumerate(terms)))
    assert solver.check() == z3.sat
    for law in violated_axioms(SETS, {"Thing": terms}, solver.model(), first):
        for many in range(2, MOST + 1):
            assert not can_be_false(as_term(law.formula), many, terms)


def can_be_false(law: Term, many: int, terms: tuple[Term, ...]) -> bool:
    """Tell whether some sets of this many elements break a law."""
    every = [z3.Const(f"element {at}", SORT) for at in range(many)]
    solver = z3.SimpleSolver()
    solver.add(z3.Distinct(*every) if many > 1 else True, size_of("Thing") == many)
    solver.add(*(z3.Or([term == e for e in every]) for term in terms))
    for each in SETS:
        solver.add(each.size == z3.Sum([z3.If(each.has(e), 1, 0) for e in every]))
    solver.add(z3.Not(grounded(law, {"Thing": every})))
    return bool(solver.check() == z3.sat)
