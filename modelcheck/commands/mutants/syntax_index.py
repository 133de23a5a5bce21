"""Find the syntax that an IR node came from.

Lowering generates comparisons, guards and assignments of its own, which borrow the span of some
other construct.  Editing such a span as if it were that node would give unrelated Python.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

from modelcheck.frontend.syntax.parsed_module import cached_ast
from modelcheck.source.span import SourceFile, Span


class SyntaxIndex:
    """The expressions and statements of a file, by span."""

    def __init__(self, source: SourceFile) -> None:
        nodes = [*ast.walk(cached_ast(source))]
        self._parents = {child: each for each in nodes for child in ast.iter_child_nodes(each)}
        self._statements = {source.span(each) for each in nodes if isinstance(each, ast.stmt)}
        self._expressions = {source.span(e): e for e in nodes if isinstance(e, ast.expr)}

    def is_statement(self, span: Span) -> bool:
        return span in self._statements

    def expression(self, span: Span) -> ast.expr | None:
        return self._expressions.get(span)

    def negation(self, node: ast.expr) -> ast.expr | None:
        """Return the `not` whose operand is `node`, if there is one."""
        parent = self._parents[node]
        return parent if isinstance(parent, ast.UnaryOp) and type(parent.op) is ast.Not else None

    def conjunct(self, guard: Span, part: Span) -> ast.expr | None:
        """Return the conjunct that contains `part`, of the `require` call at `guard`."""
        call = self.expression(guard)
        if not isinstance(call, ast.Call) or not call.args or not self.is_statement(guard):
            return None
        conjuncts = [*_conjuncts(call.args[0])]
        inner = (each for each in self._ancestors(self.expression(part)) if each in conjuncts)
        return next(inner, None)

    def right_operand(self, comparison: Span, right: Span) -> ast.expr | None:
        """Return the operand at `right`, if the comparison is written in the source."""
        operand = self.expression(right)
        if operand is None or right == comparison:
            return None
        written = self.expression(comparison)
        if not isinstance(written, ast.Compare) or written not in self._ancestors(operand):
            return operand if isinstance(self._parents[operand], ast.Compare) else None
        # A shift, or a read of a `TypedDict`, has the span of its first operand.
        while isinstance(parent := self._parents[operand], ast.Subscript | ast.BinOp):
            operand = parent
        return operand

    def is_condition(self, node: ast.expr) -> bool:
        """Return whether only the truth value of `node` is used."""
        match parent := self._parents[node]:
            case ast.If(test) | ast.While(test) | ast.IfExp(test) | ast.Assert(test):
                return test is node
            case ast.comprehension(ifs=tests):
                return node in tests
            case ast.BoolOp():
                return self.is_condition(parent)
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
                return name in {"require", "bool"}
            case _:
                return self.negation(node) is not None

    def _ancestors(self, node: ast.AST | None) -> Iterator[ast.expr]:
        """Yield `node` and the expressions that enclose it, innermost first."""
        while node is not None:
            if isinstance(node, ast.expr):
                yield node
            node = self._parents.get(node)


def _conjuncts(test: ast.expr) -> Iterator[ast.expr]:
    yield test
    if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And):
        for each in test.values:
            yield from _conjuncts(each)
