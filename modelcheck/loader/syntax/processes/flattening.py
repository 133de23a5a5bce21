"""Flatten a process to one body: inline its calls, and desugar `for`, `with`, `try` and `raise`.

This is the first pass. `expansion` constructs a `FlatProcess`, and `control_flow` reads its `body`.

    try:                                  Catch:
        yield "get"                           Suspend('get')
        self.count = self.table[0]   ->       Protected(KeyError):
    except KeyError:                              self.count = self.table[0]
        yield "retry"                     except KeyError:
                                              Suspend('retry')

The capitalised statements are those of `statements.py`. In the result, locals have distinct names,
and each `yield` is a `Suspend` whose only enclosing Python statements are `if`, `match` and
`while`. Those keep nothing on CPython's stack, so the locals are the whole state of an instance.

`_statement` rewrites one statement to simpler ones, and flattens those in turn. Each rewrite
removes a construct or moves a call out of an expression, and `inlining` bounds the number of calls,
so the recursion ends.

The walk hands each statement to `loops` (`for`), `hoisting` (calls within expressions), `inlining`
(calls), `matching` (guards that may raise), `nested_functions` (`def`) or `unwinding` (`raise`,
`try` and `with`). These share the tables of `context`.

A compound statement that neither yields nor jumps to a handler is *kept*: it runs within one step,
and so stays ordinary Python. A kept `for` may still contain `return` or `raise`; `control_flow`
gives it flags for them.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import TypeVar

from modelcheck.loader.errors.processes import InvalidLabel, InvalidLocal
from modelcheck.loader.syntax.processes import (
    generators,
    inlining,
    loops,
    matching,
    nested_functions,
    unwinding,
)
from modelcheck.loader.syntax.processes import statements as flat
from modelcheck.loader.syntax.processes.calls import Callee
from modelcheck.loader.syntax.processes.context import (
    STOPS_IF_CANCELLED,
    Flattener,
    Scope,
)
from modelcheck.loader.syntax.processes.exceptions import Exceptions
from modelcheck.loader.syntax.processes.generators import escapes, free_names, has_yield
from modelcheck.loader.syntax.processes.hoisting import Hoister, is_text
from modelcheck.loader.syntax.processes.templates import edited
from modelcheck.loader.syntax.traversal import of_type, unqualified_name, walk
from modelcheck.loader.user_modules import is_component_file

_N = TypeVar("_N", bound=ast.AST)


class FlatProcess(Flattener):
    """The process `name` as a spec runs it. Unsupported forms go to the module's `errors`."""

    def __init__(self, exceptions: Exceptions, name: str, unassigned: Collection[str] = ()) -> None:
        super().__init__(exceptions, name, unassigned)
        for node in (name for part in self.function.node.body for name in free_names(part)):
            if node.id in self.parameters and isinstance(node.ctx, ast.Store):
                problem = f"`{node.id}` identifies the process, and cannot be assigned"
                with self.module.recovering():
                    self.function.module.reject(
                        node, problem, "use another name for the local", InvalidLocal
                    )
        with self.module.recovering():
            generators.check_is_generator(self.function)
        # An uncaught `Cancelled` stops the instance, as if a handler surrounded the body.
        callee = Callee(self.function, self.module.expression(self.line, "self"), self.cls)
        scope = Scope((callee,), (), (STOPS_IF_CANCELLED,) if self._may_be_cancelled() else ())
        self.body = inlining.inline_body(self, self.parameters, self.line, scope, {})
        if self.nested:
            with self.module.recovering():
                nested_functions.check_uses(self, self.body)
                nested_functions.check_unassigned_reads(self)

    def _may_be_cancelled(self) -> bool:
        """Return whether the spec's code mentions cancellation, or a user module raises it.

        This decides which helpers are inlined, so a wider test would change released digests.
        """
        if any(
            re.search("Cancelled|cancels", " ".join(base.module.source.words))
            for base in self.cls.mro
        ):
            return True
        for module in self.objects.program.modules:
            if module.source.mentions("Cancelled") and not is_component_file(module.path):
                bases = (base for cls in module.source.find(ast.ClassDef) for base in cls.bases)
                for use in (*module.source.find(ast.Raise), *bases):
                    if "Cancelled" in map(unqualified_name, walk(use)):
                        return True
        return False

    def block(self, block: Sequence[ast.stmt], scope: Scope) -> list[ast.stmt]:
        code: list[ast.stmt] = []
        for node in reversed(block):  # the order decides the numbers in stored frames
            if (key := (node, scope.kept)) not in self.flattened:  # split tests share their arms
                self.flattened[key] = []
                with self.module.recovering():
                    self.flattened[key] = self._statement(node, scope)
            code[:0] = self.flattened[key]
        return code

    def _statement(self, node: ast.stmt, scope: Scope) -> list[ast.stmt]:
        """Return the flattened form of one statement. The first rule that applies decides."""
        line, is_compound = node.lineno, isinstance(node, ast.Match) or hasattr(node, "body")
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            return []  # it has been reported
        if isinstance(node, ast.Nonlocal):  # the inlined code has the names of its caller
            return self.module.statements(line, "pass")
        if hasattr(node, "is_guard"):  # a check of the expansion, which no handler may hide
            return [node]
        if isinstance(node, ast.For) and loops.needs_while(self, node, scope):
            return loops.flatten_for(self, node, scope)
        for item in node.items if isinstance(node, ast.With) else ():
            self.resolver.check_is_acquired(item.context_expr, scope.callers[-1])
        if isinstance(node, ast.With) and self._needs_unwinding(node, scope):
            return unwinding.flatten_with(self, node, scope)
        # An assignment stores last, so only a `:=` can change an operand.
        stores = (part.target.id for part in of_type(walk(node), ast.NamedExpr))
        hoister = self.hoister(line, {*stores}, scope)
        if is_compound and not scope.kept and self._is_kept(node, hoister, scope):
            # One real `try` surrounds the whole statement; its parts then need none.
            return self.protect(node, self._statement(node, replace(scope, kept="loop")), scope)
        if hoister.rewrite(node):
            return self.block(hoister.code, scope)
        match node:
            case ast.Expr(ast.Yield() as suspension):
                return self._yield(suspension, hoister, scope)
            case ast.Expr(call) if hoister.is_call(call):
                return inlining.inline_call(self, call, None, scope)
            case ast.Assign([target], call) if hoister.is_call(call):
                return inlining.inline_call(self, call, target, scope)
            case ast.Raise():
                return unwinding.flatten_raise(self, node, hoister, scope)
            case ast.Try() if not scope.kept:
                return unwinding.flatten_try(self, node, scope)
            case ast.Match(_, cases) if not scope.kept and any(
                case.guard and self._to_catch(case.guard, scope) for case in cases
            ):
                trial, rest = matching.split_off_trial(self, node, scope)
                return [*trial, self._with_blocks(rest, scope)]
            case _ if is_compound:
                return [self._with_blocks(node, scope)]
            case _:
                for call in of_type(walk(node), ast.Call):
                    self.resolver.check_is_no_generator(call, scope.callers[-1])
                return self.protect(node, [node], scope)

    def _needs_unwinding(self, node: ast.With, scope: Scope) -> bool:
        """Return whether a `with` must be rewritten to a `try`, and cannot be kept."""
        if has_yield(node) or unwinding.is_suppression(self, node, scope):
            return True
        return not scope.kept and _leaves_finally(node)

    def _is_kept(self, node: ast.stmt, hoister: Hoister, scope: Scope) -> bool:
        """Return whether a compound statement can stay ordinary Python.

        `_statement` has already dealt with each `for` and `with` whose body yields.
        """
        match node:
            case ast.For(iter=items):
                return not hoister.needs(items)
            case ast.If() | ast.Match() | ast.While() | ast.Try() if has_yield(node):
                return False
            case ast.If() | ast.Match() | ast.While():
                return not any(escapes(node)) and not unwinding.has_jump(self, node, scope)
            case ast.Try():
                return not unwinding.has_jump(self, node, scope)
            case _:
                return True

    def _with_blocks(self, node: _N, scope: Scope) -> _N:
        """Return a compound statement, or a clause of one, with its blocks flattened."""
        if isinstance(node, ast.Try | ast.TryStar | ast.With):
            scope = replace(scope, kept="try")
        elif isinstance(node, ast.ExceptHandler):
            scope = replace(scope, handled=None)
        fields: dict[str, object] = {}
        for name, block in ast.iter_fields(node):
            if name in {"body", "orelse", "finalbody"}:
                fields[name] = self.block(block, scope)
            elif name in {"cases", "handlers"}:
                fields[name] = [self._with_blocks(clause, scope) for clause in block]
        return edited(node, **fields)

    def _yield(self, node: ast.Yield, hoister: Hoister, scope: Scope) -> list[ast.stmt]:
        """Return the `Suspend` for a `yield`, after the code that computes its label."""
        if scope.managed:
            return scope.managed.flatten(node.value, scope)
        value = node.value or self.module.expression(node.lineno, "''")
        if not (is_text(value) or isinstance(value, ast.Name | ast.Subscript)):
            hint = (
                "write `yield from`" if isinstance(value, ast.Call) else 'write `yield "next step"`'
            )
            self.module.reject(node, "a label must be a string", hint, InvalidLabel)
        # `inlining._mark_sites` recorded these before the locals were renamed.
        label = vars(node)["text"]
        chain = (*scope.chain, vars(node)["site"])
        self.scopes[chain] = scope
        suspension = flat.Suspend(node.lineno, label, chain, self.evaluate(value, hoister))
        return [*self.block(hoister.code, scope), suspension]


def _leaves_finally(node: ast.With) -> bool:
    """Return whether a jump in a `with` passes a `finally`, which a kept statement cannot."""
    tries = (part for part in walk(node) if getattr(part, "finalbody", None))
    return any(jump for statement in tries for jump in escapes(statement))
