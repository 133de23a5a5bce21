"""Static analysis: find the dicts that are total functions over their key type.

    latest = {r: 0 for r in Receiver}, latest[r] += 1      one level: `[latest EXCEPT ![r] = 1]`
    queue = {r: {} for r in Receiver}, queue[r][m] = e     one level, not two
    arrived = {}, arrived[m] = 1                           none: `(m :> 1) @@ arrived`

The total depth of a value is the number of nested dict levels that have every key.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Bind, GuardedCommand, NormalModule
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import MapType, Type
from modelcheck.ir.values import MapValue

TotalDepths: TypeAlias = Mapping[str, int]
"""The total depth of each local by its name, and of each field by its `field_key`."""
_UNBOUNDED_DEPTH = 99
"""The total depth of a value that is not a dict."""


def field_key(name: str) -> str:
    """Return a key for a field that differs from that of a local with its name."""
    return f"<field> {name}"


def field_total_depths(normal: NormalModule) -> dict[str, int]:
    """Return the total depth of each field, as a greatest fixed point over all steps."""
    field_depths = {
        field_key(field.name): dict_nesting_depth(field.type) for field in normal.module.fields
    }
    while True:
        before = dict(field_depths)
        for step in (normal.init, *normal.actions):
            _apply_step_to_depths(step, field_depths)
        if field_depths == before:
            return field_depths


def dict_nesting_depth(type_: Type) -> int:
    depth = 0
    while isinstance(type_, MapType):
        depth, type_ = depth + 1, type_.value
    return depth


def _apply_step_to_depths(step: GuardedCommand, field_depths: dict[str, int]) -> None:
    depths = dict(field_depths)
    for clause in step.clauses:
        if isinstance(clause, Bind):
            depths = bind_total_depth(clause.name, clause.value, depths)
    for name, value in step.updates:
        key = field_key(name)
        field_depths[key] = min(field_depths[key], total_depth(value, depths))


def total_depth(expr: Expr, depths: TotalDepths) -> int:
    """Return how many nested dict levels of `expr` provably have every key."""
    if not any(isinstance(member, MapType) for member in union_members(expr.type)):
        return _UNBOUNDED_DEPTH
    match expr:
        case ex.FieldRead(name):
            return depths.get(field_key(name), 0)
        case ex.Local(name):
            return depths.get(name, 0)
        case ex.Narrow(operand):
            return total_depth(operand, depths)
        case ex.Literal(value):
            return 0 if isinstance(value, MapValue) else _UNBOUNDED_DEPTH
        case ex.Conditional(_, then, otherwise):
            return min(total_depth(then, depths), total_depth(otherwise, depths))
        case ex.Let(name, value, body):
            return total_depth(body, {**depths, name: total_depth(value, depths)})
        case ex.Lookup(operand):
            return max(total_depth(operand, depths) - 1, 0)
        case ex.Store(operand, _, value):
            depth = total_depth(operand, depths)
            return min(depth, 1 + total_depth(value, depths))
        case ex.Merge(left, right):
            depth = total_depth(left, depths)
            return min(depth, max(1, total_depth(right, depths))) if depth else 0
        case ex.MapComprehension(
            ex.Local(key), value, (ex.Generator((target,), _, ex.Domain(of), ()),), type_
        ):
            return 1 + total_depth(value, depths) if key == target and of == type_.key else 0
        case ex.TupleItem(ex.Fold() as fold, index):
            return carried_total_depths(fold, depths)[index]
        case ex.TupleItem(ex.Local(name), index):
            return depths.get(f"{name}[{index}]", 0)
        case _:
            return 0


def carried_total_depths(fold: ex.Fold, depths: TotalDepths) -> list[int]:
    """Return the total depths of a loop's carried values, at the fixed point."""
    current = [total_depth(initial, depths) for initial in fold.initial]
    while True:
        inside = {**depths, **dict(zip(fold.names, current, strict=True))}
        stepped = _tuple_total_depths(fold.step, len(current), inside)
        after = [min(pair) for pair in zip(current, stepped, strict=True)]
        if after == current:
            return current
        current = after


def _tuple_total_depths(step: Expr, size: int, depths: TotalDepths) -> list[int]:
    match step:
        case ex.MakeTuple(items):
            return [total_depth(item, depths) for item in items]
        case ex.Conditional(_, then, otherwise):
            branches = (_tuple_total_depths(branch, size, depths) for branch in (then, otherwise))
            return [min(pair) for pair in zip(*branches, strict=True)]
        case ex.Let(name, value, body):
            return _tuple_total_depths(body, size, {**depths, name: total_depth(value, depths)})
        case _:
            return [0] * size


def bind_total_depth(name: str, value: Expr, depths: TotalDepths) -> dict[str, int]:
    """Return `depths` extended by the binding of `name` to `value`."""
    inner = value.then if isinstance(value, ex.Conditional) else value
    extended = {**depths, name: total_depth(value, depths)}
    if isinstance(inner, ex.Fold):
        extended |= {
            f"{name}[{n}]": depth for n, depth in enumerate(carried_total_depths(inner, depths))
        }
    return extended
