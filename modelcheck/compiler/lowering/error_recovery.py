"""Error recovery: find the limits in the code that a failed statement hides.

A *limit* is a construct that does not compile.  Lowering drops a statement that has one, and so
never sees its blocks or the helpers that only it calls.  The user would fix one limit only to be
shown the next:

    with self.lock:          # the first limit, which hides ...
        self.flush()         # ... any limit in `flush`

Once a spec is known not to compile, `hidden_limits.py` lowers it again with the visitors of
`ErrorRecovery`.  They enter the block, and so reach `flush`.  A local that the failed statement
would have assigned is *poisoned*: code that reads it fails without a diagnostic.

Invariant: this IR is discarded, and only notes come of it, so it cannot affect a verdict.  The risk
is a spurious note, since types are missing.  So `find_limits` keeps only the limits of constructs
themselves, on lines that use no value of unknown type.  Recovery need not be complete: it skips
the items of a `with`, the guards of a `match` and the blocks of a `try`, whose limits the user sees
after fixing the first one.

Algorithm: poisoning, so that independent limits are reported together.

Tests: `tests/unit/compiler/test_attempts.py`, `tests/differential/constructs/test_small_forms.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from contextlib import suppress
from inspect import isfunction, isgeneratorfunction
from itertools import chain
from typing import Final, NamedTuple

from modelcheck.compiler.lowering.calls.helper_calls import Helper, check_body, resolve_helper
from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import LoweringContext, LoweringError
from modelcheck.compiler.lowering.core.scope import Scope, assigned_names
from modelcheck.compiler.lowering.expression_visitor import lower_expression
from modelcheck.compiler.lowering.resolution.name_resolution import MISSING, lookup_qualified
from modelcheck.compiler.lowering.resolution.record_classes import find_member
from modelcheck.ir.expr import Expr, Local
from modelcheck.ir.processes import BUNDLED_COMPONENTS
from modelcheck.ir.types import NEVER, RecordType, Type
from modelcheck.loader.errors import expressions, typing
from modelcheck.loader.syntax.traversal import child_nodes, located, of_type, walk
from modelcheck.source.diagnostic import Diagnostic

_CONSTRUCT_LIMITS: Final = (
    *(expressions.UnsupportedBuiltin, expressions.UnsupportedCall, expressions.UnsupportedLiteral),
    *(expressions.InvalidBuiltinArguments, expressions.ImpureCallInExpression),
    *(expressions.UnsupportedConstant, expressions.WithStatement, typing.NestedMutableType),
)
"""The diagnostics that are about a construct, rather than about a type that may be incomplete."""


class _SkippedCall(NamedTuple):
    """A call in a failed statement, with a helper that it may reach and the caller's scope."""

    helper: Helper
    call: ast.Call
    scope: Scope
    """Lowering has moved on in it, so it gives only a guess at the types of the arguments."""


class ErrorRecovery:
    """The visitors for one round of lowering.

    Lowering repeats in *rounds* until the inferred types are stable, and each round gets a new
    instance.  `hidden_limits.py` installs the first two methods, and calls the third:

        lower_expression    for every expression, instead of the usual visitor
        visit_failed        for each statement that has failed, after it has been reported
        find_limits         once, after the last round

    A `LoweringError` here only means that one more piece of code cannot be examined, so it is
    suppressed.  To debug a missing note, remove the `suppress(Exception)` in `hidden_limits.py`.
    """

    def __init__(self) -> None:
        self._doubtful_lines: set[tuple[str, int]] = set()
        """The path and number of each line that uses a value of unknown type."""
        self._skipped_calls: dict[object, _SkippedCall] = {}
        """The worklist of `find_limits`: one call for each Python function."""

    def lower_expression(self, node: ast.expr, scope: Scope, expected: Type | None) -> Expr:
        """Lower an expression, but fail without a diagnostic if its type is unknown.

        Such a value, like a field whose type could not be inferred, has the type `NEVER`.
        """
        value = lower_expression(node, scope, expected)
        if value.type == NEVER:
            self._doubtful_lines.add((value.span.path, value.span.line))
            raise LoweringError(None)
        return value

    def visit_failed(self, node: ast.AST, scope: Scope) -> None:
        """Lower the blocks of a failed statement, and collect its callees."""
        operands = (child for child in child_nodes(node) if isinstance(child, ast.expr))
        for part in walk(*operands):
            if isinstance(part, ast.Name):
                self._visit_name(part, scope)
            self._queue_callees(part, scope)
        for block in _blocks(node):
            # The statement has given no type to the locals that it binds, such as a loop variable.
            with scope.temporarily_poisoned(assigned_names(node)):
                dispatch.lower_block(block, scope)

    def _visit_name(self, name: ast.Name, scope: Scope) -> None:
        if name.id in scope.poisoned:
            span = scope.span(name)
            self._doubtful_lines.add((span.path, span.line))
        else:
            _report_sentinel(name, scope)

    def _queue_callees(self, node: ast.AST, scope: Scope) -> None:
        for call in _possible_calls(node, scope):
            with suppress(LoweringError):
                self._skipped_calls |= {
                    helper.function: _SkippedCall(helper, call, scope)
                    for helper in _possible_callees(call, scope)
                }

    def find_limits(
        self, context: LoweringContext, other_kinds: tuple[type[Diagnostic], ...]
    ) -> list[Diagnostic]:
        """Lower the callees that the round has not reached, and return the reliable limits.

        Those are the limits of constructs, and of the `other_kinds`.
        """
        seen = context.lowered_helpers()
        while self._skipped_calls:  # A failed statement in a callee adds more.
            function, skipped = self._skipped_calls.popitem()
            if function not in seen and not isgeneratorfunction(function):
                seen.add(function)
                with suppress(LoweringError):  # It reports to `context.diagnostics`.
                    check_body(skipped.helper, skipped.call, skipped.scope)
        return [
            limit
            for limit in context.diagnostics
            if isinstance(limit, _CONSTRUCT_LIMITS + other_kinds)
            and not limit.span.path.startswith(BUNDLED_COMPONENTS)
            and (limit.span.path, limit.span.line) not in self._doubtful_lines
        ]


def _blocks(node: ast.AST) -> list[list[ast.stmt]]:
    """Return the blocks of a compound statement that recovery enters."""
    match node:
        case ast.If() | ast.For() | ast.While():
            return [node.body, node.orelse]
        case ast.With():
            return [node.body]
        case ast.Match():
            return [case.body for case in node.cases]
        case _:
            return []


def _report_sentinel(name: ast.Name, scope: Scope) -> None:
    """Report a global `object()`, which is a limit whatever the types around it are."""
    with suppress(LoweringError):
        value = lookup_qualified(name, scope)
        # `MISSING`, the result of a failed lookup, is not a constant of the user.
        if type(value) is object and value is not MISSING:
            limit = expressions.UnsupportedConstant(name.id, "object", span=scope.span(name))
            scope.context.report(limit)


def _possible_calls(node: ast.AST, scope: Scope) -> list[ast.Call]:
    """Return `node` if it is a call, or a call of each match of `getattr(x, "on_" + kind)`.

    Such a call, like `x.on_ack()`, only names a helper.  It needs no arguments, since `check_body`
    poisons each parameter whose type it cannot find.
    """
    match node:
        case ast.Call(ast.Name("getattr"), [owner, key, *_]):
            prefix = next((str(part.value) for part in of_type(walk(key), ast.Constant)), None)
            # The receiver may have no type, so try the members of every known class.
            members = sorted({*chain(dir(scope.owner), *map(dir, scope.context.classes.values()))})
            names = (name for name in members if prefix and name.startswith(prefix))
            return [
                located(ast.Call(ast.Attribute(owner, name), args=[], keywords=[]), node)
                for name in names
            ]
        case _:
            return [node] if isinstance(node, ast.Call) else []


def _possible_callees(call: ast.Call, scope: Scope) -> Iterator[Helper]:
    """Yield the possible callees.  A receiver may have no type, so methods are found by name."""
    if helper := resolve_helper(call, scope):
        yield helper
    elif isinstance(call.func, ast.Attribute):
        for name, declaration in scope.context.named_types.items():
            bases = scope.context.classes[name].__mro__
            owner, method = find_member(call.func.attr, bases) or (None, None)
            if isfunction(method) and isinstance(declaration.type, RecordType):
                # This IR never runs, so a nameless local of the right type serves as receiver.
                yield Helper(method, owner, scope.instance, receiver=Local("", declaration.type))
