"""Describe the location that a log observes, by its access path or by its source."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from typing import NoReturn

from modelcheck.tier_runtime.structure import PyObject
from modelcheck.traces.false_guards import parse_file
from modelcheck.traces.formatter import ObjectFormatter


def describe_location(location: Callable[[PyObject], object], show: ObjectFormatter) -> str:
    """Return the access path that `location` reads, or else its source with its free variables."""
    with suppress(Exception):  # it is not an access path
        path = location(_AccessPath("", show))
        if isinstance(path, _AccessPath):
            return str(path).removeprefix(".") or "the state"
    return _lambda_text(location, show) or getattr(location, "__name__", "the observed value")


class _AccessPath:
    """Records the attributes, keys and calls that are applied to it."""

    __slots__ = ("__show", "__text")

    def __init__(self, text: str, show: ObjectFormatter) -> None:
        self.__text, self.__show = text, show

    def __str__(self) -> str:
        return self.__text

    def __getattr__(self, name: str) -> _AccessPath:
        return _AccessPath(f"{self}.{name}", self.__show)

    def __getitem__(self, key: object) -> _AccessPath:
        if isinstance(key, slice):
            raise TypeError
        return _AccessPath(f"{self}[{self.__format(key)}]", self.__show)

    def __call__(self, *arguments: object) -> _AccessPath:
        return _AccessPath(f"{self}({', '.join(map(self.__format, arguments))})", self.__show)

    def __format(self, obj: object) -> str:
        if isinstance(obj, type):
            return obj.__name__
        return str(obj).removeprefix(".") if isinstance(obj, _AccessPath) else self.__show(obj)

    def __bool__(self) -> NoReturn:
        raise TypeError

    def __iter__(self) -> NoReturn:
        raise TypeError

    def __eq__(self, _other: object) -> NoReturn:
        raise TypeError

    def __hash__(self) -> NoReturn:
        raise TypeError


def _lambda_text(function: PyObject, show: ObjectFormatter) -> str | None:
    code = getattr(function, "__code__", None)
    if code is None:
        return None
    starts = {(line, column) for line, _, column, end in code.co_positions() if end}
    lambdas = (
        node
        for node in ast.walk(parse_file(code.co_filename))
        if isinstance(node, ast.Lambda) and node.lineno == code.co_firstlineno and node.args.args
        if any(
            (part.lineno, part.col_offset) in starts
            for part in ast.walk(node.body)
            if isinstance(part, ast.expr)
        )
    )
    node = next(lambdas, None)
    if node is None:
        return None
    free = {name: show(value) for name, value in inspect.getclosurevars(function).nonlocals.items()}
    return ast.unparse(_Substitution(node.args.args[0].arg, free).visit(deepcopy(node.body)))


class _Substitution(ast.NodeTransformer):
    """Drops the instance from `s.field`, and replaces names with text."""

    def __init__(self, instance: str, texts: dict[str, str]) -> None:
        self._instance, self._texts = instance, texts

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        if isinstance(node.value, ast.Name) and node.value.id == self._instance:
            return ast.Name(node.attr)
        return self.generic_visit(node)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        return ast.Name(self._texts.get(node.id, node.id))
