"""The source text of expressions and methods, for reports."""

from __future__ import annotations

import ast
import textwrap
import warnings
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import Value, sorted_canonically

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.ir.expr import Expr
    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Function
    from modelcheck.semantics.trace import Binding
    from modelcheck.source.span import SourceFile


_MAX_CLAUSE_WIDTH: Final = 48
_CACHE_SIZE: Final = 8


def source_text(expr: Expr, sources: Mapping[str, SourceFile]) -> str:
    """Return the source of `expr` on one line, or pretty-print it if it has no source."""
    span = expr.span
    source = sources.get(span.path)
    if source is None or not span.line:
        from modelcheck.ir.printer.expressions import show_expr  # seldom needed

        return show_expr(expr)
    lines = [source.line(number) for number in range(span.line, span.end_line + 1)]
    lines[-1] = lines[-1][: span.end_column - 1]
    lines[0] = lines[0][span.column - 1 :]
    return " ".join(" ".join(lines).split())


def truncate(text: str, width: int = _MAX_CLAUSE_WIDTH) -> str:
    """Cut `text` to at most `width` characters, ending in an ellipsis."""
    return text if len(text) <= width else f"{text[: width - 3].rstrip()}..."


def body_line_numbers(function: Function, sources: Mapping[str, SourceFile]) -> range:
    """Return the lines of the method's statements, without its docstring; empty if unknown."""
    node = method_definition(function, sources)
    if node is None:
        return range(0)
    first = node.body[ast.get_docstring(node) is not None and len(node.body) > 1]
    return range(first.lineno, (node.end_lineno or first.lineno) + 1)


def body_lines(function: Function, sources: Mapping[str, SourceFile]) -> list[str]:
    """Return the method's statements, dedented and without blank lines."""
    lines = [sources[function.span.path].line(n) for n in body_line_numbers(function, sources)]
    return [line for line in textwrap.dedent("\n".join(lines)).split("\n") if line]


def mentioned_fields(
    function: Function, module: Module, sources: Mapping[str, SourceFile]
) -> list[str]:
    """Return the fields that the method names, or a method of its file that it names."""
    names = mentioned_attributes(function, sources)
    return [field.name for field in module.fields if field.name.rpartition(".")[2] in names]


def mentioned_attributes(function: Function, sources: Mapping[str, SourceFile]) -> set[str]:
    """Return the attributes that the method names, or a method of its file that it names."""
    return {node.attr for node in _reachable(function, sources) if isinstance(node, ast.Attribute)}


def mentioned_keys(
    field: str, function: Function, sources: Mapping[str, SourceFile], binding: Binding
) -> list[Value] | None:
    """Return the keys of a field, if each mention has a literal or a claim's parameter as its key.

    A parameter does not count in a helper, nor if any code binds its name again.
    """
    nodes, method = _reachable(function, sources), method_definition(function, sources)
    own_nodes = {*ast.walk(method)} if method else set[ast.AST]()
    bound = [node.arg for node in nodes if isinstance(node, ast.arg) and node in own_nodes]
    bound += [x.id for x in nodes if isinstance(x, ast.Name) and isinstance(x.ctx, ast.Store)]
    arguments = {name: value for name, value in binding if bound.count(name) == 1}
    indexes = {node.value: node.slice for node in nodes if isinstance(node, ast.Subscript)}
    keys: list[Value] = []
    for node in nodes:
        if isinstance(node, ast.Attribute) and node.attr == field.rpartition(".")[2]:
            match indexes.get(node):
                case ast.Constant(int() | str() as key):
                    keys.append(key)
                case ast.Name(name) if name in arguments and node in own_nodes:
                    keys.append(arguments[name])
                case _:
                    return None
    return sorted_canonically(keys)


def _reachable(function: Function, sources: Mapping[str, SourceFile]) -> list[ast.AST]:
    """Return the nodes of a method, and of the methods of its file that it names, transitively."""
    node = method_definition(function, sources)
    if node is None:
        return []
    methods = {
        definition.name: definition for definition in _definitions(sources[function.span.path])
    }
    nodes = [*ast.walk(node)]
    for part in nodes:
        if isinstance(part, ast.Attribute) and part.attr in methods:
            nodes += ast.walk(methods.pop(part.attr))
    return nodes


def method_definition(
    function: Function, sources: Mapping[str, SourceFile]
) -> ast.FunctionDef | None:
    """Return the syntax tree of a method, or `None` if its source is unknown."""
    source = sources.get(function.span.path)
    nodes = () if source is None else _definitions(source)
    return next((node for node in nodes if node.lineno == function.span.line), None)


def enclosing_definition(source: SourceFile, line: int) -> ast.FunctionDef | None:
    """Return the outermost function that contains a line, if any."""
    return next((x for x in _definitions(source) if x.lineno <= line <= (x.end_lineno or 0)), None)


def function_text(sources: Mapping[str, SourceFile], path: str, line: int) -> str:
    """Return the function around a line with its decorators, dedented; "" if there is none."""
    node = enclosing_definition(sources[path], line) if path in sources else None
    if node is None:
        return ""
    numbers = range([*node.decorator_list, node][0].lineno, (node.end_lineno or 0) + 1)
    return textwrap.dedent("\n".join(map(sources[path].line, numbers)))


@lru_cache(maxsize=_CACHE_SIZE)
def _definitions(source: SourceFile) -> tuple[ast.FunctionDef, ...]:
    with warnings.catch_warnings(action="ignore"):  # such as invalid escapes in docstrings
        tree = ast.parse(source.text)
    return tuple(node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef))
