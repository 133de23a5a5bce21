"""Desugar `zip`, `enumerate`, `next` and `itertools` calls to comprehensions."""

from __future__ import annotations

import ast
from collections.abc import Mapping

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.collection_literals import (
    check_hashable,
    expected_map,
)
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.expressions.operators import check_orderable
from modelcheck.frontend.lowering.primitives.key_functions import lower_key_function
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import (
    Arith,
    ArithOp,
    Compare,
    Concat,
    Conditional,
    Convert,
    Domain,
    Expr,
    Extremum,
    Generator,
    Index,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    MakeRecord,
    MakeTuple,
    MapComprehension,
    MinMax,
    Range,
    Relation,
    Size,
    UniqueElement,
)
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.type_relations.accessors import try_element_type
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import (
    INT,
    NEVER,
    IntType,
    IterableType,
    ListType,
    MapType,
    TupleType,
    Type,
    is_mutable,
    tuple_type,
)
from modelcheck.source.span import Span

_MAX_TUPLE_LENGTH = 8
_INDEX_VARIABLE = "the place"
_BEST = "the best"
"""Names of rounds: no author's name has a blank in it."""


def lower_enumerate(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give pairs of a number and an item, for a loop or comprehension to take apart."""
    del expected
    takes = "enumerate(items, start)"
    operands, named = match_arguments(node, scope, takes, least=1, most=2, named=("start",))
    if len(operands) + len(named) > 2:  # noqa: PLR2004  # the start is given twice
        raise signature_error(node, scope, takes)
    span = scope.span(node)
    items = _as_list(require_deterministic(lower_iterable(operands[0], scope), node, scope))
    place: Expr = Local(_INDEX_VARIABLE, INT, span=span)
    item = Index(items, place, try_element_type(items.type) or NEVER, span=span)
    start = [*operands[1:], *named.values()]
    if start:
        place = Arith(ArithOp.ADD, dispatch.lower_int(start[0], scope), place, span=span)
    return _zip_by_index((place, item), Size(items, span=span), span)


def lower_zip(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give the items of several lists that have the same place, up to the end of the shortest.

    With `strict=True`, a list that is longer has an item for which the others have none.
    """
    del expected
    takes = "zip(xs, ys, strict=False)"
    operands, named = match_arguments(node, scope, takes, least=1, most=99, named=("strict",))
    strict = named.get("strict", ast.Constant(value=False))
    if not (isinstance(strict, ast.Constant) and isinstance(strict.value, bool)):
        raise signature_error(node, scope, takes)
    until = Extremum.MAX if strict.value else Extremum.MIN
    span = scope.span(node)
    lists = [
        _as_list(require_deterministic(lower_iterable(each, scope), node, scope))
        for each in operands
    ]
    place = Local(_INDEX_VARIABLE, INT, span=span)
    items = tuple(
        Index(each, place, try_element_type(each.type) or NEVER, span=span) for each in lists
    )
    sizes = ListLiteral(tuple(Size(each, span=span) for each in lists), ListType(INT), span=span)
    return _zip_by_index(items, MinMax(until, sizes, None, INT, span=span), span)


def _zip_by_index(parts: tuple[Expr, ...], count: Expr, span: Span) -> Expr:
    """Give a tuple of these for each of so many places.

    It is a value, if it has no part that can change; otherwise it is only taken apart.
    """
    zero, one = Literal(0, IntType(0, 0), span=span), Literal(1, IntType(1, 1), span=span)
    places = Range(zero, count, one, IterableType(INT, ordered=True), span=span)
    types = tuple(each.type for each in parts)
    together: Expr = MakeTuple(parts, TupleType(types), span=span)
    if not any(map(is_mutable, types)):
        together = MakeRecord(parts, tuple_type(types), span=span)
    generator = Generator((_INDEX_VARIABLE,), False, places, (), span=span)
    stream = IterableType(together.type, ordered=True)
    return ListComprehension(together, (generator,), stream, span=span)


def lower_next(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give the first item of a comprehension, or the default where there is none."""
    takes = "next((x for x in xs if ...), default)"
    operands, _ = match_arguments(node, scope, takes, least=1, most=2)
    match operands[0]:
        case ast.GeneratorExp() as given:
            pass
        case ast.Call(func=func, args=[given], keywords=[]) if (
            lookup_qualified(func, scope) is iter
        ):
            pass
        case _:
            raise signature_error(node, scope, takes)
    span, items = scope.span(node), _as_list(lower_iterable(given, scope))
    element, none = try_element_type(items.type) or NEVER, Literal(0, IntType(0, 0), span=span)
    if len(operands) == 1:
        return Index(items, none, element, span=span)
    default = dispatch.lower_expr(operands[1], scope, expected)
    type_ = assignable_join(element, default.type)
    last = ListLiteral((default,), ListType(type_), span=span)
    return Index(Concat(items, last, ListType(type_), span=span), none, type_, span=span)


def lower_permutations(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give the tuples of so many different elements of a sort or enum, of all without a number."""
    del expected
    return _filtered_product(node, scope, "permutations(Sort, 2)", Relation.NE)


def lower_combinations(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give the tuples of so many elements of an ordered sort, each with its elements in order."""
    del expected
    return _filtered_product(node, scope, "combinations(Sort, 2)", Relation.LT)


def _filtered_product(node: ast.Call, scope: Scope, takes: str, between: Relation) -> Expr:
    """Give tuples of elements, of which `between` is true for every two, the first first."""
    operands, _ = match_arguments(node, scope, takes, least=1, most=2)
    span, elements = scope.span(node), lower_iterable(operands[0], scope)
    if not isinstance(elements, Domain):
        raise signature_error(node, scope, f"{takes}, with a sort or enum")
    if between is Relation.LT:
        check_orderable(elements.of, elements)
    count = cardinality(elements.of)
    if len(operands) > 1:
        number = dispatch.lower_int(operands[1], scope)
        if not (isinstance(number, Literal) and isinstance(number.value, int)):
            raise signature_error(node, scope, f"{takes}, with a number that is written there")
        count = number.value
    if not 1 <= count <= _MAX_TUPLE_LENGTH:
        raise signature_error(node, scope, f"{takes}, with up to {_MAX_TUPLE_LENGTH} places")
    items = tuple(Local(f"{_INDEX_VARIABLE} {at}", elements.of, span=span) for at in range(count))
    generators = tuple(
        Generator(
            (item.name,),
            False,
            elements,
            tuple(Compare(between, each, item, span=span) for each in items[:at]),
            span=span,
        )
        for at, item in enumerate(items)
    )
    tuples = tuple_type((elements.of,) * count)
    stream = IterableType(tuples, ordered=False)
    return ListComprehension(MakeRecord(items, tuples, span=span), generators, stream, span=span)


def lower_fromkeys(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give a dict with one value, which cannot change, under all of the keys."""
    operands, _ = match_arguments(node, scope, "dict.fromkeys(keys, value)", least=2, most=2)
    span, hint = scope.span(node), expected_map(expected)
    keys = lower_iterable(operands[0], scope)
    value = require_deterministic(
        dispatch.lower_expr(operands[1], scope, hint.value if hint else None), node, scope
    )
    if is_mutable(value.type):
        takes = "{key: value for key in keys}, which makes a value for each key"
        raise signature_error(node, scope, takes)
    key_type = try_element_type(keys.type) or NEVER
    check_hashable(key_type, "a key", keys)
    generator = Generator((_INDEX_VARIABLE,), False, keys, (), span=span)
    type_ = MapType(key_type, value.type)
    return MapComprehension(
        Local(_INDEX_VARIABLE, key_type, span=span), value, (generator,), type_, span=span
    )


def lower_min_max_by_key(
    extremum: Extremum, named: Mapping[str, ast.expr], node: ast.Call, scope: Scope
) -> Expr:
    """Give the first of the items for which `key`, a lambda, gives the greatest or the least."""
    span = scope.span(node)
    of = lower_key_function(lower_iterable(node.args[0], scope), named["key"], node, scope)
    key_type, element = of.key.type, of.item.type
    values = ListComprehension(
        of.key, (of.generators(),), IterableType(key_type, ordered=True), span=span
    )
    best = MinMax(extremum, values, None, key_type, span=span)
    alone: Expr = ListLiteral((best,), ListType(key_type), span=span)
    none = Literal(0, IntType(0, 0), span=span)
    default: Expr | None = None
    if "default" in named:
        default = dispatch.lower_expr(named["default"], scope, element)
        is_empty = Compare(Relation.EQ, Size(of.items, span=span), none, span=span)
        nothing = ListLiteral((), ListType(key_type), span=span)
        alone = Conditional(is_empty, nothing, alone, ListType(key_type), span=span)
    rounds = Generator((_BEST,), False, alone, (), span=span)
    generators = (rounds, of.having(Local(_BEST, key_type, span=span)))
    type_ = element if default is None else assignable_join(element, default.type)
    if not has_defined_order(of.items):
        found: Expr = ListComprehension(
            of.item, generators, IterableType(element, ordered=False), span=span
        )
        return UniqueElement(found, default, type_, span=span)
    found = ListComprehension(of.item, generators, ListType(type_), span=span)
    if default is not None:
        last = ListLiteral((default,), ListType(type_), span=span)
        found = Concat(found, last, ListType(type_), span=span)
    return Index(found, none, type_, span=span)


def _as_list(items: Expr) -> Expr:
    if isinstance(items.type, ListType):
        return items
    return Convert(items, ListType(try_element_type(items.type) or NEVER), span=items.span)
