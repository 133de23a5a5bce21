"""Rewrite operations on a record to calls of the special methods that its class defines."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from typing import Final

from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import RecordType, Type

ORDERING_METHODS: Final[Mapping[type[ast.cmpop], tuple[str, str]]] = {
    ast.Lt: ("__lt__", "__gt__"),
    ast.LtE: ("__le__", "__ge__"),
    ast.Gt: ("__gt__", "__lt__"),
    ast.GtE: ("__ge__", "__le__"),
}
"""The method of each operator, and its reflection."""


def has_special_methods(context: LoweringContext) -> bool:
    """Return whether a record seen so far has one; if not, no operand needs a second look."""
    return any(getattr(each.type, "special_methods", ()) for each in context.named_types.values())


def defines(type_: Type, method: str) -> bool:
    """Return whether every member of a type is a record whose class defines a special method."""
    return all(
        isinstance(each, RecordType) and method in each.special_methods
        for each in union_members(type_)
    )


def method_call(site: ast.expr, receiver: ast.expr, method: str, *arguments: ast.expr) -> ast.Call:
    """Return `receiver.method(*arguments)`, at the position of the operation `site`.

    The position decides whether a result of `None` raises; see `narrow_operand`.
    """
    function = ast.copy_location(ast.Attribute(receiver, method, ast.Load()), receiver)
    return ast.copy_location(ast.Call(function, [*arguments], []), site)
