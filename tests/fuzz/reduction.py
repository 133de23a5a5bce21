"""Test-case reduction of Python source: replace a node by nothing, or by one of its parts."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from contextlib import suppress


def _replacements(node: ast.AST) -> Iterator[list[ast.AST]]:
    if isinstance(node, ast.stmt | ast.ExceptHandler | ast.withitem):
        yield []
        if not isinstance(node, ast.FunctionDef | ast.ClassDef | ast.ExceptHandler):
            yield from filter(None, (getattr(node, x, []) for x in ("body", "orelse", "finalbody")))


def reduce_source(text: str, is_interesting: Callable[[str], bool]) -> str:
    """Return `text` without the statements that it does not need in order to be interesting."""
    tree = ast.parse(text)

    def is_kept() -> bool:
        with suppress(SyntaxError):
            compile(candidate := ast.unparse(tree), "<candidate>", "exec")
            return is_interesting(candidate + "\n")
        return False

    def reduce(parent: ast.AST) -> None:
        for block in (value for _, value in ast.iter_fields(parent) if isinstance(value, list)):
            index = len(block)
            while (index := index - 1) >= 0:
                node = block[index]
                for nodes in _replacements(node):
                    block[index : index + 1] = nodes
                    if is_kept():
                        index += len(nodes)
                        break
                    block[index : index + len(nodes)] = [node]
                else:
                    if isinstance(node, ast.stmt | ast.ExceptHandler | ast.match_case):
                        reduce(node)

    reduce(tree)
    return ast.unparse(tree) + "\n"
