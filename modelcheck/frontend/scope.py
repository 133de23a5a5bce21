"""What the text of a module defines when it is read, also in its `if`, `try` and `with` blocks."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence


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
