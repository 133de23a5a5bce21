"""Cache a module's AST, parameters, `@refines` imports and compiled code."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType
from typing import Final

from modelcheck.frontend.errors.loading import NoSpec
from modelcheck.frontend.syntax.api_names import check_api_names, find_api_imports
from modelcheck.frontend.syntax.canonical_iteration import canonicalise_iteration
from modelcheck.frontend.syntax.declaration_checks import check_declarations
from modelcheck.frontend.syntax.parameters import Declarations, find_parameters
from modelcheck.frontend.syntax.parser import compile_tree, parse
from modelcheck.frontend.syntax.traversal import module_classes
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import SourceFile, Span


def abstract_spec_modules(tree: ast.Module, declarations: Declarations) -> tuple[str, ...]:
    """Give the names of the modules from which `tree` imports what its `@refines` name."""
    found = (declarations.imported.get(name) for name in _refines_targets(tree))
    return tuple(dict.fromkeys(each for each in found if each is not None))


def _refines_targets(tree: ast.Module) -> Iterator[str]:
    words = find_api_imports(tree)
    methods = (
        method
        for node in module_classes(tree)
        for method in node.body
        if isinstance(method, ast.FunctionDef)
    )
    for method in methods:
        for decorator in method.decorator_list:
            match decorator:
                case ast.Call(func=function, args=[ast.Name(id=name)]):
                    if words.resolve(function) == "refines":
                        yield name
                case _:
                    pass


_CACHE_SIZE: Final = 16
"""Of how many texts there is still known what they say: a spec and its modules are a few."""


@dataclass(frozen=True)
class ParsedModule:
    """What the text of a spec's file says; `refined` names the modules with specs it refines."""

    tree: ast.Module
    declarations: Declarations
    refined: tuple[str, ...]


@lru_cache(maxsize=_CACHE_SIZE)
def parse_module(source: SourceFile) -> ParsedModule:
    """Read the text of a spec's file.

    Raises: `SpecError` for text that is not a spec (MC104, MC105, MC108, MC281, MC282).
    """
    tree = cached_ast(source)
    if not tree.body:
        span = Span(source.path, 0, 0, 0, 0)
        raise SpecError(NoSpec(source.path, "is empty", span=span))
    if findings := check_api_names(tree, source) + check_declarations(tree, source):
        raise SpecError(*findings)
    declarations = find_parameters(tree, source)
    return ParsedModule(tree, declarations, abstract_spec_modules(tree, declarations))


@lru_cache(maxsize=_CACHE_SIZE)
def cached_ast(source: SourceFile) -> ast.Module:
    """Give the syntax tree of a text, which others have as well: it is not to be changed.

    Raises: as `parse` does.
    """
    return parse(source)


@lru_cache(maxsize=_CACHE_SIZE)
def declaration_errors(source: SourceFile) -> tuple[Diagnostic, ...]:
    """Find what `check_declarations` does, in a module that a spec imports."""
    return tuple(check_declarations(cached_ast(source), source))


@lru_cache(maxsize=_CACHE_SIZE)
def cached_code(source: SourceFile, filename: str) -> CodeType:
    """Give the code of a text as it is executed; `filename` is what debuggers will read.

    Raises: as `compile_tree` does.
    """
    return compile_tree(canonicalise_iteration(parse(source)), filename, source)
