"""AST traversal: all nodes, child nodes and module-level statements."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from functools import cache
from typing import Final, cast

_LEAF_FIELDS: Final = frozenset(
    {"arg", "asname", "attr", "conversion", "ctx", "id", "is_async", "kind", "level", "module"}
    | {"rest", "simple", "type_comment", "type_ignores"}
)
"""Fields of nodes that have no nodes; `ctx` says whether a name is read or set."""


def walk(tree: ast.AST) -> list[ast.AST]:
    """Give the tree and all nodes inside, in the order of `ast.walk` and in a third of its time.

    Left out are those that say whether a name is read or set: `ctx` has them.
    """
    found = [tree]
    for node in found:  # which gets longer meanwhile
        found += child_nodes(node)
    return found


def child_nodes(node: ast.AST) -> list[ast.AST]:
    """Give the nodes that stand directly in `node`, but for those that `walk` leaves out."""
    found: list[ast.AST] = []
    for name in _child_fields(type(node)):
        value = getattr(node, name, None)
        if isinstance(value, ast.AST):
            found.append(value)
        elif isinstance(value, list):
            items = cast("list[object]", value)  # of whatever type: `isinstance` cannot tell
            found += [each for each in items if isinstance(each, ast.AST)]
    return found


@cache
def _child_fields(kind: type[ast.AST]) -> tuple[str, ...]:
    """Name the fields of a kind of node that may have others."""
    if kind is ast.Constant:
        return ()
    return tuple(name for name in kind._fields if name not in _LEAF_FIELDS)


def scope_blocks(body: list[ast.stmt]) -> Iterator[list[ast.stmt]]:
    """Yield `body` and the blocks in it, but not those of classes and functions."""
    yield body
    for statement in body:
        for block in _blocks(statement):
            yield from scope_blocks(block)


def scope_statements(body: Sequence[ast.stmt]) -> Iterator[ast.stmt]:
    """Yield the statements of `body` and of its blocks, but not of classes and functions."""
    for statement in body:
        yield statement
        for block in _blocks(statement):
            yield from scope_statements(block)


def module_classes(tree: ast.Module) -> Iterator[ast.ClassDef]:
    """Yield the classes that a module defines, in the order of the source."""
    return (each for each in scope_statements(tree.body) if isinstance(each, ast.ClassDef))


def _blocks(statement: ast.stmt) -> Iterator[list[ast.stmt]]:
    match statement:
        case ast.Try() | ast.TryStar():
            yield statement.body
            yield from (each.body for each in statement.handlers)
            yield statement.orelse
            yield statement.finalbody
        case ast.Match(cases=cases):
            yield from (each.body for each in cases)
        case ast.If() | ast.For() | ast.While():
            yield statement.body
            yield statement.orelse
        case ast.With(body=body):
            yield body
        case _:
            pass
