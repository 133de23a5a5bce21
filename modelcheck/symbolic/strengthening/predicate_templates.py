"""Mine parameterised predicate templates from field types, guards and claims.

    rm: dict[ResourceManager, Participant]      rm[r] == v
    messages: set[Prepared | Decision]          Prepared(r) in messages, v in messages
    require(len(self.prepared) == len(...))     len(prepared) == len(ResourceManager)

The first come from the types of the fields, the others from the spec's own guards and claims.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from math import prod
from typing import Final, TypeAlias

from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import (
    And,
    Arith,
    Attribute,
    Compare,
    Conditional,
    Constant,
    CountOf,
    CoverageProbe,
    Expr,
    FieldRead,
    Fold,
    Generator,
    Happened,
    Index,
    IndexOf,
    IsInstance,
    Let,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    Membership,
    MinMax,
    Narrow,
    Not,
    OneOf,
    Or,
    Possible,
    Quantified,
    Quantifier,
    Relation,
    Removed,
    Size,
    Store,
    Subsets,
    UniqueElement,
)
from modelcheck.ir.module import Claim, Guard, NormalModule, Typed
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.traversal import Node, rewrite, walk
from modelcheck.ir.types import (
    BOOL,
    INT,
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)
from modelcheck.ir.values import Atom

MOST_INSTANCES: Final = 256
"""A condition with more values of its parameters is not looked at."""

_MOST_PLACES: Final = 3
"""Of a list, so many elements are looked at."""

_EXCLUDED_NODES: Final = (Fold, Let, Store, Removed, OneOf, Subsets, Happened, Possible)
"""What Python has no short expression for, or what is not a fact about a state."""

_RAISING: Final = (UniqueElement, IndexOf, MinMax, Arith)
"""What may raise where no key is missing."""

_Pattern: TypeAlias = tuple[Expr, tuple[Parameter, ...]]


@dataclass(frozen=True)
class Template:
    """A condition on a state, for every value of its parameters."""

    condition: Expr
    parameters: tuple[Parameter, ...]

    @cached_property
    def length(self) -> int:
        """How many expressions it is made of."""
        return sum(1 for _ in walk(self.condition))

    @cached_property
    def rounds(self) -> int:
        """How many loops there are in it."""
        return sum(isinstance(each, Generator) for each in walk(self.condition))

    @cached_property
    def is_plain(self) -> bool:
        """Whether it says nothing of the state, as `p != q` does."""
        return not any(isinstance(each, FieldRead) for each in walk(self.condition))

    @cached_property
    def is_equality(self) -> bool:
        """Whether it is `p == q`."""
        match self.condition:
            case Compare(Relation.EQ, Local(), Local()):
                return True
            case _:
                return False

    @property
    def instances(self) -> int:
        """How many values the parameters have."""
        return prod(cardinality(each.type) for each in self.parameters)


def mine_templates(normal: NormalModule) -> tuple[Template, ...]:
    """Give the conditions that are worth looking at, the shorter ones first."""
    found = chain(_of_fields(normal), _of_bodies(normal))
    few = [each for each in map(_named, found) if each.instances <= MOST_INSTANCES]
    elements = chain(_of_elements(normal.module, _hull(few)), _of_constants(normal))
    plain = [each for each in map(_named, elements) if each.instances <= MOST_INSTANCES]
    few = dict.fromkeys((*plain, *few))
    return tuple(sorted(few, key=lambda each: each.length))


def as_claims(phrases: Iterable[Template], module: Typed) -> tuple[Claim, ...]:
    """Give the phrases as claims, which they need not be, so that formulas are made of them."""
    taken = {each.name for each in module.claims}
    names = (f"phrase {at}" for at, _ in enumerate(phrases))
    return tuple(
        Claim(
            ClaimKind.INVARIANT,
            Function(name, each.parameters, (Return(each.condition),), BOOL),
            over_steps=False,
        )
        for name, each in zip(names, phrases, strict=False)
        if name not in taken
    )


# Of elements alone


def _of_elements(module: Typed, whole: IntType) -> Iterator[Template]:
    for of in (*(each.type for each in module.named), whole):
        if not isinstance(of, SortType | EnumType | IntType):
            continue
        (one, other), given = _two(of)
        yield Template(Compare(Relation.EQ, one, other), given)
        if isinstance(of, IntType) or (isinstance(of, SortType) and not of.symmetric):
            yield Template(Compare(Relation.LT, one, other), given)
        for each in module.constants:
            if isinstance(each.value, Atom) and each.value.type_name == getattr(of, "name", None):
                named = Constant(each.name, each.value, of)
                yield Template(Compare(Relation.EQ, one, named), given[:1])


def _of_constants(normal: NormalModule) -> Iterator[Template]:
    """Give what the tables of the spec say of elements: `K[p] == 2`."""
    bodies = [each.condition for each in normal.claims]
    for step in normal.actions:
        bodies += [each.test for each in step.clauses if isinstance(each, Guard)]
        bodies += [value for _, value in step.updates]
    nodes = (node for each in bodies for node in walk(each))
    for each in dict.fromkeys(node for node in nodes if isinstance(node, Constant)):
        if isinstance(each.type, MapType | SetType):
            yield from _of_place(each, each.type, ())


def _two(of: Type) -> tuple[tuple[Expr, Expr], tuple[Parameter, ...]]:
    ((one, first),) = _patterns(of, ())
    ((other, both),) = _patterns(of, first)
    return (one, other), both


def _hull(phrases: Iterable[Template]) -> IntType:
    """Give the type of all integers that some phrase has a parameter for."""
    types = [parameter.type for each in phrases for parameter in each.parameters]
    lows = [each.low for each in types if isinstance(each, IntType) and each.low is not None]
    highs = [each.high for each in types if isinstance(each, IntType) and each.high is not None]
    return IntType(min(lows, default=0), max(highs, default=0))


# From the types of the fields


def _of_fields(normal: NormalModule) -> Iterator[Template]:
    for each in normal.module.fields:
        yield from _of_place(FieldRead(each.name, old=False, type=each.type), each.type, ())


def _of_place(place: Expr, type_: Type, given: tuple[Parameter, ...]) -> Iterator[Template]:
    """Give what can be said of a part of the state, itself found with parameters."""
    match type_:
        case BoolType():
            yield Template(place, given)
        case EnumType() | SortType():
            for value, more in _patterns(type_, given):
                yield Template(Compare(Relation.EQ, place, value), more)
        case IntType():
            for value, more in _patterns(type_, given):
                yield Template(Compare(Relation.EQ, place, value), more)
                yield Template(Compare(Relation.LT, place, value), more)
        case RecordType(fields=fields):
            for name, of in fields:
                yield from _of_place(Attribute(place, name, of), of, given)
        case UnionType():
            for value, more in _patterns(type_, given):
                yield Template(Compare(Relation.EQ, place, value), more)
        case SetType(element):
            for value, more in _patterns(element, given):
                yield Template(Membership(value, place), more)
            yield from _of_some_element(place, element, given)
        case MapType(key, held):
            for under, more in _patterns(key, given):
                yield Template(Membership(under, place), more)
                yield from _of_place(Lookup(place, under, held), held, more)
        case ListType(element, most):
            for value, more in _patterns(element, given):
                yield Template(Membership(value, place), more)
            for at in range(min(most or 0, _MOST_PLACES)):
                longer = Compare(Relation.GT, Size(place), Literal(at, INT))
                item = Index(place, Literal(at, INT), element)
                for phrase in _of_place(item, element, given):
                    yield Template(And((longer, phrase.condition)), phrase.parameters)
            for length, more in _patterns(IntType(0, most), given):
                yield Template(Compare(Relation.LT, Size(place), length), more)
        case BagType(element):
            for value, more in _patterns(element, given):
                count = CountOf(place, value)
                yield Template(Compare(Relation.EQ, count, Literal(0, INT)), more)
        case _:
            return


def _of_some_element(
    place: Expr, element: Type, given: tuple[Parameter, ...]
) -> Iterator[Template]:
    """Give what can be said of records that have sets in them: that one has this in it."""
    options = element.options if isinstance(element, UnionType) else (element,)
    for record in options:
        if not isinstance(record, RecordType) or any(_patterns(record, ())):
            continue
        name = record.name.lower()
        some = Narrow(Local(name, element), record)
        parts = [(Attribute(some, each, of), of) for each, of in record.fields]
        conditions: list[Expr] = []
        if isinstance(element, UnionType):
            conditions.append(IsInstance(Local(name, element), (record,)))
        more = given
        for part, of in parts:
            if isinstance(of, EnumType | SortType | IntType | BoolType):
                ((value, more),) = _patterns(of, more)
                conditions.append(Compare(Relation.EQ, part, value))
        found = [(conditions, more)]
        for part, of in parts:
            if isinstance(of, SetType):
                for value, others in _patterns(of.element, more):
                    held = Membership(value, part)
                    found += [([*conditions, each], others) for each in (held, Not(held))]
        for each, parameters in found:
            generators = (Generator((name,), unpack=False, iterable=place, conditions=()),)
            body = each[0] if len(each) == 1 else And(tuple(each))
            yield Template(Quantified(Quantifier.ANY, body, generators), parameters)


def _patterns(type_: Type, given: tuple[Parameter, ...]) -> Iterator[_Pattern]:
    """Give expressions that are every value of the type, with new parameters behind the given."""
    match type_:
        case EnumType() | SortType() | IntType() | BoolType():
            name = f"_{len(given)}"
            yield Local(name, type_), (*given, Parameter(name, type_))
        case NoneType():
            yield Literal(None, type_), given
        case RecordType(fields=fields):
            found: list[tuple[tuple[Expr, ...], tuple[Parameter, ...]]] = [((), given)]
            for _, of in fields:
                found = [
                    ((*values, value), more)
                    for values, known in found
                    for value, more in _patterns(of, known)
                ]
            for values, more in found:
                yield MakeRecord(values, type_), more
        case UnionType(options):
            for each in options:
                yield from _patterns(each, given)
        case _:
            return


# From what the spec says itself


def _of_bodies(normal: NormalModule) -> Iterator[Template]:
    for claim in normal.claims:
        if claim.kind is not ClaimKind.ASSUME and not claim.lemma:
            yield from _of_condition(claim.condition, claim.parameters)
    for action in normal.actions:
        for clause in action.clauses:
            if isinstance(clause, Guard):
                yield from _of_condition(clause.test, action.parameters)


def _of_condition(condition: Expr, parameters: tuple[Parameter, ...]) -> Iterator[Template]:
    """Give the conditions that one is made of, with the parameters that they read."""
    match condition:
        case And(operands) | Or(operands):
            for each in operands:
                yield from _of_condition(each, parameters)
        case Not(operand) | CoverageProbe(operand):
            yield from _of_condition(operand, parameters)
        case Conditional(test, then, otherwise):
            for each in (test, then, otherwise):
                yield from _of_condition(each, parameters)
        case Compare(Relation.EQ | Relation.NE, left, right) if isinstance(left.type, BoolType):
            yield from _of_condition(left, parameters)
            yield from _of_condition(right, parameters)
        case Literal():
            return
        case _:
            yield from _flatten_record_parameters(condition, parameters)


def _flatten_record_parameters(
    condition: Expr, parameters: tuple[Parameter, ...]
) -> Iterator[Template]:
    """Give a condition in which parameters that are records are made of their fields."""
    plain = rewrite(condition, _unmarked)
    if any(isinstance(each, _EXCLUDED_NODES) or _is_old(each) for each in walk(plain)):
        return
    plain, members = _without_members(plain)
    parameters = (*parameters, *members)
    free = _free_names(plain)
    read = [each for each in parameters if each.name in free]
    if free - {each.name for each in read}:
        return  # it reads a name that the body has made
    found: list[tuple[dict[str, Expr], tuple[Parameter, ...]]] = [({}, ())]
    for parameter in read:
        found = [
            ({**known, parameter.name: value}, more)
            for known, given in found
            for value, more in _patterns(parameter.type, given)
        ]
    for known, given in found:

        def put(expr: Expr, known: dict[str, Expr] = known) -> Expr:
            match expr:
                case Local(name) if name in known:
                    return known[name]
                case Attribute(MakeRecord(values, type_), name):
                    return values[[each for each, _ in type_.fields].index(name)]
                case _:
                    return expr

        yield Template(rewrite(plain, put), given)


def _without_members(condition: Expr) -> tuple[Expr, tuple[Parameter, ...]]:
    """Give what is said of one member of an enum as it is said of all, with a parameter."""
    found: dict[Expr, Parameter] = {}

    def put(expr: Expr) -> Expr:
        match expr:
            case Compare(_, _, Literal(Atom(), EnumType() as of) as member):
                parameter = found.setdefault(member, Parameter(f"member {len(found)}", of))
                return replace(expr, right=Local(parameter.name, of))
            case _:
                return expr

    return rewrite(condition, put), tuple(found.values())


def add_definedness_guards(phrase: Template, whole: Container[Expr]) -> Template | None:
    """Give the phrase with what makes it one that does not raise; `None` where that is not known.

    `latest[p] == v` is said as `p in latest and latest[p] == v`.  The dicts in `whole` have every
    key.
    """
    if any(isinstance(each, _RAISING) for each in walk(phrase.condition)):
        return None
    looked = [each for each in walk(phrase.condition) if isinstance(each, Lookup)]
    bound = {
        name
        for each in walk(phrase.condition)
        if isinstance(each, Generator)
        for name in each.targets
    }
    if any(
        isinstance(inner, Local) and inner.name in bound
        for each in looked
        for inner in walk(each.key)
    ):
        return None
    partial = [each for each in reversed(looked) if each.operand not in whole]
    there = dict.fromkeys(Membership(each.key, each.operand) for each in partial)
    inner = phrase.condition.operands if isinstance(phrase.condition, And) else (phrase.condition,)
    return Template(And((*there, *inner)), phrase.parameters) if there else None


def _unmarked(expr: Expr) -> Expr:
    return expr.operand if isinstance(expr, CoverageProbe | Narrow) else expr


def _is_old(node: Node) -> bool:
    return isinstance(node, FieldRead) and node.old


def _free_names(expr: Expr) -> set[str]:
    """Give the locals that an expression reads and does not bind.

    Requires: no name is bound twice, as in every normal form.
    """
    nodes = [*walk(expr)]
    bound = {name for each in nodes if isinstance(each, Generator) for name in each.targets}
    return {each.name for each in nodes if isinstance(each, Local)} - bound


def _named(phrase: Template) -> Template:
    """Give the phrase with parameters that are named alike in all phrases, in order of use."""
    order = [each.name for each in walk(phrase.condition) if isinstance(each, Local)]
    used = [name for name in dict.fromkeys(order) if name in {p.name for p in phrase.parameters}]
    types = {each.name: each.type for each in phrase.parameters}
    names = {old: f"_{at}" for at, old in enumerate(used)}

    def renamed(expr: Expr) -> Expr:
        if isinstance(expr, Local) and expr.name in names:
            return Local(names[expr.name], types[expr.name])
        return expr

    parameters = tuple(Parameter(names[old], types[old]) for old in used)
    return Template(rewrite(phrase.condition, renamed), parameters)
