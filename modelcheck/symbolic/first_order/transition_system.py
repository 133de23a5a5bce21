"""A first-order transition system, with next states built by substitution.

What is claimed of the state after a step is said of what the step makes of the state before it:
so there are terms for one state only.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import product

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import (
    Bind,
    Claim,
    FailIf,
    Guard,
    GuardedCommand,
    NormalClaim,
    NormalModule,
)
from modelcheck.ir.types import IntType, MapType, RecordType, SetType, SortType, Type, UnionType
from modelcheck.symbolic.first_order.environment import (
    CardinalityDefinition,
    FirstOrderEnv,
    SideConditions,
    guarded_by,
)
from modelcheck.symbolic.first_order.expressions import contains, evaluate, evaluate_bool, iterated
from modelcheck.symbolic.first_order.signature import Signature, forall
from modelcheck.symbolic.first_order.type_predicates import has_kind, in_bounds
from modelcheck.symbolic.first_order.values import (
    Cases,
    MapFunction,
    Number,
    SetPredicate,
    Struct,
    Value,
    options,
    spread,
)
from modelcheck.symbolic.smt.terms import Formula, Term, as_term, conj, conj_all, disj, neg, z3
from modelcheck.symbolic.values.algebra import EncodingError


@dataclass(frozen=True, slots=True, eq=False)
class SymbolicState:
    """A state of which something can be claimed: the fields, and those before the step to it."""

    fields: Mapping[str, Value]
    before: Mapping[str, Value] | None


@dataclass(frozen=True, slots=True, eq=False)
class Transition:
    """A step of an action, or of `@init` with `action` being `None`, from any state.

    `enabled` says that there is one; `raises`, that there is one which is an evaluation error.
    Both over-approximate where the outcome depends on the order of an iteration.
    """

    action: str | None
    enabled: Formula
    raises: Formula
    after: SymbolicState
    counted: Mapping[str, CardinalityDefinition]
    possible: Formula
    """That there is such a step from every state: `False` where that is not known."""
    axioms: Formula
    """The side axioms, which define auxiliary terms and are satisfiable in every state.

    They contain no guards.  `enabled` and `raises` both imply them.
    """


@dataclass(frozen=True, slots=True, eq=False)
class EncodedClaim:
    """That a claim holds, or `raises`, what terms in that are, and the sets that it counts."""

    holds: Formula
    raises: Formula
    defined: Formula
    counted: Mapping[str, CardinalityDefinition]


@dataclass(frozen=True, eq=False)
class FirstOrderSystem:
    """A spec whose sorts may have any size."""

    normal: NormalModule
    world: Signature
    constants: Mapping[str, Value]

    @cached_property
    def fields(self) -> Mapping[str, Value]:
        """The fields of any state."""
        module = self.normal.module
        return {each.name: self.world.symbol(each.type, each.name) for each in module.fields}

    @property
    def now(self) -> SymbolicState:
        """Any state."""
        return SymbolicState(self.fields, None)

    @staticmethod
    def of(
        normal: NormalModule,
        open_: Mapping[str, SortType],
        integers: Sequence[str] = (),
        definitions: Sequence[tuple[str, Expr]] = (),
    ) -> FirstOrderSystem:
        """Give a spec whose sorts `open_` may have any size, and whose `integers` may be any.

        `definitions` are the constants that follow from these.
        That dicts have every key at the start, and that no step takes one away, is found out here.
        Raises: `EncodingError` for what no formula is made of.
        """
        if str(z3.IntSort()) in open_:
            raise EncodingError("a sort that has the name of z3's integers")  # noqa: EM101, TRY003  # short
        partial: frozenset[str] = frozenset()
        while True:
            world = Signature(open_, partial)
            constants: dict[str, Value] = {
                name: Number(z3.Int(f"the constant {name}")) for name in integers
            }
            for name, expr in definitions:
                constants[name] = evaluate(
                    expr, FirstOrderEnv(world, dict(constants), {}, SideConditions())
                )
            found = FirstOrderSystem(normal, world, constants)
            lacking = {
                name
                for taken in (found.start, *found.steps)
                for each in normal.module.fields
                for name in partial_maps(each.type, each.name, taken.after.fields[each.name], world)
            }
            if lacking <= partial:
                return found
            partial |= lacking

    def domain(self) -> Formula:
        """Give that the fields of any state are of their types."""
        module = self.normal.module
        return conj_all(
            bounds_invariant(each.type, self.fields[each.name], self.world)
            for each in module.fields
        )

    @cached_property
    def start(self) -> Transition:
        """Give the start of a run."""
        return self._taken(None, self.normal.init, {})

    @cached_property
    def steps(self) -> tuple[Transition, ...]:
        """Give a step of each action."""
        return tuple(self._taken(each.name, each, self.fields) for each in self.normal.actions)

    def _taken(
        self, name: str | None, step: GuardedCommand, fields: Mapping[str, Value]
    ) -> Transition:
        notes = SideConditions()
        scope = FirstOrderEnv(self.world, self.constants, fields, notes)
        for each in step.parameters:
            given = self.world.symbol(each.type, self.world.unique(each.name))
            scope = replace(scope, free=(*scope.free, *_constants(given)))
            if each.domain is None:
                notes.limits.append(bounds_invariant(each.type, given, self.world))
            else:  # the members of a domain need not be within the bounds of their type
                scope = scope.assuming(contains(iterated(each.domain, scope), given, self.world))
            scope = scope.with_local(each.name, given)
        for clause in step.clauses:
            match clause:
                case Bind(local, value):
                    scope = scope.with_local(local, evaluate(value, scope))
                case Guard(test):
                    scope = scope.assuming(evaluate_bool(test, scope))
                case FailIf(test):
                    scope.raises(evaluate_bool(test, scope))
        changed = {name: evaluate(value, scope) for name, value in step.updates}
        after = {**fields, **changed}
        types = {each.name: each.type for each in self.normal.module.fields}
        fitting = conj_all(
            bounds_invariant(types[each], after[each], self.world) for each in changed
        )
        defined = conj_all(notes.definitions)
        limits = conj(defined, *notes.limits)
        is_free = scope.path is True
        return Transition(
            name,
            conj(limits, scope.path),
            disj(conj(defined, notes.fault), conj(limits, scope.path, neg(fitting))),
            SymbolicState(after, fields),
            notes.counted,
            conj_all(notes.possible) if is_free else False,
            defined,
        )

    def claimed(
        self, claim: NormalClaim, moment: SymbolicState, *, only_raises: bool = False
    ) -> EncodedClaim:
        """Say that a claim holds at a moment and does not raise, for all of its parameters.

        With `only_raises`, what it says of whether the claim holds means nothing.
        """
        notes = SideConditions()
        scope = FirstOrderEnv(self.world, self.constants, moment.fields, notes, moment.before)
        scope = replace(scope, guesses=only_raises)
        found: list[Formula] = []
        each_of = [list(self.world.each(each.type)) for each in claim.parameters]
        for chosen in product(*each_of):
            bound = tuple(term for each in chosen for term in each.bound)
            given = conj_all(each.given for each in chosen)
            names = [each.name for each in claim.parameters]
            inner = scope.within(bound).assuming(given)
            inner = inner.with_locals(names, [each.value for each in chosen])
            found.append(forall(bound, given, evaluate_bool(claim.condition, inner)))
        # Faults are over-approximated.  That is sound for a claim that is proved before it is
        # used, but would strengthen an assumption.
        excluded = False if claim.kind is ClaimKind.ASSUME else notes.fault
        said = conj(conj_all(found), neg(excluded))
        return EncodedClaim(said, notes.fault, conj_all(notes.definitions), notes.counted)

    def of_kind(self, kind: ClaimKind) -> tuple[NormalClaim, ...]:
        """Give the claims of a kind, in the order of the source."""
        return tuple(each for each in self.normal.claims if each.kind is kind)

    def claim(self, name: str) -> Claim:
        """Give a claim as it was written."""
        return {each.name: each for each in self.normal.module.claims}[name]


def _constants(value: Value) -> tuple[Term, ...]:
    """Give the constants that a value is made of, where it has any."""
    terms = (term for _, _, found in spread(value) for term in found)
    return tuple(each for each in terms if z3.is_const(each))


def bounds_invariant(type_: Type, value: Value, world: Signature) -> Formula:
    """Give that the integers in a value keep the bounds of its type."""
    if not has_integers(type_):
        return True
    match type_, value:
        case IntType(), Number(number):
            return in_bounds(type_, number)
        case RecordType(fields=fields), Struct(parts=parts):
            pairs = zip(fields, parts, strict=True)
            return conj_all(bounds_invariant(of, part, world) for (_, of), part in pairs)
        case UnionType(kinds), _:
            return conj_all(
                guarded_by(guard, bounds_invariant(kind, each, world))
                for guard, each in options(value)
                for kind in kinds
                if has_kind(each, kind)
            )
        case SetType(element), SetPredicate(of, has):
            return world.all_of(
                (of,), lambda e: guarded_by(has(e), bounds_invariant(element, e, world))
            )
        case MapType(key, held), MapFunction(of, has, at):
            return world.all_of(
                (of,),
                lambda k: guarded_by(
                    has(k),
                    conj(bounds_invariant(key, k, world), bounds_invariant(held, at(k), world)),
                ),
            )
        case _:
            return conj_all(
                guarded_by(guard, bounds_invariant(type_, each, world))
                for guard, each in options(value)
                if each is not value
            )


def partial_maps(type_: Type, name: str, value: Value, world: Signature) -> Iterator[str]:
    """Give the names of the dicts in a value that may lack a key, as `World.symbol` calls them."""
    match type_, value:
        case _, Cases(of):
            for _, each in of:
                yield from partial_maps(type_, name, each, world)
        case MapType(key, held), MapFunction():
            for each in world.each(key):
                if not _is_same(value.has(each.value), each.given):
                    yield name
                for _, kind, _ in spread(each.value):
                    yield from partial_maps(held, f"{name}[{kind}]", value.at(each.value), world)
        case RecordType(fields=fields), Struct(parts=parts):
            for (part, of), each in zip(fields, parts, strict=True):
                yield from partial_maps(of, f"{name}.{part}", each, world)
        case UnionType(kinds), _:
            for at, kind in enumerate(kinds):
                if has_kind(value, kind):
                    yield from partial_maps(kind, f"{name}:{at}", value, world)
        case _:
            return


def _is_same(one: Formula, other: Formula) -> bool:
    """Tell whether two formulas are the same as they are written."""
    return one is other or (not isinstance(one, bool) and as_term(other).eq(one))


def has_integers(type_: Type) -> bool:
    """Tell whether there are integers in the values of a type."""
    match type_:
        case IntType():
            return True
        case RecordType(fields=fields):
            return any(has_integers(of) for _, of in fields)
        case UnionType(kinds):
            return any(map(has_integers, kinds))
        case SetType(element):
            return has_integers(element)
        case MapType(key, value):
            return has_integers(key) or has_integers(value)
        case _:
            return False
