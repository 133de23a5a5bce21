"""Read `pytestmark` from a spec file's syntax tree.

pytestmark = [pytest.mark.slow, pytest.mark.parameters(Node=3)]
"""

from __future__ import annotations

import ast
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator

_PYTESTMARK = "pytestmark"


def parse_marks(tree: ast.Module) -> list[pytest.MarkDecorator]:
    """Return the marks that top-level `=` and `+=` statements assign to `pytestmark`.

    Raises: `ValueError` for a mark that is not a literal, and for any other use of `pytestmark`
    or of the mark `parameters`: ignoring it would check a different model.
    """
    generators = {"mark"} | {
        each.asname
        for each in ast.walk(tree)
        if isinstance(each, ast.alias) and each.name == "mark" and each.asname
    }
    marks: list[pytest.MarkDecorator] = []
    for statement in tree.body:
        match statement:
            case ast.Assign(targets=targets, value=value) if any(map(_is_pytestmark, targets)):
                marks += _evaluate_marks(value, generators)
            case (
                ast.AnnAssign(target=target, value=value)
                | ast.AugAssign(target=target, op=ast.Add(), value=value)
            ) if _is_pytestmark(target):
                marks += _evaluate_marks(value, generators) if value else ()
            case _:
                _reject_misplaced_marks(statement, generators)
    return marks


def _is_pytestmark(node: ast.AST) -> bool:
    match node:
        case ast.Name(id=name):
            return name == _PYTESTMARK
        case ast.alias(name=name, asname=asname):
            return (asname or name) == _PYTESTMARK
        case _:
            return False


def _mark_name(node: ast.AST, generators: set[str]) -> str | None:
    """Return `NAME` if the node is `pytest.mark.NAME`; `generators` are the aliases of `mark`."""
    match node:
        case ast.Attribute(value=ast.Attribute(attr=owner) | ast.Name(id=owner), attr=name):
            return name if owner in generators else None
        case _:
            return None


def _reject_misplaced_marks(statement: ast.stmt, generators: set[str]) -> None:
    for node in ast.walk(statement):
        if isinstance(node, ast.expr | ast.alias) and (
            _is_pytestmark(node) or _mark_name(node, generators) == "parameters"
        ):
            message = (
                f"line {node.lineno}: `{ast.unparse(node)}` cannot be read here, because pytest "
                f"does not execute a spec file: write `{_PYTESTMARK} = [...]` at the top level"
            )
            raise ValueError(message)


def _evaluate_marks(value: ast.expr, generators: set[str]) -> Iterator[pytest.MarkDecorator]:
    match value:
        case ast.List(elts=parts) | ast.Tuple(elts=parts):
            for each in parts:
                yield from _evaluate_marks(each, generators)
        case ast.BinOp(left=left, op=ast.Add(), right=right):
            yield from _evaluate_marks(left, generators)
            yield from _evaluate_marks(right, generators)
        case ast.Attribute() if name := _mark_name(value, generators):
            yield getattr(pytest.mark, name)
        case ast.Call(func=func, args=args, keywords=keywords) if (
            name := _mark_name(func, generators)
        ) and all(each.arg for each in keywords):
            positional = [_evaluate_literal(each) for each in args]
            named = {str(each.arg): _evaluate_literal(each.value) for each in keywords}
            yield getattr(pytest.mark, name).with_args(*positional, **named)
        case _:
            raise ValueError(_non_literal_message(value))


def _evaluate_literal(value: ast.expr) -> object:
    try:
        literal: object = ast.literal_eval(value)
    except ValueError:
        raise ValueError(_non_literal_message(value)) from None
    return literal


def _non_literal_message(value: ast.expr) -> str:
    return (
        f"line {value.lineno}: `{ast.unparse(value)}` in `{_PYTESTMARK}` is not a literal, "
        "and pytest "
        "does not execute a spec file: write the value itself"
    )
