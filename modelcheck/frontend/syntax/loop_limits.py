"""An AST rewrite that stops a `while` loop that does not end, with an evaluation error.

while test: ...        ->        rounds = __iterations__(line)
                                 while rounds() and test: ...
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from itertools import repeat
from typing import Final

from modelcheck.runtime.limits import MAX_ITERATIONS

COUNTER_NAME: Final = "__iterations__"
"""The global under which the rewritten code finds `iteration_counter`."""


def iteration_counter(line: int) -> Callable[[], bool]:
    """Return a function that is true `MAX_ITERATIONS` times, and then raises `RuntimeError`."""

    def iterations() -> Iterator[bool]:
        yield from repeat(True, MAX_ITERATIONS)
        message = f"the `while` in line {line} does not end within {MAX_ITERATIONS:,} iterations"
        raise RuntimeError(message)

    return iterations().__next__


def limit_loops(tree: ast.AST) -> None:
    """Rewrite the `while` loops of all functions in place, preserving source positions."""
    functions = (each for each in ast.walk(tree) if isinstance(each, ast.FunctionDef))
    for parent in dict.fromkeys(each for function in functions for each in ast.walk(function)):
        for name in ("body", "orelse", "finalbody"):
            block: list[ast.stmt] | ast.expr = getattr(parent, name, [])
            if isinstance(block, list) and any(isinstance(each, ast.While) for each in block):
                setattr(parent, name, [new for each in block for new in _limited(each)])


def _limited(statement: ast.stmt) -> Iterator[ast.stmt]:
    if isinstance(statement, ast.While):
        name = f".while{statement.lineno}"  # not an identifier, so no local has this name
        start = ast.Call(ast.Name(COUNTER_NAME, ast.Load()), [ast.Constant(statement.lineno)], [])
        setup = ast.copy_location(ast.Assign([ast.Name(name, ast.Store())], start), statement.test)
        test = ast.BoolOp(ast.And(), [ast.Call(ast.Name(name, ast.Load()), [], []), statement.test])
        statement.test = ast.fix_missing_locations(ast.copy_location(test, statement.test))
        yield ast.fix_missing_locations(setup)
    yield statement
