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
    """A variable that ranges over a set, and the scope in which it is bound."""

    name: str
    of: Term
    conditions: tuple[Expr, ...]
    scope: Scope
    target: str | None = None
    """The generator target that the variable represents, if any."""

    @property
    def within(self) -> Term:
        r"""The domain filtered by the conditions: `{x \in S : condition}`."""
        if not self.conditions:
            return self.of
        return subset(
            self.name, self.of, junction(r"/\ ".strip(), map(self.scope, self.conditions))
        )

    @property
    def head(self) -> Doc:
        r"""The binding `x \in S`."""
        return concat(rf"{self.name} \in ", self.within.at(Precedence.MERGE))


def subset(name: str, domain: Term, test: Term) -> Term:
    r"""Return `{name \in domain : test}`."""
    head = concat(rf"{name} \in ", domain.at(Precedence.MERGE), " :")
    return braces(group(head, test.text, by=2))


def image(value: Term, *heads: Doc) -> Term:
    r"""Return `{value : name \in domain}`."""
    # `{x \in S : y \in T}` would be read as a subset of S.
    text = value.text if value.level is Precedence.OPEN else value.at(Precedence.COMPARE)
    return braces(hung(text, concat(": ", *_with_commas(heads)), by=1))


def _with_commas(heads: tuple[Doc, ...]) -> list[Doc]:
    return [concat(", " if number else "", each) for number, each in enumerate(heads)]


def bind_generator(generator: Generator, scope: Scope, *, apart: bool = False) -> BoundVariable:
    """Bind a generator's variable, with the bounds of its targets; see `_generator_variable`."""
    generator = _picked(generator)
    variable = _round_of(generator, scope, apart=apart)
    item_type = element_type(bounds_of(generator.iterable, scope.bounds))
    inner_scope = variable.scope
    for name, type_ in target_types(generator.targets, item_type, unpack=generator.unpack).items():
        inner_scope = inner_scope.within(name, type_)
    return replace(variable, scope=inner_scope)


def _picked(generator: Generator) -> Generator:
    """Fuse a generator over `{x for x in s if c}` into one over `s` with more conditions."""
    match generator.iterable:
        case SetComprehension(Local(element), (Generator((inner,), False) as inner_generator,)) if (
            element == inner and not generator.unpack
        ):
            (target,) = generator.targets
            renaming: dict[str, Expr] = {
                inner: Local(target, element_type(inner_generator.iterable.type))
            }
            tests = tuple(substitute(test, renaming) for test in inner_generator.conditions)
            fused = replace(
                generator,
                iterable=inner_generator.iterable,
                conditions=(*tests, *generator.conditions),
            )
            return _picked(fused)
        case _:
            return generator


def _round_of(generator: Generator, scope: Scope, *, apart: bool) -> BoundVariable:
    """Return the bound variable for a generator.

    With `keep_duplicates`, it ranges over indexes or keys, so that equal elements stay distinct.
    """
    iterable = unnarrowed(generator.iterable)
    if isinstance(iterable, Items) and generator.unpack:
        key, value = generator.targets
        name, inner_scope = scope.binding(key)
        inner_scope = inner_scope.aliasing(
            value, _entry(partial(scope.write, iterable.operand), name), scope
        )
        return BoundVariable(
            name, _domain(iterable.operand, scope), generator.conditions, inner_scope, key
        )
    if apart and isinstance(iterable, MapValues):
        name, inner_scope = scope.free("k")
        entry = _entry(partial(scope.write, iterable.operand), name)
        inner_scope = bind_targets(generator, entry, inner_scope)
        return BoundVariable(
            name, _domain(iterable.operand, scope), generator.conditions, inner_scope
        )
    if apart and not is_distinct(iterable):
        name, inner_scope = scope.free("i")
        inner_scope = bind_targets(
            generator, _entry(partial(as_sequence, iterable), name), inner_scope
        )
        indexes = prefixed("DOMAIN ", as_sequence(iterable, scope), Precedence.APPLIED)
        return BoundVariable(name, indexes, generator.conditions, inner_scope)
    name, inner_scope = bind_element(generator, scope)
    target = None if generator.unpack else generator.targets[0]
    return BoundVariable(name, elements(iterable, scope), generator.conditions, inner_scope, target)


def unnarrowed(collection: Expr) -> Expr:
    """Return `collection` without the `Narrow`s that do not say which kind of collection it is."""
    while isinstance(collection, Narrow) and not isinstance(collection.operand.type, UnionType):
        collection = collection.operand
    return collection


def _entry(translate_container: Callable[[Scope], Term], key: str) -> Callable[[Scope], Term]:
    return lambda scope: indexed(translate_container(scope), Term(key))


def bind_element(generator: Generator, scope: Scope) -> tuple[str, Scope]:
    """Return a variable for the elements of `generator`, and a scope with its targets."""
    if not generator.unpack:
        return scope.binding(generator.targets[0])
    name, inner_scope = scope.free("_".join(generator.targets))
    return name, bind_targets(generator, lambda _: Term(name), inner_scope)


def bind_targets(generator: Generator, element: Callable[[Scope], Term], scope: Scope) -> Scope:
    """Return the scope in which the targets stand for an element, or for its components."""
    if not generator.unpack:
        return scope.aliasing(generator.targets[0], element, scope)

    def component(field: str, use_scope: Scope) -> Term:
        return scope.world.attribute(element(use_scope), field)

    type_, inner_scope = element_type(generator.iterable.type), scope
    for index, target in enumerate(generator.targets):
        field = type_.fields[index][0] if isinstance(type_, RecordType) else str(index)
        inner_scope = inner_scope.aliasing(target, partial(component, field), scope)
    return inner_scope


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

    Unordered ones come in any order: the front end rejects a spec that could observe it.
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
            keys, inner_scope = scope.free("keys")
            name, inner_scope = inner_scope.free("i")
            value = indexed(inner_scope(operand), indexed(Term(keys), Term(name)))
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
    """Translate any iterable to the set of its elements."""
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
            name, inner_scope = scope.free("k")
            pair = concat(f"<<{name}, ", indexed(inner_scope(operand), Term(name)).text, ">>")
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
    return plus(expr, -1)


def plus(expr: Expr, offset: int) -> Expr:
    """Return `expr + offset`, folding constants."""
    match expr:
        case Literal(int() as value):
            return Literal(value + offset, expr.type, span=expr.span)
        case Arith(ArithOp.ADD, left, Literal(int() as value)):
            total = value + offset
        case Arith(ArithOp.SUB, left, Literal(int() as value)):
            total = offset - value
        case _:
            left, total = expr, offset
    if total == 0:
        return left
    op = ArithOp.ADD if total > 0 else ArithOp.SUB
    return Arith(op, left, Literal(abs(total), expr.type), span=expr.span)


def one_based_index(operand: Expr, index: Expr, scope: Scope) -> Term:
    """Convert a Python list index, possibly negative, to a TLA+ sequence index."""
    match index:
        case IndexOf(searched, element):
            return applied("Position", scope(searched), scope(element))
        case _ if scope.is_from(0, index):
            return scope(plus(index, 1))
        case _:
            return applied("FromStart", scope(operand), scope(index))


def _subsets(expr: Subsets, scope: Scope) -> Term:
    powerset = prefixed("SUBSET ", elements(expr.operand, scope), Precedence.APPLIED)
    name, inner_scope = scope.free("s")
    size = applied("Cardinality", Term(name))
    minimum, maximum = expr.minimum, expr.maximum
    if minimum == maximum:
        return subset(name, powerset, infix(size, "=", inner_scope(minimum), Precedence.COMPARE))
    tests: list[Term] = []
    if minimum != Literal(0, minimum.type):
        tests.append(infix(size, ">=", inner_scope(minimum), Precedence.COMPARE))
    if maximum is not None:
        tests.append(infix(size, "<=", inner_scope(maximum), Precedence.COMPARE))
    return subset(name, powerset, junction("/\\", tests)) if tests else powerset


def _set_of(element: Expr, generators: tuple[Generator, ...], scope: Scope) -> Term:
    if len(generators) == 1:
        variable = bind_generator(generators[0], scope)
        return _image(element, generators[0], variable)
    first, *rest = generators
    variable = bind_generator(first, scope)
    if not any(_mentions(each.iterable, other) for each in rest for other in generators):
        variables = [variable]
        for each in rest:
            variables.append(bind_generator(each, variables[-1].scope))
        if not any(each.conditions for each in variables[1:]):
            return image(variables[-1].scope(element), *(each.head for each in variables))
    inner = _set_of(element, tuple(rest), variable.scope.given(*variable.conditions))
    return prefixed("UNION ", image(inner, variable.head), Precedence.APPLIED)


def _image(element: Expr, generator: Generator, variable: BoundVariable) -> Term:
    while isinstance(element, Narrow):
        element = element.operand
    if isinstance(element, Local) and (element.name,) == generator.targets and not generator.unpack:
        return variable.within
    return image(variable.scope.given(*variable.conditions)(element), variable.head)


def _mentions(expr: Expr, generator: Generator) -> bool:
    return any(isinstance(each, Local) and each.name in generator.targets for each in walk(expr))


def comprehension(
    expr: SetComprehension | ListComprehension | MapComprehension | Quantified, scope: Scope
) -> Term:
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
    r"""Translate `all` to `\A` and `any` to `\E`."""
    operator = r"\A" if quantifier is Quantifier.ALL else r"\E"
    variables: list[BoundVariable] = []
    for index, each in enumerate(generators):
        variable = bind_generator(each, scope)
        variables.append(variable)
        scope = variable.scope
        if each.conditions:
            rest = generators[index + 1 :]
            inner_scope = scope.given(*each.conditions)
            inner = quantified(quantifier, body, rest, inner_scope) if rest else inner_scope(body)
            inner = _under(quantifier, [scope(test) for test in each.conditions], inner)
            return binder(_quantifier(operator, variables), inner)
        if index + 1 < len(generators) and any(
            _mentions(generators[index + 1].iterable, variable)
            for variable in generators[: index + 1]
        ):
            inner = quantified(quantifier, body, generators[index + 1 :], scope)
            return binder(_quantifier(operator, variables), inner)
    return binder(_quantifier(operator, variables), scope(body))


def _quantifier(operator: str, variables: list[BoundVariable]) -> Doc:
    heads = tuple(concat(rf"{each.name} \in ", each.of.at(Precedence.MERGE)) for each in variables)
    return concat(f"{operator} ", *_with_commas(heads), " :")


def _under(quantifier: Quantifier, tests: list[Term], body: Term) -> Term:
    """Restrict the body of a quantifier to the values that pass `tests`."""
    if quantifier is Quantifier.ANY:
        return junction("/\\", [*tests, body])
    return infix(junction("/\\", tests), "=>", body, Precedence.IMPLIES)


def _function(expr: MapComprehension, scope: Scope) -> Term:
    r"""Translate a dict comprehension to `[x \in S |-> value]`."""
    variable = bind_generator(expr.generators[0], scope)
    if (
        len(expr.generators) == 1
        and isinstance(expr.key, Local)
        and expr.key.name == variable.target
    ):
        return function(variable.head, variable.scope.given(*variable.conditions)(expr.value))
    pair = MakeTuple((expr.key, expr.value), TupleType((expr.key.type, expr.value.type)))
    pairs = ListComprehension(pair, expr.generators, ListType(pair.type), span=expr.span)
    return applied("FromPairs", _sequence(pairs, scope))


def function(head: Doc, value: Term) -> Term:
    """Return `[head |-> value]`."""
    return Term(concat("[", hung(concat(head, " |->"), value.text), "]"))


def _sequence(expr: ListComprehension, scope: Scope) -> Term:
    generator, *rest = expr.generators
    if rest:
        inner = replace(expr, generators=tuple(rest))
        return applied(
            "Flatten", _sequence(replace(expr, element=inner, generators=(generator,)), scope)
        )
    match generator:
        case Generator((target,), False, Range(Literal(0), stop, Literal(1)), ()):
            name, inner_scope = scope.free(target)
            shifted = inner_scope.where(target, Term(f"{name} - 1", Precedence.SUM))
            head = concat(rf"{name} \in 1..", scope(stop).at(Precedence.RANGE))
            return function(head, shifted(expr.element))
        case _:
            pass
    items = as_sequence(generator.iterable, scope)
    if generator.conditions:
        name, inner_scope = bind_element(generator, scope)
        test = junction("/\\", map(inner_scope, generator.conditions))
        items = applied("SelectSeq", items, binder(f"LAMBDA {name} :", test))
    if (
        isinstance(expr.element, Local)
        and (expr.element.name,) == generator.targets
        and not generator.unpack
    ):
        return items
    is_named = not generator.conditions and isinstance(generator.iterable, FieldRead)
    items_name, inner_scope = scope.free("kept")
    name, inner_scope = inner_scope.free("i")
    source = (
        items if is_named and isinstance(generator.iterable.type, ListType) else Term(items_name)
    )
    inner_scope = bind_targets(generator, lambda _: indexed(source, Term(name)), inner_scope)
    result = function(
        concat(rf"{name} \in DOMAIN ", source.at(Precedence.APPLIED)), inner_scope(expr.element)
    )
    return (
        result if source is items else let_in([group(f"{items_name} ==", items.text, by=4)], result)
    )


def index_set(expr: ListComprehension, scope: Scope) -> Term | None:
    """Return a set with the list's length as cardinality; `None` for several generators."""
    if len(expr.generators) != 1:
        return None
    return bind_generator(expr.generators[0], scope, apart=True).within


def translate_sum(operand: Expr, scope: Scope) -> Term:
    match operand:
        case MapValues(inner):
            return applied("Sum", scope(inner))
        case ListComprehension(Literal(1), (_,)) if (
            counted := index_set(operand, scope)
        ) is not None:
            return applied("Cardinality", counted)
        case ListComprehension(element, (generator,)):
            variable = bind_generator(generator, scope, apart=True)
            value = variable.scope.given(*variable.conditions)(element)
            return applied("Sum", function(variable.head, value))
        case ListComprehension(element, (first, *rest)):
            variable = bind_generator(first, scope, apart=True)
            inner = ListComprehension(element, tuple(rest), operand.type, span=operand.span)
            return applied("Sum", function(variable.head, translate_sum(inner, variable.scope)))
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
