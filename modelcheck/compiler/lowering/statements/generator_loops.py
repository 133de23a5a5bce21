"""Turn the consumer of a generator into its argument: internal iteration.

The IR cannot suspend a helper.  Collecting a generator's items first would be wrong if it has
effects, since CPython interleaves those with the code that consumes the items.  So the lowering of
such a call raises `GeneratorCall`, and `statement_visitor.py` has `consume` rewrite the statement:

    for m in node.run(): BODY       ->    node.run(<consumer>=<m: BODY>)
    queue.extend(node.run())        ->    node.run(<consumer>=queue.append)
    use(sorted(node.run()))         ->    items = []; items.extend(node.run()); use(sorted(items))

`calls/function_arguments.py` then puts the consumer in the place of each `yield`.

Invariant: the original statement always exhausts the generator, as the rewritten call does.  After
a `break`, or in `any` or `next`, CPython would skip the generator's remaining effects.  Such a
statement is not rewritten, and the caller reports it.

Tests: `tests/differential/constructs/test_function_forms.py`.
"""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.compiler.lowering.calls.function_arguments import CONSUMER, LoopBody
from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.scope import Scope, block_locals
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.compiler.lowering.statements import side_effect_hoisting as hoisting
from modelcheck.ir.types import ListType, SetType
from modelcheck.loader.syntax.traversal import (
    all_names,
    is_name,
    located,
    of_type,
    walk,
)

_ITEM_METHODS: Final[dict[tuple[type, str], str]] = {
    (ListType, "extend"): "append",
    (SetType, "update"): "add",
}
"""For a container's method that adds many items, the method that adds one."""
_COLLECTORS: Final = (frozenset, list, set, sorted, sum, tuple)
"""Builtins that exhaust their only argument."""


def consume(statement: ast.stmt, call: ast.Call, scope: Scope) -> list[ast.stmt] | None:
    """Return statements that mean `statement`, or `None` if it cannot be rewritten.

    `call` is the very node in `statement` that calls the generator.  The caller lowers the result
    in place of `statement`.
    """
    match statement:
        # A loop with an `else` is not rewritten.
        case ast.For(target, source, body, []) if source is call:
            consumer = LoopBody(target, body)  # pyright: ignore[reportCallIssue]  # pyrefly: ignore[bad-argument-count]  # `_fields`
            return (
                [_call_with_consumer(call, consumer)] if _can_move_body(statement, scope) else None
            )
        # On the spec, a component or `super()`, `extend` would be the user's own method.
        case ast.Expr(ast.Call(ast.Attribute(owner, name), [source], [])) if (
            source is call and not scope.is_helper_receiver(owner)
        ):
            method = _ITEM_METHODS.get((type(dispatch.lower_expr(owner, scope).type), name))
            # `owner` is still evaluated only once: a bound method's receiver becomes an argument.
            return (
                [_call_with_consumer(call, ast.Attribute(owner, method, ast.Load()))]
                if method
                else None
            )
        case _:
            return _collect_into_list(statement, call, scope)


def _call_with_consumer(call: ast.Call, consumer: ast.expr) -> ast.stmt:
    keywords = [*call.keywords, ast.keyword(CONSUMER, consumer)]
    return located(ast.Expr(ast.Call(call.func, call.args, keywords)), call)


def _collect_into_list(statement: ast.stmt, call: ast.Call, scope: Scope) -> list[ast.stmt] | None:
    """Rewrite a statement that passes the generator to one of the `_COLLECTORS`.

    `use(sorted(node.run()))` takes two calls of `consume`.  The first hoists the collector into
    `temporary = sorted(node.run())`.  Lowering that raises `GeneratorCall` again, and the second
    call has the generator fill a list, which `sorted` then receives.
    """
    outer_calls = (node for node in of_type(walk(statement), ast.Call) if node.args == [call])
    collector = next(outer_calls, None)
    if (
        collector is None
        or collector.keywords
        or lookup_qualified(collector.func, scope) not in _COLLECTORS
    ):
        return None
    if not (isinstance(statement, ast.Assign) and statement.value is collector):
        return hoisting.hoist(statement, collector, scope)
    start, items = hoisting.new_list(call, scope)
    return [
        start,
        _call_with_consumer(call, ast.Attribute(items, "append", ast.Load())),
        located(ast.Assign(statement.targets, ast.Call(collector.func, [items], [])), statement),
    ]


def _can_move_body(loop: ast.For, scope: Scope) -> bool:
    """Return whether the body of a loop keeps its meaning inside the generator.

    There it cannot exit early, and the locals that it assigns are no longer those of the caller.
    A `continue` is allowed, since `function_arguments.py` gives it a loop of one iteration.
    """
    if any(_is_used_outside(name, loop, scope) for name in block_locals([loop])):
        return False
    return not of_type(walk(loop), ast.Break, ast.Return)


def _is_used_outside(name: str, loop: ast.For, scope: Scope) -> bool:
    """Return whether a local may carry a value into `loop` or out of it."""
    nodes = scope.nodes()
    inside = set(walk(loop.target, *loop.body))
    for other in nodes:
        # Another loop with this variable as its target never sees the value from `loop`.
        if isinstance(other, ast.For) and name in all_names(other.target):
            inside.update(walk(other.target, *other.body))
    return name in scope.assigned or any(is_name(node, name) for node in set(nodes) - inside)
