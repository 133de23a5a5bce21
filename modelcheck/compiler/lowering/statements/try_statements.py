"""Desugar a `try` that catches `LookupError` or `ValueError` to tests before each lookup.

    try:                           if key in table:
        x = table[key]                 x = table[key]
    except KeyError:       ->          use(x)
        x = 0                      else:
    else:                              x = 0
        use(x)

The body may contain only constructs whose exceptions are known, so no calls of helpers.  Any
other `try` that a process generates is presumed to catch nothing; see `runner.speculation`.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterator, Sequence
from copy import copy
from typing import Final, NamedTuple, NoReturn

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import Block, LoweringError, NeedsStatement
from modelcheck.compiler.lowering.core.scope import Scope, assigned_names
from modelcheck.compiler.lowering.core.unions import Builtin, operand_class
from modelcheck.compiler.lowering.resolution.name_resolution import MISSING, lookup_qualified
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir.collection_methods import SAFE_METHODS
from modelcheck.ir.expr import Call, Domain, Expr, Index, ListLiteral, Lookup
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import find_nodes, walk
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import BagType, IntType, ListKind, ListType, MapType, SetType, Type
from modelcheck.lang import require
from modelcheck.loader.errors.expressions import TryStatement, caught_in_process
from modelcheck.loader.syntax.traversal import located, unqualified_name
from modelcheck.passes.expr_properties import is_total
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import is_generated, origin_of

_FLAG_PREFIX: Final = "_caught"
"""That of the local which a generated handler sets, and which no other statement does."""
_CATCHABLE: Final = (KeyError, IndexError, LookupError, ValueError)
_SAFE_FUNCTIONS: Final = (abs, bool, frozenset, int, len, list, max, min, require, set, sorted, sum)
_SAFE_METHODS: Final = SAFE_METHODS | {"index"}
"""Methods of the builtin collections that raise no `LookupError`."""


def lower_try(node: ast.Try, scope: Scope) -> Block:
    """Lower a `try`.

    Raises: `LoweringError` (MC124) if the exceptions that it catches cannot be tested for.
    """
    caught = {handler: _user_exceptions(handler, scope) for handler in node.handlers}
    if all(caught.values()) and not node.finalbody and not _may_omit_user_handlers(node, scope):
        scope.context.releases.note_new_form()
        return scope.context.visitors.user_try(node, caught, scope)
    if is_generated(node):
        return _lower_generated_try(node, scope)
    statements, falls_through = dispatch.lower_block(_desugar(node, scope), scope)
    first = node.handlers[0].lineno  # that of a `suppress` spans the whole statement
    lines = range(node.lineno, first if first > node.lineno else (node.end_lineno or first) + 1)
    calls = find_nodes(Call, *statements)
    if any(call.span.line in lines for call in calls):  # a property or a special method
        raise LoweringError(TryStatement(span=scope.span(node)))
    return statements, falls_through


def with_joined_handlers(block: list[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Move the `if _caught:` after a generated `try` for the user's exceptions into its handlers.

    Otherwise the locals that the body assigns would seem to be unbound after it.
    """
    for index, node in enumerate(block):
        is_generated_try = isinstance(node, ast.Try) and is_generated(node)
        if is_generated_try and all(_user_exceptions(x, scope) for x in node.handlers):  # pyright: ignore[reportAttributeAccessIssue]
            if _may_omit_user_handlers(node, scope):  # pyright: ignore[reportArgumentType]
                break
            joined = copy(node)
            joined.handlers = [*map(copy, node.handlers)]  # pyright: ignore[reportAttributeAccessIssue]
            rest = _absorb_flag_tests(joined, block[index + 1 :])  # pyright: ignore[reportArgumentType]
            return [*block[:index], joined, *with_joined_handlers(rest, scope)]
    return block


def _absorb_flag_tests(node: ast.Try, rest: list[ast.stmt]) -> list[ast.stmt]:
    """Move the leading tests of the flags of `node` into it; return the other statements."""
    match rest:
        case [ast.If(ast.Name(flag), body, orelse), *later] if flag.startswith(_FLAG_PREFIX):
            for handler in node.handlers:
                if flag in assigned_names(handler.body[-1]):
                    handler.body = [*handler.body, *body]
            if not orelse:
                return _absorb_flag_tests(node, later)
            remainder = _absorb_flag_tests(node, orelse)
            node.orelse = [*node.orelse, *remainder]
            return later
        case _:
            return rest


def _may_omit_user_handlers(node: ast.Try, scope: Scope) -> bool:
    """Return whether to presume that the user's exceptions are not raised, as stored IR does."""
    options = scope.context.options
    may_presume = options.may_omit_handlers and not options.needs_handlers
    return may_presume and is_generated(node) and not scope.context.releases.uses(Fallback.OBJECTS)


def _user_exceptions(handler: ast.ExceptHandler, scope: Scope) -> tuple[type, ...]:
    """Return the classes that a handler catches, if the user's files define them all."""
    nodes = handler.type.elts if isinstance(handler.type, ast.Tuple) else [handler.type]
    classes = tuple(
        cls
        for cls in (node and lookup_qualified(node, scope) for node in nodes)
        if isinstance(cls, type) and issubclass(cls, Exception)
        if scope.context.loaded.local_module(cls.__module__)
    )
    is_rebound = handler.name in {*scope.locals, *scope.local_names}
    return classes if len(classes) == len(nodes) and not is_rebound else ()


class _Remainder(ast.Try):
    """What is left of a `try` that is being desugared."""


def skip_omitted_handler(node: ast.If, scope: Scope) -> bool:
    """Return whether `node` tests the flag of an omitted handler, so that only its `else` runs."""
    is_omitted = getattr(node.test, "id", None) in scope.false_flags
    if is_omitted:
        _lower_on_trial(node.body, scope)  # the frames that it builds need types
    return is_omitted


def _lower_generated_try(node: ast.Try, scope: Scope) -> Block:
    context, span = scope.context, scope.span(node)
    if isinstance(node, _Remainder) or (_can_desugar(node, scope) and _keeps_handlers(node, scope)):
        return dispatch.lower_block(_desugar(node, scope), scope)
    names = (name for handler in node.handlers for name in assigned_names(handler.body[-1]))
    flags = [name for name in names if name.startswith(_FLAG_PREFIX) and not origin_of(node)]
    # Any other handler is the user's.  It may catch `Disabled`, which is not an error in the IR.
    if not flags or not context.options.may_omit_handlers:
        raise LoweringError(caught_in_process(span) if flags else TryStatement(span=span))
    context.omitted_handlers[scope.unit.name, node.lineno, node.col_offset] = span
    scope.false_flags.update(flags)
    return dispatch.lower_block(node.body, scope)


def _keeps_handlers(node: ast.Try, scope: Scope) -> bool:
    """Return `False` for a certificate without presumed integers: it omits `except ValueError`."""
    options = scope.context.options
    if not (options.omits_handlers and _LookupFinder(node, scope).catches_value_error):
        return True
    scope.context.inference.is_speculative |= options.allows_presumptions  # to record them
    return options.presumed_integers is not None


def _can_desugar(node: ast.Try, scope: Scope) -> bool:
    """Return whether the body has only lookups that can be tested for, and calls nothing."""
    handlers = [ast.ExceptHandler(x.type, x.name, [ast.Pass()]) for x in node.handlers]
    bare = located(_Remainder(node.body, handlers, [], node.finalbody), node)
    statements, diagnostics = _lower_on_trial([bare], scope)
    return not any(isinstance(x, Call | TryStatement) for x in (*walk(*statements), *diagnostics))


def _lower_on_trial(block: list[ast.stmt], scope: Scope) -> tuple[Sequence[Stmt], list[Diagnostic]]:
    """Return the lowered block and its diagnostics, leaving behind only inferred types."""
    context = scope.context
    outer = context.diagnostics, context.functions, scope.breaks
    # A helper with errors must not be cached, or they would never be reported.
    context.functions = {**context.functions}
    context.diagnostics, scope.breaks = list[Diagnostic](), list[set[str]]()
    try:
        with scope.nested_bindings({}):
            return dispatch.lower_block(block, scope)[0], context.diagnostics
    finally:
        context.diagnostics, context.functions, scope.breaks = outer
        if context.inference.unsettled:  # the static checks must not see this round's types
            context.report(context.inference.unsettled)


def _desugar(node: ast.Try, scope: Scope) -> list[ast.stmt]:
    """Return equivalent statements in which the first statement of the body is not in a `try`."""
    finder = _LookupFinder(node, scope)
    if node.finalbody or any(handler.name for handler in node.handlers):
        finder.refuse()
    # In reverse, so that the first handler that catches an error wins.
    handlers: dict[type[Exception], list[ast.stmt]] = {
        error: handler.body
        for handler in reversed(node.handlers)
        for caught in finder.caught_classes(handler)
        for error in (KeyError, IndexError, ValueError)
        if issubclass(error, caught)
    }

    def protected(body: list[ast.stmt]) -> list[ast.stmt]:
        remainder = _Remainder(body, node.handlers, node.orelse, [])
        return [ast.copy_location(remainder, node)] if body else node.orelse

    first, *rest = node.body
    finder.visit_statement(first)
    if isinstance(first, ast.If):
        branches = (
            protected(block if block and _is_exit(block[-1]) else [*block, *rest])
            for block in (first.body, first.orelse)
        )
        statements: list[ast.stmt] = [ast.copy_location(ast.If(first.test, *branches), first)]
    else:
        statements = [first] if _is_exit(first) else [first, *protected(rest)]
    for lookup in reversed(finder.lookups):
        uncaught: ast.stmt = ast.Raise(ast.Name(lookup.error.__name__, ast.Load()))
        otherwise = handlers.get(lookup.error) or [located(uncaught, lookup.test)]
        statements = [ast.copy_location(ast.If(lookup.test, statements, otherwise), node)]
    return statements


def _is_exit(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Return | ast.Break | ast.Continue)


class _Precondition(NamedTuple):
    """The `test` that must be true for a lookup not to raise `error`."""

    test: ast.expr
    error: type[Exception]


class _LookupFinder:
    """Lists the lookups of one statement in the order in which CPython evaluates them."""

    def __init__(self, statement: ast.Try, scope: Scope) -> None:
        self.statement = statement
        self.scope = scope
        self.lookups: list[_Precondition] = []
        self.tested: set[Expr] = set()
        """The subscripts that cannot raise once the tests have passed."""
        self.catches_value_error = any(
            ValueError in self.caught_classes(x) for x in statement.handlers
        )

    def refuse(self) -> NoReturn:
        span = self.scope.span(self.statement)
        if self.statement.finalbody or is_generated(self.statement):
            raise LoweringError(TryStatement(span=span))
        errors = (node.exc or node for node in self.scope.unit.source.find(ast.Raise))
        raised = {unqualified_name(getattr(error, "func", error)) for error in errors}
        for name in (
            unqualified_name(handler.type or handler) for handler in self.statement.handlers
        ):
            if hasattr(builtins, name) and name in raised:
                hint = f"if it is for your `raise {name}`, raise and catch a subclass instead"
                raise LoweringError(TryStatement(hint, span=span))
        raise LoweringError(TryStatement(span=span))

    def caught_classes(self, handler: ast.ExceptHandler) -> Sequence[type[Exception]]:
        nodes = handler.type.elts if isinstance(handler.type, ast.Tuple) else [handler.type]
        named = [node and lookup_qualified(node, self.scope) for node in nodes]
        classes = [cls for obj in named for cls in _CATCHABLE if obj is cls]
        return classes if len(classes) == len(named) else self.refuse()

    def visit_statement(self, node: ast.stmt) -> None:
        match node:
            case ast.Assign([target], value) | ast.AnnAssign(target, _, value) if value is not None:
                self._visit_in_order([value, target])
            case ast.AugAssign(target, _, value):
                self._refuse_untested_value_error(node)
                self._visit(_as_load(target))
                if self.lookups:  # a side effect of the value could make the store fail
                    self._lower(value)
                self._visit_after([target], value)
            case ast.Expr(value) | ast.Return(value) | ast.If(value) | ast.Delete([value]) if value:
                self._visit(value)
            case ast.Pass() | ast.Return() | ast.Break() | ast.Continue():
                pass
            case _:
                self.refuse()

    def _lower(self, node: ast.expr) -> Expr:
        try:
            return dispatch.lower_expr(_as_load(node), self.scope)
        except NeedsStatement:  # a side effect, which a test would repeat
            self.refuse()

    def _visit_in_order(self, operands: list[ast.expr]) -> None:
        for position, operand in enumerate(operands):
            self._visit_after(operands[:position], operand)

    def _visit_after(self, earlier: list[ast.expr], operand: ast.expr) -> None:
        """Visit an operand.  A failed test skips the `earlier` ones, so they must be total."""
        count, tested = len(self.lookups), frozenset(self.tested)
        self._visit(operand)
        if len(self.lookups) > count and not all(
            is_total(self._lower(node), tested) for node in earlier
        ):
            self.refuse()

    def _visit_without_lookups(self, operands: list[ast.expr]) -> None:
        count = len(self.lookups)
        self._visit_in_order(operands)
        if len(self.lookups) > count:
            self.refuse()

    def _refuse_untested_value_error(self, node: ast.AST) -> None:
        """Refuse those of the operations that `_visit` accepts which may raise `ValueError`."""
        match node if self.catches_value_error else None:
            case ast.BinOp(left, op) | ast.AugAssign(left, op):
                is_format = isinstance(op, ast.Mod) and not isinstance(
                    self._lower(left).type, IntType
                )
                may_raise = is_format or isinstance(op, ast.LShift | ast.RShift)
            case ast.Call(ast.Attribute(attr=name), arguments):
                may_raise = name == "index" and len(arguments) > 1
            case ast.Call(function, arguments):
                callee = lookup_qualified(function, self.scope)
                may_raise = callee is int or (
                    (callee is min or callee is max) and len(arguments) == 1
                )
            case ast.Tuple(ctx=ctx) | ast.List(ctx=ctx) | ast.Subscript(_, ast.Slice(), ctx):
                may_raise = isinstance(ctx, ast.Store)
            case _:
                may_raise = False
        if may_raise:
            self.refuse()

    def _visit(self, node: ast.expr) -> None:
        self._refuse_untested_value_error(node)
        match node:
            case ast.Constant() | ast.Name():
                pass
            case ast.Attribute(owner):
                if lookup_qualified(node, self.scope) is MISSING:
                    self._visit(owner)
            case ast.Tuple(items, ast.Store()) | ast.List(items, ast.Store()):
                self._visit_without_lookups(items)  # the earlier targets stay assigned
            case ast.Tuple(items) | ast.List(items) | ast.Set(items):
                self._visit_in_order(items)
            case ast.UnaryOp(_, operand) | ast.Starred(operand, ast.Store()):
                self._visit(operand)
            case ast.BinOp(left, _, right) | ast.Compare(left, _, [right]):
                self._visit_in_order([left, right])
            case ast.BoolOp(_, [first, *others]) | ast.Compare(first, _, others):
                self._visit(first)
                self._visit_without_lookups(others)
            case ast.IfExp(test, then, otherwise):
                self._visit(test)
                self._visit_without_lookups([then, otherwise])
            case ast.Subscript(container, ast.Slice(lower, upper, step)):
                self._visit_in_order([container, *filter(None, (lower, upper, step))])
            case ast.Subscript(container, key):
                self._visit_in_order([container, key])
                self._visit_subscript(node)
            case ast.Call(ast.Attribute(receiver, name), arguments, []):
                self._visit_in_order([receiver, *arguments])
                self._visit_method(receiver, name, arguments)
            case ast.Call(function, arguments, []) if self._is_safe_function(function):
                self._visit_in_order(arguments)
            case _:
                self.refuse()

    def _is_safe_function(self, node: ast.expr) -> bool:
        callee = lookup_qualified(node, self.scope)
        is_record = isinstance(callee, type) and issubclass(callee, tuple)
        return is_record or any(callee is function for function in _SAFE_FUNCTIONS)

    def _visit_subscript(self, node: ast.Subscript) -> None:
        container, count = self._lower(node.value), len(self.lookups)
        self._lower(node.slice)
        match container.type:
            case _ if isinstance(container, Domain):
                self.refuse()
            case MapType(default=default):
                is_read = isinstance(node.ctx, ast.Load) and default is None
                if is_read or isinstance(node.ctx, ast.Del):
                    self._test_member(node.slice, node.value)
            case BagType():
                pass
            case type_ if _is_sequence(type_):
                self._test_index(node.slice, node.value)
            case _:
                self.refuse()
        if len(self.lookups) > count:
            self.tested.update(_subscripts_in(self._lower(node)))

    def _visit_method(self, receiver: ast.expr, name: str, arguments: list[ast.expr]) -> None:
        if self.scope.is_helper_receiver(receiver):
            self.refuse()
        match self._lower(receiver).type, name, arguments:
            case (MapType(), "pop", [key]) | (SetType(), "remove", [key]):
                self._lower(key)
                self._test_member(key, receiver)
            case ListType(kind=kind), "remove" | "index", [item] if self.catches_value_error:
                if kind is ListKind.STR:
                    self.refuse()
                self._lower(item)
                self._test_member(item, receiver, ValueError)
            case ListType(), "pop", [index]:
                self._lower(index)
                self._test_index(index, receiver)
            case ListType(), "pop" | "popleft", []:
                self.lookups.append(_Precondition(receiver, IndexError))
            case SetType(), "pop", []:
                self.lookups.append(_Precondition(receiver, KeyError))
            case (MapType(), "pop", [_, _]) | (ListType(), "remove", _):
                pass
            case MapType() | ListType() | SetType() | BagType(), _, _ if name in _SAFE_METHODS:
                pass
            case _:
                self.refuse()

    def _test_member(
        self, key: ast.expr, container: ast.expr, error: type[Exception] = KeyError
    ) -> None:
        test = ast.Compare(key, [ast.In()], [container])
        self.lookups.append(_Precondition(located(test, container), error))

    def _test_index(self, index: ast.expr, container: ast.expr) -> None:
        function = ast.Name("len", ast.Load())
        if lookup_qualified(function, self.scope) is not len:
            self.refuse()
        size = ast.Call(function, [container], [])
        test = ast.Compare(ast.UnaryOp(ast.USub(), size), [ast.LtE(), ast.Lt()], [index, size])
        self.lookups.append(_Precondition(located(test, container), IndexError))


def _subscripts_in(expr: Expr) -> Iterator[Expr]:
    """Yield the subscripts, except those of list displays, which stand for run-time checks."""
    for node in find_nodes((Lookup, Index), expr):
        if not isinstance(node.operand, ListLiteral):
            yield node


def _is_sequence(type_: Type) -> bool:
    classes = {*map(operand_class, union_members(type_))}
    return isinstance(type_, ListType) or classes in ({Builtin.TUPLE}, {Builtin.STR})


def _as_load(node: ast.expr) -> ast.expr:
    match node:
        case ast.Subscript(container, key):
            return ast.copy_location(ast.Subscript(container, key, ast.Load()), node)
        case _:
            return node
