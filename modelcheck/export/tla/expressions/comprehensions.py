r"""Translate comprehensions to set constructors, functions and quantifiers.

all(p in voted for p in Process)            \A p \in Process : p \in voted
{m.sender for m in network if m.late}       {m.sender : m \in {m \in network : m.late}}
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from modelcheck.export.tla.expressions.ordering import comparator
from modelcheck.export.tla.syntax.pretty_printer import concat, group, hung, listed
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    applied,
    binder,
    braces,
    if_then_else,
    indexed,
    infix,
    junction,
    let_in,
    prefixed,
)
from modelcheck.export.tla.value_encoding import sequence
from modelcheck.ir.expr import (
    Arith,
    ArithOp,
    Concat,
    Conditional,
    Convert,
    Domain,
    Expr,
    FieldRead,
    Generator,
    IndexOf,
    Items,
    Keys,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    MakeTuple,
    MapComprehension,
    MapValues,
    Narrow,
    Quantified,
    Quantifier,
    Range,
    Reversed,
    SetComprehension,
    SetLiteral,
    Sorted,
    Subsets,
)
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations.accessors import element_type, target_types, union_members
from modelcheck.ir.types import (
    NONE,
    BagType,
    EnumType,
    IterableType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    Type,
    UnionType,
)
from modelcheck.passes.range_analysis import bounds_of
from modelcheck.passes.simplify import substitute

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.export.tla.scope import Scope
    from modelcheck.export.tla.syntax.pretty_printer import Doc


@dataclass(frozen=True, slots=True)
class BoundVariable:
    """One variable that goes through a set, and the place where it is known."""

    name: str
    of: Term
    conditions: tuple[Expr, ...]
    scope: Scope
    target: str | None = None
    """The target of the generator that the variable stands for, if there is one."""

    @property
    def within(self) -> Term:
        r"""The set, without what the conditions leave out: `{x \in S : condition}`."""
        if not self.conditions:
            return self.of
        return subset(
            self.name, self.of, junction(r"/\ ".strip(), map(self.scope, self.conditions))
        )

    @property
    def head(self) -> Doc:
        r"""The variable and its set: `x \in S`."""
        return concat(rf"{self.name} \in ", self.within.at(Precedence.MERGE))


def subset(name: str, of: Term, test: Term) -> Term:
    r"""Give `{name \in of : test}`."""
    head = concat(rf"{name} \in ", of.at(Precedence.MERGE), " :")
    return braces(group(head, test.text, by=2))


def image(value: Term, *heads: Doc) -> Term:
    r"""Give `{value : name \in of}`."""
    # `{x \in S : y \in T}` would be read as a subset of S.
    text = value.text if value.level is Precedence.OPEN else value.at(Precedence.COMPARE)
    return braces(hung(text, concat(": ", *_with_commas(heads)), by=1))


def _with_commas(heads: tuple[Doc, ...]) -> list[Doc]:
    return [concat(", " if number else "", each) for number, each in enumerate(heads)]


def bind_generator(each: Generator, scope: Scope, *, apart: bool = False) -> BoundVariable:
    """Give a generator as a variable; see `_round_of`."""
    each = _picked(each)
    one = _round_of(each, scope, apart=apart)
    held = element_type(bounds_of(each.iterable, scope.bounds))
    inside = one.scope
    for name, type_ in target_types(each.targets, held, unpack=each.unpack).items():
        inside = inside.within(name, type_)
    return replace(one, scope=inside)


def _picked(each: Generator) -> Generator:
    """Give a generator that goes through some elements of a set as one with more conditions."""
    match each.iterable:
        case SetComprehension(Local(element), (Generator((inner,), False) as of,)) if (
            element == inner and not each.unpack
        ):
            (target,) = each.targets
            name: dict[str, Expr] = {inner: Local(target, element_type(of.iterable.type))}
            tests = tuple(substitute(test, name) for test in of.conditions)
            whole = replace(each, iterable=of.iterable, conditions=(*tests, *each.conditions))
            return _picked(whole)
        case _:
            return each


def _round_of(each: Generator, scope: Scope, *, apart: bool) -> BoundVariable:
    """Give a generator as a variable.

    With `apart`, equal elements of a list are told apart: the variable is their place.
    """
    iterable = unnarrowed(each.iterable)
    if isinstance(iterable, Items) and each.unpack:
        key, value = each.targets
        name, inside = scope.binding(key)
        inside = inside.aliasing(value, _entry(partial(scope.write, iterable.operand), name), scope)
        return BoundVariable(name, _domain(iterable.operand, scope), each.conditions, inside, key)
    if apart and isinstance(iterable, MapValues):
        name, inside = scope.free("k")
        entry = _entry(partial(scope.write, iterable.operand), name)
        inside = bind_targets(each, entry, inside)
        return BoundVariable(name, _domain(iterable.operand, scope), each.conditions, inside)
    if apart and not is_distinct(iterable):
        name, inside = scope.free("i")
        inside = bind_targets(each, _entry(partial(as_sequence, iterable), name), inside)
        of = prefixed("DOMAIN ", as_sequence(iterable, scope), Precedence.APPLIED)
        return BoundVariable(name, of, each.conditions, inside)
    name, inside = bind_element(each, scope)
    target = None if each.unpack else each.targets[0]
    return BoundVariable(name, elements(iterable, scope), each.conditions, inside, target)


def unnarrowed(collection: Expr) -> Expr:
    """Return `collection` without the `Narrow`s that do not say which kind of collection it is."""
    while isinstance(collection, Narrow) and not isinstance(collection.operand.type, UnionType):
        collection = collection.operand
    return collection


def _entry(of: Callable[[Scope], Term], key: str) -> Callable[[Scope], Term]:
    return lambda scope: indexed(of(scope), Term(key))


def bind_element(each: Generator, scope: Scope) -> tuple[str, Scope]:
    """Return a bound variable for the elements of `each`, and the scope that has its targets."""
    if not each.unpack:
        return scope.binding(each.targets[0])
    name, inside = scope.free("_".join(each.targets))
    return name, bind_targets(each, lambda _: Term(name), inside)


def bind_targets(each: Generator, element: Callable[[Scope], Term], scope: Scope) -> Scope:
    """Return the scope in which the targets stand for an element, or for its parts."""
    if not each.unpack:
        return scope.aliasing(each.targets[0], element, scope)

    def part(field: str, at: Scope) -> Term:
        return scope.world.attribute(element(at), field)

    type_, inside = element_type(each.iterable.type), scope
    for number, target in enumerate(each.targets):
        field = type_.fields[number][0] if isinstance(type_, RecordType) else str(number)
        inside = inside.aliasing(target, partial(part, field), scope)
    return inside


def is_distinct(iterable: Expr) -> bool:
    """Check whether `iterable` evidently yields no element twice."""
    match unnarrowed(iterable):
        case Domain() | Keys() | Items() | Range() | Subsets():
            return True
        case Convert(operand, ListType()) | Reversed(operand) | Sorted(operand):
            return is_distinct(operand)
        case ListComprehension(Local(name), (Generator((target,), False, source),)):
            return name == target and is_distinct(source)
        case _:
            return not _is_sequence(iterable.type)


def _is_sequence(type_: Type) -> bool:
    return any(isinstance(each, ListType | IterableType) for each in union_members(type_))


def as_sequence(iterable: Expr, scope: Scope) -> Term:
    """Return the elements of `iterable` as a sequence.

    Unordered ones come in any order: the front end refuses a spec that could observe it.
    """
    iterable = unnarrowed(iterable)
    match iterable:
        case Convert(operand, ListType()):
            return as_sequence(operand, scope)
        case Domain(EnumType(name, members)):
            return sequence([scope.world.member(name, each) for each in members])
        case Domain(SortType(symmetric=False) as sort):
            order = comparator(sort, scope, iterable.span)
            return applied("Ascending", elements(iterable, scope), order)
        case Range(start, stop, step):
            return applied("Stepped", scope(start), scope(stop), scope(step))
        case Reversed(operand):
            return applied("Reverse", as_sequence(operand, scope))
        case ListComprehension():
            return _sequence(iterable, scope)
        case MapValues(operand):
            keys, inside = scope.free("keys")
            name, inside = inside.free("i")
            value = indexed(inside(operand), indexed(Term(keys), Term(name)))
            listed_ = applied("AnyOrder", _domain(operand, scope))
            values = function(rf"{name} \in DOMAIN {keys}", value)
            return let_in([hung(f"{keys} ==", listed_.text)], values)
        case _ if isinstance(iterable, Domain | Keys | Items | Subsets) or not _is_sequence(
            iterable.type
        ):
            return applied("AnyOrder", elements(iterable, scope))
        case _:
            return scope(iterable)


def _domain(operand: Expr, scope: Scope) -> Term:
    return prefixed("DOMAIN ", scope(operand), Precedence.APPLIED)


def elements(iterable: Expr, scope: Scope) -> Term:
    """Give the set of the elements of whatever can be gone through."""
    iterable = unnarrowed(iterable)
    match iterable:
        case Keys(operand) | Reversed(operand) | Sorted(operand):
            return elements(operand, scope)
        case Convert(operand, SetType() | ListType()):
            return elements(operand, scope)
        case Domain(of):
            return scope.world.reference(of.name)
        case Concat(left, right):
            sets = elements(left, scope), elements(right, scope)
            return infix(sets[0], r"\union", sets[1], Precedence.SET, chains=True)
        case MapValues(operand):
            return applied("Range", scope(operand))
        case Items(operand):
            name, inside = scope.free("k")
            pair = concat(f"<<{name}, ", indexed(inside(operand), Term(name)).text, ">>")
            return image(Term(pair), concat(rf"{name} \in ", _domain(operand, scope).text))
        case ListLiteral((Literal(True), Literal(False))):
            return Term("BOOLEAN")
        case ListLiteral(items) | SetLiteral(items):
            return _braced([scope(each) for each in items])
        case ListComprehension(element, generators) | SetComprehension(element, generators):
            return _set_of(element, generators, scope)
        case Range(start, stop, Literal(1)):
            return infix(scope(start), "..", scope(minus_one(stop)), Precedence.RANGE)
        case Subsets():
            return _subsets(iterable, scope)
        case Conditional(test, then, otherwise):
            return if_then_else(scope(test), elements(then, scope), elements(otherwise, scope))
        case _:
            pass
    # A name that is assigned on some paths only has the type `T | None`.
    match next((each for each in union_members(iterable.type) if each != NONE), NONE):
        case MapType():
            return _domain(iterable, scope)
        case ListType() | IterableType():
            return applied("Range", as_sequence(iterable, scope))
        case BagType():
            return applied("BagToSet", scope(iterable))
        case _:
            return scope(iterable)


def _braced(items: list[Term]) -> Term:

    return Term(listed("{", [each.text for each in items], "}")) if items else Term("{}")


def minus_one(expr: Expr) -> Expr:
    """Give the integer before `expr`."""
    return plus(expr, -1)


def plus(expr: Expr, number: int) -> Expr:
    """Give `expr + number`, in short."""
    match expr:
        case Literal(int() as value):
            return Literal(value + number, expr.type, span=expr.span)
        case Arith(ArithOp.ADD, left, Literal(int() as value)):
            total = value + number
        case Arith(ArithOp.SUB, left, Literal(int() as value)):
            total = number - value
        case _:
            left, total = expr, number
    if total == 0:
        return left
    op = ArithOp.ADD if total > 0 else ArithOp.SUB
    return Arith(op, left, Literal(abs(total), expr.type), span=expr.span)


def one_based_index(operand: Expr, index: Expr, scope: Scope) -> Term:
    """Give where the element of a list stands that Python counts from 0, or from the end."""
    match index:
        case IndexOf(searched, element):
            return applied("Position", scope(searched), scope(element))
        case _ if scope.is_from(0, index):
            return scope(plus(index, 1))
        case _:
            return applied("FromStart", scope(operand), scope(index))


def _subsets(expr: Subsets, scope: Scope) -> Term:
    every = prefixed("SUBSET ", elements(expr.operand, scope), Precedence.APPLIED)
    name, inside = scope.free("s")
    size = applied("Cardinality", Term(name))
    least, most = expr.minimum, expr.maximum
    if least == most:
        return subset(name, every, infix(size, "=", inside(least), Precedence.COMPARE))
    tests: list[Term] = []
    if least != Literal(0, least.type):
        tests.append(infix(size, ">=", inside(least), Precedence.COMPARE))
    if most is not None:
        tests.append(infix(size, "<=", inside(most), Precedence.COMPARE))
    return subset(name, every, junction("/\\", tests)) if tests else every


def _set_of(element: Expr, generators: tuple[Generator, ...], scope: Scope) -> Term:
    if len(generators) == 1:
        one = bind_generator(generators[0], scope)
        return _image(element, generators[0], one)
    first, *rest = generators
    one = bind_generator(first, scope)
    if not any(_mentions(each.iterable, other) for each in rest for other in generators):
        rounds = [one]
        for each in rest:
            rounds.append(bind_generator(each, rounds[-1].scope))
        if not any(each.conditions for each in rounds[1:]):
            return image(rounds[-1].scope(element), *(each.head for each in rounds))
    inner = _set_of(element, tuple(rest), one.scope.given(*one.conditions))
    return prefixed("UNION ", image(inner, one.head), Precedence.APPLIED)


def _image(element: Expr, generator: Generator, one: BoundVariable) -> Term:
    while isinstance(element, Narrow):
        element = element.operand
    if isinstance(element, Local) and (element.name,) == generator.targets and not generator.unpack:
        return one.within
    return image(one.scope.given(*one.conditions)(element), one.head)


def _mentions(expr: Expr, generator: Generator) -> bool:
    return any(isinstance(each, Local) and each.name in generator.targets for each in walk(expr))


def comprehension(
    expr: SetComprehension | ListComprehension | MapComprehension | Quantified, scope: Scope
) -> Term:
    """Give a comprehension."""
    match expr:
        case SetComprehension(element, generators):
            return _set_of(element, generators, scope)
        case ListComprehension():
            return _sequence(expr, scope)
        case MapComprehension():
            return _function(expr, scope)
        case Quantified(quantifier, body, generators):
            return quantified(quantifier, body, generators, scope)


def quantified(
    quantifier: Quantifier, body: Expr, generators: tuple[Generator, ...], scope: Scope
) -> Term:
    r"""Give `\A` or `\E`."""
    sign = r"\A" if quantifier is Quantifier.ALL else r"\E"
    rounds: list[BoundVariable] = []
    for number, each in enumerate(generators):
        one = bind_generator(each, scope)
        rounds.append(one)
        scope = one.scope
        if each.conditions:
            rest = generators[number + 1 :]
            inside = scope.given(*each.conditions)
            inner = quantified(quantifier, body, rest, inside) if rest else inside(body)
            inner = _under(quantifier, [scope(test) for test in each.conditions], inner)
            return binder(_quantifier(sign, rounds), inner)
        if number + 1 < len(generators) and any(
            _mentions(generators[number + 1].iterable, one) for one in generators[: number + 1]
        ):
            inner = quantified(quantifier, body, generators[number + 1 :], scope)
            return binder(_quantifier(sign, rounds), inner)
    return binder(_quantifier(sign, rounds), scope(body))


def _quantifier(sign: str, rounds: list[BoundVariable]) -> Doc:
    heads = tuple(concat(rf"{each.name} \in ", each.of.at(Precedence.MERGE)) for each in rounds)
    return concat(f"{sign} ", *_with_commas(heads), " :")


def _under(quantifier: Quantifier, tests: list[Term], body: Term) -> Term:
    """Give the body for those only that pass the tests."""
    if quantifier is Quantifier.ANY:
        return junction("/\\", [*tests, body])
    return infix(junction("/\\", tests), "=>", body, Precedence.IMPLIES)


def _function(expr: MapComprehension, scope: Scope) -> Term:
    r"""Give a function: `[x \in S |-> value]`."""
    one = bind_generator(expr.generators[0], scope)
    if len(expr.generators) == 1 and isinstance(expr.key, Local) and expr.key.name == one.target:
        return function(one.head, one.scope.given(*one.conditions)(expr.value))
    pair = MakeTuple((expr.key, expr.value), TupleType((expr.key.type, expr.value.type)))
    pairs = ListComprehension(pair, expr.generators, ListType(pair.type), span=expr.span)
    return applied("FromPairs", _sequence(pairs, scope))


def function(head: Doc, value: Term) -> Term:
    """Give `[head |-> value]`."""
    return Term(concat("[", hung(concat(head, " |->"), value.text), "]"))


def _sequence(expr: ListComprehension, scope: Scope) -> Term:
    """Give a list that is made from another one."""
    each, *rest = expr.generators
    if rest:
        inner = replace(expr, generators=tuple(rest))
        return applied(
            "Flatten", _sequence(replace(expr, element=inner, generators=(each,)), scope)
        )
    match each:
        case Generator((target,), False, Range(Literal(0), stop, Literal(1)), ()):
            name, inside = scope.free(target)
            before = inside.where(target, Term(f"{name} - 1", Precedence.SUM))
            head = concat(rf"{name} \in 1..", scope(stop).at(Precedence.RANGE))
            return function(head, before(expr.element))
        case _:
            pass
    of = as_sequence(each.iterable, scope)
    if each.conditions:
        name, inside = bind_element(each, scope)
        test = junction("/\\", map(inside, each.conditions))
        of = applied("SelectSeq", of, binder(f"LAMBDA {name} :", test))
    if isinstance(expr.element, Local) and (expr.element.name,) == each.targets and not each.unpack:
        return of
    is_named = not each.conditions and isinstance(each.iterable, FieldRead)
    kept, inside = scope.free("kept")
    name, inside = inside.free("i")
    source = of if is_named and isinstance(each.iterable.type, ListType) else Term(kept)
    inside = bind_targets(each, lambda _: indexed(source, Term(name)), inside)
    whole = function(
        concat(rf"{name} \in DOMAIN ", source.at(Precedence.APPLIED)), inside(expr.element)
    )
    return whole if source is of else let_in([group(f"{kept} ==", of.text, by=4)], whole)


def index_set(expr: ListComprehension, scope: Scope) -> Term | None:
    """Give a set with as many elements as the list has; `None` if that takes two loops."""
    if len(expr.generators) != 1:
        return None
    return bind_generator(expr.generators[0], scope, apart=True).within


def translate_sum(operand: Expr, scope: Scope) -> Term:
    """Give the sum of numbers."""
    match operand:
        case MapValues(inner):
            return applied("Sum", scope(inner))
        case ListComprehension(Literal(1), (_,)) if (
            counted := index_set(operand, scope)
        ) is not None:
            return applied("Cardinality", counted)
        case ListComprehension(element, (generator,)):
            one = bind_generator(generator, scope, apart=True)
            value = one.scope.given(*one.conditions)(element)
            return applied("Sum", function(one.head, value))
        case ListComprehension(element, (first, *rest)):
            one = bind_generator(first, scope, apart=True)
            inner = ListComprehension(element, tuple(rest), operand.type, span=operand.span)
            return applied("Sum", function(one.head, translate_sum(inner, one.scope)))
        case ListLiteral(items) if items:
            total = scope(items[0])
            for each in items[1:]:
                total = infix(total, "+", scope(each), Precedence.SUM, chains=True)
            return total
        case _ if not is_distinct(operand):
            return applied("Sum", as_sequence(operand, scope))
        case _:
            name, _ = scope.free("x")
            return applied(
                "Sum", function(concat(rf"{name} \in ", elements(operand, scope).text), Term(name))
            )
