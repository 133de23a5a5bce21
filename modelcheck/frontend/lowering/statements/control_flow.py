"""Lower `if` and `for`, merging definedness and narrowed types at join points."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from copy import copy
from dataclasses import dataclass, replace

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import block_locals
from modelcheck.frontend.lowering.core.builders import as_list
from modelcheck.frontend.lowering.core.narrowing import (
    TypeMap,
    narrowing_maps,
    referenced_variables,
)
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.comprehensions import (
    is_unpacked_by_loop,
    loop_targets,
    lower_iterable,
)
from modelcheck.frontend.lowering.expressions.lvalues import (
    check_assignable_name,
    fresh_local_name,
    local_name_for,
)
from modelcheck.frontend.lowering.inference.variables import rebinding_error
from modelcheck.ir.expr import Expr, Items, MapValues
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.stmt import For, If, Stmt
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.ordering import has_iteration_order
from modelcheck.ir.types import MapType, TupleType, Type


@dataclass(frozen=True)
class FlowState:
    """The dataflow state at a program point: definitely assigned locals and narrowed types.

    `types` has the locals' types, since the cases of a `match` may bind one name at different
    types.
    """

    assigned: frozenset[str]
    narrowed: TypeMap
    types: Mapping[str, Type]


def save_flow_state(scope: Scope) -> FlowState:
    return FlowState(frozenset(scope.assigned), dict(scope.narrowed), dict(scope.locals))


def restore_flow_state(scope: Scope, state: FlowState, extra: TypeMap | None = None) -> None:
    """Reset the scope to `state`, adding the narrowed types in `extra`."""
    scope.assigned = set(state.assigned)
    scope.narrowed = {**state.narrowed, **(extra or {})}


def merge_flow_states(ends: list[tuple[FlowState, bool]], before: FlowState) -> FlowState:
    """Return the meet of the states of the branches that fall through."""
    live_ends = [end for end, falls_through in ends if falls_through]
    if not live_ends:
        return before
    assigned = live_ends[0].assigned
    types = live_ends[0].types
    for end in live_ends:
        assigned &= end.assigned
        assigned -= {name for name in assigned if end.types.get(name) != types.get(name)}
    first, *others = (end.narrowed for end in live_ends)
    narrowed = {
        place: type_
        for place, type_ in first.items()
        if all(other.get(place) == type_ for other in others)
    }
    return FlowState(assigned, narrowed, types)


def lower_if(node: ast.If, scope: Scope) -> tuple[tuple[Stmt, ...], bool]:
    """Lower an `if`, and return whether control can fall through it."""
    test = dispatch.lower_condition(node.test, scope)
    when_true, when_false = narrowing_maps(test)
    before = save_flow_state(scope)
    restore_flow_state(scope, before, when_true)
    then, then_falls_through = dispatch.lower_block(node.body, scope)
    after_then = save_flow_state(scope)
    restore_flow_state(scope, before, when_false)
    otherwise, else_falls_through = dispatch.lower_block(node.orelse, scope)
    after_else = save_flow_state(scope)
    restore_flow_state(
        scope,
        merge_flow_states(
            [(after_then, then_falls_through), (after_else, else_falls_through)], before
        ),
    )
    lowered = If(test, then, otherwise, span=scope.span(node))
    return (lowered,), then_falls_through or else_falls_through


def lower_for(node: ast.For, scope: Scope) -> tuple[For, list[set[str]]]:
    """Lower a `for` without its `else`; also return the locals assigned at each `break`."""
    iterable = lower_iterable(node.iter, scope)
    if isinstance(iterable, MapValues) and isinstance(table := iterable.operand.type, MapType):
        # The keys distinguish the iterations.
        pairs = replace(iterable.type, element=TupleType((table.key, table.value)))
        iterable = Items(iterable.operand, pairs, span=iterable.span)
        key = ast.copy_location(ast.Name(fresh_local_name("key", scope), ast.Store()), node.target)
        node = copy(node)
        node.target = ast.copy_location(ast.Tuple([key, node.target], ast.Store()), node.target)
    if has_defined_order(iterable) and not has_iteration_order(iterable.type):
        iterable = as_list(iterable)
    names, nested = loop_targets(node.target, iterable, scope)
    before = save_flow_state(scope)
    _invalidate_narrowing(node, scope)
    names = {local_name_for(name, type_, scope): type_ for name, type_ in names.items()}
    for name, type_ in names.items():
        _declare_target(name, type_, node.target, scope)
    unpacking: list[ast.stmt] = [
        ast.copy_location(
            ast.Assign([subtarget], ast.copy_location(ast.Name(name), subtarget)), subtarget
        )
        for subtarget, name in nested
    ]
    outer_breaks, outer_overwritten = scope.breaks, scope.overwritten
    entry = save_flow_state(scope)
    while True:  # a mutation in the body also invalidates narrowing in the next iteration
        scope.breaks, scope.overwritten = list[set[str]](), set[Expr]()
        body, _ = dispatch.lower_block([*unpacking, *node.body], scope)
        if scope.overwritten.isdisjoint(entry.narrowed):
            break
        entry, before = (_without(each, scope.overwritten) for each in (entry, before))
        outer_overwritten |= scope.overwritten
        restore_flow_state(scope, entry)
    breaks, scope.breaks = scope.breaks, outer_breaks
    scope.overwritten |= outer_overwritten
    restore_flow_state(scope, before)
    _invalidate_narrowing(node, scope)
    unpack = is_unpacked_by_loop(node.target, nested)
    return For(tuple(names), unpack, iterable, body, span=scope.span(node)), breaks


def _without(state: FlowState, references: set[Expr]) -> FlowState:
    narrowed = {each: type_ for each, type_ in state.narrowed.items() if each not in references}
    return FlowState(state.assigned, narrowed, state.types)


def _declare_target(name: str, type_: Type, target: ast.expr, scope: Scope) -> None:
    check_assignable_name(name, scope, target)
    declared = scope.locals.get(name, erase_bounds(type_))
    if not is_assignable(type_, declared):
        raise rebinding_error(name, declared, type_, target, scope)
    scope.declare(name, declared)
    scope.invalidate_narrowing("local", name)


def _invalidate_narrowing(node: ast.For, scope: Scope) -> None:
    """Discard narrowed types that the loop may write, since it can iterate again."""
    names = set(block_locals([node]))
    fields, calls_helper = written_fields(node, scope)
    scope.narrowed = {
        place: type_
        for place, type_ in scope.narrowed.items()
        if not any(
            (name in names) if kind == "local" else (calls_helper or name in fields)
            for kind, name in referenced_variables(place)
        )
    }


def written_fields(node: ast.stmt, scope: Scope) -> tuple[set[str], bool]:
    """Return the fields that a statement may write, and whether it calls a helper."""
    fields: set[str] = set()
    calls_helper = False
    for child in ast.walk(node):
        match child:
            case ast.Attribute(value=ast.Name(), attr=name, ctx=ast.Store()):
                fields.add(scope.instance.qualified_name(name))
            case ast.Subscript(value=receiver, ctx=ast.Store() | ast.Del()):
                fields |= _mentioned_fields(receiver, scope)
            case ast.Call(func=ast.Attribute(value=receiver)):
                fields |= _mentioned_fields(receiver, scope)
                calls_helper = calls_helper or scope.is_helper_receiver(receiver)
            case _:
                pass
    return fields, calls_helper


def _mentioned_fields(node: ast.expr, scope: Scope) -> set[str]:
    attributes = [each for each in ast.walk(node) if isinstance(each, ast.Attribute)]
    return {
        scope.instance.qualified_name(each.attr) for each in attributes if scope.is_self(each.value)
    }
