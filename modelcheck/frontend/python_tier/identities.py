"""Decide from the source whether a spec can tell an object from a copy of it."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Sequence
from enum import Enum
from typing import Final

from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.python_tier.effects import last_name
from modelcheck.lang.order import is_a
from modelcheck.lang.sorts import Sort

_ENUMERATIONS: Final = frozenset({"Symmetric", "Ordered", "Enum", "IntEnum", "StrEnum"})


def compares_identities(
    nodes: Sequence[ast.AST], local: Sequence[UserModule], external: Sequence[UserModule]
) -> bool:
    """Return whether `id` is used, or `is` compares operands that may be compound objects."""
    enums = {
        each.name
        for each in nodes
        if isinstance(each, ast.ClassDef) and _ENUMERATIONS & {*map(last_name, each.bases)}
    }
    enums.update(
        name
        for module in (*local, *external)
        for name, each in module.namespace.items()
        if isinstance(each, type) and issubclass(each, Sort | Enum)
    )
    # A name holds a singleton if each of its bindings is a parameter or a loop over such a class.
    loops = {
        each.target
        for each in nodes
        if isinstance(each, ast.For | ast.comprehension) and getattr(each.iter, "id", "") in enums
    }
    singletons, others = Counter[str](), Counter[str]()
    for node in nodes:
        if isinstance(node, ast.arg):
            (singletons if getattr(node.annotation, "id", "") in enums else others)[node.arg] += 1
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            (singletons if node in loops else others)[node.id] += 1
    # So does a sentinel or a class.  Local ones are left out, to keep recorded state counts valid.
    for name, each in (item for module in external for item in module.namespace.items()):
        if (type(each) is object and others[name] == 1) or (is_a(each, type) and not others[name]):
            singletons[name], others[name] = 1, 0

    def is_singleton(node: ast.AST) -> bool:
        match node:
            case ast.Attribute(value=ast.Name(id=owner)):
                return owner in enums
            case ast.Name(id=name):
                return name in singletons and not others[name]
            case _:
                return isinstance(node, ast.Constant) or last_name(node) == "type"

    return any(
        _uses_identity_function(each, has_id_variable=others["id"] > 0) for each in nodes
    ) or any(
        isinstance(operator, ast.Is | ast.IsNot) and not (is_singleton(a) or is_singleton(b))
        for each in nodes
        if isinstance(each, ast.Compare)
        for a, operator, b in zip(
            (each.left, *each.comparators), each.ops, each.comparators, strict=False
        )
    )


def _uses_identity_function(node: ast.AST, *, has_id_variable: bool) -> bool:
    match node:
        case ast.alias(name=name) | ast.Attribute(attr=name):
            return name in {"is_", "is_not"}
        case ast.Call(ast.Name("map"), [ast.Name("id"), *_]) | ast.keyword("key", ast.Name("id")):
            return True
        case ast.Name("id"):
            return not has_id_variable
        case _:
            return isinstance(node, ast.Call) and last_name(node) == "id"
