"""Decide from the source whether a spec can tell an object from a copy of it."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from typing import Final

from modelcheck.frontend.python_tier.effects import last_name

_ENUMERATIONS: Final = frozenset({"Symmetric", "Ordered", "Enum", "IntEnum", "StrEnum"})


def compares_identities(nodes: Sequence[ast.AST]) -> bool:
    """Return whether `id` is called, or `is` compares operands that may be compound objects."""
    enums = {
        each.name
        for each in nodes
        if isinstance(each, ast.ClassDef) and _ENUMERATIONS & {*map(last_name, each.bases)}
    }
    # A name holds a singleton if each of its bindings is a parameter or a loop over such a class.
    loops = {
        each.target
        for each in nodes
        if isinstance(each, ast.For | ast.comprehension) and getattr(each.iter, "id", "") in enums
    }
    singletons: set[str] = set()
    others: set[str] = set()
    for node in nodes:
        if isinstance(node, ast.arg):
            (singletons if getattr(node.annotation, "id", "") in enums else others).add(node.arg)
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            (singletons if node in loops else others).add(node.id)
    singletons -= others

    def is_singleton(node: ast.AST) -> bool:
        match node:
            case ast.Attribute(value=ast.Name(id=owner), attr=member):
                is_named_so = owner[0].isupper() and not owner.isupper() and member.isupper()
                return owner in enums or is_named_so
            case ast.Name(id=name):
                return name in singletons
            case _:
                return isinstance(node, ast.Constant) or last_name(node) == "type"

    return any(isinstance(each, ast.Call) and last_name(each) == "id" for each in nodes) or any(
        isinstance(operator, ast.Is | ast.IsNot) and not (is_singleton(a) or is_singleton(b))
        for each in nodes
        if isinstance(each, ast.Compare)
        for a, operator, b in zip(
            (each.left, *each.comparators), each.ops, each.comparators, strict=False
        )
    )
