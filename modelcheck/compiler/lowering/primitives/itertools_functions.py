"""Desugar the functions of `itertools` to generator expressions."""

from __future__ import annotations

import ast
import itertools
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import reduce
from typing import Final

from modelcheck.compiler.lowering.core import builders, dispatch
from modelcheck.compiler.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions.comprehensions import as_iterable, lower_iterable
from modelcheck.compiler.lowering.primitives import higher_order
from modelcheck.compiler.lowering.primitives.intrinsics import CallLowering
from modelcheck.compiler.lowering.primitives.key_functions import (
    lower_repeatable,
    tuples_as_records,
)
from modelcheck.compiler.lowering.resolution.container_options import OptionReader
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.ir import expr as ex
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import assignable_join, element_type, unorderable_component
from modelcheck.ir.types import INT, IntType, IterableType, ListType, MapType, TupleType, Type
from modelcheck.loader.syntax.traversal import is_none
from modelcheck.source.span import Span

_MAX_TUPLE_LENGTH: Final = 8


def _iterate(items: Expr, node: ast.Call, scope: Scope) -> Expr:
    item, generator = builders.bind("the item", items)
    return builders.iterator(item, [generator], scope.span(node))


def _tuple_length(
    operand: ast.expr, node: ast.Call, scope: Scope, usage: str
) -> tuple[int, list[ex.Generator]]:
    """Return a constant length, and clauses that raise if a symbolic parameter changes it."""
    length = dispatch.lower_int(operand, scope)
    count = OptionReader.in_scope(scope).evaluate(operand)
    if type(count) is not int:
        raise signature_error(node, scope, f"{usage}, with a constant length")
    if builders.literal_int(length) is not None:
        return count, []
    guard = builders.checked(length, builders.compare(length, "==", count))
    _, clause = builders.bind(
        "the length", ex.ListLiteral((guard,), ListType(INT), span=guard.span)
    )
    return count, [clause]


def _check_tuple_length(count: int, node: ast.Call, scope: Scope, usage: str) -> None:
    if not 1 <= count <= _MAX_TUPLE_LENGTH:
        raise signature_error(node, scope, f"{usage}, with up to {_MAX_TUPLE_LENGTH} places")


def _selection_lowering(name: str, relation: str) -> CallLowering:
    """Return the lowering of tuples whose positions are pairwise in `relation`."""

    def lower(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
        usage = f"{name}(xs, 2)"
        minimum = 1 if relation == "!=" else 2
        operands, _ = match_arguments(node, scope, usage, min_args=minimum, max_args=2)
        items = require_deterministic(lower_iterable(operands[0], scope), node, scope)
        if len(operands) > 1:
            count, guards = _tuple_length(operands[1], node, scope, usage)
        elif isinstance(items, ex.Domain):
            count, guards = cardinality(items.of), ()
        else:
            raise signature_error(node, scope, usage)
        _check_tuple_length(count, node, scope, usage)
        return selections(items, count, relation, guards, scope.span(node))

    return lower


def selections(
    items: Expr, count: int, relation: str, guards: Sequence[ex.Generator], span: Span
) -> Expr:
    """Build the tuples of `count` items in which each position has `relation` to the later ones."""
    positions: list[Expr] = []
    chosen: list[Expr] = []
    generators: list[ex.Generator] = []
    for n in range(count):
        position, item, generator = _positioned(items, f"the place {n}", relation)
        conditions = tuple(builders.compare(earlier, relation, position) for earlier in positions)
        generators.append(replace(generator, conditions=conditions))
        positions.append(position)
        chosen.append(item)
    result = builders.iterator(
        builders.make_tuple(chosen, span), [*guards, *generators], span, ex.OperandUse.AT_ONCE
    )
    if isinstance(generators[0].iterable, ex.Domain):
        return replace(result, type=IterableType(result.element.type, ordered=False))
    return result


def combined_items(iterable: Expr) -> tuple[Expr, int, Sequence[ex.Generator]] | None:
    """If `iterable` lowers `combinations`, return the arguments of `selections` that made it."""
    match iterable:
        case ex.ListComprehension(
            ex.MakeRecord(chosen) | ex.MakeTuple(chosen),
            (
                *_,
                ex.Generator(
                    (name,),
                    False,
                    ex.Range(stop=ex.Size(ex.Convert(items))),
                    (ex.Compare(ex.Relation.LT), *_),
                ),
            ),
        ) if name == f"the place {len(chosen) - 1}":
            match items:
                case ex.ListComprehension(
                    _, (ex.Generator(("part 0", "part 1"), True, ex.Items() as view),)
                ):
                    items = view
                case _:
                    pass
            return items, len(chosen), iterable.generators[: -len(chosen)]
        case _:
            return None


def _positioned(items: Expr, name: str, relation: str) -> tuple[Expr, Expr, ex.Generator]:
    """Return a position, the item there, and the clause that binds them.

    Where possible an element or a key is the position, so that no order is imposed on `items`.
    """
    span = items.span
    match items:
        case ex.MapValues(table) | ex.Items(table) if relation == "!=" and isinstance(
            table.type, MapType
        ):
            key = ex.Local(name, table.type.key, span=span)
            value = ex.Local(f"{name} value", table.type.value, span=span)
            pair = IterableType(TupleType((key.type, value.type)), ordered=False)
            generator = ex.Generator(
                (key.name, value.name), True, ex.Items(table, pair, span=span), (), span=span
            )
            item = builders.make_tuple((key, value), span) if isinstance(items, ex.Items) else value
            return key, item, generator
        case _ if (relation == "!=" and builders.has_distinct_elements(items)) or (
            isinstance(items, ex.Domain) and unorderable_component(items.of) is None
        ):
            element, generator = builders.bind(name, items)
            return element, element, generator
        case _:
            sequence = builders.as_list(tuples_as_records(items))
            index, generator = builders.bind(name, builders.indexes(builders.size(sequence)))
            return index, builders.item_at(sequence, index), generator


def _lower_product(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    usage = "product(xs, ys) or product(xs, repeat=2)"
    operands, keywords = match_arguments(
        node, scope, usage, min_args=1, max_args=99, keywords=("repeat",)
    )
    copies, guards = _tuple_length(keywords["repeat"], node, scope, usage) if keywords else (1, ())
    _check_tuple_length(len(operands) * copies, node, scope, usage)
    factors = [lower_repeatable(operand, node, scope) for operand in operands]
    bound = [builders.bind(f"the factor {n}", factor) for n, factor in enumerate(factors * copies)]
    span = scope.span(node)
    items, loops = zip(*bound, strict=True)
    generators = [*guards, *builders.eager_clauses(*factors[1:]), *loops]
    return builders.iterator(
        builders.make_tuple(items, span), generators, span, ex.OperandUse.AT_ONCE
    )


def _lower_chain(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    operands, _ = match_arguments(node, scope, "chain(xs, ys)", min_args=1, max_args=99)

    def concatenate(left: Expr, right: Expr) -> Expr:
        element = assignable_join(element_type(left.type), element_type(right.type))
        return ex.Concat(left, right, ListType(element), span=scope.span(node))

    parts = [
        builders.as_list(tuples_as_records(lower_iterable(operand, scope))) for operand in operands
    ]
    return _iterate(reduce(concatenate, parts), node, scope)


def flatten(rows: ast.expr, scope: Scope) -> ex.ListComprehension:
    """Lower `chain.from_iterable(rows)`."""
    row, outer = builders.bind("the row", lower_iterable(rows, scope))
    item, inner = builders.bind("the item", as_iterable(row))
    return builders.iterator(item, [outer, inner], scope.span(rows))


def _lower_pairwise(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    (operand,), _ = match_arguments(node, scope, "pairwise(xs)", min_args=1)
    span, items = scope.span(node), builders.as_list(lower_repeatable(operand, node, scope))
    last = builders.arith(builders.size(items), "-", 1)
    index, generator = builders.bind("the place", builders.indexes(last))
    following = builders.item_at(items, builders.arith(index, "+", 1))
    pair = builders.make_tuple((builders.item_at(items, index), following), span)
    return builders.iterator(pair, [generator], span, ex.OperandUse.BY_INDEX)


def _lower_accumulate(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    usage = "accumulate(numbers) or accumulate(numbers, max) or accumulate(numbers, min)"
    operands, _ = match_arguments(node, scope, usage, min_args=1, max_args=2)
    span, items = scope.span(node), builders.as_list(lower_repeatable(operands[0], node, scope))
    function = lookup_qualified(operands[1], scope) if len(operands) > 1 else None
    is_extremum = function is min or function is max
    if not isinstance(element_type(items.type), IntType) or (len(operands) > 1 and not is_extremum):
        raise signature_error(node, scope, usage)
    index, generator = builders.bind_index(items)
    prefix = builders.sublist(items, None, builders.arith(index, "+", 1))
    extremum = ex.Extremum.MIN if function is min else ex.Extremum.MAX
    total: Expr = ex.Sum(prefix, span=span)
    if is_extremum:
        total = ex.MinMax(extremum, prefix, None, INT, span=span)
    return builders.iterator(total, [generator], span, ex.OperandUse.BY_INDEX)


def _lower_islice(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    usage = "islice(xs, stop) or islice(xs, start, stop)"
    (source, *bounds), _ = match_arguments(node, scope, usage, min_args=2, max_args=3)

    def lower_bound(bound: ast.expr) -> Expr | None:
        if is_none(bound):
            return None
        number = require_deterministic(dispatch.lower_int(bound, scope), node, scope)
        return builders.checked(number, builders.compare(number, ">=", 0))

    items = builders.as_list(lower_repeatable(source, node, scope))
    start = lower_bound(bounds[0]) if len(bounds) > 1 else None
    return _iterate(builders.sublist(items, start, lower_bound(bounds[-1])), node, scope)


def _while_lowering(keep: Callable[[Expr], Expr]) -> CallLowering:
    """Return the lowering that keeps an item if `keep(all items so far satisfy the predicate)`."""

    def lower(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
        usage = f"{ast.unparse(node.func)}(lambda x: ..., xs)"
        (function, source), _ = match_arguments(node, scope, usage, min_args=2)
        span, items = scope.span(node), builders.as_list(lower_repeatable(source, node, scope))
        (name,), body = higher_order.inline_function(function, 1, node, scope)
        with scope.nested_bindings({name: element_type(items.type)}):
            test = require_deterministic(dispatch.lower_condition(body, scope), node, scope)
        index, generator = builders.bind_index(items)
        prefix = builders.sublist(items, None, builders.arith(index, "+", 1))
        _, earlier = builders.bind(name, prefix)
        so_far = ex.Quantified(ex.Quantifier.ALL, test, (earlier,), span=span)
        kept = replace(generator, conditions=(keep(so_far),))
        return builders.iterator(builders.item_at(items, index), [kept], span)

    return lower


ITERTOOLS: Final[tuple[tuple[object, CallLowering], ...]] = (
    (itertools.permutations, _selection_lowering("permutations", "!=")),
    (itertools.combinations, _selection_lowering("combinations", "<")),
    (
        itertools.combinations_with_replacement,
        _selection_lowering("combinations_with_replacement", "<="),
    ),
    (itertools.product, _lower_product),
    (itertools.chain, _lower_chain),
    (itertools.pairwise, _lower_pairwise),
    (itertools.accumulate, _lower_accumulate),
    (itertools.islice, _lower_islice),
    (itertools.takewhile, _while_lowering(lambda so_far: so_far)),
    (itertools.dropwhile, _while_lowering(lambda so_far: ex.Not(so_far, span=so_far.span))),
    (itertools.filterfalse, higher_order.lower_map_or_filter),
)
"""The supported functions and their lowerings."""
