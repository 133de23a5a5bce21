"""Minimise counterexample models: small parameters and few true state bits."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.encoding.unrolling import Unrolling
from modelcheck.symbolic.smt.solver import Deadline, Sat, Solver, Unknown
from modelcheck.symbolic.smt.terms import Formula, Term, conj_all, is_true_in, neg, z3
from modelcheck.symbolic.values.flattening import BoolLeaf

SIZES: Final = ((0, 4), (0, 7), (0, 10), (-3, 4))
"""How small and large sizes may be, tried in this order: few can be checked by hand."""
_MAX_QUERIES: Final = 400
"""So often z3 is asked for less."""


def parameter_values(model: Term, system: TransitionSystem) -> dict[str, int]:
    """Give the values of the unknown constants in a model."""
    return _values(model, system.unknowns)


def _values(model: Term, terms: Mapping[str, Term]) -> dict[str, int]:
    return {
        name: int(model.eval(term, model_completion=True).as_long()) for name, term in terms.items()
    }


def parameter_range(system: TransitionSystem, least: int, most: int) -> Formula:
    """Give that the unknown constants are no smaller and no larger than this."""
    terms = system.unknowns.values()
    return conj_all(conj_all((each >= least, each <= most)) for each in terms)


def minimise_model(solver: Solver, unrolling: Unrolling, place: int, model: Term) -> Term:
    """Give a model of what `solver` knows in which state `place` has little in it.

    `model` is one; the solver knows more when this is done, and is not to be used any more.
    """
    model = minimise_parameters(solver, unrolling.system, model)
    bits = [
        unrolling.variable_at(each.now, place)
        for each in unrolling.system.variables
        if isinstance(each.leaf, BoolLeaf)
    ]
    open_ = _true(bits, model)
    _forbid(solver, bits, model)
    waiting = [open_]
    for _ in range(_MAX_QUERIES):
        if not waiting:
            break
        some = [each for each in waiting.pop() if is_true_in(model, each)]
        if not some:
            continue
        match solver.check(*map(neg, some)):
            case Sat(smaller):
                model = smaller
                _forbid(solver, bits, model)
            case Unknown():
                break
            case _ if len(some) > 1:
                half = len(some) // 2
                waiting += [some[:half], some[half:]]
            case _:
                pass
    return model


def minimise_parameters(solver: Solver, system: TransitionSystem, model: Term) -> Term:
    """Give a model of what `solver` knows, of small sizes if there is one; `model` is another."""
    if not system.unknowns:
        return model
    for least, most in SIZES:
        small = parameter_range(system, least, most)
        found = solver.check(small)
        if isinstance(found, Sat):
            solver.add(small)
            return found.model
    return model


def smallest_values(
    formula: Formula, terms: Mapping[str, Term], floors: Mapping[str, int], clock: Deadline
) -> dict[str, int] | None:
    """Return the solution nearest to 0 that keeps each term above its floor, where it can be.

    When the time runs out, return the best one so far; `None` if there is none.
    """
    solver = Solver(clock, finite=False)
    solver.add(formula)
    for name, term in terms.items():
        if isinstance(solver.check(term >= floors[name]), Sat):
            solver.add(term >= floors[name])
    distance = z3.Sum([z3.If(each < 0, -each, each) for each in terms.values()])
    best: dict[str, int] | None = None
    while isinstance(answer := solver.check(), Sat):
        best = _values(answer.model, terms)
        solver.add(distance < sum(map(abs, best.values())))
    return best


def _true(bits: list[Term], model: Term) -> list[Term]:
    return [each for each in bits if is_true_in(model, each)]


def _forbid(solver: Solver, bits: list[Term], model: Term) -> None:
    """Keep false what is."""
    solver.add(*(neg(each) for each in bits if not is_true_in(model, each)))
