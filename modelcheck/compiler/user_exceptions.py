"""Lower a `try` that catches the user's own exceptions, by inlining and tail duplication.

    try:                             if m.term < node.term:      # `handle` raises `Stale` here
        node.handle(m)                   self.dropped += 1
        self.acks += 1        ->     else:
    except Stale:                        ...                     # the rest of `handle`
        self.dropped += 1                self.acks += 1

Only a `raise` statement makes such an exception.  The helpers that reach one are inlined, and the
handler takes its place.  A `raise` in a loop first moves behind it, with a flag and a `break`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import count, takewhile
from typing import Final

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import Block, LoweringError
from modelcheck.compiler.lowering.core.effects import caught_raises
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.statements import control_flow as flow
from modelcheck.compiler.lowering.statements.messages import bind_exception
from modelcheck.compiler.references.inlining import Body, inline_body
from modelcheck.compiler.references.variables import NameSupply, local_names
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Call, Literal
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import BOOL
from modelcheck.loader.errors.expressions import TryStatement
from modelcheck.source.span import Span

_MAX_SPLITS: Final = 512  # each conditional `raise` may double the code after it
_Handlers = dict[Span, Callable[[Body], Body]]


def lower_user_try(
    node: ast.Try, caught: Mapping[ast.ExceptHandler, tuple[type, ...]], scope: Scope
) -> Block:
    """Lower a `try` without `finally`, given the classes of each handler.

    Raises: `LoweringError` (MC124) if a helper that raises cannot be inlined.
    """
    context, before = scope.context, flow.save_flow_state(scope)
    outer, functions = context.caught, context.functions
    # Helpers are lowered again, with each call that may raise in a statement of its own.
    context.functions = {}
    context.caught = sum(caught.values(), outer)
    try:
        body, falls_through = dispatch.lower_block(node.body, scope)
        parameters = (st.Parameter(name, BOOL) for name in {*scope.locals, *scope.local_names})
        names = NameSupply(st.Function("", tuple(parameters), body, None))
        body = _expose_raises(body, names, scope)
        raises = caught_raises(context, *body)
    finally:
        context.caught, context.functions = outer, context.functions | functions
    scope.local_names |= local_names(body)
    otherwise: Body = ()
    if falls_through:
        otherwise, falls_through = dispatch.lower_block(node.orelse, scope)
    ends = [(flow.save_flow_state(scope), falls_through)]

    def handle(handler: ast.ExceptHandler, raising: Body) -> Body:
        flow.restore_flow_state(scope, before)
        flow.invalidate_narrowing(node, scope)
        scope.invalidate_field_narrowing()
        name, parts = handler.name or "", dict[str, ast.expr]()
        scope.exceptions[name] = caught[handler][0]
        for place in filter(None, takewhile(bool, map(_part_place, reversed(raising[:-1])))):
            scope.declare(place.name, place.type)
            parts[place.name.split(".")[1]] = ast.copy_location(ast.Name(place.name), handler)
        stores = bind_exception(name, parts if name else {}, scope)
        has_handlers = any(isinstance(part, ast.Try | ast.With) for part in ast.walk(handler))
        scope.reraise = () if has_handlers else raising[-1:]
        block, is_live = dispatch.lower_block(handler.body, scope)
        scope.reraise = ()
        bind_exception(name, {}, scope)
        ends.append((flow.save_flow_state(scope), is_live))
        return (*stores, *block)

    handlers: _Handlers = {}
    for handler, classes in caught.items():
        spans = [x for x in raises if x not in handlers and issubclass(context.raised[x], classes)]
        handlers |= dict.fromkeys(spans, partial(handle, handler))
        if not (spans or handler.name):
            handle(handler, (st.Fail(""),))  # It never runs, but its frames need types.
    body = _with_handlers(body, handlers, otherwise, count())
    flow.restore_flow_state(scope, flow.merge_flow_states(ends, before))
    return body, any(is_live for _, is_live in ends)


def _part_place(statement: st.Stmt) -> st.LocalPlace | None:
    place = getattr(statement, "place", None)
    return place if isinstance(place, st.LocalPlace) and place.name.startswith("raised.") else None


def _expose_raises(body: Body, names: NameSupply, scope: Scope) -> Body:
    """Return `body` with no caught `raise` inside a helper or a loop."""
    result: list[st.Stmt] = []
    for statement in body:
        raises = caught_raises(scope.context, statement)
        match statement:
            case _ if not raises or isinstance(statement, st.Fail):
                result.append(statement)
            case st.If(test, then, otherwise) if not caught_raises(scope.context, test):
                branches = (_expose_raises(branch, names, scope) for branch in (then, otherwise))
                result.append(st.If(test, *branches, span=statement.span))
            case st.For(iterable=items) if not caught_raises(scope.context, items):
                exits, tests = _Handlers(), list[st.Stmt]()
                for span, failure in raises.items():
                    flag = names.save(Literal(False, BOOL, span=span), "raised", result)
                    place = st.LocalPlace(flag.name, BOOL, span=span)
                    store = st.Assign(place, Literal(True, BOOL, span=span), span=span)
                    exits[span] = lambda _, store=store: (store, st.Break(span=store.span))
                    tests.append(st.If(flag, (failure,), (), span=span))
                exposed = _expose_raises(statement.body, names, scope)
                inner = _with_handlers(exposed, exits, (), count())
                result += replace(statement, body=inner), *tests
            case st.CallStmt(call, target) | st.Assign(target, call, in_place=False) if (
                isinstance(call, Call)
                and not call.old
                and (inlined := inline_body(call, target, names, None))
            ):
                result += _expose_raises(inlined, names, scope)
            case _:
                hint = (
                    f"`{next(iter(raises.values())).why}` is raised from here: call a method "
                    "that raises it in a statement of its own, with no `return` in its loops"
                )
                raise LoweringError(TryStatement(hint, span=statement.span))
    return tuple(result)


def _with_handlers(body: Body, handlers: _Handlers, otherwise: Body, splits: Iterator[int]) -> Body:
    """Replace each `raise` by its handler; the paths without one end with `otherwise`."""
    for index, statement in enumerate(body):
        match statement:
            case st.Fail(span=span) if span in handlers:
                return (*body[:index], *handlers[span](body[: index + 1]))
            case st.Fail() | st.Return() | st.Break() | st.Continue():
                return body[: index + 1]
            case st.If(test, then, orelse) if any(
                isinstance(node, st.Fail) and node.span in handlers for node in walk(statement)
            ):
                if next(splits) == _MAX_SPLITS:
                    hint = "too many paths lead through the `try` that catches what this raises"
                    raise LoweringError(TryStatement(hint, span=statement.span))
                paths = ((*branch, *body[index + 1 :]) for branch in (then, orelse))
                branches = (_with_handlers(path, handlers, otherwise, splits) for path in paths)
                return (*body[:index], st.If(test, *branches, span=statement.span))
            case _:
                pass
    return (*body, *otherwise)
