"""Lower a `try` that catches the user's own exceptions, by inlining and tail duplication.

The IR has no handlers: a `raise` is a `Fail`, which ends the step with an evaluation error.  But
only a `raise` statement makes an exception of a user's class, so each source of one is known, and
the handler can take its place:

    try:                             if m.term < node.term:      # `handle` raises `Stale` here
        node.handle(m)                   self.dropped += 1
        self.acks += 1        ->     else:
    except Stale:                        ...                     # the rest of `handle`
        self.dropped += 1                self.acks += 1

First, `_expose_raises` inlines the helpers that reach a caught `raise`, and moves each such `raise`
out of its loops.  Then `_with_handlers` moves the code after an `if` that may raise into both of
its branches, so that a path can simply end with its handler.

An exception is not a value in the IR.  A `raise` saves the attributes that handlers read in locals,
directly before its `Fail`, and each copy of a handler takes them from there:

    try:
        raise Busy(delay=2)          raised.delay = 2
    except Busy as e:         ->     e.delay = raised.delay      # Both names are plain locals.
        self.wait = e.delay          self.wait = e.delay

A `raise` that moves out of a loop leaves these assignments behind.  A handler that reads `e.delay`
then fails to lower, and the spec runs on CPython.

Invariant: no caught `raise` remains, and no statement of the `try` or its `else` runs after a
handler.  A `raise` that cannot be exposed is reported (MC124), since it would otherwise be an
evaluation error that CPython does not have.

Inlining copies a `Fail` but keeps its span, so the span identifies the `raise` statement in the
source.  `context.raised` has its class.

Tests: `test_a_compiled_form_has_the_states_and_verdicts_of_the_python_tier` and
`test_a_near_miss_is_left_to_the_python_tier`, in
`tests/differential/constructs/test_function_forms.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Collection, Generator, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Final, NamedTuple

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import Block, LoweringContext, LoweringError
from modelcheck.compiler.lowering.core.effects import caught_raises
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.statements import control_flow as flow
from modelcheck.compiler.lowering.statements.messages import bind_exception, saved_attributes
from modelcheck.compiler.references.inlining import Body, inline_body
from modelcheck.compiler.references.variables import NameSupply, local_names
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Call, Expr, Literal
from modelcheck.ir.traversal import find_nodes
from modelcheck.ir.types import BOOL
from modelcheck.loader.errors.expressions import TryStatement
from modelcheck.loader.syntax.traversal import of_type, walk
from modelcheck.source.span import Span

_MAX_SPLITS: Final = 512  # each conditional `raise` may double the code after it


class _Raise(NamedTuple):
    """One copy of a lowered `raise` statement."""

    failure: st.Fail
    attributes: tuple[tuple[str, st.LocalPlace], ...] = ()
    """The name of each saved attribute of the exception, with the local that holds it."""


_Handlers = dict[Span, Callable[[_Raise], Body]]
"""By the span of a `raise`: the function that builds the replacement for each copy of it."""


def lower_user_try(
    node: ast.Try, caught: Mapping[ast.ExceptHandler, tuple[type, ...]], scope: Scope
) -> Block:
    """Lower a `try` without `finally`, given the classes of each handler.

    `caught` must be in source order, and have only the user's own classes; `try_statements.py`
    lowers every other `try`.  Return the statements, and whether control can fall through them.
    Raises: `LoweringError` (MC124) if a helper that raises cannot be inlined.
    """
    before = flow.save_flow_state(scope)
    all_classes = sum(caught.values(), ())
    with _catching(all_classes, scope.context):
        body, falls_through = dispatch.lower_block(node.body, scope)
        body = _expose_raises(body, _unused_names(body, scope), scope.context)
        raises = caught_raises(scope.context, *body)  # by this `try` or an outer one
    scope.local_names |= local_names(body)
    otherwise: Body = ()
    if falls_through:
        otherwise, falls_through = dispatch.lower_block(node.orelse, scope)
    lowering = _HandlerLowering(node, caught, scope, before)
    return lowering.insert_handlers(body, raises, otherwise, falls_through=falls_through)


class _HandlerLowering:
    """Lowers a copy of a handler for each `raise`, and merges the paths out of one `try`.

    A *flow state* is what a scope knows at one point: which locals are assigned, and which types
    are narrowed.  Each copy of a handler starts from the flow state before the `try`, so none sees
    that of another.
    """

    def __init__(
        self,
        node: ast.Try,
        caught: Mapping[ast.ExceptHandler, tuple[type, ...]],
        scope: Scope,
        before: flow.FlowState,
    ) -> None:
        self._node = node
        self._caught = caught
        self._scope = scope
        self._before = before
        self._ends: list[tuple[flow.FlowState, bool]] = []
        """The flow state at the end of each path so far, and whether control can get there."""

    def insert_handlers(
        self, body: Body, raises: Collection[Span], otherwise: Body, *, falls_through: bool
    ) -> Block:
        """Return the whole `try`, and leave the scope with the facts that hold after every path.

        Requires: `body` and its `else` block, `otherwise`, have just been lowered.  The scope and
        `falls_through` thus describe the end of the path on which nothing is raised.
        """
        self._end_path(is_reachable=falls_through)
        handlers = self._match_handlers(raises)
        # This calls `_lower_handler` for each copy of a `raise`, which records the other paths.
        body = _with_handlers(body, handlers, otherwise, splits=count())
        flow.restore_flow_state(self._scope, flow.merge_flow_states(self._ends, self._before))
        return body, any(is_reachable for _, is_reachable in self._ends)

    def _match_handlers(self, raises: Collection[Span]) -> _Handlers:
        """Give each `raise` to the first handler of its class.  Others are for an outer `try`."""
        handlers: _Handlers = {}
        for handler, classes in self._caught.items():
            spans = [
                span
                for span in raises
                if span not in handlers and issubclass(self._scope.context.raised[span], classes)
            ]
            handlers |= dict.fromkeys(spans, partial(self._lower_handler, handler, classes[0]))
            if not (spans or handler.name):
                self._infer_types_of_unreachable(handler, classes[0])
        return handlers

    def _end_path(self, *, is_reachable: bool) -> None:
        """Record the scope's current flow state as the end of a path."""
        self._ends.append((flow.save_flow_state(self._scope), is_reachable))

    def _lower_handler(self, handler: ast.ExceptHandler, cls: type, raised: _Raise) -> Body:
        """Lower a copy of `handler` to take the place of `raised`, and record its end."""
        scope = self._scope
        # Any part of the body may have run, so keep only the facts that it cannot change.
        flow.restore_flow_state(scope, self._before)
        flow.invalidate_narrowing(self._node, scope)
        scope.invalidate_field_narrowing()
        with _bound_exception(handler, cls, raised, scope) as stores:
            block, falls_through = dispatch.lower_block(handler.body, scope)
        self._end_path(is_reachable=falls_through)
        return (*stores, *block)

    def _infer_types_of_unreachable(self, handler: ast.ExceptHandler, cls: type) -> None:
        """Lower a handler that no `raise` reaches, and drop its code.

        If it suspends a process, only lowering it infers the types of the locals saved there.
        """
        self._lower_handler(handler, cls, _Raise(st.Fail(why="")))


@contextmanager
def _bound_exception(
    handler: ast.ExceptHandler, cls: type, raised: _Raise, scope: Scope
) -> Generator[Body]:
    """Give `e.attribute` and a bare `raise` their meaning while the body of `handler` is lowered.

    Yield the assignments such as `e.delay = raised.delay`, which must run before that body.
    """
    name = handler.name or ""
    # Only diagnostics use the class.  The entry is not removed afterwards, so that a use of the
    # name after the handler is reported too.
    scope.exceptions[name] = cls
    attributes: dict[str, ast.expr] = {}
    for attribute, local in raised.attributes:
        scope.declare(local.name, local.type)
        attributes[attribute] = ast.copy_location(ast.Name(local.name), handler)
    stores = bind_exception(name, attributes if name else {}, scope)
    # A bare `raise` repeats the `Fail`.  It is refused if the handler may have handlers of its own,
    # so there is never an outer value of `reraise` to restore.
    has_handlers = bool(of_type(walk(handler), ast.Try, ast.With))
    scope.reraise = () if has_handlers else (raised.failure,)
    try:
        yield stores
    finally:
        scope.reraise = ()
        bind_exception(name, {}, scope)  # Python unbinds the name at the end of the handler.


@contextmanager
def _catching(classes: tuple[type, ...], context: LoweringContext) -> Generator[None]:
    """Lower the code of the block, and the helpers that it calls, with `classes` as caught.

    A caught `raise` saves its attributes, and a call that may reach one gets a statement of its
    own.  The helpers in the cache `context.functions` have neither, so they are lowered again.
    """
    outer_classes, cached_helpers = context.caught, context.functions
    context.functions = {}
    context.caught = (*outer_classes, *classes)
    try:
        yield
    finally:
        context.caught = outer_classes
        # Where a helper now has two lowerings, later calls get the one from before the `try`.
        context.functions = context.functions | cached_helpers


def _unused_names(body: Body, scope: Scope) -> NameSupply:
    """Return a supply of names that collide with no local of `body` or `scope`."""
    # A `NameSupply` takes a function, of which it reads only the names of parameters and locals.
    parameters = tuple(st.Parameter(name, BOOL) for name in {*scope.locals, *scope.local_names})
    return NameSupply(st.Function(name="", parameters=parameters, body=body, result=None))


def _expose_raises(body: Body, names: NameSupply, context: LoweringContext) -> Body:
    """Return `body` with no caught `raise` inside a helper or a loop.  It only reads `context`."""
    result: list[st.Stmt] = []
    for statement in body:
        raises = caught_raises(context, statement)  # also those in its callees
        match statement:
            case _ if not raises or isinstance(statement, st.Fail):
                result.append(statement)
            case st.If(test, then, otherwise) if not caught_raises(context, test):
                then = _expose_raises(then, names, context)
                otherwise = _expose_raises(otherwise, names, context)
                result.append(st.If(test, then, otherwise, span=statement.span))
            case st.For(iterable=items) if not caught_raises(context, items):
                result += _raise_after_loop(statement, raises, names, context)
            case (
                st.CallStmt(call, result=target)
                | st.Assign(place=target, value=call, in_place=False)
            ) if inlined := _inline(call, target, names):
                result += _expose_raises(inlined, names, context)
            case _:
                hint = (
                    f"`{next(iter(raises.values())).why}` is raised from here: call a method "
                    "that raises it in a statement of its own, with no `return` in its loops"
                )
                raise LoweringError(TryStatement(hint, span=statement.span))
    return tuple(result)


def _inline(value: Expr, target: st.Place | None, names: NameSupply) -> Body | None:
    """Return the statements for `target = value`, if `value` is a call that can be inlined."""
    # An `old` call is evaluated in the state before the step, which inlined code would not be.
    if not isinstance(value, Call) or value.old:
        return None
    # `tail` would be the code with which to continue after a `return` from a loop of the helper.
    return inline_body(value, target, names, tail=None)


def _raise_after_loop(
    loop: st.For, raises: Mapping[Span, st.Fail], names: NameSupply, context: LoweringContext
) -> Body:
    """Turn each `raise` in `loop` into `raised = True; break`, and add `if raised: raise`."""
    before: list[st.Stmt] = []
    breaks: _Handlers = {}
    after: list[st.Stmt] = []
    for span, failure in raises.items():
        flag = names.save(Literal(False, BOOL, span=span), "raised", out=before)
        place = st.LocalPlace(flag.name, BOOL, span=span)
        set_flag = st.Assign(place, Literal(True, BOOL, span=span), span=span)
        breaks[span] = _replace_by(set_flag, st.Break(span=span))
        after.append(st.If(flag, then=(failure,), otherwise=(), span=span))
    exposed = _expose_raises(loop.body, names, context)
    body = _with_handlers(exposed, breaks, otherwise=(), splits=count())
    return (*before, replace(loop, body=body), *after)


def _replace_by(*statements: st.Stmt) -> Callable[[_Raise], Body]:
    return lambda _raised: statements


def _with_handlers(body: Body, handlers: _Handlers, otherwise: Body, splits: Iterator[int]) -> Body:
    """Replace each `raise` by its handler; the paths without one end with `otherwise`.

    Requires: `_expose_raises` has run on `body`, since this looks only inside `if` statements.
    Handlers and `otherwise` are not searched: as in Python, only an outer `try` catches for them.
    `splits` counts the duplications in all recursive calls, which `_MAX_SPLITS` limits.
    """
    for index, statement in enumerate(body):
        match statement:
            case st.Fail(span=span) if span in handlers:
                attributes = tuple(saved_attributes(body[: index + 1]))
                replacement = handlers[span](_Raise(statement, attributes))
                return (*body[:index], *replacement)
            case st.Fail() | st.Return() | st.Break() | st.Continue():
                return body[: index + 1]
            case st.If(test, then, orelse) if any(
                node.span in handlers for node in find_nodes(st.Fail, statement)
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
