"""Static analysis: find the dicts that are total functions over their key type.

    latest = {r: 0 for r in Receiver}, latest[r] += 1      one level: `[latest EXCEPT ![r] = 1]`
    queue = {r: {} for r in Receiver}, queue[r][m] = e     one level, not two
    arrived = {}, arrived[m] = 1                           none: `(m :> 1) @@ arrived`

A number says for how many levels of dicts in dicts that is so.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir.expr import (
    Conditional,
    Domain,
    Expr,
    FieldRead,
    Fold,
    Generator,
    Let,
    Literal,
    Local,
    Lookup,
    MakeTuple,
    MapComprehension,
    Merge,
    Narrow,
    Store,
    TupleItem,
)
from modelcheck.ir.module import Bind
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import MapType, Type
from modelcheck.ir.values import MapValue

if TYPE_CHECKING:
    from modelcheck.ir.module import GuardedCommand, NormalModule

TotalDepths: TypeAlias = Mapping[str, int]
"""For fields and local names, how many levels of dicts in them have every key."""


def field_total_depths(normal: NormalModule) -> dict[str, int]:
    """Give the levels of the fields."""
    found = {each.name: dict_nesting_depth(each.type) for each in normal.module.fields}
    while True:
        before = dict(found)
        for step in (normal.init, *normal.actions):
            _lower(step, found)
        if found == before:
            return found


def dict_nesting_depth(type_: Type) -> int:
    """Give how many dicts in dicts the type has."""
    depth = 0
    while isinstance(type_, MapType):
        depth, type_ = depth + 1, type_.value
    return depth


def _lower(step: GuardedCommand, found: dict[str, int]) -> None:
    known = dict(found)
    for clause in step.clauses:
        if isinstance(clause, Bind):
            known = bind_total_depth(clause.name, clause.value, known)
    for name, value in step.updates:
        found[name] = min(found[name], total_depth(value, known))


def total_depth(expr: Expr, known: TotalDepths) -> int:
    """Give the levels of an expression."""
    if not any(isinstance(each, MapType) for each in union_members(expr.type)):
        return _UNBOUNDED_DEPTH
    match expr:
        case FieldRead(name) | Local(name):
            return known.get(name, 0)
        case Narrow(operand):
            return total_depth(operand, known)
        case Literal(value):
            return 0 if isinstance(value, MapValue) else _UNBOUNDED_DEPTH
        case Conditional(_, then, otherwise):
            return min(total_depth(then, known), total_depth(otherwise, known))
        case Let(name, value, body):
            return total_depth(body, {**known, name: total_depth(value, known)})
        case Lookup(operand):
            return max(total_depth(operand, known) - 1, 0)
        case Store(operand, _, value):
            held = total_depth(operand, known)
            return min(held, 1 + total_depth(value, known))
        case Merge(left, right):
            held = total_depth(left, known)
            return min(held, max(1, total_depth(right, known))) if held else 0
        case MapComprehension(Local(key), value, (Generator((target,), _, Domain(of), ()),), type_):
            return 1 + total_depth(value, known) if key == target and of == type_.key else 0
        case TupleItem(Fold() as fold, index):
            return carried_levels(fold, known)[index]
        case TupleItem(Local(name), index):
            return known.get(f"{name}[{index}]", 0)
        case _:
            return 0


def carried_levels(fold: Fold, known: TotalDepths) -> list[int]:
    """Give the levels of what a loop carries, in the end."""
    held = [total_depth(each, known) for each in fold.initial]
    while True:
        inside = {**known, **dict(zip(fold.names, held, strict=True))}
        after = [
            min(before, each)
            for before, each in zip(held, _of_tuple(fold.step, len(held), inside), strict=True)
        ]
        if after == held:
            return held
        held = after


def _of_tuple(step: Expr, size: int, known: TotalDepths) -> list[int]:
    match step:
        case MakeTuple(items):
            return [total_depth(each, known) for each in items]
        case Conditional(_, then, otherwise):
            pairs = zip(
                _of_tuple(then, size, known), _of_tuple(otherwise, size, known), strict=True
            )
            return [min(pair) for pair in pairs]
        case Let(name, value, body):
            return _of_tuple(body, size, {**known, name: total_depth(value, known)})
        case _:
            return [0] * size


def bind_total_depth(name: str, value: Expr, known: TotalDepths) -> dict[str, int]:
    """Give what is known where `name` stands for `value`."""
    inner = value.then if isinstance(value, Conditional) else value
    found = {**known, name: total_depth(value, known)}
    if isinstance(inner, Fold):
        found |= {f"{name}[{n}]": each for n, each in enumerate(carried_levels(inner, known))}
    return found


_UNBOUNDED_DEPTH = 99
"""Of what is not a dict, every level has every key."""
