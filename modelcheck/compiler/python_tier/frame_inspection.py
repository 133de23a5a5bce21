"""Relate a running frame to its source: the call that it is making, and the values of its names.

A profile function gets only a frame, but `input_guard.py` and its analyses reason about syntax.
While a frame runs the inner call of `self.log.info(time.time())`:

    index.running_call(frame)                   the node of `time.time()`
    index.parents[inner]                        the node of the outer call
    value_of(outer.func, variables(frame))      the method `info` of the current logger

A lookup gives `None` if it fails, so a caller cannot tell an unknown value from a real `None`.

Tests: `tests/verdicts/test_folders.py`, through the guard.
"""

from __future__ import annotations

import ast
import linecache
from collections import ChainMap
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from itertools import islice
from types import CodeType, FrameType

from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import attribute_chain, walk
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import SourceFile


def variables(frame: FrameType) -> ChainMap[str, object]:
    """Return all that a name may refer to in `frame`."""
    return ChainMap(dict(frame.f_locals), frame.f_globals, frame.f_builtins)


def resolve(node: ast.AST, scope: Mapping[str, object]) -> list[object]:
    """Return the values of `a`, `a.b` and `a.b.c` for the node `a.b.c`.

    An unknown value is `None`, and any other kind of node gives `[None]`.
    The attributes are really read, so this may run a user's property.
    """
    name, *attributes = attribute_chain(node) or ("",)
    values = [scope.get(name)]
    for attribute in attributes:
        try:
            values.append(getattr(values[-1], attribute))
        except Exception:  # noqa: BLE001  # A property can raise anything.
            values.append(None)
    return values


def value_of(node: ast.AST, scope: Mapping[str, object]) -> object:
    """Return the value of a name or of a chain of attributes; `None` if it is unknown."""
    return resolve(node, scope)[-1]


class SourceIndex:
    """The syntax of running code.  It reads files on demand, and keeps nothing about a state.

    It parses its own copy of each file.  So a node that is passed to a method must be from a tree
    that `running_call` or `definition` has read, and not from a `UserModule`.
    """

    def __init__(self) -> None:
        self._read = cache(self._read_calls)
        self._definitions: dict[tuple[str, int], ast.FunctionDef] = {}
        """By file and line."""
        self.walk = cache(walk)
        self.parents: dict[ast.AST, ast.AST] = {}
        """The parent of each node in the files that have been read."""

    def _read_calls(self, path: str) -> dict[tuple[int | None, int | None], ast.Call]:
        """Index a file, if it can be read, and return its calls by their last line and column.

        The start would not identify a call: in `f().g()`, both calls start at `f`.
        """
        calls: dict[tuple[int | None, int | None], ast.Call] = {}
        linecache.checkcache(path)
        with suppress(SpecError):
            for node in walk(parse(SourceFile(path, "".join(linecache.getlines(path))))):
                self.parents |= dict.fromkeys(ast.iter_child_nodes(node), node)
                if isinstance(node, ast.Call):
                    calls[node.end_lineno, node.end_col_offset] = node
                elif isinstance(node, ast.FunctionDef):
                    self._definitions[path, node.lineno] = node
        return calls

    def running_call(self, frame: FrameType) -> ast.Call | None:
        """Return the call that `frame` is making, unless it is implicit or has no source."""
        instruction = frame.f_lasti // 2  # `f_lasti` counts bytes, and a code unit has two.
        _, end_line, _, end_column = next(islice(frame.f_code.co_positions(), instruction, None))
        return self._read(frame.f_code.co_filename).get((end_line, end_column))

    def definition(self, code: CodeType) -> ast.FunctionDef | None:
        """Return the `def` of `code`.  A decorated one is not found: it starts on another line."""
        self._read(code.co_filename)
        return self._definitions.get((code.co_filename, code.co_firstlineno))

    def function_of(self, node: ast.AST) -> ast.AST:
        """Return the innermost function, class or module that is or contains `node`."""
        scopes = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda | ast.ClassDef | ast.Module
        while not isinstance(node, scopes):
            node = self.parents[node]
        return node

    def nodes_after(self, call: ast.Call) -> list[ast.AST]:
        """Return the nodes of the function around `call` that start later in the text."""
        nodes = self.walk(self.function_of(call))
        return [node for node in nodes if _start(node) > _start(call)]

    def nodes_repeated_with(self, node: ast.AST) -> list[ast.AST]:
        """Return the nodes of the outermost loop around `node` in its function, if there is one."""
        function, nodes = self.function_of(node), list[ast.AST]()
        while node is not function:
            node = self.parents[node]
            if isinstance(node, ast.For | ast.AsyncFor | ast.While):
                nodes = self.walk(node)
        return nodes

    def nodes_dominated_by(self, statement: ast.AST) -> list[ast.AST]:
        """Return the nodes of the later statements in the same block."""
        for _, block in ast.iter_fields(self.parents[statement]):
            if isinstance(block, list) and statement in block:
                return self.walk(*block[block.index(statement) + 1 :])
        return []


def _start(node: ast.AST) -> tuple[int, int]:
    """Return the line and column of a node.  One without them, such as `Add`, binds no name."""
    return getattr(node, "lineno", 0), getattr(node, "col_offset", 0)
