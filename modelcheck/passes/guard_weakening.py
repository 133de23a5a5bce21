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


def weaken_to_partial_map(test: Expr, table: Expr) -> Expr | None:
    """Give a condition on a map that has some of its keys, and holds wherever `test` can be met.

    `table` reads the map, which is to have every key when `test` is asked; so does the condition
    that is given.  `None` where nothing can be said of a part.
    """
    match test:
        case Quantified(Quantifier.ALL, _, generators):
            return _restrict_to_present_keys(test, generators, table)
        case Compare(Relation.EQ, left, right):
            for one, other in ((left, right), (right, left)):
                if _is_distinct_value_count(one, table) and _is_size_of(other, table):
                    return replace(test, left=one, right=Size(table, span=test.span))
            return None
        case _:
            return None


def _restrict_to_present_keys(
    test: Quantified, generators: tuple[Generator, ...], table: Expr
) -> Expr | None:
    """Look only at those elements whose entries are there."""
    nodes = list(walk(test))
    entries = [each.key for each in nodes if isinstance(each, Lookup) and each.operand == table]
    names = [name for each in nodes if isinstance(each, Generator) for name in each.targets]
    reads = sum(_reads_same_map(each, table) for each in nodes)
    if not entries or len(entries) != reads or len(set(names)) != len(names):
        return None
    keys = set(entries)
    found: list[Generator] = []
    for each in generators:
        element = _element(each)
        if element is not None and element in keys:
            keys.discard(element)
            is_there = Membership(element, table, span=each.span)
            found.append(replace(each, conditions=(is_there, *each.conditions)))
        else:
            found.append(each)
    return None if keys else replace(test, generators=tuple(found))


def _reads_same_map(node: Node, table: Expr) -> bool:
    """Tell whether a node reads what `table` does."""
    match [node, table]:
        case (FieldRead(name), FieldRead(other)) | (Local(name), Local(other)):
            return name == other
        case _:
            return False


def _element(generator: Generator) -> Local | None:
    """Give the variable that goes through all elements of a sort."""
    match generator:
        case Generator((name,), False, Domain(of)):
            return Local(name, of, span=generator.span)
        case _:
            return None


def _is_distinct_value_count(expr: Expr, table: Expr) -> bool:
    """Tell whether it is how many values the map has that differ."""
    match expr:
        case Size(Convert(MapValues(operand), SetType())):
            return operand == table
        case _:
            return False


def _is_size_of(expr: Expr, table: Expr) -> bool:
    """Tell whether it is how many keys the map has when all of them are there."""
    match [expr, table.type]:
        case Size(Domain(of)), MapType(key):
            return of == key
        case Literal(value) | Constant(_, value), MapType(key):
            return value == cardinality(key)
        case Size(operand), _:
            return operand == table
        case _:
            return False
