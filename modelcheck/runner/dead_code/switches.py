"""Fold the constant conditions of a function, to skip the code that a model switches off.

A spec often has a *switch*, as in `if FIXED: self.repair()`. While `FIXED` is false that block is
meant not to run, so `finder.py` must not report it. `Switches` traverses a syntax tree without such
blocks. To skip too much only loses a finding, so that is the safe choice in doubt.

Tests: `tests/verdicts/test_dead_code.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from modelcheck.loader.syntax.line_probes import is_inert
from modelcheck.loader.syntax.traversal import (
    child_nodes,
    of_type,
    unqualified_name,
    walk,
)


def mentioned_names(nodes: Iterable[ast.AST]) -> set[str]:
    return {unqualified_name(node) for node in of_type(nodes, ast.Name, ast.Attribute)}


def contains(node: ast.AST, *kinds: type) -> bool:
    return any(isinstance(part, kinds) for part in walk(node))


class Switches(NamedTuple):
    """Folds conditions, to skip the code that a constant such as `FIXED` switches off."""

    constants: dict[str, object]
    """The globals in which conditions are evaluated. Any other name depends on the state."""

    def truth(self, test: ast.expr) -> bool | None:
        """Return the value of a condition, or `None` if it depends on the state."""
        match test:
            case ast.UnaryOp(ast.Not(), operand):
                value = self.truth(operand)
                return None if value is None else not value
            case ast.BoolOp(operator, operands):
                values, decisive = {*map(self.truth, operands)}, isinstance(operator, ast.Or)
                if decisive in values:
                    return decisive
                return None if None in values else not decisive
            case _:
                # Evaluate only what calls none of the user's functions, and assigns nothing.
                callees = (node.func for node in of_type(walk(test), ast.Call))
                if mentioned_names(callees) <= {"len"} and not contains(test, ast.NamedExpr):
                    with suppress(Exception):  # It reads a local or a field.
                        code = compile(ast.Expression(test), "<switch>", "eval")
                        return bool(eval(code, self.constants))  # noqa: S307  # the user's test
                return None

    def enabled(self, block: list[ast.stmt]) -> list[ast.stmt]:
        """Return the statements of a block, up to one that control cannot pass."""
        end = next(
            (index + 1 for index, statement in enumerate(block) if self._exits(statement)), None
        )
        return [statement for statement in block[:end] if not is_inert(statement)]

    def _exits(self, statement: ast.stmt) -> bool:
        """Return whether control certainly does not reach the statement after this one."""
        match statement:
            case ast.If():
                return all(any(map(self._exits, arm)) for arm in self.blocks(statement))
            case ast.Expr(ast.Call(ast.Name("require"), [test, *_])):
                return self.truth(test) is False
            case _:
                return isinstance(statement, ast.Return | ast.Raise | ast.Break | ast.Continue)

    def blocks(self, node: ast.AST) -> list[list[ast.stmt]]:
        """Return the blocks of a statement that are not switched off."""
        match node:
            case ast.If() | ast.While() if (value := self.truth(node.test)) is not None:
                return [node.body if value else node.orelse]
            case ast.Match(subject, cases) if self.truth(subject) is None:
                return [
                    arm.body for arm in cases if not arm.guard or self.truth(arm.guard) is not False
                ]
            case _:
                # A `match` on a constant also comes here. It has none of these attributes, so all
                # its cases count as switched off.
                blocks = [getattr(node, part, None) for part in ("body", "orelse", "finalbody")]
                blocks += (handler.body for handler in getattr(node, "handlers", ()))
                return [block for block in blocks if isinstance(block, list)]

    def walk(self, node: ast.AST) -> Iterator[ast.AST]:
        """Yield a node and its descendants, except in its blocks and in switched-off operands."""
        yield node
        children = child_nodes(node)
        if isinstance(node, ast.IfExp) and (value := self.truth(node.test)) is not None:
            children = [node.body if value else node.orelse]
        elif isinstance(node, ast.BoolOp) and self.truth(node) is not None:
            return
        for child in children:
            if not isinstance(child, ast.stmt):
                yield from self.walk(child)
