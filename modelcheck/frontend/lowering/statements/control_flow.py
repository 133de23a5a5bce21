"""Lower `if` and `for`, merging definedness and narrowed types at join points."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from dataclasses import dataclass

from modelcheck.frontend.errors.statements import LoopElse, LoopOverUnordered
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import block_locals
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.iterables import has_distinct_elements
from modelcheck.frontend.lowering.core.messages import format_type_with_article, redefinition_error
from modelcheck.frontend.lowering.core.narrowing import TypeMap, narrowing_maps, roots_of
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.comprehensions import loop_targets, lower_iterable
from modelcheck.frontend.lowering.expressions.lvalues import local_name_for, local_target
from modelcheck.ir.expr import Expr, Items, Keys, MapValues
from modelcheck.ir.stmt import For, If, Stmt
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.ordering import has_iteration_order
from modelcheck.ir.types import Type
from modelcheck.source.span import Span


@dataclass(frozen=True)
class FlowState:
    """What is known at a point of a body: which locals have values, and narrowed places.

    `types` has the locals' types: cases of a `match` may bind one name to values of several.
    """

    assigned: frozenset[str]
    facts: TypeMap
    types: Mapping[str, Type]


def snapshot(scope: Scope) -> FlowState:
    """Give what is known at this point."""
    return FlowState(frozenset(scope.assigned), dict(scope.facts), dict(scope.locals))


def restore(scope: Scope, point: FlowState, more: TypeMap | None = None) -> None:
    """Go back to what was known at another point, and the facts that hold besides."""
    scope.assigned = set(point.assigned)
    scope.facts = {**point.facts, **(more or {})}


def merge_states(ends: list[tuple[FlowState, bool]], before: FlowState) -> FlowState:
    """Give what is known after branches: what all of those say that go on."""
    open_ends = [end for end, goes_on in ends if goes_on]
    if not open_ends:
        return before
    assigned = open_ends[0].assigned
    types = open_ends[0].types
    for end in open_ends:
        assigned &= end.assigned
        assigned -= {name for name in assigned if end.types.get(name) != types.get(name)}
    first, *others = (end.facts for end in open_ends)
    facts = {
        place: type_
        for place, type_ in first.items()
        if all(other.get(place) == type_ for other in others)
    }
    return FlowState(assigned, facts, types)


def lower_if(node: ast.If, scope: Scope) -> tuple[tuple[Stmt, ...], bool]:
    """Give an `if`, and whether the body may go on after it."""
    test = dispatch.lower_condition(node.test, scope)
    when_true, when_false = narrowing_maps(test)
    before = snapshot(scope)
    restore(scope, before, when_true)
    then, then_goes_on = dispatch.lower_block(node.body, scope)
    after_then = snapshot(scope)
    restore(scope, before, when_false)
    otherwise, else_goes_on = dispatch.lower_block(node.orelse, scope)
    after_else = snapshot(scope)
    restore(scope, merge_states([(after_then, then_goes_on), (after_else, else_goes_on)], before))
    lowered = If(test, then, otherwise, span=scope.span(node))
    return (lowered,), then_goes_on or else_goes_on


def lower_for(node: ast.For, scope: Scope) -> tuple[tuple[Stmt, ...], bool]:
    """Give a `for`; the body always may go on after it.

    Raises: `LoweringError` when it runs over something without an order, or has an `else`.
    """
    if node.orelse:
        raise LoweringError(LoopElse("for", span=else_span(node, scope)))
    iterable = lower_iterable(node.iter, scope)
    if not (has_iteration_order(iterable.type) or has_distinct_elements(iterable)):
        raise LoweringError(LoopOverUnordered(_what(iterable), span=iterable.span))
    names, inside = loop_targets(node.target, iterable, scope)
    before = snapshot(scope)
    _invalidate_narrowing(node, scope)
    names = {local_name_for(name, type_, scope): type_ for name, type_ in names.items()}
    for name, type_ in names.items():
        _declare_target(name, type_, node.target, scope)
    taken_apart: list[ast.stmt] = [
        ast.copy_location(ast.Assign([part], ast.copy_location(ast.Name(name), part)), part)
        for part, name in inside
    ]
    body, _ = dispatch.lower_block([*taken_apart, *node.body], scope)
    restore(scope, before)
    _invalidate_narrowing(node, scope)
    unpack = isinstance(node.target, ast.Tuple | ast.List)
    return (For(tuple(names), unpack, iterable, body, span=scope.span(node)),), True


def _declare_target(name: str, type_: Type, target: ast.expr, scope: Scope) -> None:
    local_target(name, scope, target)
    declared = scope.locals.get(name, erase_bounds(type_))
    if not is_assignable(type_, declared):
        raise LoweringError(redefinition_error(name, declared, type_, scope.span(target)))
    scope.declare(name, declared)
    scope.invalidate("local", name)


def _what(iterable: Expr) -> str:
    match iterable:
        case Keys():
            return "the keys of a dict"
        case MapValues():
            return "the values of a dict"
        case Items():
            return "the items of a dict"
        case _:
            return format_type_with_article(iterable.type)


def else_span(node: ast.For | ast.While, scope: Scope) -> Span:
    """Give the span of the word `else`, which Python's AST leaves out."""
    source = scope.unit.source
    last = node.body[-1].end_lineno or node.body[-1].lineno
    for number in range(node.orelse[0].lineno, last, -1):
        text = source.line(number)
        if text.lstrip().startswith("else"):
            start = text.index("else") + 1
            return Span(source.path, number, start, number, start + len("else"))
    return scope.span(node.orelse[0])


def _invalidate_narrowing(node: ast.For, scope: Scope) -> None:
    """Drop what was known of places that the loop may write: a later round starts after them."""
    names = set(block_locals([node]))
    fields, calls_helper = written_fields(node, scope)
    scope.facts = {
        place: type_
        for place, type_ in scope.facts.items()
        if not any(
            (name in names) if kind == "local" else (calls_helper or name in fields)
            for kind, name in roots_of(place)
        )
    }


def written_fields(node: ast.stmt, scope: Scope) -> tuple[set[str], bool]:
    """Give the fields that a statement may write, and whether it calls a helper."""
    fields: set[str] = set()
    calls_helper = False
    for each in ast.walk(node):
        match each:
            case ast.Attribute(value=ast.Name(), attr=name, ctx=ast.Store()):
                fields.add(scope.part.path(name))
            case ast.Subscript(value=changed, ctx=ast.Store() | ast.Del()):
                fields |= _fields_in(changed, scope)
            case ast.Call(func=ast.Attribute(value=changed)):
                fields |= _fields_in(changed, scope)
                calls_helper = calls_helper or scope.has_helpers(changed)
            case _:
                pass
    return fields, calls_helper


def _fields_in(node: ast.expr, scope: Scope) -> set[str]:
    inner = [part for part in ast.walk(node) if isinstance(part, ast.Attribute)]
    return {scope.part.path(part.attr) for part in inner if scope.is_self(part.value)}
