"""Collect the local names that statements bind."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Final, TypeAlias

from modelcheck.frontend.syntax.traversal import child_nodes, walk

_Binding: TypeAlias = ast.Name | ast.MatchAs | ast.arg

_CACHE_SIZE: Final = 512
"""Of how many functions the names are kept: they are read anew for each spec that has them."""
_NESTED_SCOPES: Final = (
    *(ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp),
    *(ast.Lambda, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef),
)
"""What has names of its own."""


def assigned_names(node: ast.AST) -> list[str]:
    """Give the local names that a statement assigns to, inner statements included."""
    names: list[str] = []
    for each in ast.walk(node):
        match each:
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
    """Give the names that the statements of a function assign to, as `block_locals` does."""
    return frozenset(block_locals(definition.body))


@lru_cache(maxsize=_CACHE_SIZE)
def first_bindings(definition: ast.FunctionDef) -> tuple[tuple[str, _Binding], ...]:
    """Give the names that a function binds anywhere, each with the first node that does so.

    Left out are those that a `case` takes everything as: these are refused in words of their own.
    """
    refused: set[str] = set()
    found: dict[str, _Binding] = {}
    for node in walk(definition):
        match node:
            case ast.match_case(pattern=ast.MatchAs(pattern=None, name=str(name))):
                refused.add(name)
            case (
                ast.Name(id=name, ctx=ast.Store()) | ast.MatchAs(name=str(name)) | ast.arg(arg=name)
            ) if name not in refused:
                found.setdefault(name, node)
            case _:
                pass
    return tuple(found.items())


def block_locals(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """Give the names that statements assign to; those of comprehensions are theirs alone."""
    pending = [*nodes]
    for node in pending:  # which gets longer meanwhile
        if isinstance(node, _NESTED_SCOPES):
            continue
        match node:
            case ast.Name(id=name, ctx=ast.Store()) | ast.MatchAs(name=str(name)):
                yield name
            case _:
                pass
        pending += child_nodes(node)
