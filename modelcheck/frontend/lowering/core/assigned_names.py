"""Collect the local names that statements bind."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Final

from modelcheck.frontend.syntax.traversal import child_nodes

_CACHE_SIZE: Final = 512
"""Number of functions cached. A function is lowered again for each spec that inherits it."""
_NESTED_SCOPES: Final = (
    *(ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp),
    *(ast.Lambda, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef),
)


def assigned_names(node: ast.AST) -> list[str]:
    """Return the names that a statement binds, including in nested statements."""
    names: list[str] = []
    for child in ast.walk(node):
        match child:
            case ast.Name(id=name, ctx=ast.Store()):
                names.append(name)
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                names.append(name)
            case ast.ClassDef(name=name) | ast.MatchAs(name=str(name)):
                names.append(name)
            case ast.Global(names=declared) | ast.Nonlocal(names=declared):
                names += declared
            case ast.alias(name=name, asname=asname):
                names.append(asname or name.partition(".")[0])
            case _:
                pass
    return names


@lru_cache(maxsize=_CACHE_SIZE)
def function_locals(definition: ast.FunctionDef) -> frozenset[str]:
    """Return the names that a function's body assigns, excluding nested scopes."""
    return frozenset(block_locals(definition.body))


def block_locals(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """Yield the names that statements assign, excluding nested scopes such as comprehensions."""
    pending = [*nodes]
    for node in pending:  # grows during iteration
        if isinstance(node, _NESTED_SCOPES):
            continue
        match node:
            case (
                ast.Name(id=name, ctx=ast.Store())
                | ast.MatchAs(name=str(name))
                | ast.MatchStar(str(name))
            ):
                yield name
            case _:
                pass
        pending += child_nodes(node)
