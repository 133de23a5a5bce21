"""A first-order transition system, with next states built by substitution.

A claim about the post-state is evaluated on the action's updates of the pre-state, so only one
state needs symbols.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from itertools import product
from math import prod
from typing import Final, cast

from modelcheck.ir import expr as ex
from modelcheck.ir import module as ir
from modelcheck.ir import types as ty
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.named_bounds import single_bounds, split_bounds, without_symbolic_bounds
from modelcheck.ir.stmt import Parameter
from modelcheck.ir.traversal import reaches_node
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import Type
from modelcheck.proofs.every_size.encoding import environment, expressions, fixed_sizes
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.environment import (
    ExtremeSubset,
    FirstOrderEnv,
    SideConditions,
    guarded_by,
)
from modelcheck.proofs.every_size.encoding.expressions import evaluate
from modelcheck.proofs.every_size.encoding.refusals import NestedCollectionError, Unsupported
from modelcheck.proofs.every_size.encoding.signature import (
    SetEncoding,
    Signature,
    forall,
    sort_size_constant,
)
from modelcheck.proofs.every_size.encoding.type_predicates import has_kind, has_type, in_bounds
from modelcheck.proofs.every_size.encoding.values import Value
from modelcheck.proofs.one_size.values.algebra import EncodingError, located_at
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.results.proof import EncodingExtension
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.source.frozen import frozen

_MAX_INITIAL_CASES: Final = 64
"""How many choices among listed values, as in `oneof((True, False))`, are tried to pass a `require`
of `@init`.  Every option of any other choice must pass it, unless that is of a subset.
"""


@frozen(slots=True, eq=False)
class SymbolicState:
    """The field values of a state, and those of its pre-state if there is one."""

    fields: Mapping[str, Value]
    before: Mapping[str, Value] | None


@frozen(slots=True, eq=False)
class Transition:
    """An action, or `@init` if `action` is `None`, taken from an arbitrary state.

    `enabled` is the guard; `raises` is the condition under which the step is an evaluation error.
    Both over-approximate where the outcome depends on iteration order.
    """

    action: str | None
    enabled: Formula
    raises: Formula
    after: SymbolicState
    cardinalities: dict[str, environment.CardinalityDefinition]
    possible: Formula
    """A sufficient condition for the step to exist; `False` if none is known."""
    axioms: Formula
    """The side axioms, which define auxiliary terms and are satisfiable in every state.

    They contain no guards.  `enabled` and `raises` both imply them.
    """
    table_misses: tuple[Formula, ...]
    """The conditions under which a table lacks an entry."""
    arguments: tuple[tuple[str, Type], ...] = ()
    """The symbol name and the type of each parameter."""


@frozen(slots=True, eq=False)
class EncodedClaim:
    """When a claim holds or raises, with its side axioms and cardinality definitions."""

    holds: Formula
    raises: Formula
    side_axioms: Formula
    cardinalities: Mapping[str, environment.CardinalityDefinition]
    table_misses: tuple[Formula, ...]
    """The conditions under which a table lacks an entry; each implies `raises`."""


@frozen(eq=False)
class FirstOrderSystem:
    """A spec whose sorts may have any size."""

    normal: ir.NormalModule
    signature: Signature
    constants: Mapping[str, Value]
    counters: Mapping[str, ir.Bounds]
    """The symbolic bounds of fields, whose types have none."""
    has_dropped_bounds: bool = False
    """Whether the class has bounds that this system lacks."""

    @cached_property
    def fields(self) -> Mapping[str, Value]:
        """The uninterpreted value of each field in the pre-state."""
        values: dict[str, Value] = {}
        for field in self.normal.module.fields:
            with located_at(field.span):
                values[field.name] = self.signature.declare_value(field.type, field.name)
        return values

    @property
    def pre_state(self) -> SymbolicState:
        """The arbitrary pre-state."""
        return SymbolicState(self.fields, None)

    @staticmethod
    def encode(
        normal: ir.NormalModule,
        open_sorts: Mapping[str, ty.SortType],
        integers: Sequence[str] = (),
        definitions: Sequence[tuple[str, Expr]] = (),
        counters: Mapping[str, ir.Bounds] | None = None,
        *,
        arbitrary: ir.ArbitraryConstants | None = None,
        sizes: Mapping[str, Expr] | None = None,
        has_dropped_bounds: bool = False,
        extensions: frozenset[EncodingExtension] = frozenset(EncodingExtension),
        least_sets: SetEncoding = SetEncoding.NONE,
    ) -> FirstOrderSystem:
        """Encode a spec for all sizes of `open_sorts` and all values of `integers`.

        `definitions` are the constants derived from these and the `arbitrary` ones, and `sizes`
        the computed sizes of sorts.  A fixed-point iteration finds the dicts that may be partial,
        and the first encoding of sets in keys, from `least_sets` on, that suffices for the steps.

        Raises: `EncodingError` if the spec is not encodable.
        """
        if str(z3.IntSort()) in open_sorts:
            raise Unsupported.RESERVED_SORT.error()
        # Taking the other dicts to be total is justified by induction: no step makes one partial.
        partial_names: frozenset[str] = frozenset()
        has_fragments = any(action.is_fragment for action in normal.module.actions)
        expands_fixed_sizes = False
        sets = least_sets
        while True:
            signature = Signature(
                open_sorts,
                partial_names,
                splits_guards=has_fragments,
                sets=sets,
                expands_fixed_sizes=expands_fixed_sizes,
                extensions=extensions,
            )
            constants: dict[str, Value] = {
                name: fo.SymbolicInt(z3.Int(f"the constant {name}")) for name in integers
            }
            if arbitrary is not None:
                constants |= _declare_arbitrary_constants(arbitrary, signature)
            for name, expr in definitions:
                constants[name] = evaluate(
                    expr, FirstOrderEnv(signature, dict(constants), {}, SideConditions())
                )
            system = FirstOrderSystem(
                normal, signature, constants, counters or {}, has_dropped_bounds
            )
            for sort, size in (sizes or {}).items():
                with located_at(size.span):
                    signature.facts.append(sort_size_constant(sort) == system._evaluate_bound(size))
            try:
                lacking = system._maps_left_partial()
            except NestedCollectionError:
                if sets is SetEncoding.BOXED:
                    raise
                sets = SetEncoding(sets + 1)
                continue
            except EncodingError as error:
                if expands_fixed_sizes or not fixed_sizes.may_help(error, normal.module):
                    raise
                expands_fixed_sizes = True
                continue
            if lacking <= partial_names:
                return system
            partial_names |= lacking

    def _maps_left_partial(self) -> set[str]:
        """Encode the steps, and return the names of the dicts that may lack a key after one."""
        lacking: set[str] = set()
        steps = (self.init_transition, *self.transitions)
        for step, field in product(steps, self.normal.module.fields):
            with located_at(field.span):
                value = step.after.fields.get(field.name, fo.UNDEFINED)  # a survey omits `@init`
                lacking.update(partial_maps(field.type, field.name, value, self.signature))
        return lacking

    def type_invariant(self) -> Formula:
        """Encode the integer bounds of all fields in the pre-state."""
        return self._within_bounds(self.fields)

    def _within_bounds(self, values: Mapping[str, Value]) -> Formula:
        fields = {field.name: field for field in self.normal.module.fields}
        return smt.conj_all(self._field_bounds(fields[name], x) for name, x in values.items())

    def _field_bounds(self, field: ir.Field, value: Value) -> Formula:
        with located_at(field.span):
            return smt.conj(
                bounds_invariant(field.type, value, self.signature),
                self._within_symbolic_bounds(self.counters.get(field.name), value),
            )

    def _within_symbolic_bounds(self, bounds: ir.Bounds | None, value: Value) -> Formula:
        match bounds, value:
            case None | ir.NoSymbolicBounds(), _:
                return True
            case _, fo.GuardedUnion(alternatives):
                return smt.conj_all(
                    guarded_by(guard, self._within_symbolic_bounds(bounds, option))
                    for guard, option in alternatives
                )
            case ir.IntBounds(low, high), fo.SymbolicInt(number):
                return smt.conj(
                    True if low is None else number >= self._evaluate_bound(low),
                    True if high is None else number <= self._evaluate_bound(high),
                )
            case ir.MapBounds(inner), fo.MapFunction(key_type, has_key, value_at):
                return self.signature.forall_values(
                    (key_type,),
                    lambda key: guarded_by(
                        has_key(key), self._within_symbolic_bounds(inner, value_at(key))
                    ),
                )
            case _:
                raise Unsupported.SYMBOLIC_BOUNDS.error()

    def _evaluate_bound(self, bound: Expr) -> Term:
        return expressions.evaluate_int(
            bound, FirstOrderEnv(self.signature, self.constants, {}, SideConditions())
        )

    @cached_property
    def init_transition(self) -> Transition:
        """The encoded `@init`."""
        with located_at(self.normal.init.span):
            return self.encode_transition(None, self.normal.init, {})

    def initial_state_exists(self) -> Formula:
        """Encode a sufficient condition for an initial state; `False` if none is known.

        If `@init` has a `require`, each way to make its choices among listed options is a case.
        So are the empty and the whole set, for all its choices of subsets together: the first
        passes a guard such as `len(faulty) <= F`, and the second `len(correct) >= N - F`.
        """
        init = self.init_transition
        if init.possible is not False or self.normal.init.parameters:
            return init.possible
        clauses = self.normal.init.clauses
        guards = [at for at, clause in enumerate(clauses) if isinstance(clause, ir.Guard)]
        # A later choice may have no option, but no guard depends on which it takes.
        count = max(guards, default=0)
        options = [*map(_listed_choices, clauses[:count])]
        if prod(map(len, options)) > _MAX_INITIAL_CASES:
            return False
        has_subsets = reaches_node(ex.Subsets, *map(ir.clause_expression, clauses))
        tries_extremes = has_subsets and self.signature.admit(EncodingExtension.EXTREME_SUBSETS)
        subsets = [*ExtremeSubset] if tries_extremes else [None]
        with located_at(self.normal.init.span):
            return smt.disj_all(
                self._always_completes((*case, *clauses[count:]), subset)
                for subset, case in product(subsets, product(*options))
            )

    def _always_completes(
        self, clauses: Sequence[ir.Clause], subset: ExtremeSubset | None
    ) -> Formula:
        """Encode that `@init` with these clauses has options, all of which pass its guards.

        The symbols of the choices are fresh, so a proof of this formula is one for all of them.
        """
        side_conditions = SideConditions(cardinalities=self.init_transition.cardinalities)
        env = FirstOrderEnv(self.signature, self.constants, {}, side_conditions)
        env = encode_clauses(clauses, replace(env, extreme_subset=subset))
        for _, value in self.normal.init.updates:
            evaluate(value, env)
        passes = smt.implies(smt.conj_all(side_conditions.guards), env.path)
        completes = smt.conj(*side_conditions.possible, passes)
        return smt.implies(smt.conj_all(side_conditions.definitions), completes)

    @cached_property
    def transitions(self) -> tuple[Transition, ...]:
        """The encoded actions."""
        transitions: list[Transition] = []
        for action in self.normal.actions:
            with located_at(action.span):
                transitions.append(self.encode_transition(action.name, action, self.fields))
        return tuple(transitions)

    def encode_transition(
        self, name: str | None, step: ir.GuardedCommand, fields: Mapping[str, Value]
    ) -> Transition:
        """Encode `step` as the action `name`, from a state with these `fields`."""
        side_conditions = SideConditions()
        env = FirstOrderEnv(self.signature, self.constants, fields, side_conditions)
        arguments: list[tuple[str, Type]] = []
        for parameter in step.parameters:
            arguments.append((self.signature.fresh_name(parameter.name), parameter.type))
            argument = self.signature.declare_argument(parameter.type, arguments[-1][0])
            env = replace(env, free=(*env.free, *_leaf_constants(argument, self.signature)))
            if parameter.domain is not None:  # whose members need not be within their bounds
                env = env.assuming(expressions.evaluate_membership(argument, parameter.domain, env))
            elif not any(isinstance(part, ty.BagType) for part in nested_types(parameter.type)):
                # A `Counter` is a local of a fragment.  Its counts may be negative, which no type
                # can say.
                side_conditions.guards.append(
                    bounds_invariant(parameter.type, argument, self.signature)
                )
            env = env.with_local(parameter.name, argument)
        env = encode_clauses(step.clauses, env)
        changed = {name: evaluate(value, env) for name, value in step.updates}
        after = {**fields, **changed}
        within_bounds = self._within_bounds(changed)
        defined = smt.conj_all(side_conditions.definitions)
        guards = smt.conj(defined, *side_conditions.guards)
        is_unguarded = env.path is True
        enabled = smt.conj(guards, env.path)
        if name is not None and self.normal.module.action(name).is_fragment:
            # A fragment has lost its context, such as that a queue still has items.  A real step
            # that raises has no successor, so this restores some of it.
            enabled = smt.conj(enabled, *map(smt.neg, side_conditions.certain_errors))
        return Transition(
            name,
            enabled,
            smt.disj(
                smt.conj(defined, side_conditions.error_condition),
                smt.conj(guards, env.path, smt.neg(within_bounds)),
            ),
            SymbolicState(after, fields),
            side_conditions.cardinalities,
            smt.conj_all(side_conditions.possible) if is_unguarded else False,
            defined,
            tuple(side_conditions.table_misses),
            tuple(arguments),
        )

    @cached_property
    def fragments(self) -> tuple[Transition, ...]:
        """The transitions that are only a part of a step of the spec."""
        pairs = zip(self.normal.module.actions, self.transitions, strict=True)
        return tuple(step for action, step in pairs if action.is_fragment)

    def keeps_bounds(self, step: Transition) -> Formula:
        """Encode that the fields that an action writes are within all their bounds."""
        after = step.after.fields.items()
        changed = {name: value for name, value in after if value is not self.fields[name]}
        return smt.conj(self._within_bounds(changed), self.within_string_bounds(step))

    def fits(self, field: ir.Field, value: Value) -> Formula:
        """Encode that `value` is within all bounds of `field`."""
        return smt.conj(self._field_bounds(field, value), self._has_strings_of(field.type, value))

    def fits_single_bounds(self, field: ir.Field, value: Value) -> dict[str, Formula]:
        """Encode that for each bound of `field`, by its name."""
        fits = {
            name: smt.conj(
                bounds_invariant(only, value, self.signature), self._has_strings_of(only, value)
            )
            for name, only in single_bounds(field.type, field.name).items()
        }
        if (symbolic := self.counters.get(field.name)) is not None:
            for name, end in split_bounds(symbolic, field.name, without_symbolic_bounds).items():
                fits[name] = self._within_symbolic_bounds(end, value)
        return fits

    def _has_strings_of(self, type_: Type, value: Value) -> Formula:
        if any(isinstance(leaf, ty.StrType) and leaf.is_literal for _, leaf in _leaves(type_)):
            return bounds_invariant(type_, value, self.signature, is_exact=True)
        return True

    def within_string_bounds(self, step: Transition) -> Formula:
        """Encode that the fields with `Literal` strings that `step` writes keep their types."""
        return smt.conj_all(
            self._has_strings_of(field.type, value)
            for field in self.normal.module.fields
            if (value := step.after.fields[field.name]) is not self.fields[field.name]
        )

    def encode_claim(
        self,
        claim: ir.NormalClaim,
        state: SymbolicState,
        *,
        only_raises: bool = False,
        abstracts_arithmetic: bool = False,
    ) -> EncodedClaim:
        """Encode that a claim holds in `state`, without raising, for all its parameters.

        `holds` is meaningless with `only_raises`, and where an assumption raises.
        `abstracts_arithmetic` applies only with `only_raises`.
        """
        encode = partial(
            self._encode_claim,
            claim,
            only_raises=only_raises,
            abstracts_arithmetic=only_raises and abstracts_arithmetic,
        )
        with located_at(claim.span):
            if not (self.fragments and self.source_claim(claim.name).over_steps):
                return encode(state)
            if not only_raises:
                raise Unsupported.SPLIT_STEP.error()
            if all(state is not fragment.after for fragment in self.fragments):
                return encode(state)
            # A step that ends with this fragment may have started many fragments ago.
            start = self._start_of_step
            encoded = encode(replace(state, before=start))
            return replace(encoded, raises=smt.conj(encoded.raises, self._within_bounds(start)))

    def encode_condition(self, claim: ir.NormalClaim, state: SymbolicState) -> EncodedClaim:
        """Like `encode_claim`, but `old` is the state before a fragment, not before its step."""
        return self._encode_claim(claim, state, only_raises=False)

    @cached_property
    def _start_of_step(self) -> Mapping[str, Value]:
        """The fields of a second arbitrary state, in which the same dicts are total."""
        prefix = "the old "
        partial_names = frozenset(prefix + name for name in self.signature.partial_maps)
        signature = replace(self.signature, partial_maps=partial_names)
        fields = self.normal.module.fields
        return {x.name: signature.declare_value(x.type, prefix + x.name) for x in fields}

    def _claim_arguments(self, parameter: Parameter) -> list[fo.QuantifiedElement]:
        """Return the values of a claim's parameter.

        No quantifier ranges over sets, so a set is a rigid predicate: the same in every state, and
        in every claim with a parameter of that name.  Nothing constrains it, so an induction is
        one for each set.
        """
        if not isinstance(parameter.type, ty.SetType):
            return list(self.signature.all_values(parameter.type))
        rigid = self.signature.declare_value(parameter.type, f"{parameter.name}!rigid")
        return [fo.QuantifiedElement((), True, rigid)]

    def _encode_claim(
        self,
        claim: ir.NormalClaim,
        state: SymbolicState,
        *,
        only_raises: bool,
        abstracts_arithmetic: bool = False,
    ) -> EncodedClaim:
        side_conditions = SideConditions()
        env = FirstOrderEnv(
            self.signature, self.constants, state.fields, side_conditions, state.before
        )
        env = replace(env, may_abstract=only_raises, abstracts_arithmetic=abstracts_arithmetic)
        env = replace(env, joins_streams=False)
        instances: list[Formula] = []
        for chosen in product(*map(self._claim_arguments, claim.parameters)):
            bound = tuple(term for argument in chosen for term in argument.bound)
            guard = smt.conj_all(argument.guard for argument in chosen)
            names = [parameter.name for parameter in claim.parameters]
            inner = env.with_binders(bound).assuming(guard)
            inner = inner.with_locals(names, [argument.value for argument in chosen])
            instances.append(
                forall(bound, guard, expressions.evaluate_bool(claim.condition, inner))
            )
        # Errors are over-approximated.  That is sound for a claim that is proved before it is used,
        # but would strengthen an assumption.
        excluded = False if claim.kind is ClaimKind.ASSUME else side_conditions.error_condition
        return EncodedClaim(
            smt.conj(smt.conj_all(instances), smt.neg(excluded)),
            side_conditions.error_condition,
            smt.conj_all(side_conditions.definitions),
            side_conditions.cardinalities,
            tuple(side_conditions.table_misses),
        )

    def claims_of_kind(self, kind: ClaimKind) -> tuple[ir.NormalClaim, ...]:
        """Return the claims of `kind`, in source order."""
        return tuple(claim for claim in self.normal.claims if claim.kind is kind)

    def source_claim(self, name: str) -> ir.Claim:
        """Return the claim `name` as it was before normalisation."""
        return {claim.name: claim for claim in self.normal.module.claims}[name]


def encode_clauses(clauses: Sequence[ir.Clause], env: FirstOrderEnv) -> FirstOrderEnv:
    """Return the environment after the clauses, whose path condition has their guards."""
    for clause in clauses:
        match clause:
            case ir.Bind(local, value):
                env = env.with_local(local, evaluate(value, env))
            case ir.Guard(test):
                env = env.assuming(expressions.evaluate_bool(test, env))
            case ir.FailIf(test):
                env.raise_if(expressions.evaluate_bool(test, env))
    return env


def _listed_choices(clause: ir.Clause) -> list[ir.Clause]:
    """Return a binding for each option of a choice among listed values, or else the clause."""
    match clause:
        case ir.Bind(value=ex.OneOf(ex.ListLiteral(items) | ex.SetLiteral(items))) if all(
            isinstance(item, ex.Literal | ex.Constant) for item in items
        ):
            options = [*items]
        case ir.Bind(value=ex.OneOf(ex.Domain(ty.BoolType() | ty.EnumType() as type_))):
            options = [ex.Literal(value, type_) for value in enumerate_type(type_)]
        case ir.Bind(
            value=ex.OneOf(ex.Range(ex.Literal(int(start)), ex.Literal(int(stop)), ex.Literal(1)))
        ):
            numbers = range(start, stop)[: _MAX_INITIAL_CASES + 1]
            options = [ex.Literal(number, ty.INT) for number in numbers]
        case _:
            return [clause]
    return [replace(clause, value=option) for option in options]


def _declare_arbitrary_constants(
    arbitrary: ir.ArbitraryConstants, signature: Signature
) -> dict[str, Value]:
    """Return their uninterpreted values, and add what is known about them to the signature."""
    integers = {name: z3.Int(f"the derived constant {name}") for name in arbitrary.integers}
    values: dict[str, Value] = {name: fo.SymbolicInt(term) for name, term in integers.items()}
    for quota, sort in arbitrary.quotas.items():
        table = signature.declare_value(ty.MapType(sort, ty.INT), f"the constant {quota}")
        values[quota] = table
        (element,) = signature.all_values(sort)
        entry = fo.as_number(cast("fo.MapFunction", table).value_at(element.value))
        facts = [entry <= integers[name] for name, of in arbitrary.maxima if of == quota]
        facts += [entry >= integers[name] for name, of in arbitrary.minima if of == quota]
        signature.facts += (z3.ForAll([*element.bound], fact) for fact in facts)
    return values


def _leaf_constants(value: Value, signature: Signature) -> tuple[Term, ...]:
    """Return the z3 constants at the leaves of `value`; a collection is made of functions."""
    options = fo.guarded_alternatives(value)
    if any(
        isinstance(option, fo.SetPredicate | fo.MapFunction | fo.Stream) for _, option in options
    ):
        return ()
    terms = (term for _, _, case_terms in signature.shapes(value) for term in case_terms)
    return tuple(term for term in terms if z3.is_const(term))


def bounds_invariant(
    type_: Type, value: Value, signature: Signature, *, is_exact: bool = False
) -> Formula:
    """Encode that the integers in `value` are within the bounds of `type_`.

    With `is_exact`, encode that `value` is of `type_`, which includes the bounds of strings.
    """
    if not (is_exact or any(isinstance(leaf, ty.IntType) for _, leaf in _leaves(type_))):
        return True

    def within(of: Type, part: Value) -> Formula:
        return bounds_invariant(of, part, signature, is_exact=is_exact)

    match type_, value:
        case ty.IntType(), fo.SymbolicInt(number):
            return in_bounds(type_, number)
        case ty.RecordType(fields=fields), fo.Struct(parts=parts) if not is_exact or has_kind(
            value, type_
        ):
            return smt.conj_all(
                within(of, part) for (_, of), part in zip(fields, parts, strict=True)
            )
        case ty.UnionType(kinds), _ if is_exact or _has_rival_ranges(kinds):
            exact = partial(bounds_invariant, signature=signature, is_exact=True)
            return smt.conj_all(
                guarded_by(guard, smt.disj_all(exact(kind, option) for kind in kinds))
                for guard, option in fo.guarded_alternatives(value)
            )
        case ty.UnionType(kinds), _:
            return smt.conj_all(
                guarded_by(guard, within(kind, option))
                for guard, option in fo.guarded_alternatives(value)
                for kind in kinds
                if has_kind(option, kind)
            )
        case ty.SetType(element), fo.SetPredicate(of, has):
            return signature.forall_values((of,), lambda x: guarded_by(has(x), within(element, x)))
        case ty.MapType(key, item), fo.MapFunction(of, has, at):
            return signature.forall_values(
                (of,), lambda k: guarded_by(has(k), smt.conj(within(key, k), within(item, at(k))))
            )
        case _, fo.GuardedUnion(options):
            return smt.conj_all(
                guarded_by(guard, within(type_, option)) for guard, option in options
            )
        case ty.ListType(element, limit), _ if not is_exact or has_kind(value, type_):
            items = fo.as_list(value)
            return smt.conj(
                in_bounds(ty.IntType(0, limit), items.length),
                *(forall(x.bound, x.guard, within(element, x.value)) for x in items.elements),
            )
        case ty.BagType(element, limit), fo.SymbolicBag(of, has, at):
            return within(ty.MapType(element, ty.IntType(0, limit)), fo.MapFunction(of, has, at))
        case _:
            return not is_exact or has_type(value, type_)


def _has_rival_ranges(kinds: Sequence[Type]) -> bool:
    """Return whether members of a union bound one integer differently, as in `Literal[1, 3]`."""
    ranges = {(path, x) for kind in kinds for path, x in _leaves(kind) if isinstance(x, ty.IntType)}
    return len(ranges) > len(dict(ranges))


def partial_maps(type_: Type, name: str, value: Value, signature: Signature) -> Iterator[str]:
    """Yield the symbol names of the dicts in `value` that may lack a key."""
    match type_, value:
        case _, fo.GuardedUnion(of):
            for _, option in of:
                yield from partial_maps(type_, name, option, signature)
        case ty.MapType(key, value_type), fo.MapFunction():
            for element in signature.all_values(key):
                if not _is_syntactically_equal(value.has_key(element.value), element.guard):
                    yield name
                for _, kind, _ in signature.shapes(element.value):
                    yield from partial_maps(
                        value_type, f"{name}[{kind}]", value.value_at(element.value), signature
                    )
        case ty.ListType(item_type), fo.Stream(elements):
            for element in elements:
                yield from partial_maps(item_type, f"{name}[#]", element.value, signature)
        case ty.RecordType(fields=fields), fo.Struct(parts=parts):
            for (part, of), item in zip(fields, parts, strict=True):
                yield from partial_maps(of, f"{name}.{part}", item, signature)
        case ty.UnionType(kinds), _:
            for at, kind in enumerate(kinds):
                if has_kind(value, kind):
                    yield from partial_maps(kind, f"{name}:{at}", value, signature)
        case _:
            return


def _is_syntactically_equal(left: Formula, right: Formula) -> bool:
    return left is right or (not isinstance(left, bool) and smt.as_term(right).eq(left))


def _leaves(type_: Type, path: str = "") -> Iterator[tuple[str, Type]]:
    """Yield the scalar types in `type_`, each with the path to it."""
    match type_:
        case ty.RecordType(name, fields):
            for part, of in fields:
                yield from _leaves(of, f"{path}.{name}.{part}")
        case ty.UnionType(kinds):
            for kind in kinds:
                yield from _leaves(kind, path)
        case ty.SetType(element):
            yield from _leaves(element, f"{path}.member")
        case ty.ListType(element, limit) | ty.BagType(element, limit):
            yield f"{path}.size", ty.IntType(0, limit)
            yield from _leaves(element, f"{path}.member")
        case ty.MapType(key, value):
            yield from _leaves(key, f"{path}.key")
            yield from _leaves(value, f"{path}.value")
        case _:
            yield path, type_
