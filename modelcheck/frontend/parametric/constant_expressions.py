"""Lower integer constant expressions, such as `(N + T) // 2 + 1`, to IR."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from typing import Final

from modelcheck.ir.expr import Arith, ArithOp, Constant, Domain, Expr, Literal, Negate, Size
from modelcheck.ir.types import INT, IntType, IterableType, SortType
from modelcheck.source.span import SourceFile

_OPERATORS: Final[Mapping[type[ast.operator], ArithOp]] = {
    ast.Add: ArithOp.ADD,
    ast.Sub: ArithOp.SUB,
    ast.Mult: ArithOp.MUL,
    ast.FloorDiv: ArithOp.FLOORDIV,
    ast.Mod: ArithOp.MOD,
}


def synthetic_literal(value: int) -> Literal:
    """Return an integer literal without a source location."""
    return Literal(value, IntType(value, value))


@dataclass(frozen=True)
class ConstantExprLowerer:
    """Lowers arithmetic over a file's integer constants, whose values are in `integers`.

    `symbolic` names those that may be 0 and so cannot be divisors; `sorts` has the sorts of
    symbolic size.
    """

    source: SourceFile
    integers: Mapping[str, int]
    symbolic: AbstractSet[str]
    sorts: Mapping[str, SortType] = field(default_factory=dict[str, SortType])

    def lower(self, node: ast.expr) -> Expr | None:
        """Lower `node`, or return `None` if it is not plain integer arithmetic."""
        span = self.source.span(node)
        match node:
            case ast.Constant(value=int(value)) if not isinstance(value, bool):
                return Literal(value, IntType(value, value), span=span)
            case ast.Name(id=name) if name in self.integers:
                return Constant(name, self.integers[name], INT, span=span)
            case ast.Call(func=ast.Name(id="len"), args=[ast.Name(id=name)], keywords=[]) if (
                name in self.sorts
            ):
                sort = self.sorts[name]
                elements = Domain(sort, IterableType(sort, ordered=not sort.symmetric), span=span)
                return Size(elements, span=span)
            case ast.UnaryOp(op=ast.USub(), operand=inner):
                operand = self.lower(inner)
                return None if operand is None else Negate(operand, span=span)
            case ast.BinOp(left=left_node, op=operator, right=right_node) if (
                type(operator) in _OPERATORS
            ):
                op = _OPERATORS[type(operator)]
                left, right = self.lower(left_node), self.lower(right_node)
                if left is None or right is None or not self._has_nonzero_divisor(op, right):
                    return None
                return Arith(op, left, right, span=span)
            case _:
                return None

    def _has_nonzero_divisor(self, op: ArithOp, right: Expr) -> bool:
        if op not in {ArithOp.FLOORDIV, ArithOp.MOD}:
            return True
        match right:
            case Literal(value=value):
                return value != 0
            case Constant(name, value):
                return name not in self.symbolic and value != 0
            case _:
                return False
