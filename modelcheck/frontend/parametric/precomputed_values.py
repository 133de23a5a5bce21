"""Find the defaults and class constants that are computed from the size of a `--for-all` sort.

Their values become literals in the IR. Comparing two lowerings would miss one that is equal at the
sizes tried, such as `len(P) // 10`.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Final

from modelcheck.frontend.errors.parametric import UnsupportedDependency
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.parametric.dependency_analysis import format_names, source_snippet
from modelcheck.frontend.syntax.language_imports import ApiImports, find_api_imports
from modelcheck.frontend.syntax.parser import parse
from modelcheck.frontend.syntax.traversal import module_classes
from modelcheck.ir.module import Module
from modelcheck.lang import Component, Spec
from modelcheck.source.diagnostic import Diagnostic

_HINT: Final = "compute it in the body of the function that uses it"


def reject_precomputed_values(
    loaded: LoadedFile, module: Module, names: tuple[str, ...]
) -> Iterator[Diagnostic]:
    """Yield MC343 for each such value that counts or iterates over a sort among `names`."""
    sorts = frozenset(name for name in names if isinstance(loaded.namespace.get(name), type))
    api = find_api_imports(tree := parse(loaded.source))
    fields = {each.name.rpartition(".")[2] for each in module.fields}
    values = [
        default
        for each in ast.walk(tree)
        if isinstance(each, ast.FunctionDef)
        for default in (*each.args.defaults, *filter(None, each.args.kw_defaults))
    ]
    for node in module_classes(tree):
        values += _class_constants(node, loaded.namespace.get(node.name), fields)
    for value in values:
        if used := sorts & {e.id for e in _operands(value, api) if isinstance(e, ast.Name)}:
            span = loaded.source.span(value)
            text = source_snippet(loaded.source, span)
            yield UnsupportedDependency("this value", format_names(used), text, _HINT, span=span)


def _class_constants(node: ast.ClassDef, cls: object, fields: set[str]) -> Iterator[ast.expr]:
    """Yield the values in a class body, except the defaults of fields, which are compiled."""
    has_fields = isinstance(cls, type) and issubclass(cls, Spec | Component)
    for statement in node.body:
        match statement:
            case ast.AnnAssign(annotation=annotation, value=ast.expr() as value):
                is_field = not re.search(r"\b(Final|ClassVar)\b", ast.unparse(annotation))
            case ast.Assign(targets=targets, value=value):
                is_field = all(ast.unparse(each) in fields for each in targets)
            case _:
                continue

        if not (has_fields and is_field):
            yield value


def _operands(node: ast.AST, api: ApiImports) -> Iterator[ast.expr]:
    """Yield what an expression iterates over or passes to a function other than `one`."""
    match node:
        case ast.Lambda():  # a default factory is compiled
            return
        case ast.Call(func=callee, args=arguments) if api.resolve(callee) != "one":
            yield from arguments
        case ast.comprehension(iter=operand) | ast.Starred(operand) | ast.keyword(value=operand):
            yield operand
        case _:
            pass
    for each in ast.iter_child_nodes(node):
        yield from _operands(each, api)
