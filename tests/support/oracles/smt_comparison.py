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
from modelcheck.proofs.one_size.encoding.transition_system import (
    EncodedClaim,
    SymbolicSystem,
    Transition,
)
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.values.flattening import (
    BoolLeaf,
    Leaf,
    decode_leaves,
    flatten,
    type_leaves,
)
from modelcheck.proofs.one_size.values.types import lift
from modelcheck.proofs.smt.integers import SymbolicInt
from modelcheck.proofs.smt.terms import Formula, Substitution, Term, as_term, z3
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.interpreter.environment import ActionDisabled, EvaluationError
from modelcheck.semantics.interpreter.transition_system import (
    claim_holds,
    initial_states,
    successors,
)
from modelcheck.semantics.trace import NO_INITIAL_STATE, Binding, State, Step
from support.nearby_states import distinct_successors
from support.oracles.semantics_comparison import RAISES, DisagreementError

MAX_SUCCESSORS: Final = 4
"""Step claims are checked on at most this many successors of a state."""

_LITERAL_KINDS: Final = frozenset((z3.Z3_OP_TRUE, z3.Z3_OP_FALSE, z3.Z3_OP_BNUM, z3.Z3_OP_ANUM))
"""The z3 declaration kinds of literals."""

StepKey: TypeAlias = tuple[str | None, Binding, State]
"""(action, arguments, successor)."""

StateWithSteps: TypeAlias = tuple[State, Sequence[Step]]
"""A state and its outgoing steps."""

LeafValues: TypeAlias = list[tuple[Leaf, Term]]
"""Leaves paired with their values."""


class UndecidedError(AssertionError):
    """z3 has given up on a query."""


@dataclass(frozen=True)
class StepSets:
    """The successful and the failing steps from a state."""

    taken: frozenset[StepKey]
    raising: frozenset[tuple[str | None, Binding]]


class SmtComparison:
    """Evaluates a symbolic transition system on concrete states."""

    def __init__(self, system: SymbolicSystem) -> None:
        self.system = system
        self.module = system.normal.module
        self._over_steps = [each for each in system.claims if each.claim.over_steps]
        self._known: dict[State, list[Term]] = {}
        """Memoised leaf values, by state."""

    def compare_states(self, states: Iterable[StateWithSteps]) -> None:
        """Compare the initial states, then the given states and their steps.

        Raises: `DisagreementError` at the first difference.
        """
        self.compare_initial_states()
        for state, steps in states:
            self.compare_state(state, steps)
            for after in distinct_successors(steps)[:MAX_SUCCESSORS] if self._over_steps else ():
                self.compare_step_claims(state, after)

    def compare_state(self, state: State, steps: Sequence[Step]) -> None:
        """Compare the encoding, steps and state claims of one state."""
        where = self.format_state(state)
        values = self._leaf_values(state)
        ground = _PartialEvaluator(zip(self.system.current, values, strict=True))
        _assert_equal("the state", self._decode_state(values), state, where)
        _assert_equal(
            "whether the domain has it",
            ground.evaluate_bool(self.system.domain),
            bool(values),
            where,
        )
        actual = self._enumerate_steps(self.system.transitions, ground)
        taken, raising = _split_steps(steps)
        _assert_same_set("the steps", actual.taken, taken, where)
        _assert_same_set("the failing steps", actual.raising, raising, where)
        for each in self.system.claims:
            if not each.claim.over_steps and each.claim.kind is not ClaimKind.ASSUME:
                self._compare_claim(each, ground, state, None)

    def steps_from(self, state: State) -> StepSets:
        """Return the steps that the formulas have from a state."""
        ground = _PartialEvaluator(zip(self.system.current, self._leaf_values(state), strict=True))
        return self._enumerate_steps(self.system.transitions, ground)

    def claim_values(
        self, terms: EncodedClaim, state: State, old: State
    ) -> dict[Binding, bool | str]:
        """Return the value of a claim's formulas, or `RAISES`, for each binding."""
        system = self.system
        pairs = [*zip(system.current, self._leaf_values(state), strict=True)]
        if terms.claim.over_steps:
            values = (*self._leaf_values(old), *self._leaf_values(state))
            pairs = [*zip((*system.current, *system.primed), values, strict=True)]
        return _claim_values(terms, _PartialEvaluator(pairs))

    def compare_step_claims(self, state: State, after: State) -> None:
        """Compare the step claims on one step."""
        values = (*self._leaf_values(state), *self._leaf_values(after))
        constants = (*self.system.current, *self.system.primed)
        ground = _PartialEvaluator(zip(constants, values, strict=True))
        for each in self._over_steps:
            self._compare_claim(each, ground, after, state)

    def compare_initial_states(self) -> None:
        """Compare the initial states and the assumptions."""
        steps = [each for each in initial_states(self.module) if each is not NO_INITIAL_STATE]
        actual = self._enumerate_steps((self.system.init_transition,), _PartialEvaluator(()))
        taken, raising = _split_steps(steps)
        _assert_same_set("the initial states", actual.taken, taken, "@init")
        _assert_equal("the failing steps", bool(actual.raising), bool(raising), "@init")
        for each in self.system.claims_of_kind(ClaimKind.ASSUME):
            self._compare_claim(each, _PartialEvaluator(()), (), None)

    def compare_unrolling(self, depth: int, limit: int) -> int:
        """Compare the states after 0, 1, ... steps, and return the number of levels compared.

        Stops at the first level with more than `limit` states.
        """
        compared = states_by_depth(self.module, depth, limit)
        for length, expected in enumerate(compared):
            _assert_same_set(
                f"the states after {length} steps",
                self.states_at_depth(length, limit),
                expected,
                "@init",
            )
        return len(compared)

    def states_at_depth(self, depth: int, limit: int) -> frozenset[State]:
        """Return the states reachable in exactly `depth` steps, at most `limit` + 1 of them."""
        unrolling, system = Unrolling(self.system), self.system
        solver = z3.SimpleSolver()
        solver.add(as_term(unrolling.at_frame(system.init, 0)))
        for place in range(depth):
            solver.add(as_term(unrolling.at_frame(system.constraint, place)))
            solver.add(as_term(unrolling.at_frame(system.step, place)))
            solver.add(as_term(unrolling.at_frame(system.step_constraint, place)))
        terms = [unrolling.variable_at(each, depth) for each in system.current]
        states: set[State] = set()
        for model, _ in islice(_enumerate_models(solver, terms), limit + 1):
            states.add(unrolling.decode_state(model, depth))
        return frozenset(states)

    def format_state(self, state: State) -> str:
        pairs = zip(self.module.fields, state, strict=bool(state))
        return "\n".join(f"  {each.name} = {format_value(value)}" for each, value in pairs)

    def _leaf_values(self, state: State) -> list[Term]:
        """Return the value of each leaf of `state`, memoised."""
        if state not in self._known:
            self._known[state] = self._encode_state(state)
        return self._known[state]

    def _encode_state(self, state: State) -> list[Term]:
        algebra = self.system.algebra
        values: list[Term] = []
        for type_, value in zip(self.system.types, state, strict=True):
            written = flatten(type_, lift(value), algebra)
            assert written.fits is True
            for leaf, piece in zip(type_leaves(type_, ""), written.leaf_values, strict=True):
                if isinstance(leaf, BoolLeaf):
                    values.append(as_term(piece))
                else:
                    assert isinstance(piece, SymbolicInt)
                    values.append(algebra.numbers.to_variable_sort(piece, leaf.low, leaf.high))
        return values

    def _decode_state(self, values: Sequence[Term]) -> State:
        state_leaves = [each.leaf for each in self.system.variables]
        return tuple(
            self._decode_values(self.system.types, list(zip(state_leaves, values, strict=True)))
        )

    def _decode_values(self, types: Iterable[Type], written: LeafValues) -> Iterator[Value]:
        algebra = self.system.algebra
        parts = iter(
            [
                bool(z3.is_true(value))
                if isinstance(leaf, BoolLeaf)
                else leaf.low
                if leaf.low is not None and leaf.low == leaf.high
                else algebra.numbers.decode(value, leaf.low)
                for leaf, value in written
            ]
        )
        return (
            decode_leaves(each, parts, lambda name, index: algebra.atoms[name][index])
            for each in types
        )

    def _enumerate_steps(
        self, transitions: tuple[Transition, ...], ground: _PartialEvaluator
    ) -> StepSets:
        taken: set[StepKey] = set()
        raising: set[tuple[str | None, Binding]] = set()
        for each in transitions:
            enabled, raises, *after = ground.simplify(
                each.enabled,
                each.raises,
                *(now if term is None else term for now, term in self._next_state_terms(each)),
            )
            arguments = [term for _, _, terms in each.arguments for term in terms]
            arguments = ground.simplify(*arguments) if arguments else []
            for values in _satisfying_values(enabled, [*arguments, *after]):
                binding = self._decode_binding(each, values[: len(arguments)])
                taken.add((each.action, binding, self._decode_state(values[len(arguments) :])))
            for values in _satisfying_values(raises, arguments):
                raising.add((each.action, self._decode_binding(each, values)))
        return StepSets(frozenset(taken), frozenset(raising))

    def _next_state_terms(self, transition: Transition) -> Iterator[tuple[Term, Term | None]]:
        return zip(self.system.current, transition.updates, strict=True)

    def _decode_binding(self, transition: Transition, values: Sequence[Term]) -> Binding:
        arguments: list[tuple[str, Value]] = []
        remaining = iter(values)
        for name, type_, terms in transition.arguments:
            written = list(zip(type_leaves(type_, ""), islice(remaining, len(terms)), strict=True))
            arguments += [(name, value) for value in self._decode_values((type_,), written)]
        return (*transition.binding, *arguments)

    def _compare_claim(
        self, terms: EncodedClaim, ground: _PartialEvaluator, state: State, old: State | None
    ) -> None:
        claim = terms.claim
        where = f"{claim.name} in\n{self.format_state(state)}"
        names = [each.name for each in claim.function.parameters]
        values = product(*(enumerate_type(each.type) for each in claim.function.parameters))
        bindings = [tuple(zip(names, each, strict=True)) for each in values]
        _assert_equal("the bindings", [each.binding for each in terms.instances], bindings, where)
        for binding, actual in _claim_values(terms, ground).items():
            expected = _interpret_claim(self.module, claim, binding, state, old)
            _assert_equal(f"the value for {_format_binding(binding)}", actual, expected, where)


def first_states_with_steps(module: Module, limit: int) -> list[StateWithSteps]:
    """Return the first `limit` states in BFS order, each with its outgoing steps."""
    states = distinct_successors(initial_states(module))
    seen = set(states)
    expanded: list[StateWithSteps] = []
    while len(expanded) < min(limit, len(states)):
        state = states[len(expanded)]
        expanded.append((state, list(successors(module, state))))
        new = [each for each in distinct_successors(expanded[-1][1]) if each not in seen]
        seen.update(new)
        states += new
    return expanded


def states_by_depth(module: Module, depth: int, limit: int) -> list[frozenset[State]]:
    """Return the states after 0, 1, ... `depth` steps, until a level exceeds `limit`."""
    every = [each for each in module.claims if each.kind is ClaimKind.CONSTRAINT]
    constraints = [each for each in every if not each.over_steps]
    of_steps = [each for each in every if each.over_steps]
    layers = [frozenset(distinct_successors(initial_states(module)))]
    while len(layers) <= depth and len(layers[-1]) <= limit:
        inside = [
            state
            for state in layers[-1]
            if all(_interpret_claim(module, each, (), state, None) is True for each in constraints)
        ]
        steps = (
            step
            for state in inside
            for step in successors(module, state)
            if step.state in {None, state}  # stuttering steps are never excluded
            or all(
                _interpret_claim(module, each, (), step.state, state) is True for each in of_steps
            )
        )
        layers.append(frozenset(distinct_successors(steps)))
    return layers if len(layers[-1]) <= limit else layers[:-1]


def _interpret_claim(
    module: Module, claim: Claim, binding: Binding, state: State, old: State | None
) -> bool | str:
    """Return a claim's truth value, or `RAISES`."""
    try:
        return claim_holds(module, claim, binding, state, old)
    except (EvaluationError, ActionDisabled):
        return RAISES


class _PartialEvaluator:
    """Substitutes values for constants and simplifies."""

    def __init__(self, values: Iterable[tuple[Term, Term]]) -> None:
        self._known = Substitution(list(values))

    def simplify(self, *formulas: Formula) -> list[Term]:
        """Substitute and simplify all the formulas in one z3 call, which is faster."""
        terms = [as_term(each) for each in formulas]
        if not terms:
            return []
        both = z3.Function("all", *(each.sort() for each in terms), z3.BoolSort())(*terms)
        return list(z3.simplify(self._known(both)).children())

    def evaluate_bool(self, formula: Formula) -> bool:
        return _to_bool(self.simplify(formula)[0])


def _claim_values(terms: EncodedClaim, ground: _PartialEvaluator) -> dict[Binding, bool | str]:
    formulas = (part for each in terms.instances for part in (each.holds, each.raises))
    answers = ground.simplify(*formulas)
    return {
        instance.binding: RAISES if _to_bool(raises) else _to_bool(holds)
        for instance, holds, raises in zip(
            terms.instances, answers[::2], answers[1::2], strict=True
        )
    }


def _to_bool(formula: Term) -> bool:
    assert z3.is_true(formula) or z3.is_false(formula), formula
    return bool(z3.is_true(formula))


def _satisfying_values(formula: Term, terms: Sequence[Term]) -> Iterator[Sequence[Term]]:
    """Yield each joint value of `terms` in the models of `formula`."""
    if z3.is_false(formula):
        return
    if z3.is_true(formula) and all(map(_is_value, terms)):
        yield terms
        return
    solver = z3.SimpleSolver()
    solver.add(formula)
    for _, values in _enumerate_models(solver, terms):
        yield values


def _enumerate_models(solver: Term, terms: Sequence[Term]) -> Iterator[tuple[Term, Sequence[Term]]]:
    """Yield one model per joint value of `terms`, using blocking clauses."""
    free = [index for index, each in enumerate(terms) if not _is_value(each)]
    while True:
        answer = solver.check()
        if answer == z3.unknown:
            raise UndecidedError(solver.reason_unknown())
        if answer == z3.unsat:
            return
        model, values = solver.model(), [*terms]
        for index in free:
            values[index] = model.eval(terms[index], model_completion=True)
        yield model, values
        solver.add(z3.Or([terms[index] != values[index] for index in free]))


def _is_value(term: Term) -> bool:
    return term.decl().kind() in _LITERAL_KINDS


def _split_steps(
    steps: Iterable[Step],
) -> tuple[frozenset[StepKey], frozenset[tuple[str | None, Binding]]]:
    """Split the interpreter's steps into successful and failing ones."""
    taken: set[StepKey] = set()
    raising: set[tuple[str | None, Binding]] = set()
    for each in steps:
        if each.error is None and each.state is not None:
            taken.add((each.action, each.arguments, each.state))
        else:
            raising.add((each.action, each.arguments))
    return frozenset(taken), frozenset(raising)


def _assert_same_set(
    what: str, actual: frozenset[object], expected: frozenset[object], where: str
) -> None:
    if actual == expected:
        return
    more, less = sorted(map(str, actual - expected)), sorted(map(str, expected - actual))
    message = f"{what} differ from\n{where}\nonly in the encoding:\n" + "\n".join(more)
    raise DisagreementError(message + "\nonly in the interpreter:\n" + "\n".join(less))


def _assert_equal(what: str, actual: object, expected: object, where: str) -> None:
    if actual == expected:
        return
    message = f"{what}: {actual} in the encoding, {expected} in the interpreter, in {where}"
    raise DisagreementError(message)


def _format_binding(binding: Binding) -> str:
    return ", ".join(f"{name}={format_value(value)}" for name, value in binding)
