"""Compare the SMT encoding with the IR interpreter by enumerating the formulas' models."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, product
from typing import Final, TypeAlias

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value, format_value
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.interpreter.environment import ActionDisabled, EvaluationError
from modelcheck.semantics.interpreter.transition_system import (
    claim_holds,
    initial_states,
    successors,
)
from modelcheck.semantics.trace import NO_INITIAL_STATE, Binding, State, Step
from modelcheck.symbolic.encoding.transition_system import ClaimTerms, Transition, TransitionSystem
from modelcheck.symbolic.encoding.unrolling import Unrolling
from modelcheck.symbolic.smt.integers import SymbolicInt
from modelcheck.symbolic.smt.terms import Formula, Substitution, Term, as_term, z3
from modelcheck.symbolic.values.flattening import BoolLeaf, Leaf, decode, flatten, leaves
from modelcheck.symbolic.values.types import lift
from support.nearby_states import states_after
from support.oracles.semantics_comparison import RAISES, DisagreementError

MOST_AFTER: Final = 4
"""Step claims are checked on at most this many successors of a state."""

_VALUES: Final = frozenset((z3.Z3_OP_TRUE, z3.Z3_OP_FALSE, z3.Z3_OP_BNUM, z3.Z3_OP_ANUM))
"""The z3 declaration kinds of literals."""

Taken: TypeAlias = tuple[str | None, Binding, State]
"""(action, arguments, successor)."""

Visited: TypeAlias = tuple[State, Sequence[Step]]
"""A state and its outgoing steps."""

Written: TypeAlias = list[tuple[Leaf, Term]]
"""Leaves paired with their values."""


@dataclass(frozen=True)
class Found:
    """The successful and the failing steps from a state."""

    taken: frozenset[Taken]
    raising: frozenset[tuple[str | None, Binding]]


class Formulas:
    """Evaluates a symbolic transition system on concrete states."""

    def __init__(self, system: TransitionSystem) -> None:
        self.system = system
        self.module = system.normal.module
        self._over_steps = [each for each in system.claims if each.claim.over_steps]
        self._known: dict[State, list[Term]] = {}
        """Memoised leaf values, by state."""

    def agree(self, states: Iterable[Visited]) -> None:
        """Compare the initial states, then the given states and their steps.

        Raises: `DisagreementError` at the first difference.
        """
        self.agree_at_start()
        for state, steps in states:
            self.agree_at(state, steps)
            for after in states_after(steps)[:MOST_AFTER] if self._over_steps else ():
                self.agree_over(state, after)

    def agree_at(self, state: State, steps: Sequence[Step]) -> None:
        """Compare the encoding, steps and state claims of one state."""
        where = self.shown(state)
        values = self._values(state)
        ground = _Ground(zip(self.system.now, values, strict=True))
        _same("the state", self._decoded(values), state, where)
        _same("whether the domain has it", ground.truth(self.system.domain), bool(values), where)
        actual = self._found(self.system.transitions, ground)
        taken, raising = _told(steps)
        _same_ones("the steps", actual.taken, taken, where)
        _same_ones("the failing steps", actual.raising, raising, where)
        for each in self.system.claims:
            if not each.claim.over_steps and each.claim.kind is not ClaimKind.ASSUME:
                self._agree_on(each, ground, state, None)

    def agree_over(self, state: State, after: State) -> None:
        """Compare the step claims on one step."""
        values = (*self._values(state), *self._values(after))
        constants = (*self.system.now, *self.system.primed)
        ground = _Ground(zip(constants, values, strict=True))
        for each in self._over_steps:
            self._agree_on(each, ground, after, state)

    def agree_at_start(self) -> None:
        """Compare the initial states and the assumptions."""
        steps = [each for each in initial_states(self.module) if each is not NO_INITIAL_STATE]
        actual = self._found((self.system.start,), _Ground(()))
        taken, raising = _told(steps)
        _same_ones("the initial states", actual.taken, taken, "@init")
        _same("the failing steps", bool(actual.raising), bool(raising), "@init")
        for each in self.system.of_kind(ClaimKind.ASSUME):
            self._agree_on(each, _Ground(()), (), None)

    def agree_in_runs(self, depth: int, limit: int) -> int:
        """Compare the states after 0, 1, ... steps, and return the number of levels compared.

        Stops at the first level with more than `limit` states.
        """
        compared = levels(self.module, depth, limit)
        for length, expected in enumerate(compared):
            _same_ones(
                f"the states after {length} steps", self.reached(length, limit), expected, "@init"
            )
        return len(compared)

    def reached(self, depth: int, limit: int) -> frozenset[State]:
        """Return the states reachable in exactly `depth` steps, at most `limit` + 1 of them."""
        unrolling, system = Unrolling(self.system), self.system
        solver = z3.SimpleSolver()
        solver.add(as_term(unrolling.at(system.init, 0)))
        for place in range(depth):
            solver.add(as_term(unrolling.at(system.constraint, place)))
            solver.add(as_term(unrolling.at(system.step, place)))
            solver.add(as_term(unrolling.at(system.keeps_step, place)))
        terms = [unrolling.variable_at(each, depth) for each in system.now]
        states: set[State] = set()
        for model, _ in islice(_models(solver, terms), limit + 1):
            states.add(unrolling.state(model, depth))
        return frozenset(states)

    def shown(self, state: State) -> str:
        pairs = zip(self.module.fields, state, strict=bool(state))
        return "\n".join(f"  {each.name} = {format_value(value)}" for each, value in pairs)

    def _values(self, state: State) -> list[Term]:
        """Return the value of each leaf of `state`, memoised."""
        if state not in self._known:
            self._known[state] = self._written(state)
        return self._known[state]

    def _written(self, state: State) -> list[Term]:
        algebra = self.system.algebra
        values: list[Term] = []
        for type_, value in zip(self.system.types, state, strict=True):
            written = flatten(type_, lift(value), algebra)
            assert written.fits is True
            for leaf, piece in zip(leaves(type_, ""), written.pieces, strict=True):
                if isinstance(leaf, BoolLeaf):
                    values.append(as_term(piece))
                else:
                    assert isinstance(piece, SymbolicInt)
                    values.append(algebra.numbers.constant(piece, leaf.low, leaf.high))
        return values

    def _decoded(self, values: Sequence[Term]) -> State:
        state_leaves = [each.leaf for each in self.system.variables]
        return tuple(self._read(self.system.types, list(zip(state_leaves, values, strict=True))))

    def _read(self, types: Iterable[Type], written: Written) -> Iterator[Value]:
        algebra = self.system.algebra
        parts = iter(
            [
                bool(z3.is_true(value))
                if isinstance(leaf, BoolLeaf)
                else leaf.low
                if leaf.low is not None and leaf.low == leaf.high
                else algebra.numbers.read(value, leaf.low)
                for leaf, value in written
            ]
        )
        return (
            decode(each, parts, lambda name, index: algebra.atoms[name][index]) for each in types
        )

    def _found(self, transitions: tuple[Transition, ...], ground: _Ground) -> Found:
        taken: set[Taken] = set()
        raising: set[tuple[str | None, Binding]] = set()
        for each in transitions:
            enabled, raises, *after = ground.of(
                each.enabled,
                each.raises,
                *(now if term is None else term for now, term in self._after(each)),
            )
            arguments = [term for _, _, terms in each.arguments for term in terms]
            for values in _possible(enabled, [*arguments, *after]):
                binding = self._binding(each, values[: len(arguments)])
                taken.add((each.action, binding, self._decoded(values[len(arguments) :])))
            for values in _possible(raises, arguments):
                raising.add((each.action, self._binding(each, values)))
        return Found(frozenset(taken), frozenset(raising))

    def _after(self, transition: Transition) -> Iterator[tuple[Term, Term | None]]:
        return zip(self.system.now, transition.after, strict=True)

    def _binding(self, transition: Transition, values: Sequence[Term]) -> Binding:
        arguments: list[tuple[str, Value]] = []
        remaining = iter(values)
        for name, type_, terms in transition.arguments:
            written = list(zip(leaves(type_, ""), islice(remaining, len(terms)), strict=True))
            arguments += [(name, value) for value in self._read((type_,), written)]
        return (*transition.binding, *arguments)

    def _agree_on(
        self, terms: ClaimTerms, ground: _Ground, state: State, old: State | None
    ) -> None:
        claim = terms.claim
        where = f"{claim.name} in\n{self.shown(state)}"
        names = [each.name for each in claim.function.parameters]
        values = product(*(enumerate_type(each.type) for each in claim.function.parameters))
        bindings = [tuple(zip(names, each, strict=True)) for each in values]
        _same("the bindings", [each.binding for each in terms.instances], bindings, where)
        answers = ground.of(
            *(part for each in terms.instances for part in (each.holds, each.raises))
        )
        for index, binding in enumerate(bindings):
            holds, raises = map(_decided, answers[2 * index : 2 * index + 2])
            actual = RAISES if raises else holds
            expected = _answer(self.module, claim, binding, state, old)
            _same(f"the value for {_named(binding)}", actual, expected, where)


def visited(module: Module, limit: int) -> list[Visited]:
    """Return the first `limit` states in BFS order, each with its outgoing steps."""
    states = states_after(initial_states(module))
    seen = set(states)
    expanded: list[Visited] = []
    while len(expanded) < min(limit, len(states)):
        state = states[len(expanded)]
        expanded.append((state, list(successors(module, state))))
        new = [each for each in states_after(expanded[-1][1]) if each not in seen]
        seen.update(new)
        states += new
    return expanded


def levels(module: Module, depth: int, limit: int) -> list[frozenset[State]]:
    """Return the states after 0, 1, ... `depth` steps, until a level exceeds `limit`."""
    every = [each for each in module.claims if each.kind is ClaimKind.CONSTRAINT]
    constraints = [each for each in every if not each.over_steps]
    of_steps = [each for each in every if each.over_steps]
    layers = [frozenset(states_after(initial_states(module)))]
    while len(layers) <= depth and len(layers[-1]) <= limit:
        inside = [
            state
            for state in layers[-1]
            if all(_answer(module, each, (), state, None) is True for each in constraints)
        ]
        steps = (
            step
            for state in inside
            for step in successors(module, state)
            if step.state in {None, state}  # stuttering steps are never excluded
            or all(_answer(module, each, (), step.state, state) is True for each in of_steps)
        )
        layers.append(frozenset(states_after(steps)))
    return layers if len(layers[-1]) <= limit else layers[:-1]


def _answer(
    module: Module, claim: Claim, binding: Binding, state: State, old: State | None
) -> bool | str:
    """Return a claim's truth value, or `RAISES`."""
    try:
        return claim_holds(module, claim, binding, state, old)
    except (EvaluationError, ActionDisabled):
        return RAISES


class _Ground:
    """Substitutes values for constants and simplifies."""

    def __init__(self, values: Iterable[tuple[Term, Term]]) -> None:
        self._known = Substitution(list(values))

    def of(self, *formulas: Formula) -> list[Term]:
        """Substitute and simplify all the formulas in one z3 call, which is faster."""
        terms = [as_term(each) for each in formulas]
        if not terms:
            return []
        both = z3.Function("all", *(each.sort() for each in terms), z3.BoolSort())(*terms)
        return list(z3.simplify(self._known(both)).children())

    def truth(self, formula: Formula) -> bool:
        return _decided(self.of(formula)[0])


def _decided(formula: Term) -> bool:
    assert z3.is_true(formula) or z3.is_false(formula), formula
    return bool(z3.is_true(formula))


def _possible(formula: Term, terms: Sequence[Term]) -> Iterator[Sequence[Term]]:
    """Yield each joint value of `terms` in the models of `formula`."""
    if z3.is_false(formula):
        return
    if z3.is_true(formula) and all(map(_is_value, terms)):
        yield terms
        return
    solver = z3.SimpleSolver()
    solver.add(formula)
    for _, values in _models(solver, terms):
        yield values


def _models(solver: Term, terms: Sequence[Term]) -> Iterator[tuple[Term, Sequence[Term]]]:
    """Yield one model per joint value of `terms`, using blocking clauses."""
    free = [index for index, each in enumerate(terms) if not _is_value(each)]
    while True:
        answer = solver.check()
        assert answer != z3.unknown, solver.reason_unknown()
        if answer == z3.unsat:
            return
        model, values = solver.model(), [*terms]
        for index in free:
            values[index] = model.eval(terms[index], model_completion=True)
        yield model, values
        solver.add(z3.Or([terms[index] != values[index] for index in free]))


def _is_value(term: Term) -> bool:
    return term.decl().kind() in _VALUES


def _told(steps: Iterable[Step]) -> tuple[frozenset[Taken], frozenset[tuple[str | None, Binding]]]:
    """Split the interpreter's steps into successful and failing ones."""
    taken: set[Taken] = set()
    raising: set[tuple[str | None, Binding]] = set()
    for each in steps:
        if each.error is None and each.state is not None:
            taken.add((each.action, each.arguments, each.state))
        else:
            raising.add((each.action, each.arguments))
    return frozenset(taken), frozenset(raising)


def _same_ones(
    what: str, actual: frozenset[object], expected: frozenset[object], where: str
) -> None:
    if actual == expected:
        return
    more, less = sorted(map(str, actual - expected)), sorted(map(str, expected - actual))
    message = f"{what} differ from\n{where}\nonly in the encoding:\n" + "\n".join(more)
    raise DisagreementError(message + "\nonly in the interpreter:\n" + "\n".join(less))


def _same(what: str, actual: object, expected: object, where: str) -> None:
    if actual == expected:
        return
    message = f"{what}: {actual} in the encoding, {expected} in the interpreter, in {where}"
    raise DisagreementError(message)


def _named(binding: Binding) -> str:
    return ", ".join(f"{name}={format_value(value)}" for name, value in binding)
