"""Encode a normal-form spec as a symbolic transition system."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import chain, islice, product
from math import prod
from random import Random
from typing import Final

from modelcheck.ir import module
from modelcheck.ir.bit_width import cardinality, is_bounded
from modelcheck.ir.graph_search import random_walk
from modelcheck.ir.stmt import Parameter
from modelcheck.ir.types import EnumType, SortType, Type
from modelcheck.ir.values import Value
from modelcheck.passes.prefetched_generators import prefetched_choice
from modelcheck.proofs.one_size.encoding import transition_system, type_invariants
from modelcheck.proofs.one_size.encoding.action_predicates import ActionPredicates
from modelcheck.proofs.one_size.encoding.environment import (
    ActionOracle,
    Input,
    SideConditions,
    SymbolicEnv,
)
from modelcheck.proofs.one_size.encoding.expressions import evaluate, evaluate_bool
from modelcheck.proofs.one_size.encoding.operators import constant_ranges
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem, Transition
from modelcheck.proofs.one_size.values.algebra import (
    MAX_UNROLLED,
    Algebra,
    EncodingError,
    guarded_alternatives,
    located_at,
)
from modelcheck.proofs.one_size.values.bound_inference import infer_bounds
from modelcheck.proofs.one_size.values.case_splitting import case_split, extreme_values
from modelcheck.proofs.one_size.values.flattening import (
    NO_ORIGINS,
    BoolLeaf,
    IntLeaf,
    Leaf,
    LeafTerm,
    Origins,
    flatten,
    key_domain,
    type_leaves,
    unflatten,
)
from modelcheck.proofs.one_size.values.types import Symbolic, SymbolicRange, SymbolicRecord, lift
from modelcheck.proofs.smt.cancellation import CancellationCheck, never_cancel
from modelcheck.proofs.smt.integers import IntEncoding, SymbolicInt, concrete
from modelcheck.proofs.smt.terms import Formula, Term, as_term, conj, conj_all, disj, neg, z3
from modelcheck.semantics.interpreter.domains import enumerate_type, is_instance
from modelcheck.semantics.interpreter.transition_system import (
    normal_initial_states,
    normal_successors,
)
from modelcheck.semantics.trace import State, Step
from modelcheck.source.frozen import frozen

MAX_EXPANDED_BINDINGS: Final = 256
"""An action with more parameter bindings becomes one transition with free parameters."""

NO_SYMBOLIC_PARAMETERS: Final = module.SymbolicParameters((), (), ())

_WALKS: Final = 6
_MAX_WALK_LENGTH: Final = 24
_MAX_SUCCESSORS: Final = 16
"""The number of successors taken per action; choices can produce arbitrarily many."""


@frozen(slots=True)
class NarrowedModule(module.NormalModule):
    """A model whose fields have the least types that hold some states; a step beyond raises."""


def encode_system(
    normal: module.NormalModule,
    numbers: IntEncoding,
    unknowns: module.SymbolicParameters = NO_SYMBOLIC_PARAMETERS,
    *,
    max_bindings: int = 0,
    check_cancelled: CancellationCheck = never_cancel,
) -> SymbolicSystem:
    """Encode a spec, with `unknowns` as symbolic parameters.

    An action with at most `max_bindings` parameter bindings gets one transition per binding.

    Raises: `EncodingError` or `TooWideError` if it is not encodable; whatever `check_cancelled`
    raises.
    """
    encoder = _Encoder(normal, numbers, unknowns, max_bindings, {}, check_cancelled)
    return encoder.build_system(map(encoder.encode_action, normal.actions), normal)


@frozen(slots=True, eq=False)
class SpecialisedTransitions:
    """Encoded transitions that are valid only in reachable states."""

    _encoder: _Encoder
    _transitions: tuple[tuple[Transition, ...], ...]

    def build_system(self, normal: module.NormalModule) -> SymbolicSystem:
        """Combine these transitions with the claims of `normal`, which must have the same actions.

        Raises: as `encode_system` does.
        """
        return self._encoder.build_system(self._transitions, normal)


def encode_for_reachable_states(
    normal: module.NormalModule,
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
    fixed = encoder.constant_initial_leaves()
    for state in _sample_states(normal):
        # Sampling only saves rounds of the loop below, which alone shows that a leaf is constant.
        check_cancelled()
        fixed = dict(fixed.items() & encoder.flatten_state(state).items())
    encoder = encoder.with_constant_leaves(fixed)
    encoded: dict[str, list[Transition]] = {}
    worklist = deque(normal.actions)
    while worklist:
        step = worklist.popleft()
        transitions = encoder.encode_action(step)
        changed = frozenset[int]().union(*(transition.writes for transition in transitions))
        if changed.isdisjoint(fixed):
            encoded[step.name] = transitions
            continue
        # A presumed constant is written, so the actions encoded so far must be redone.
        fixed = {index: value for index, value in fixed.items() if index not in changed}
        encoder = encoder.with_constant_leaves(fixed)
        worklist.extend(action for action in normal.actions if action.name in encoded)
        worklist.append(step)
        encoded.clear()
    return SpecialisedTransitions(
        encoder, tuple(tuple(encoded[action.name]) for action in normal.actions)
    )


class _Encoder:
    """Encodes the state variables, transitions and claims of one spec."""

    def __init__(
        self,
        normal: module.NormalModule,
        numbers: IntEncoding,
        unknowns: module.SymbolicParameters,
        max_bindings: int,
        fixed: Mapping[int, bool | int],
        check_cancelled: CancellationCheck = never_cancel,
    ) -> None:
        """Declare the state variables; `fixed` has the constant ones' values, by index."""
        symbolic = {*unknowns.names, *dict(unknowns.definitions)}
        if choice := prefetched_choice(normal.module, symbolic):
            raise EncodingError(choice.what, choice.span, rewrite=choice.advice)
        self.normal = normal
        self.fixed = fixed
        self.check_cancelled = check_cancelled
        self.max_bindings = max_bindings
        self.module = normal.module
        named = [definition.type for definition in normal.module.named]
        of_atoms = [type_ for type_ in named if isinstance(type_, EnumType | SortType)]
        self.algebra = Algebra.for_types(numbers, of_atoms, check_cancelled)
        self.algebra = replace(self.algebra, keeps_keys_symbolic=isinstance(normal, NarrowedModule))
        self.unknowns = unknowns
        self.terms = self._declare_parameters()
        self.constants = self._evaluate_constants()
        types = (field.type for field in self.module.fields)
        self.types = tuple(
            map(type_invariants.erase_int_bounds, types) if unknowns.names else types
        )
        self.leaves: list[tuple[Leaf, ...]] = []
        for field, type_ in zip(self.module.fields, self.types, strict=True):
            with located_at(field.span):
                self.leaves.append(type_leaves(type_, field.name))
        self.now, self.current_leaves = self._declare_state("")
        self.then, self.primed_leaves = self._declare_state("'")
        self.origins = Origins()
        self.fields = self._fields(self.current_leaves)

    def with_constant_leaves(self, fixed: Mapping[int, bool | int]) -> _Encoder:
        numbers, check = self.algebra.numbers, self.check_cancelled
        return _Encoder(self.normal, numbers, self.unknowns, self.max_bindings, fixed, check)

    def build_system(
        self, transitions: Iterable[Iterable[Transition]], normal: module.NormalModule
    ) -> SymbolicSystem:
        """Assemble the transition system from `transitions` and the claims of `normal`."""
        flat = list(chain(*self.leaves))
        variables = tuple(map(transition_system.Variable, flat, self.now, self.then))
        steps = tuple(chain.from_iterable(transitions))
        if self.module.timeouts():
            steps = ActionPredicates(self.algebra, variables, steps).guard_timeouts(self.module)
        oracle = ActionPredicates(self.algebra, variables, steps)
        return SymbolicSystem(
            normal=normal,
            algebra=self.algebra,
            types=self.types,
            variables=variables,
            domain=self._encode_domain_constraint(),
            init_transition=(init := self._encode_init()),
            transitions=steps,
            claims=tuple(
                self._encode_claim(normalised, claim, oracle)
                for normalised, claim in zip(normal.claims, normal.module.claims, strict=True)
            ),
            parameters=self.terms,
            bounds_invariants=self._encode_bounds_invariants(),
            totality_invariants=self._encode_totality_invariants(init),
            constants=self.constants,
        )

    def constant_initial_leaves(self) -> dict[int, bool | int]:
        """Return the variables that have the same value in all initial states, by index."""
        start = self._encode_init()
        values = [z3.simplify(term) for term in start.updates if term is not None]
        constants: dict[int, bool | int] = {}
        for index, (leaf, value) in enumerate(zip(chain(*self.leaves), values, strict=True)):
            if isinstance(leaf, BoolLeaf) and (z3.is_true(value) or z3.is_false(value)):
                constants[index] = bool(z3.is_true(value))
            elif isinstance(leaf, IntLeaf) and z3.is_bv_value(value) and leaf.low != leaf.high:
                constants[index] = self.algebra.numbers.decode(value, leaf.low)
        return constants

    def flatten_state(self, state: State) -> dict[int, bool | int]:
        """Flatten a concrete state to the values of its variables, by index."""
        pairs = zip(self.types, state, strict=True)
        flattened = (
            flatten(type_, lift(value), self.algebra).leaf_values for type_, value in pairs
        )
        leaf_values = enumerate(chain(*flattened))
        return {
            index: leaf.term if isinstance(leaf, SymbolicInt) else leaf
            for index, leaf in leaf_values
        }

    def _declare_parameters(self) -> dict[str, Term]:
        # A field may have the name of a constant; see NOTE(constants-by-name).
        fields = {field.name for field in self.module.fields}
        names = self.unknowns.names
        return {name: z3.Int(f"the {name}" if name in fields else name) for name in names}

    def _evaluate_constants(self) -> dict[str, Symbolic]:
        constants: dict[str, Symbolic] = {
            name: SymbolicInt(term, None, None) for name, term in self.terms.items()
        }
        for name, expr in self.unknowns.definitions:
            env = SymbolicEnv(self.algebra, dict(constants), {}, SideConditions(""))
            constants[name] = evaluate(expr, env)
        return constants

    def _declare_state(self, suffix: str) -> tuple[list[Term], list[LeafTerm]]:
        terms: list[Term] = []
        leaf_values: list[LeafTerm] = []
        for index, leaf in enumerate(chain(*self.leaves)):
            term, leaf_value = self._declare_leaf(leaf, suffix)
            value = self.fixed.get(index)
            if value is not None:
                leaf_value = bool(value) if isinstance(leaf, BoolLeaf) else concrete(value)
            terms.append(term)
            leaf_values.append(leaf_value)
        return terms, leaf_values

    def _declare_leaf(self, leaf: Leaf, suffix: str = "") -> tuple[Term, LeafTerm]:
        """Declare a z3 variable for `leaf`; return it and its symbolic value."""
        if isinstance(leaf, BoolLeaf):
            term = z3.Bool(f"{leaf.name}{suffix}")
            return term, term
        return self.algebra.numbers.declare_variable(f"{leaf.name}{suffix}", leaf.low, leaf.high)

    def _fields(self, leaf_values: list[LeafTerm]) -> dict[str, Symbolic]:
        remaining = iter(leaf_values)
        return {
            field.name: unflatten(type_, remaining, self.algebra, self.origins)
            for type_, field in zip(self.types, self.module.fields, strict=True)
        }

    def _encode_domain_constraint(self) -> Formula:
        """Encode that the state is well typed and in canonical form."""
        after, fits = self._flatten_updates(self.fields, {}, NO_ORIGINS)
        # Reading a state and writing it back pads its unused leaves, so canonical states are fixed.
        pairs = zip(self.now, after, strict=True)
        within = map(self._encode_leaf_bounds, chain(*self.leaves), self.now)
        canonical = (now == term for now, term in pairs if term is not None)
        return conj(conj_all(fits.values()), conj_all(within), conj_all(canonical))

    def _encode_leaf_bounds(self, leaf: Leaf, term: Term) -> Formula:
        if isinstance(leaf, BoolLeaf):
            return True
        return self.algebra.numbers.within_bounds(term, leaf.low, leaf.high)

    def _flatten_updates(
        self, fields: Mapping[str, Symbolic], before: Mapping[str, Symbolic], origins: Origins
    ) -> tuple[tuple[Term | None, ...], dict[str, Formula]]:
        """Return the new leaf terms (`None` if unchanged), and that each field is within bounds."""
        after: list[Term | None] = []
        fits: dict[str, Formula] = {}
        remaining = iter(zip(self.now, self.current_leaves, strict=True))
        for type_, field, parts in zip(self.types, self.module.fields, self.leaves, strict=True):
            terms = [next(remaining) for _ in parts]
            # With `get`, since a diverging `@init` sets no field.
            if fields.get(field.name) is before.get(field.name):
                after += [None for _ in parts]
                continue
            flattened = flatten(type_, fields[field.name], self.algebra, origins)
            fits[field.name] = flattened.fits
            for (term, own), leaf, leaf_value in zip(
                terms, parts, flattened.leaf_values, strict=True
            ):
                now = None if leaf_value is own else self._leaf_to_term(leaf, leaf_value)
                is_same = now is None or now.eq(term) or now.eq(self._leaf_to_term(leaf, own))
                after.append(None if is_same else now)
        return tuple(after), fits

    def _leaf_to_term(self, leaf: Leaf, leaf_value: LeafTerm) -> Term:
        """Convert a leaf value to a term of the same z3 sort as the leaf's variable."""
        if isinstance(leaf, BoolLeaf):
            return as_term(leaf_value)
        if isinstance(leaf_value, SymbolicInt):
            return self.algebra.numbers.to_variable_sort(leaf_value, leaf.low, leaf.high)
        message = f"{leaf.name} is not a number"
        raise TypeError(message)

    def _make_env(self, prefix: str, fields: Mapping[str, Symbolic]) -> SymbolicEnv:
        return SymbolicEnv(self.algebra, self.constants, fields, SideConditions(prefix))

    def _encode_init(self) -> Transition:
        # This prefix cannot clash with an action's; see NOTE(constants-by-name).
        env = self._make_env("the start/", {})
        transition = self._encode_guarded_command(None, self.normal.init, env)
        own = zip(chain(*self.leaves), self.current_leaves, transition.updates, strict=True)
        after = (
            self._leaf_to_term(leaf, leaf_value) if term is None else term
            for leaf, leaf_value, term in own
        )
        return replace(transition, updates=tuple(after))

    def encode_action(self, step: module.GuardedCommand) -> list[Transition]:
        """Return one transition per parameter binding, or a single one if there are too many."""
        if prod(cardinality(parameter.type) for parameter in step.parameters) > self.max_bindings:
            with located_at(step.span):
                return [self._encode_with_free_parameters(step)]
        bindings = product(*(key_domain(parameter.type) for parameter in step.parameters))
        transitions = [self._encode_with_arguments(step, values) for values in bindings]
        return [t for t in transitions if t.enabled is not False or t.raises is not False]

    def _encode_with_arguments(
        self, step: module.GuardedCommand, values: tuple[Value, ...]
    ) -> Transition:
        self.check_cancelled()
        env = self._make_env(f"{step.name}/", self.fields)
        symbolic_args = tuple(map(lift, values))
        for parameter, lifted in zip(step.parameters, symbolic_args, strict=True):
            env = self._bind_parameter(parameter, lifted, env)
        names = (parameter.name for parameter in step.parameters)
        transition = self._encode_guarded_command(step.name, step, env)
        return replace(
            transition, binding=tuple(zip(names, values, strict=True)), symbolic_args=symbolic_args
        )

    def _encode_with_free_parameters(self, step: module.GuardedCommand) -> Transition:
        """Encode an action as one transition whose parameters are free inputs."""
        self.check_cancelled()
        env = self._make_env(f"{step.name}/", self.fields)
        arguments: list[tuple[str, Type, tuple[Term, ...]]] = []
        symbolic_args: list[Symbolic] = []
        for parameter in step.parameters:
            type_ = self._parameter_type(parameter, env)
            leaves = type_leaves(type_, f"{step.name}.{parameter.name}")
            if members := self._record_members(parameter, env):
                # One index is an input that `expand_exists` can enumerate; the leaves may not be.
                index = env.fresh_int(parameter.name, 0, len(members) - 1)
                tests = [self.algebra.equals_concrete(index, n) for n in range(len(members))]
                flat = flatten(
                    type_, self.algebra.select([*zip(tests, members, strict=True)]), self.algebra
                )
                terms = tuple(map(self._leaf_to_term, leaves, flat.leaf_values))
                value = unflatten(type_, iter(flat.leaf_values), self.algebra)
                arguments.append((parameter.name, type_, terms))
                symbolic_args.append(value)
                env = self._bind_parameter(parameter, value, env).assuming(flat.fits)
                continue
            declared = [self._declare_leaf(leaf) for leaf in leaves]
            terms = tuple(term for term, _ in declared)
            env.side_conditions.inputs += map(Input, leaves, terms)
            value = unflatten(type_, (leaf_value for _, leaf_value in declared), self.algebra)
            flat = flatten(type_, value, self.algebra)
            canonical = [
                term == self._leaf_to_term(leaf, leaf_value)
                for term, leaf, leaf_value in zip(terms, leaves, flat.leaf_values, strict=True)
            ]
            within = map(self._encode_leaf_bounds, leaves, terms)
            env.side_conditions.input_constraints.append(conj(*within, flat.fits, *canonical))
            arguments.append((parameter.name, type_, terms))
            symbolic_args.append(value)
            env = self._bind_parameter(parameter, value, env)
        transition = self._encode_guarded_command(step.name, step, env)
        return replace(transition, arguments=tuple(arguments), symbolic_args=tuple(symbolic_args))

    def _record_members(self, parameter: Parameter, env: SymbolicEnv) -> list[Symbolic]:
        """In a narrowed model, return the possible members of a domain that consists of records."""
        if parameter.domain is None or not isinstance(self.normal, NarrowedModule):
            return []
        domain = evaluate(parameter.domain, replace(env, side_conditions=SideConditions("")))
        if isinstance(domain, SymbolicRange):
            return []
        members = [member for _, member in self.algebra.elements(domain)]
        options = (option for member in members for _, option in guarded_alternatives(member))
        return members if all(isinstance(option, SymbolicRecord) for option in options) else []

    def _bind_parameter(
        self, parameter: Parameter, value: Symbolic, env: SymbolicEnv
    ) -> SymbolicEnv:
        if parameter.domain is not None:
            container = evaluate(parameter.domain, env)
            env = env.assuming(self.algebra.contains(container, value))
        return env.with_local(parameter.name, value)

    def _parameter_type(self, parameter: Parameter, env: SymbolicEnv) -> Type:
        """Return a parameter's type, with any missing bounds taken from its domain."""
        if parameter.domain is None or is_bounded(parameter.type):
            return parameter.type
        scratch = replace(env, side_conditions=SideConditions(""))
        try:
            members = self.algebra.elements(evaluate(parameter.domain, scratch))
            if isinstance(self.normal, NarrowedModule):
                values = [x for _, item in members for x in extreme_values(item, self.algebra)]
            else:
                values = [x for _, item in members for _, x in case_split(item, self.algebra)]
        except EncodingError:
            return parameter.type  # the domain has unbounded integers
        instances = [value for value in values if is_instance(value, parameter.type)]
        return infer_bounds(parameter.type, instances, bounds_integers=True, is_exact=True)

    def _encode_guarded_command(
        self, action: str | None, step: module.GuardedCommand, env: SymbolicEnv
    ) -> Transition:
        side_conditions = env.side_conditions
        for clause in step.clauses:
            match clause:
                case module.Bind(name, value):
                    env = env.with_local(name, evaluate(value, env))
                case module.Guard(test):
                    env = env.assuming(evaluate_bool(test, env))
                case module.FailIf(test):
                    env.raise_if(evaluate_bool(test, env))
        changed = {name: evaluate(value, env) for name, value in step.updates}
        after, by_field = self._flatten_updates({**env.fields, **changed}, env.fields, self.origins)
        fits = conj_all(by_field.values())
        limits = conj_all(side_conditions.input_constraints)
        completes = conj(limits, env.path, neg(side_conditions.error_condition))
        return Transition(
            action=action,
            enabled=conj(completes, fits),
            updates=after,
            raises=disj(conj(limits, side_conditions.error_condition), conj(completes, neg(fits))),
            inputs=tuple(side_conditions.inputs),
            arguments=(),
            choices=tuple(side_conditions.chosen),
            completes=completes,
            fits=by_field,
            written=tuple(
                (field.name, type_, changed[field.name])
                for type_, field in zip(self.types, self.module.fields, strict=True)
                if field.name in by_field
            ),
            table_misses=tuple(side_conditions.table_misses),
        )

    def _encode_claim(
        self, normal: module.NormalClaim, claim: module.Claim, oracle: ActionOracle
    ) -> transition_system.EncodedClaim:
        now = self.fields
        fields, before = (
            (self._fields(self.primed_leaves), now) if claim.over_steps else (now, None)
        )
        instances: list[transition_system.ClaimInstance] = []
        names = [parameter.name for parameter in normal.parameters]
        for values in product(*(enumerate_type(parameter.type) for parameter in normal.parameters)):
            self.check_cancelled()
            binding = tuple(zip(names, values, strict=True))
            env = replace(self._make_env(f"{claim.name}/", fields), before=before, oracle=oracle)
            holds = evaluate_bool(normal.condition, env.with_locals(names, [*map(lift, values)]))
            if env.side_conditions.inputs:
                message = f"a choice in the claim {claim.name}"
                raise EncodingError(message)
            instances.append(
                transition_system.ClaimInstance(binding, holds, env.side_conditions.error_condition)
            )
        return transition_system.EncodedClaim(claim, tuple(instances))

    def _encode_totality_invariants(self, init: Transition) -> tuple[tuple[str, Formula], ...]:
        initial = {x.get_id(): term for x, term in zip(self.now, init.updates, strict=True)}

        def is_initially_true(variable: Formula) -> bool:
            term = None if isinstance(variable, bool) else initial.get(variable.get_id())
            return term is not None and z3.is_true(z3.simplify(term))

        pairs = zip(self.module.fields, self.types, strict=True)
        return tuple(
            invariant
            for field, type_ in pairs
            for invariant in type_invariants.totality_invariants(
                type_, self.fields[field.name], field.name, is_initially_true
            )
        )

    def _encode_bounds_invariants(self) -> tuple[tuple[str, Formula], ...]:
        if not self.unknowns.names:
            return ()
        declared_bounds = dict(self.unknowns.bounds)
        env = self._make_env("", {})
        invariants: list[tuple[str, Formula]] = []
        for field in self.module.fields:
            formula = type_invariants.bounds_invariant(
                field.type, declared_bounds.get(field.name), self.fields[field.name], env
            )
            if formula is not True:
                invariants.append((field.name, formula))
        return tuple(invariants)


def _sample_states(normal: module.NormalModule) -> Iterator[State]:
    """Yield the states of a few seeded random walks, without stuttering."""

    def successors(action: module.GuardedCommand, state: State) -> list[State]:
        steps = normal_successors(replace(normal, actions=(action,)), state)
        return [after for after in _first_states(steps) if after != state]

    random = Random(0)  # noqa: S311  # not for security
    starts = _first_states(normal_initial_states(normal)) if is_quick(normal.init) else []
    actions = [partial(successors, action) for action in normal.actions if is_quick(action)]
    for _ in range(_WALKS if starts else 0):
        yield from islice(random_walk(random.choice(starts), actions, random), 1 + _MAX_WALK_LENGTH)


def is_quick(step: module.GuardedCommand) -> bool:
    """Return whether a step's ranges are short, even if nested; the encoder may refuse others."""
    return prod(length for length, _ in constant_ranges(step)) <= MAX_UNROLLED


def _first_states(steps: Iterator[Step]) -> list[State]:
    first_steps = islice(steps, _MAX_SUCCESSORS)
    return [step.state for step in first_steps if step.state is not None and step.error is None]
