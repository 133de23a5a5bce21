"""Report classes, functions and fields that are redefined before use.

A merge leaves two of one claim, twin or helper behind, and the earlier one is never looked at.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence

from modelcheck.frontend.errors.classes import DuplicateName
from modelcheck.frontend.syntax.api_names import ApiImports, find_api_imports
from modelcheck.frontend.syntax.traversal import module_classes, scope_blocks
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile

_HINTS = "Python keeps the last one: delete one of them, or give it another name"


def find_redefinitions(
    tree: ast.Module, source: SourceFile, parts: frozenset[str]
) -> Iterator[Diagnostic]:
    """Find what is defined again before anything has used it (MC178).

    `parts` names the specs and components, which are always found, also in two branches of an
    `if`.  Their own fields and methods are not looked at: those who read them do so.
    """
    words = find_api_imports(tree)
    known: dict[str, ast.ClassDef] = {}
    for each in module_classes(tree):
        if each.name not in parts:
            yield from _redefinitions(each.body, words, source)
        elif known.setdefault(each.name, each) is not each:
            yield _duplicate_name_error(each, known[each.name], source)
    for block in scope_blocks(tree.body):
        others = [each for each in block if getattr(each, "name", None) not in parts]
        yield from _redefinitions(others, words, source)


def _redefinitions(
    body: Sequence[ast.stmt], words: ApiImports, source: SourceFile
) -> Iterator[Diagnostic]:
    known: dict[str, ast.stmt] = {}
    for statement in body:
        for name in _used(statement):
            known.pop(name, None)
        name = _defined(statement, words)
        if name is not None and known.setdefault(name, statement) is not statement:
            yield _duplicate_name_error(statement, known[name], source)


def _defined(statement: ast.stmt, words: ApiImports) -> str | None:
    """Give the name that a statement defines, if nothing else can have got hold of the thing."""
    match statement:
        case ast.ClassDef(name=name):
            return name
        case ast.FunctionDef(name=name, decorator_list=marks):
            # Another's decorator, as `@overload` or `@name.setter`, may have kept it.
            return name if all(words.resolve(each) is not None for each in marks) else None
        case ast.AnnAssign(target=ast.Name(id=name)):
            return name
        case _:
            return None


def _used(statement: ast.stmt) -> Iterator[str]:
    """Yield the names that a statement reads when it is run: bodies and annotations come later."""
    match statement:
        case ast.FunctionDef(decorator_list=marks, args=arguments):
            parts = [*marks, *arguments.defaults, *filter(None, arguments.kw_defaults)]
        case ast.ClassDef(decorator_list=marks, bases=bases, keywords=keywords, body=body):
            parts = [*marks, *bases, *(each.value for each in keywords)]
            for each in body:
                yield from _used(each)
        case ast.AnnAssign(value=value):
            parts = () if value is None else (value,)
        case _:
            parts = [statement]
    for part in parts:
        for each in ast.walk(part):
            if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Load):
                yield each.id


def _duplicate_name_error(again: ast.stmt, first: ast.stmt, source: SourceFile) -> DuplicateName:
    what = "a class" if isinstance(first, ast.ClassDef) else "a function"
    match again:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name):
            span = source.name_span(again)
        case ast.AnnAssign(target=target):
            name, span = ast.unparse(target), source.span(target)
        case _:
            name, span = ast.unparse(again), source.span(again)
    if isinstance(first, ast.AnnAssign):
        what = "defined"
    return DuplicateName(name, what, first.lineno, _HINTS, span=span)
