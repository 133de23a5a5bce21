"""Method tables, and the methods common to all collections: `copy` and `clear`."""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from typing import TypeAlias, TypeVar

from modelcheck.frontend.lowering.core.arguments import match_arguments
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.ir.expr import Convert, Expr
from modelcheck.ir.types import BagType, ListType, MapType, SetType
from modelcheck.source.span import Span

_T = TypeVar("_T")
MethodLowering: TypeAlias = Callable[[Expr, _T, ast.Call, Scope], Expr]
"""Gives the value of a method, or what it makes of its operand.

It is given the operand, its type and the call, and raises `Found` when the arguments do not fit.
"""
MethodTable: TypeAlias = Mapping[str, MethodLowering[_T]]


def lower_copy(
    operand: Expr, type_: SetType | MapType | ListType | BagType, node: ast.Call, scope: Scope
) -> Expr:
    """Give `x.copy()`."""
    match_arguments(node, scope, "x.copy()", least=0)
    return Convert(operand, type_, span=scope.span(node))


def clear_method(display: Callable[[_T, Span], Expr]) -> MethodLowering[_T]:
    """Give the method `clear`, after which there is what `display` gives: an empty collection."""

    def change(now: Expr, type_: _T, node: ast.Call, scope: Scope) -> Expr:
        del now
        match_arguments(node, scope, "x.clear()", least=0)
        return display(type_, scope.span(node))

    return change
