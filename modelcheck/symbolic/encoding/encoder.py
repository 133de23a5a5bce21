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
"""An action with more parameter bindings becomes one transition with free parameters."""

NO_SYMBOLIC_PARAMETERS: Final = SymbolicParameters((), (), ())


def encode_system(
    normal: NormalModule,
    numbers: IntEncoding,
    unknowns: SymbolicParameters = NO_SYMBOLIC_PARAMETERS,
    *,
    most_bindings: int = 0,
    tick: CancellationCheck = never_cancel,
) -> TransitionSystem:
    """Encode a spec, with `unknowns` as symbolic parameters.

    An action with at most `max_bindings` parameter bindings gets one transition per binding.

    Raises: `EncodingError` or `TooWideError` if it is not encodable; whatever `check_cancelled`
    raises.
    """
    encoder = _Encoder(normal, numbers, unknowns, most_bindings, {}, tick)
    return encoder.system(map(encoder.transitions_of, normal.actions), normal)


@dataclass(frozen=True, slots=True, eq=False)
class SpecialisedTransitions:
    """Encoded transitions that are valid only in reachable states."""

    _maker: _Encoder
    _transitions: tuple[tuple[Transition, ...], ...]

    def system(self, normal: NormalModule) -> TransitionSystem:
        """Combine these transitions with the claims of `normal`, which must have the same actions.

        Raises: as `encode_system` does.
        """
        return self._maker.system(self._transitions, normal)


def encode_for_reachable_states(
    normal: NormalModule,
    numbers: IntEncoding,
    max_bindings: int,
    check_cancelled: CancellationCheck = never_cancel,
) -> SpecialisedTransitions:
    """Encode the transitions, specialised to the reachable states.

    State variables that keep their initial value are constant-folded, and transitions that are
    never enabled are dropped.

    Raises: as `encode_system` does.
    """
    encoder = _Encoder(normal, numbers, NO_SYMBOLIC_PARAMETERS, max_bindings, {}, check_cancelled)
    fixed = encoder.known_at_start()
    for state in sample_states(normal):
        check_cancelled()
        fixed = dict(fixed.items() & encoder.places_of(state).items())
    encoder = encoder.knowing(fixed)
    encoded: dict[str, list[Transition]] = {}
    worklist = deque(normal.actions)
    while worklist:
        step = worklist.popleft()
        transitions = encoder.transitions_of(step)
        changed = frozenset[int]().union(*(each.writes for each in transitions))
        if changed.isdisjoint(fixed):
            encoded[step.name] = transitions
            continue
        # A presumed constant is written, so the actions encoded so far must be redone.
        fixed = {index: value for index, value in fixed.items() if index not in changed}
        encoder = encoder.knowing(fixed)
        worklist.extend(each for each in normal.actions if each.name in encoded)
        worklist.append(step)
        encoded.clear()
    return SpecialisedTransitions(
        encoder, tuple(tuple(encoded[each.name]) for each in normal.actions)
    )


def _algebra(
    normal: NormalModule, numbers: IntEncoding, check_cancelled: CancellationCheck
) -> Algebra:
    named = [each.type for each in normal.module.named]
    of_atoms = [each for each in named if isinstance(each, EnumType | SortType)]
    return Algebra.over(numbers, of_atoms, check_cancelled)


class _Encoder:
    """Encodes the state variables, transitions and claims of one spec."""

    def __init__(
        self,
        normal: NormalModule,
        numbers: IntEncoding,
        unknowns: SymbolicParameters,
        max_bindings: int,
        fixed: Mapping[int, bool | int],
        check_cancelled: CancellationCheck = never_cancel,
    ) -> None:
        """Declare the state variables; `fixed` has the constant ones' values, by index."""
        self.normal = normal
        self.fixed = fixed
        self.check_cancelled = check_cancelled
        self.max_bindings = max_bindings
        self.module = normal.module
        self.algebra = _algebra(normal, numbers, check_cancelled)
        self.has_parameters = bool(unknowns.names)
        self.unknowns = unknowns
        self.terms = self._unknown_terms()
        self.constants = self._constants()
        types = [each.type for each in self.module.fields]
        self.types = tuple(
            erase_int_bounds(each) if self.has_parameters else each for each in types
        )
        self.leaves = tuple(
            tuple(leaves(type_, each.name))
            for type_, each in zip(self.types, self.module.fields, strict=True)
        )
        self.now, self.current_leaves = self._state("")
        self.then, self.primed_leaves = self._state("'")
        self.origins = Origins()
        self.fields = self._fields(self.current_leaves)

    def knowing(self, fixed: Mapping[int, bool | int]) -> _Encoder:
        return _Encoder(
            self.normal,
            self.algebra.numbers,
            self.unknowns,
            self.max_bindings,
            fixed,
            self.check_cancelled,
        )

    def system(
        self, transitions: Iterable[Iterable[Transition]], normal: NormalModule
    ) -> TransitionSystem:
        """Assemble the transition system from `transitions` and the claims of `normal`."""
        flat = list(chain(*self.leaves))
        variables = tuple(map(Variable, flat, self.now, self.then))
        steps = tuple(chain.from_iterable(transitions))
        oracle = ActionPredicates(self.algebra, variables, steps)
        return TransitionSystem(
            normal=normal,
            algebra=self.algebra,
            types=self.types,
            variables=variables,
            domain=self._domain(),
            start=self._start(),
            transitions=steps,
            claims=tuple(
                self._claim(each, claim, oracle)
                for each, claim in zip(normal.claims, normal.module.claims, strict=True)
            ),
            unknowns=self.terms,
            bounded=self._bounded(),
            whole=self._whole(),
            constants=self.constants,
        )

    def known_at_start(self) -> dict[int, bool | int]:
        """Return the variables that have the same value in all initial states, by index."""
        start = self._start()
        values = [z3.simplify(term) for term in start.after if term is not None]
        constants: dict[int, bool | int] = {}
        for index, (leaf, value) in enumerate(zip(chain(*self.leaves), values, strict=True)):
            if isinstance(leaf, BoolLeaf) and (z3.is_true(value) or z3.is_false(value)):
                constants[index] = bool(z3.is_true(value))
            elif isinstance(leaf, IntLeaf) and z3.is_bv_value(value) and leaf.low != leaf.high:
                constants[index] = self.algebra.numbers.read(value, leaf.low)
        return constants

    def places_of(self, state: State) -> dict[int, bool | int]:
        """Flatten a concrete state to the values of its variables, by index."""
        pairs = zip(self.types, state, strict=True)
        flattened = (flatten(type_, lift(value), self.algebra).pieces for type_, value in pairs)
        leaf_values = enumerate(chain(*flattened))
        return {
            index: each.term if isinstance(each, SymbolicInt) else each
            for index, each in leaf_values
        }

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
            env = SymbolicEnv(self.algebra, dict(constants), {}, SideConditions(""))
            constants[name] = evaluate(expr, env)
        return constants

    def _state(self, suffix: str) -> tuple[list[Term], list[LeafTerm]]:
        terms: list[Term] = []
        leaf_values: list[LeafTerm] = []
        for index, leaf in enumerate(chain(*self.leaves)):
            term, leaf_value = self._constant(leaf, suffix)
            value = self.fixed.get(index)
            if value is not None:
                leaf_value = bool(value) if isinstance(leaf, BoolLeaf) else concrete(value)
            terms.append(term)
            leaf_values.append(leaf_value)
        return terms, leaf_values

    def _constant(self, leaf: Leaf, suffix: str = "") -> tuple[Term, LeafTerm]:
        """Declare a z3 variable for `leaf`; return it and its symbolic value."""
        if isinstance(leaf, BoolLeaf):
            term = z3.Bool(f"{leaf.name}{suffix}")
            return term, term
        return self.algebra.numbers.variable(f"{leaf.name}{suffix}", leaf.low, leaf.high)

    def _fields(self, leaf_values: list[LeafTerm]) -> dict[str, Symbolic]:
        remaining = iter(leaf_values)
        return {
            each.name: unflatten(type_, remaining, self.algebra, self.origins)
            for type_, each in zip(self.types, self.module.fields, strict=True)
        }

    def _domain(self) -> Formula:
        """Encode that the state is well typed and in canonical form."""
        after, fits = self._written(self.fields, {}, NO_ORIGINS)
        pairs = zip(self.now, after, strict=True)
        within = map(self._within, chain(*self.leaves), self.now)
        canonical = (now == term for now, term in pairs if term is not None)
        return conj(fits, conj_all(within), conj_all(canonical))

    def _within(self, leaf: Leaf, term: Term) -> Formula:
        if isinstance(leaf, BoolLeaf):
            return True
        return self.algebra.numbers.within(term, leaf.low, leaf.high)

    def _written(
        self, fields: Mapping[str, Symbolic], before: Mapping[str, Symbolic], origins: Origins
    ) -> tuple[tuple[Term | None, ...], Formula]:
        """Return the new leaf terms (`None` if unchanged) and that they are within bounds."""
        after: list[Term | None] = []
        fits: list[Formula] = []
        remaining = iter(zip(self.now, self.current_leaves, strict=True))
        for type_, each, parts in zip(self.types, self.module.fields, self.leaves, strict=True):
            terms = [next(remaining) for _ in parts]
            if fields.get(each.name) is before.get(each.name):  # a diverging `@init` sets no field
                after += [None for _ in parts]
                continue
            flattened = flatten(type_, fields[each.name], self.algebra, origins)
            fits.append(flattened.fits)
            for (term, own), leaf, leaf_value in zip(terms, parts, flattened.pieces, strict=True):
                now = None if leaf_value is own else self._term(leaf, leaf_value)
                is_same = now is None or now.eq(term) or now.eq(self._term(leaf, own))
                after.append(None if is_same else now)
        return tuple(after), conj_all(fits)

    def _term(self, leaf: Leaf, leaf_value: LeafTerm) -> Term:
        """Convert a leaf value to a term of the same z3 sort as the leaf's variable."""
        if isinstance(leaf, BoolLeaf):
            return as_term(leaf_value)
        if isinstance(leaf_value, SymbolicInt):
            return self.algebra.numbers.constant(leaf_value, leaf.low, leaf.high)
        message = f"{leaf.name} is not a number"
        raise TypeError(message)

    def _scope(
        self, side_conditions: SideConditions, fields: Mapping[str, Symbolic]
    ) -> SymbolicEnv:
        return SymbolicEnv(self.algebra, self.constants, fields, side_conditions)

    def _start(self) -> Transition:
        side_conditions = SideConditions(
            "the start/"
        )  # cannot clash with an action; see NOTE(constants-by-name)
        transition = self._step(
            None, self.normal.init, side_conditions, self._scope(side_conditions, {}), ()
        )
        own = zip(chain(*self.leaves), self.current_leaves, transition.after, strict=True)
        after = (
            self._term(leaf, leaf_value) if term is None else term for leaf, leaf_value, term in own
        )
        return replace(transition, after=tuple(after))

    def transitions_of(self, step: GuardedCommand) -> list[Transition]:
        """Return one transition per parameter binding, or a single one if there are too many."""
        if prod(cardinality(each.type) for each in step.parameters) > self.max_bindings:
            return [self._transition(step)]
        bindings = product(*(keys(each.type) for each in step.parameters))
        transitions = [self._bound(step, values) for values in bindings]
        return [
            each for each in transitions if not (each.enabled is False and each.raises is False)
        ]

    def _bound(self, step: GuardedCommand, values: tuple[Value, ...]) -> Transition:
        self.check_cancelled()
        side_conditions = SideConditions(f"{step.name}/")
        env = self._scope(side_conditions, self.fields)
        symbolic_args = tuple(map(lift, values))
        for each, lifted in zip(step.parameters, symbolic_args, strict=True):
            if each.domain is not None:
                container = evaluate(each.domain, env)
                env = env.assuming(self.algebra.contains(container, lifted))
            env = env.with_local(each.name, lifted)
        names = (each.name for each in step.parameters)
        transition = self._step(step.name, step, side_conditions, env, ())
        return replace(
            transition, binding=tuple(zip(names, values, strict=True)), given=symbolic_args
        )

    def _transition(self, step: GuardedCommand) -> Transition:
        """Encode an action as one transition whose parameters are free inputs."""
        self.check_cancelled()
        side_conditions = SideConditions(f"{step.name}/")
        env = self._scope(side_conditions, self.fields)
        arguments: list[tuple[str, Type, tuple[Term, ...]]] = []
        symbolic_args: list[Symbolic] = []
        for each in step.parameters:
            parameter_leaves = leaves(each.type, f"{step.name}.{each.name}")
            terms: list[Term] = []
            leaf_values: list[LeafTerm] = []
            for leaf in parameter_leaves:
                term, leaf_value = self._constant(leaf)
                terms.append(term)
                leaf_values.append(leaf_value)
                side_conditions.inputs.append(Input(leaf, term))
            value = unflatten(each.type, iter(leaf_values), self.algebra)
            flattened = flatten(each.type, value, self.algebra)
            canonical = [
                term == self._term(leaf, leaf_value)
                for term, leaf, leaf_value in zip(
                    terms, parameter_leaves, flattened.pieces, strict=True
                )
            ]
            within = map(self._within, parameter_leaves, terms)
            side_conditions.limits.append(conj_all((*within, flattened.fits, *canonical)))
            arguments.append((each.name, each.type, tuple(terms)))
            symbolic_args.append(value)
            if each.domain is not None:
                container = evaluate(each.domain, env)
                env = env.assuming(self.algebra.contains(container, value))
            env = env.with_local(each.name, value)
        transition = self._step(step.name, step, side_conditions, env, tuple(arguments))
        return replace(transition, given=tuple(symbolic_args))

    def _step(
        self,
        action: str | None,
        step: GuardedCommand,
        side_conditions: SideConditions,
        env: SymbolicEnv,
        arguments: tuple[tuple[str, Type, tuple[Term, ...]], ...],
    ) -> Transition:
        for clause in step.clauses:
            match clause:
                case Bind(name, value):
                    env = env.with_local(name, evaluate(value, env))
                case Guard(test):
                    env = env.assuming(evaluate_bool(test, env))
                case FailIf(test):
                    env.raises(evaluate_bool(test, env))
        changed = {name: evaluate(value, env) for name, value in step.updates}
        after, fits = self._written({**env.fields, **changed}, env.fields, self.origins)
        limits = conj_all(side_conditions.limits)
        completes = conj(limits, env.path, neg(side_conditions.fault))
        return Transition(
            action=action,
            enabled=conj(completes, fits),
            after=after,
            raises=disj(conj(limits, side_conditions.fault), conj(completes, neg(fits))),
            inputs=tuple(side_conditions.inputs),
            arguments=arguments,
            chosen=tuple(side_conditions.chosen),
        )

    def _claim(self, normal: NormalClaim, claim: Claim, oracle: ActionOracle) -> ClaimTerms:
        now = self.fields
        fields, before = (
            (self._fields(self.primed_leaves), now) if claim.over_steps else (now, None)
        )
        instances: list[Instance] = []
        names = [each.name for each in normal.parameters]
        for values in product(*(enumerate_type(each.type) for each in normal.parameters)):
            self.check_cancelled()
            side_conditions = SideConditions(f"{claim.name}/")
            locals_ = {name: lift(value) for name, value in zip(names, values, strict=True)}
            env = SymbolicEnv(
                self.algebra,
                self.constants,
                fields,
                side_conditions,
                before,
                locals_,
                asking=oracle,
            )
            holds = evaluate_bool(normal.condition, env)
            if side_conditions.inputs:
                message = f"a choice in the claim {claim.name}"
                raise EncodingError(message)
            binding = tuple(zip(names, values, strict=True))
            instances.append(Instance(binding, holds, side_conditions.fault))
        return ClaimTerms(claim, tuple(instances))

    def _whole(self) -> tuple[tuple[str, Formula], ...]:
        pairs = zip(self.module.fields, self.types, strict=True)
        return tuple(
            invariant
            for each, type_ in pairs
            for invariant in totality_invariants(type_, self.fields[each.name], each.name)
        )

    def _bounded(self) -> tuple[tuple[str, Formula], ...]:
        if not self.has_parameters:
            return ()
        declared_bounds = dict(self.unknowns.bounds)
        env = SymbolicEnv(self.algebra, self.constants, {}, SideConditions(""))
        invariants: list[tuple[str, Formula]] = []
        for each in self.module.fields:
            formula = bounds_invariant(
                each.type, declared_bounds.get(each.name), self.fields[each.name], env
            )
            if formula is not True:
                invariants.append((each.name, formula))
        return tuple(invariants)
