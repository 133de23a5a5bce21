"""Encode a normal-form spec as a symbolic transition system."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from itertools import chain, product
from math import prod
from typing import Final

from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.module import (
    Bind,
    Claim,
    FailIf,
    Guard,
    GuardedCommand,
    NormalClaim,
    NormalModule,
)
from modelcheck.ir.symbolic_parameters import SymbolicParameters
from modelcheck.ir.types import EnumType, SortType, Type
from modelcheck.ir.values import Value
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.trace import State
from modelcheck.symbolic.encoding.action_predicates import ActionPredicates
from modelcheck.symbolic.encoding.environment import (
    ActionOracle,
    Input,
    SideConditions,
    SymbolicEnv,
)
from modelcheck.symbolic.encoding.expressions import evaluate, evaluate_bool
from modelcheck.symbolic.encoding.state_sampling import sample_states
from modelcheck.symbolic.encoding.transition_system import (
    ClaimTerms,
    Instance,
    Transition,
    TransitionSystem,
    Variable,
)
from modelcheck.symbolic.encoding.type_invariants import (
    bounds_invariant,
    erase_int_bounds,
    totality_invariants,
)
from modelcheck.symbolic.smt.cancellation import CancellationCheck, never_cancel
from modelcheck.symbolic.smt.integers import IntEncoding, SymbolicInt, concrete
from modelcheck.symbolic.smt.terms import (
    Formula,
    Term,
    as_term,
    conj,
    conj_all,
    disj,
    neg,
    z3,
)
from modelcheck.symbolic.values.algebra import Algebra, EncodingError
from modelcheck.symbolic.values.flattening import (
    NO_ORIGINS,
    BoolLeaf,
    IntLeaf,
    Leaf,
    LeafTerm,
    Origins,
    flatten,
    keys,
    leaves,
    unflatten,
)
from modelcheck.symbolic.values.types import Symbolic, lift

MAX_EXPANDED_BINDINGS: Final = 256
"""An action with more bindings of its parameters is one formula for all of them."""

NO_SYMBOLIC_PARAMETERS: Final = SymbolicParameters((), (), ())
"""Every constant has its value."""


def encode_system(
    normal: NormalModule,
    numbers: IntEncoding,
    unknowns: SymbolicParameters = NO_SYMBOLIC_PARAMETERS,
    *,
    most_bindings: int = 0,
    tick: CancellationCheck = never_cancel,
) -> TransitionSystem:
    """Give a spec as formulas over `numbers`, for every value of the unknowns.

    An action with up to `most_bindings` bindings has a transition for each of them.
    Raises: `EncodingError` and `TooWideError` for what no formula is made of; what `tick` raises.
    """
    maker = _Encoder(normal, numbers, unknowns, most_bindings, {}, tick)
    return maker.system(map(maker.transitions_of, normal.actions), normal)


@dataclass(frozen=True, slots=True, eq=False)
class SpecialisedTransitions:
    """The steps of a spec as formulas that are right in the states that its runs reach."""

    _maker: _Encoder
    _transitions: tuple[tuple[Transition, ...], ...]

    def system(self, normal: NormalModule) -> TransitionSystem:
        """Give the formulas of a spec that has these steps, whatever it claims.

        Raises: as `encode_system` does.
        """
        return self._maker.system(self._transitions, normal)


def encode_for_reachable_states(
    normal: NormalModule,
    numbers: IntEncoding,
    most_bindings: int,
    tick: CancellationCheck = never_cancel,
) -> SpecialisedTransitions:
    """Give the steps of a spec as formulas that are right in the states that its runs reach.

    Leaves that no step changes from what they are at the start are known there, and what is
    never enabled is left out.
    Raises: as `encode_system` does, and what `tick` raises.
    """
    maker = _Encoder(normal, numbers, NO_SYMBOLIC_PARAMETERS, most_bindings, {}, tick)
    fixed = maker.known_at_start()
    for state in sample_states(normal):
        tick()
        fixed = dict(fixed.items() & maker.places_of(state).items())
    maker = maker.knowing(fixed)
    made: dict[str, list[Transition]] = {}
    waiting = deque(normal.actions)
    while waiting:
        step = waiting.popleft()
        transitions = maker.transitions_of(step)
        changed = frozenset[int]().union(*(each.writes for each in transitions))
        if changed.isdisjoint(fixed):
            made[step.name] = transitions
            continue
        # What was made before knew too much; the next actions may well change more.
        fixed = {place: value for place, value in fixed.items() if place not in changed}
        maker = maker.knowing(fixed)
        waiting.extend(each for each in normal.actions if each.name in made)
        waiting.append(step)
        made.clear()
    return SpecialisedTransitions(maker, tuple(tuple(made[each.name]) for each in normal.actions))


def _algebra(normal: NormalModule, numbers: IntEncoding, tick: CancellationCheck) -> Algebra:
    named = [each.type for each in normal.module.named]
    of_atoms = [each for each in named if isinstance(each, EnumType | SortType)]
    return Algebra.over(numbers, of_atoms, tick)


class _Encoder:
    """Makes the formulas of one spec."""

    def __init__(
        self,
        normal: NormalModule,
        numbers: IntEncoding,
        unknowns: SymbolicParameters,
        most_bindings: int,
        fixed: Mapping[int, bool | int],
        tick: CancellationCheck = never_cancel,
    ) -> None:
        """Prepare to make the formulas; `fixed` has leaves that are known in every state."""
        self.normal = normal
        self.fixed = fixed
        self.tick = tick
        self.most_bindings = most_bindings
        self.module = normal.module
        self.algebra = _algebra(normal, numbers, tick)
        self.is_unknown = bool(unknowns.names)
        self.unknowns = unknowns
        self.terms = self._unknown_terms()
        self.constants = self._constants()
        types = [each.type for each in self.module.fields]
        self.types = tuple(erase_int_bounds(each) if self.is_unknown else each for each in types)
        self.leaves = tuple(
            tuple(leaves(type_, each.name))
            for type_, each in zip(self.types, self.module.fields, strict=True)
        )
        self.now, self.now_pieces = self._state("")
        self.then, self.then_pieces = self._state("'")
        self.origins = Origins()
        self.fields = self._fields(self.now_pieces)

    def knowing(self, fixed: Mapping[int, bool | int]) -> _Encoder:
        """Give a maker of the same spec that knows these leaves in every state."""
        return _Encoder(
            self.normal, self.algebra.numbers, self.unknowns, self.most_bindings, fixed, self.tick
        )

    def system(
        self, transitions: Iterable[Iterable[Transition]], normal: NormalModule
    ) -> TransitionSystem:
        """Give the formulas of the spec, with those of its actions and what `normal` claims."""
        flat = list(chain(*self.leaves))
        variables = tuple(map(Variable, flat, self.now, self.then))
        steps = tuple(chain.from_iterable(transitions))
        asking = ActionPredicates(self.algebra, variables, steps)
        return TransitionSystem(
            normal=normal,
            algebra=self.algebra,
            types=self.types,
            variables=variables,
            domain=self._domain(),
            start=self._start(),
            transitions=steps,
            claims=tuple(
                self._claim(each, claim, asking)
                for each, claim in zip(normal.claims, normal.module.claims, strict=True)
            ),
            unknowns=self.terms,
            bounded=self._bounded(),
            whole=self._whole(),
            constants=self.constants,
        )

    def known_at_start(self) -> dict[int, bool | int]:
        """Give the leaves that have one value in all initial states."""
        start = self._start()
        values = [z3.simplify(term) for term in start.after if term is not None]
        found: dict[int, bool | int] = {}
        for place, (leaf, value) in enumerate(zip(chain(*self.leaves), values, strict=True)):
            if isinstance(leaf, BoolLeaf) and (z3.is_true(value) or z3.is_false(value)):
                found[place] = bool(z3.is_true(value))
            elif isinstance(leaf, IntLeaf) and z3.is_bv_value(value) and leaf.low != leaf.high:
                found[place] = self.algebra.numbers.read(value, leaf.low)
        return found

    def places_of(self, state: State) -> dict[int, bool | int]:
        """Give what stands in the leaves of a state."""
        pairs = zip(self.types, state, strict=True)
        written = (flatten(type_, lift(value), self.algebra).pieces for type_, value in pairs)
        pieces = enumerate(chain(*written))
        return {at: each.term if isinstance(each, SymbolicInt) else each for at, each in pieces}

    def _unknown_terms(self) -> dict[str, Term]:
        # A field may have the name of a constant; see NOTE(constants-by-name).
        fields = {each.name for each in self.module.fields}
        names = self.unknowns.names
        return {name: z3.Int(f"the {name}" if name in fields else name) for name in names}

    def _constants(self) -> dict[str, Symbolic]:
        constants: dict[str, Symbolic] = {
            name: SymbolicInt(term, None, None) for name, term in self.terms.items()
        }
        for name, expr in self.unknowns.definitions:
            scope = SymbolicEnv(self.algebra, dict(constants), {}, SideConditions(""))
            constants[name] = evaluate(expr, scope)
        return constants

    def _state(self, mark: str) -> tuple[list[Term], list[LeafTerm]]:
        terms: list[Term] = []
        pieces: list[LeafTerm] = []
        for place, leaf in enumerate(chain(*self.leaves)):
            term, piece = self._constant(leaf, mark)
            value = self.fixed.get(place)
            if value is not None:
                piece = bool(value) if isinstance(leaf, BoolLeaf) else concrete(value)
            terms.append(term)
            pieces.append(piece)
        return terms, pieces

    def _constant(self, leaf: Leaf, mark: str = "") -> tuple[Term, LeafTerm]:
        """Give a constant for a leaf, and the piece that it is."""
        if isinstance(leaf, BoolLeaf):
            term = z3.Bool(f"{leaf.name}{mark}")
            return term, term
        return self.algebra.numbers.variable(f"{leaf.name}{mark}", leaf.low, leaf.high)

    def _fields(self, pieces: list[LeafTerm]) -> dict[str, Symbolic]:
        remaining = iter(pieces)
        return {
            each.name: unflatten(type_, remaining, self.algebra, self.origins)
            for type_, each in zip(self.types, self.module.fields, strict=True)
        }

    def _domain(self) -> Formula:
        """Give that the state is of its types, and written in the one way that there is."""
        after, fits = self._written(self.fields, {}, NO_ORIGINS)
        pairs = zip(self.now, after, strict=True)
        within = map(self._within, chain(*self.leaves), self.now)
        alike = (now == term for now, term in pairs if term is not None)
        return conj(fits, conj_all(within), conj_all(alike))

    def _within(self, leaf: Leaf, term: Term) -> Formula:
        """Give that a constant is a value of its leaf."""
        if isinstance(leaf, BoolLeaf):
            return True
        return self.algebra.numbers.within(term, leaf.low, leaf.high)

    def _written(
        self, fields: Mapping[str, Symbolic], before: Mapping[str, Symbolic], origins: Origins
    ) -> tuple[tuple[Term | None, ...], Formula]:
        """Give the leaves of a state, `None` for those of before, and that it is of its types."""
        after: list[Term | None] = []
        fits: list[Formula] = []
        remaining = iter(zip(self.now, self.now_pieces, strict=True))
        for type_, each, parts in zip(self.types, self.module.fields, self.leaves, strict=True):
            terms = [next(remaining) for _ in parts]
            if fields.get(each.name) is before.get(
                each.name
            ):  # `@init` may set none: it never ends
                after += [None for _ in parts]
                continue
            written = flatten(type_, fields[each.name], self.algebra, origins)
            fits.append(written.fits)
            for (term, own), leaf, piece in zip(terms, parts, written.pieces, strict=True):
                now = None if piece is own else self._term(leaf, piece)
                is_same = now is None or now.eq(term) or now.eq(self._term(leaf, own))
                after.append(None if is_same else now)
        return tuple(after), conj_all(fits)

    def _term(self, leaf: Leaf, piece: LeafTerm) -> Term:
        """Give a piece as a constant of its leaf would be."""
        if isinstance(leaf, BoolLeaf):
            return as_term(piece)
        if isinstance(piece, SymbolicInt):
            return self.algebra.numbers.constant(piece, leaf.low, leaf.high)
        message = f"{leaf.name} is not a number"
        raise TypeError(message)

    def _scope(self, notes: SideConditions, fields: Mapping[str, Symbolic]) -> SymbolicEnv:
        return SymbolicEnv(self.algebra, self.constants, fields, notes)

    def _start(self) -> Transition:
        notes = SideConditions(
            "the start/"
        )  # an action may be called so; see NOTE(constants-by-name)
        made = self._step(None, self.normal.init, notes, self._scope(notes, {}), ())
        own = zip(chain(*self.leaves), self.now_pieces, made.after, strict=True)
        after = (self._term(leaf, piece) if term is None else term for leaf, piece, term in own)
        return replace(made, after=tuple(after))

    def transitions_of(self, step: GuardedCommand) -> list[Transition]:
        """Give a transition for each binding, if they are not too many, or one for all."""
        if prod(cardinality(each.type) for each in step.parameters) > self.most_bindings:
            return [self._transition(step)]
        bindings = product(*(keys(each.type) for each in step.parameters))
        made = [self._bound(step, values) for values in bindings]
        return [each for each in made if not (each.enabled is False and each.raises is False)]

    def _bound(self, step: GuardedCommand, values: tuple[Value, ...]) -> Transition:
        """Give the transition for these values of the parameters."""
        self.tick()
        notes = SideConditions(f"{step.name}/")
        scope = self._scope(notes, self.fields)
        given = tuple(map(lift, values))
        for each, lifted in zip(step.parameters, given, strict=True):
            if each.domain is not None:
                container = evaluate(each.domain, scope)
                scope = scope.assuming(self.algebra.contains(container, lifted))
            scope = scope.with_local(each.name, lifted)
        names = (each.name for each in step.parameters)
        made = self._step(step.name, step, notes, scope, ())
        return replace(made, binding=tuple(zip(names, values, strict=True)), given=given)

    def _transition(self, step: GuardedCommand) -> Transition:
        """Give the transition for all bindings: what the parameters are is free."""
        self.tick()
        notes = SideConditions(f"{step.name}/")
        scope = self._scope(notes, self.fields)
        arguments: list[tuple[str, Type, tuple[Term, ...]]] = []
        given: list[Symbolic] = []
        for each in step.parameters:
            found = leaves(each.type, f"{step.name}.{each.name}")
            terms: list[Term] = []
            pieces: list[LeafTerm] = []
            for leaf in found:
                term, piece = self._constant(leaf)
                terms.append(term)
                pieces.append(piece)
                notes.inputs.append(Input(leaf, term))
            value = unflatten(each.type, iter(pieces), self.algebra)
            written = flatten(each.type, value, self.algebra)
            alike = [
                term == self._term(leaf, piece)
                for term, leaf, piece in zip(terms, found, written.pieces, strict=True)
            ]
            within = map(self._within, found, terms)
            notes.limits.append(conj_all((*within, written.fits, *alike)))
            arguments.append((each.name, each.type, tuple(terms)))
            given.append(value)
            if each.domain is not None:
                container = evaluate(each.domain, scope)
                scope = scope.assuming(self.algebra.contains(container, value))
            scope = scope.with_local(each.name, value)
        made = self._step(step.name, step, notes, scope, tuple(arguments))
        return replace(made, given=tuple(given))

    def _step(
        self,
        action: str | None,
        step: GuardedCommand,
        notes: SideConditions,
        scope: SymbolicEnv,
        arguments: tuple[tuple[str, Type, tuple[Term, ...]], ...],
    ) -> Transition:
        for clause in step.clauses:
            match clause:
                case Bind(name, value):
                    scope = scope.with_local(name, evaluate(value, scope))
                case Guard(test):
                    scope = scope.assuming(evaluate_bool(test, scope))
                case FailIf(test):
                    scope.raises(evaluate_bool(test, scope))
        changed = {name: evaluate(value, scope) for name, value in step.updates}
        after, fits = self._written({**scope.fields, **changed}, scope.fields, self.origins)
        limits = conj_all(notes.limits)
        completes = conj(limits, scope.path, neg(notes.fault))
        return Transition(
            action=action,
            enabled=conj(completes, fits),
            after=after,
            raises=disj(conj(limits, notes.fault), conj(completes, neg(fits))),
            inputs=tuple(notes.inputs),
            arguments=arguments,
            chosen=tuple(notes.chosen),
        )

    def _claim(self, normal: NormalClaim, claim: Claim, asking: ActionOracle) -> ClaimTerms:
        now = self.fields
        fields, before = (self._fields(self.then_pieces), now) if claim.over_steps else (now, None)
        instances: list[Instance] = []
        names = [each.name for each in normal.parameters]
        for values in product(*(enumerate_type(each.type) for each in normal.parameters)):
            self.tick()
            notes = SideConditions(f"{claim.name}/")
            locals_ = {name: lift(value) for name, value in zip(names, values, strict=True)}
            scope = SymbolicEnv(
                self.algebra, self.constants, fields, notes, before, locals_, asking=asking
            )
            holds = evaluate_bool(normal.condition, scope)
            if notes.inputs:
                message = f"a choice in the claim {claim.name}"
                raise EncodingError(message)
            binding = tuple(zip(names, values, strict=True))
            instances.append(Instance(binding, holds, notes.fault))
        return ClaimTerms(claim, tuple(instances))

    def _whole(self) -> tuple[tuple[str, Formula], ...]:
        pairs = zip(self.module.fields, self.types, strict=True)
        return tuple(
            found
            for each, type_ in pairs
            for found in totality_invariants(type_, self.fields[each.name], each.name)
        )

    def _bounded(self) -> tuple[tuple[str, Formula], ...]:
        if not self.is_unknown:
            return ()
        written = dict(self.unknowns.bounds)
        scope = SymbolicEnv(self.algebra, self.constants, {}, SideConditions(""))
        found: list[tuple[str, Formula]] = []
        for each in self.module.fields:
            formula = bounds_invariant(
                each.type, written.get(each.name), self.fields[each.name], scope
            )
            if formula is not True:
                found.append((each.name, formula))
        return tuple(found)
