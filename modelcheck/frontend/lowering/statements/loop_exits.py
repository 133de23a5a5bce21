"""Lower loops that are left by `break`, or else run a final block.

    for x in xs:                 exhausted = True; last_x = None
        if ok(x):                for x in xs:
            break         ->         if ok(x):
    else:                                exhausted = False; last_x = x; break
        return                   if exhausted: return
    use(x)                       else: x = last_x

A local that a loop assigns does not outlive it in the IR, so those that are assigned at every
`break` are passed on in an optional.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import replace

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import block_locals
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.statements.control_flow import (
    FlowState,
    lower_for,
    merge_flow_states,
    restore_flow_state,
    save_flow_state,
)
from modelcheck.frontend.lowering.statements.side_effect_hoisting import new_temporary
from modelcheck.ir.expr import Literal, Local, Narrow
from modelcheck.ir.stmt import Assign, Break, For, If, LocalPlace, Stmt
from modelcheck.ir.type_relations.joins import make_optional
from modelcheck.ir.types import BOOL, NONE

Block = tuple[tuple[Stmt, ...], bool]
"""Lowered statements, and whether control can fall through them."""


def lower_for_statement(node: ast.For, scope: Scope) -> Block:
    """Lower a `for` and its `else`."""
    loop, breaks = lower_for(node, scope)
    if not node.orelse:
        return (loop,), True
    source = ast.copy_location(ast.For(node.target, node.iter, node.body, []), node)
    source.end_lineno = node.body[-1].end_lineno
    return add_else(loop, source, breaks, lambda: dispatch.lower_block(node.orelse, scope), scope)


def add_else(
    loop: For, node: ast.stmt, breaks: list[set[str]], lower_else: Callable[[], Block], scope: Scope
) -> Block:
    """Return `loop`, followed by a block that runs unless a `break` ends it.

    `breaks` has the locals that are assigned at each `break` of `node`, the loop's source.
    """
    before = save_flow_state(scope)
    carried = sorted(_carried_names(node, breaks, scope))
    types = dict(scope.locals)
    otherwise, falls_through = lower_else()
    if not breaks:
        return (loop, *otherwise), falls_through
    span = loop.span
    exhausted = LocalPlace(new_temporary("exhausted", scope), BOOL, span=span)
    setup = [Assign(exhausted, Literal(True, BOOL, span=span), span=span)]
    save = [Assign(exhausted, Literal(False, BOOL, span=span), span=span)]
    restore: list[Stmt] = []
    for name in carried:
        type_, optional = types[name], make_optional(types[name])
        last = LocalPlace(new_temporary(f"last_{name}", scope), optional, span=span)
        setup.append(Assign(last, Literal(None, NONE, span=span), span=span))
        save.append(Assign(last, Local(name, type_, span=span), span=span))
        saved = Local(last.name, optional, span=span)
        value = saved if optional == type_ else Narrow(saved, type_, span=span)
        restore.append(Assign(LocalPlace(name, type_, span=span), value, span=span))
    broken = FlowState(before.assigned | set(carried), before.narrowed, types)
    ends = [(broken, True), (save_flow_state(scope), falls_through)]
    restore_flow_state(scope, merge_flow_states(ends, before))
    loop = replace(loop, body=replace_breaks(loop.body, lambda jump: (*save, jump)))
    test = Local(exhausted.name, BOOL, span=span)
    return (*setup, loop, If(test, otherwise, tuple(restore), span=span)), True


def _carried_names(node: ast.stmt, breaks: list[set[str]], scope: Scope) -> set[str]:
    """Return the locals that the loop is first to assign, and that later lines may read."""
    read_later = {
        each.id
        for statement in scope.statements
        for each in ast.walk(statement)
        if isinstance(each, ast.Name) and each.lineno > (node.end_lineno or node.lineno)
    }
    return (read_later & set(block_locals([node]))).intersection(*breaks) - scope.assigned


def replace_breaks(
    body: tuple[Stmt, ...], replacement: Callable[[Break], tuple[Stmt, ...]]
) -> tuple[Stmt, ...]:
    """Return a loop's body with its own `break` statements replaced."""
    result: list[Stmt] = []
    for each in body:
        match each:
            case Break():
                result += replacement(each)
            case If(test, then, otherwise):
                branches = replace_breaks(then, replacement), replace_breaks(otherwise, replacement)
                result.append(If(test, *branches, span=each.span))
            case _:
                result.append(each)
    return tuple(result)
