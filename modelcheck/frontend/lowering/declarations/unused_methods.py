"""Report methods that are never called, usually for want of a decorator."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import lru_cache
from typing import Final

from modelcheck.frontend.errors.classes import UncalledMethod
from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.frontend.lowering.resolution.class_members import Members, Method
from modelcheck.frontend.syntax.traversal import walk
from modelcheck.lang.marks import Role
from modelcheck.source.span import SourceFile

_CACHE_SIZE: Final = 512
"""Of how many statements it is kept what they call: the specs of a file have them in common."""
_ACTION_INTRINSICS: Final = "`@action`"


def find_unused_methods(members: Members, context: LoweringContext) -> list[UncalledMethod]:
    """Find the plain methods of the spec class itself that no class calls (MC280).

    A call anywhere in the file, or in the author's modules that it imports, will do: a helper
    that only a variant, or only the spec of a variant, calls is called.
    """
    # Without @init or without @action, a finding says so: a method that should be it is not news.
    is_whole = bool(members.with_role(Role.INIT) and members.with_role(Role.ACTION))
    plain = [
        method
        for method in members.methods
        if method.owner is context.spec_class
        and method.mark is None
        and (is_whole or _suggested_decorators(method) != _ACTION_INTRINSICS)
        and not _has_finding(method, context)
    ]
    if not plain:
        return []
    loaded = context.loaded
    names = [method.name for method in plain]
    files = [(loaded.source, loaded.tree)]
    files += [(each.source, each.tree) for each in loaded.imported.values()]
    called = {
        name
        for source, tree in files
        for statement in _statements(tree)
        if _mentions_any(statement, source, names)
        for name in _called(statement)
    }
    return [_uncalled(method) for method in plain if method.name not in called]


def _uncalled(method: Method) -> UncalledMethod:
    return UncalledMethod(method.name, _suggested_decorators(method), span=method.span)


def _suggested_decorators(method: Method) -> str:
    """Give the marks that a method may lack, by what it returns."""
    match method.definition.returns:
        case ast.Name(id="bool"):
            return "`@invariant`, `@cover`, `@final`, ..."
        case ast.Name(id="Formula"):
            return "`@temporal`"
        case _:
            return _ACTION_INTRINSICS


def _has_finding(method: Method, context: LoweringContext) -> bool:
    """Tell whether something in the method is wrong: that comes first."""
    first, last = method.definition.lineno, method.definition.end_lineno or 0
    path = method.span.path
    spans = [each.span for each in context.findings]
    return any(span.path == path and first <= span.line <= last for span in spans)


def _statements(tree: ast.Module) -> Iterator[ast.stmt]:
    """Give the statements of a module, and those of its classes in their place."""
    for node in tree.body:
        yield from node.body if isinstance(node, ast.ClassDef) else (node,)


def _mentions_any(statement: ast.stmt, source: SourceFile, names: list[str]) -> bool:
    """Tell whether one of the names stands in the text of a statement: most are soon ruled out."""
    text = "\n".join(source.lines[statement.lineno - 1 : statement.end_lineno])
    return any(name in text for name in names)


@lru_cache(maxsize=_CACHE_SIZE)
def _called(tree: ast.stmt) -> frozenset[str]:
    """Give the names in `self.name`, whatever `self` is called, `super().name`, `old(...).name`."""
    found: set[str] = set()
    nodes = walk(tree)
    for function in nodes:
        if not isinstance(function, ast.FunctionDef) or not function.args.args:
            continue
        first = function.args.args[0].arg
        for node in nodes if function is tree else walk(function):
            match node:
                case ast.Attribute(value=ast.Name(id=name), attr=attribute) if name == first:
                    found.add(attribute)
                case ast.Attribute(value=ast.Call(), attr=attribute):
                    found.add(attribute)
                case _:
                    pass
    return frozenset(found)
