"""Candidate invariants of a counter system: constant bits and Petri net P-invariants.

There are three kinds: Boolean variables that never change, the built-in invariants (dict totality
and integer bounds), and weighted sums of counters that every transition preserves.  None is
trusted: Houdini filters them all.

Source: T. Murata, "Petri nets: properties, analysis and applications", Proceedings of the IEEE
77(4), 1989.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from math import lcm

from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.induction.k_induction import Goal, ProofContext, candidate_lemmas, houdini
from modelcheck.symbolic.smt.linear_arithmetic import LinearTerm, constant_term, linearise
from modelcheck.symbolic.smt.terms import Term, neg, z3
from modelcheck.symbolic.values.flattening import BoolLeaf


@dataclass(frozen=True, slots=True, eq=False)
class AuxiliaryInvariants:
    """Proved invariants, and the state variables that they determine.

    `solved` pairs each such variable with its value in terms of the other current-state variables.
    """

    constant_bits: tuple[Goal, ...]
    implied: tuple[Goal, ...]
    place_invariants: tuple[Goal, ...]
    solved: tuple[tuple[Term, Term], ...]
    others: tuple[Goal, ...] = ()
    """Further invariants, such as guessed candidates that proved inductive."""

    @property
    def all(self) -> tuple[Goal, ...]:
        """Every invariant."""
        return (*self.implied, *self.constant_bits, *self.place_invariants, *self.others)


def auxiliary_invariants(context: ProofContext) -> AuxiliaryInvariants:
    """Derive and prove auxiliary invariants, without using the spec's lemmas."""
    system = context.system
    fixed = [
        goal
        for each in system.variables
        for goal in _constant_bit_candidates(each.leaf, each.current)
    ]
    declared = {each.claim.name for each in system.claims}
    implied = [each for each in candidate_lemmas(system) if each.name not in declared]
    inductive, _ = houdini(context, [*fixed, *implied])
    values = _constant_bit_values([each for each in inductive if each in fixed])
    candidates = list(_place_invariants(system, values))
    inductive, _ = houdini(context, [*fixed, *implied, *(each.goal for each in candidates)])
    constant_bits = [each for each in fixed if each in inductive]
    proved = [each for each in candidates if each.goal in inductive]
    solutions = [each.solution for each in proved]
    return AuxiliaryInvariants(
        constant_bits=tuple(constant_bits),
        implied=tuple(each for each in implied if each in inductive),
        place_invariants=tuple(each.goal for each in proved),
        solved=(
            *_constant_bit_values(constant_bits),
            *(each for each in solutions if each is not None),
        ),
    )


def _constant_bit_candidates(leaf: object, now: Term) -> Iterator[Goal]:
    if isinstance(leaf, BoolLeaf):
        yield Goal(leaf.name, now)
        yield Goal(f"not {leaf.name}", neg(now))


def _constant_bit_values(fixed: Sequence[Goal]) -> list[tuple[Term, Term]]:
    return [
        (goal.formula.arg(0), z3.BoolVal(False))  # `z3.substitute` needs z3 values
        if z3.is_not(goal.formula)
        else (goal.formula, z3.BoolVal(True))
        for goal in fixed
    ]


@dataclass(frozen=True, slots=True, eq=False)
class _PlaceInvariant:
    goal: Goal
    solution: tuple[Term, Term] | None
    """A variable that the equation eliminates, and its value; `None` if that is not integral."""


def _place_invariants(
    system: TransitionSystem, values: list[tuple[Term, Term]]
) -> Iterator[_PlaceInvariant]:
    """Yield a basis of the linear equations that every transition preserves, in echelon form."""

    def simplified(term: Term) -> LinearTerm:
        return linearise(z3.simplify(z3.substitute(term, *values)))

    initial_values = {
        index: simplified(after)
        for index, after in _integer_updates(system, system.init_transition.updates)
    }
    changes: list[Mapping[int, LinearTerm]] = []
    for transition in system.transitions:
        after = dict(_integer_updates(system, transition.updates))
        now = {index: linearise(system.variables[index].current) for index in after}
        changes.append(
            {index: simplified(term).plus(now[index], -1) for index, term in after.items()}
        )
    choices = {term for each in system.init_transition.inputs for term in [each.term.get_id()]}
    counters = [
        index
        for index, start in initial_values.items()
        if _is_counter(system, start, choices)
        and all(not each[index].summands for each in changes if index in each)
    ]
    rows = [
        [each[index].constant if index in each else 0 for index in counters] for each in changes
    ]
    rows += [
        [_coefficient(initial_values[index], choice) for index in counters]
        for choice in sorted(choices)
    ]
    for weights in _null_space(rows, len(counters)):
        yield _make_place_invariant(
            system, dict(zip(counters, weights, strict=True)), initial_values
        )


def _integer_updates(
    system: TransitionSystem, after: Sequence[Term | None]
) -> Iterator[tuple[int, Term]]:
    for index, (variable, term) in enumerate(zip(system.variables, after, strict=True)):
        if term is not None and not isinstance(variable.leaf, BoolLeaf):
            yield index, term


def _is_counter(system: TransitionSystem, start: LinearTerm, choices: set[int]) -> bool:
    """Return whether an initial value is linear in the symbolic parameters and choices."""
    unknown = {each.get_id() for each in system.parameters.values()}
    return all(key in unknown | choices for key in start.summands)


def _coefficient(start: LinearTerm, choice: int) -> int:
    return start.summands[choice][1] if choice in start.summands else 0


def _make_place_invariant(
    system: TransitionSystem, weights: dict[int, int], initial_values: Mapping[int, LinearTerm]
) -> _PlaceInvariant:
    used = {index: weight for index, weight in weights.items() if weight}
    left, right = constant_term(0), constant_term(0)
    for index, weight in used.items():
        left = left.plus(linearise(system.variables[index].current), weight)
        right = right.plus(initial_values[index], weight)
    names = " + ".join(system.variables[index].leaf.name for index in used)
    goal = Goal(f"balance of {names}", left.term == right.term)
    first, weight = next(iter(used.items()))
    if abs(weight) != 1:
        return _PlaceInvariant(goal, None)
    now = system.variables[first].current
    rest = right.plus(left.plus(linearise(now), -weight), -1)
    return _PlaceInvariant(goal, (now, rest.scaled(weight).term))


def _null_space(rows: list[list[int]], width: int) -> list[list[int]]:
    """Return an integer basis of the null space of `rows`, in reduced row echelon form."""
    reduced = _row_echelon([[Fraction(each) for each in row] for row in rows])
    pivots = [next(index for index, each in enumerate(row) if each) for row in reduced]
    basis: list[list[Fraction]] = []
    for free in (index for index in range(width) if index not in pivots):
        vector = [Fraction(int(index == free)) for index in range(width)]
        for pivot, row in zip(pivots, reduced, strict=True):
            vector[pivot] = -row[free]
        basis.append(vector)
    return [_clear_denominators(each) for each in _row_echelon(basis)]


def _row_echelon(rows: list[list[Fraction]]) -> list[list[Fraction]]:
    """Return the reduced row echelon form, without zero rows."""
    done: list[list[Fraction]] = []
    width = len(rows[0]) if rows else 0
    for column in range(width):
        first = next((row for row in rows if row[column]), None)
        if first is None:
            continue
        pivot = [each / first[column] for each in first]
        rows = [_eliminate_column(row, pivot, column) for row in rows if row is not first]
        done = [*(_eliminate_column(row, pivot, column) for row in done), pivot]
    return done


def _eliminate_column(row: list[Fraction], pivot: list[Fraction], column: int) -> list[Fraction]:
    return [each - row[column] * other for each, other in zip(row, pivot, strict=True)]


def _clear_denominators(row: list[Fraction]) -> list[int]:
    common = lcm(*(each.denominator for each in row))
    return [int(each * common) for each in row]
