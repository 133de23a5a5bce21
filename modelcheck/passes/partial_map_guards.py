"""Weaken a guard on a total map to a necessary condition on a partial one, for pruning.

all(n[p] != n[q] for p in P for q in P if p != q)
    all(n[p] != n[q] for p in P if p in n for q in P if q in n if p != q)
len(set(n.values())) == len(P)
    len(set(n.values())) == len(n)
"""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import (
    Compare,
    Constant,
    Convert,
    Domain,
    Expr,
    FieldRead,
    Generator,
    Literal,
    Local,
    Lookup,
    MapValues,
    Membership,
    Quantified,
    Quantifier,
    Relation,
    Size,
)
from modelcheck.ir.traversal import Node, walk
from modelcheck.ir.types import MapType, SetType


def weaken_to_partial_map(test: Expr, map_expr: Expr) -> Expr | None:
    """Return a condition on a partial map that holds if some completion satisfies `test`.

    `map_expr` reads the map, which is total when `test` is evaluated; the result reads it through
    the same expression.  Returns `None` if no such condition is found.
    """
    match test:
        case Quantified(Quantifier.ALL, _, generators):
            return _restrict_to_present_keys(test, generators, map_expr)
        case Compare(Relation.EQ, left, right):
            for one, other in ((left, right), (right, left)):
                if _is_distinct_value_count(one, map_expr) and _is_total_map_size(other, map_expr):
                    return replace(test, left=one, right=Size(map_expr, span=test.span))
            return None
        case _:
            return None


def _restrict_to_present_keys(
    test: Quantified, generators: tuple[Generator, ...], map_expr: Expr
) -> Expr | None:
    """Restrict the quantifier to the keys that are already in the map."""
    nodes = list(walk(test))
    entries = [each.key for each in nodes if isinstance(each, Lookup) and each.operand == map_expr]
    names = [name for each in nodes if isinstance(each, Generator) for name in each.targets]
    reads = sum(_reads_same_map(each, map_expr) for each in nodes)
    if not entries or len(entries) != reads or len(set(names)) != len(names):
        return None
    keys = set(entries)
    restricted: list[Generator] = []
    for each in generators:
        element = _domain_variable(each)
        if element is not None and element in keys:
            keys.discard(element)
            is_present = Membership(element, map_expr, span=each.span)
            restricted.append(replace(each, conditions=(is_present, *each.conditions)))
        else:
            restricted.append(each)
    return None if keys else replace(test, generators=tuple(restricted))


def _reads_same_map(node: Node, map_expr: Expr) -> bool:
    match [node, map_expr]:
        case (FieldRead(name), FieldRead(other)) | (Local(name), Local(other)):
            return name == other
        case _:
            return False


def _domain_variable(generator: Generator) -> Local | None:
    """Return the generator's variable if it ranges over a whole sort or enum."""
    match generator:
        case Generator((name,), False, Domain(of)):
            return Local(name, of, span=generator.span)
        case _:
            return None


def _is_distinct_value_count(expr: Expr, map_expr: Expr) -> bool:
    """Return whether `expr` is `len(set(map_expr.values()))`."""
    match expr:
        case Size(Convert(MapValues(operand), SetType())):
            return operand == map_expr
        case _:
            return False


def _is_total_map_size(expr: Expr, map_expr: Expr) -> bool:
    """Return whether `expr` equals the size of the map once it is total."""
    match [expr, map_expr.type]:
        case Size(Domain(of)), MapType(key):
            return of == key
        case Literal(value) | Constant(_, value), MapType(key):
            return value == cardinality(key)
        case Size(operand), _:
            return operand == map_expr
        case _:
            return False
