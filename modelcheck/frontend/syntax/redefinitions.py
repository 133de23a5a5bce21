"""Report classes, functions and fields that are redefined before use.

A bad merge can leave two definitions of a claim, variant or helper, and Python silently drops the
first.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence

from modelcheck.frontend.errors.classes import DuplicateName
from modelcheck.frontend.syntax.language_imports import ApiImports, find_api_imports
from modelcheck.frontend.syntax.traversal import module_classes, scope_blocks
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile

_HINTS = "remove or rename one of them; Python keeps only the last"


def find_redefinitions(
    tree: ast.Module, source: SourceFile, spec_names: frozenset[str]
) -> Iterator[Diagnostic]:
    """Report each name that is redefined before it is used (MC178).

    Duplicates of the specs and components in `spec_names` are always reported, even in different
    branches of an `if`. Their members are checked elsewhere.
    """
    api = find_api_imports(tree)
    definitions: dict[str, ast.ClassDef] = {}
    for each in module_classes(tree):
        if each.name not in spec_names:
            yield from _check_block(each.body, api, source)
        elif definitions.setdefault(each.name, each) is not each:
            yield _duplicate_name_error(each, definitions[each.name], source)
    for block in scope_blocks(tree.body):
        others = [each for each in block if getattr(each, "name", None) not in spec_names]
        yield from _check_block(others, api, source)


def _check_block(
    body: Sequence[ast.stmt], api: ApiImports, source: SourceFile
) -> Iterator[Diagnostic]:
    definitions: dict[str, ast.stmt] = {}
    for statement in body:
        for name in _names_read(statement):
            definitions.pop(name, None)
        name = _defined_name(statement, api)
        if name is not None and definitions.setdefault(name, statement) is not statement:
            yield _duplicate_name_error(statement, definitions[name], source)


def _defined_name(statement: ast.stmt, api: ApiImports) -> str | None:
    """Return the name that `statement` defines, unless the object may have escaped."""
    match statement:
        case ast.ClassDef(name=name):
            return name
        case ast.FunctionDef(name=name, decorator_list=decorators):
            # A foreign decorator, such as `@overload` or `@name.setter`, may retain the function.
            return name if all(api.resolve(each) is not None for each in decorators) else None
        case ast.AnnAssign(target=ast.Name(id=name)):
            return name
        case _:
            return None


def _names_read(statement: ast.stmt) -> Iterator[str]:
    """Yield the names that `statement` reads immediately, not in bodies or annotations."""
    match statement:
        case ast.FunctionDef(decorator_list=decorators, args=arguments):
            parts = [*decorators, *arguments.defaults, *filter(None, arguments.kw_defaults)]
        case ast.ClassDef(decorator_list=decorators, bases=bases, keywords=keywords, body=body):
            parts = [*decorators, *bases, *(each.value for each in keywords)]
            for each in body:
                yield from _names_read(each)
        case ast.AnnAssign(value=value):
            parts = () if value is None else (value,)
        case _:
            parts = [statement]
    for part in parts:
        for each in ast.walk(part):
            if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Load):
                yield each.id


def _duplicate_name_error(
    duplicate: ast.stmt, first: ast.stmt, source: SourceFile
) -> DuplicateName:
    what = "a class" if isinstance(first, ast.ClassDef) else "a function"
    match duplicate:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name):
            span = source.name_span(duplicate)
        case ast.AnnAssign(target=target):
            name, span = ast.unparse(target), source.span(target)
        case _:
            name, span = ast.unparse(duplicate), source.span(duplicate)
    if isinstance(first, ast.AnnAssign):
        what = "defined"
    return DuplicateName(name, what, first.lineno, _HINTS, span=span)
