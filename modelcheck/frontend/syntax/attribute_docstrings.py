"""Extract the attribute docstrings of constants and fields."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator
from itertools import pairwise


def attribute_docstrings(body: list[ast.stmt]) -> Iterator[tuple[str, str]]:
    """Yield (name, docstring) for each annotated name that is followed by a string literal."""
    for statement, after in pairwise(body):
        match statement, after:
            case (
                ast.AnnAssign(target=ast.Name(id=name)),
                ast.Expr(value=ast.Constant(value=str() as text)),
            ):
                yield name, inspect.cleandoc(text)
            case _:
                pass
