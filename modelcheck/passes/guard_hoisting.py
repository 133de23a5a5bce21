"""Hoist guards above nondeterministic choices to prune the enumeration early.

a = oneof(S)                                    a = oneof(S)
b = oneof(T)                                    require(a > 1)
require(a > 1 and a < b)                        b = oneof(T)
                                                require(a < b)

n = {p: oneof(S) for p in P}                    n = {}
require(all(n[p] > p for p in P))               for p in P:
                                                    n[p] = oneof(S)
                                                    require(all(n[p] > p for p in P if p in n))
                                                require(all(n[p] > p for p in P))
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir.expr import (
    And,
    Call,
    Domain,
    Expr,
    FieldRead,
    Generator,
    Local,
    Lookup,
    MapComprehension,
    MapLiteral,
    OneOf,
)
from modelcheck.ir.stmt import Assign, FieldPlace, For, KeyPlace, LocalPlace, Require, Stmt
from modelcheck.ir.traversal import Node, is_expr, walk
from modelcheck.ir.types import MapType, Type
from modelcheck.passes.expr_properties import is_nondeterministic, is_partial_operator
from modelcheck.passes.guard_weakening import weaken_to_partial_map
from modelcheck.passes.simplify import substitute

if TYPE_CHECKING:
    from modelcheck.ir.stmt import Function

_Root: TypeAlias = tuple[bool, str]
"""A field or local: whether it is a field, and its name."""

_TotalMaps: TypeAlias = Mapping[_Root, tuple[Type, ...]]
"""The maps that have all keys, with the types of these, and of those of the maps in them."""


@dataclass(frozen=True)
class _Placed:
    """A statement, and the maps that have all keys before it."""

    statement: Stmt
    whole: _TotalMaps


def hoist_guards(function: Function) -> Function:
    """Give a body with the steps and errors of `function`, that chooses less in vain."""
    bound = {
        name
        for statement in function.body
        for node in walk(statement)
        if isinstance(node, Generator)
        for name in node.targets
    }
    placed: list[_Placed] = []
    whole: _TotalMaps = {}
    for statement in function.body:
        for part in _split_conjuncts(statement):
            if isinstance(part, Require):
                _insert_guard(placed, part, whole)
            else:
                placed.append(_Placed(part, whole))
                whole = _after(part, whole, bound)
    return replace(function, body=tuple(_expand_map_choices(placed, bound)))


def _split_conjuncts(statement: Stmt) -> tuple[Stmt, ...]:
    """Give a guard for each condition that `and` joins."""
    match statement:
        case Require(And(operands)):
            return tuple(replace(statement, test=each) for each in operands)
        case _:
            return (statement,)


def _insert_guard(placed: list[_Placed], guard: Require, whole: _TotalMaps) -> None:
    """Put a guard behind the last assignment that it depends on."""
    best = at = len(placed)
    if not _may_raise(guard.test, whole) and not is_nondeterministic(guard.test):
        reads = frozenset(_reads(guard.test))
        while at and _can_hoist_past(placed[at - 1], reads):
            at -= 1
            if isinstance(placed[at].statement, Assign):
                best = at
    placed.insert(best, _Placed(guard, whole if best == len(placed) else placed[best].whole))


def _can_hoist_past(placed: _Placed, reads: frozenset[_Root]) -> bool:
    """Tell whether a guard that reads these may come before a statement."""
    match placed.statement:
        case Assign(FieldPlace() | LocalPlace() as place, value):
            return _root(place) not in reads and not _may_raise(value, placed.whole)
        case Require(test):
            return not _may_raise(test, placed.whole)
        case _:
            return False


def _chooses(statement: Stmt) -> bool:
    return isinstance(statement, Assign) and is_nondeterministic(statement.value)


def _expand_map_choices(placed: list[_Placed], bound: set[str]) -> Iterator[Stmt]:
    """Give the statements, with maps filled key by key where guards can decide before the end."""
    for at, each in enumerate(placed):
        statement = each.statement
        rounds = None
        if isinstance(statement, Assign) and _chooses(statement):
            rounds = _rounds(statement, each.whole, _guards(placed[at + 1 :]), bound)
        yield from rounds or (statement,)


def _guards(placed: list[_Placed]) -> Iterator[tuple[Expr, _TotalMaps]]:
    """Give the guards with which some statements begin."""
    for each in placed:
        if not isinstance(each.statement, Require):
            return
        yield each.statement.test, each.whole


def _rounds(
    statement: Assign, whole: _TotalMaps, guards: Iterator[tuple[Expr, _TotalMaps]], bound: set[str]
) -> tuple[Stmt, ...] | None:
    """Give a loop that fills a map, with what the guards say of a part of it."""
    match statement:
        case Assign(
            FieldPlace() | LocalPlace() as place,
            MapComprehension(
                Local(key), value, (Generator((name,), False, Domain() as domain, ()),)
            ),
        ) if key == name and isinstance(place.type, MapType) and place.name not in bound:
            pass
        case _:
            return None
    if _root(place) in _reads(value) or _may_raise(value, whole):
        return None
    span, table = statement.span, _read(place)
    early = [
        Require(part, span=test.span)
        for test, known in guards
        if not is_nondeterministic(test) and not _may_raise(test, known)
        if (part := weaken_to_partial_map(test, table)) is not None
    ]
    if not early:
        return None
    variable = Local(f"{name} of {place.name}", domain.of, span=span)
    entry = KeyPlace(place, variable, place.type.value, span=span)
    fill = Assign(entry, substitute(value, {name: variable}), span=span)
    return (
        replace(statement, value=MapLiteral((), place.type, span=span)),
        For((variable.name,), False, domain, (fill, *early), span=span),
    )


# What is known of maps


def _after(statement: Stmt, whole: _TotalMaps, bound: set[str]) -> _TotalMaps:
    """Give the maps that have all keys after a statement that is not a guard."""
    match statement:
        case Assign(FieldPlace() | LocalPlace() as place, value):
            rest = {root: keys for root, keys in whole.items() if root != _root(place)}
            keys = () if place.name in bound else _keys(value)
            return {**rest, _root(place): keys} if keys else rest
        case _:
            return {}


def _keys(value: Expr) -> tuple[Type, ...]:
    """Give the types of a new map's keys, and of those of the maps in it, if it has all of them."""
    match value:
        case MapComprehension(Local(key), inner, (Generator((name,), False, Domain(of), ()),)) if (
            key == name
        ):
            return of, *_keys(inner)
        case _:
            return ()


def _may_raise(expr: Expr, whole: _TotalMaps) -> bool:
    """Tell whether an expression may be an evaluation error, which a choice of nothing is not."""
    return any(
        is_partial_operator(node) and not isinstance(node, OneOf) and not _is_there(node, whole)
        for node in walk(expr)
        if is_expr(node)
    )


def _is_there(expr: Expr, whole: _TotalMaps) -> bool:
    """Tell whether it looks up a key of a map that has all of them."""
    keys: list[Type] = []
    while isinstance(expr, Lookup):
        keys.append(expr.key.type)
        expr = expr.operand
    match expr:
        case FieldRead(name, False):
            known = whole.get((True, name), ())
        case Local(name):
            known = whole.get((False, name), ())
        case _:
            return False
    return bool(keys) and tuple(reversed(keys)) == known[: len(keys)]


def _root(place: FieldPlace | LocalPlace) -> _Root:
    return isinstance(place, FieldPlace), place.name


def _read(place: FieldPlace | LocalPlace) -> Expr:
    if isinstance(place, FieldPlace):
        return FieldRead(place.name, False, place.type, span=place.span)
    return Local(place.name, place.type, span=place.span)


def _reads(node: Node) -> Iterator[_Root]:
    """Give the fields and locals that a node reads, those of helpers included."""
    for each in walk(node):
        match each:
            case FieldRead(name):
                yield True, name
            case Local(name):
                yield False, name
            case Call(function):
                yield from (root for inner in function.body for root in _reads(inner) if root[0])
            case _:
                pass
