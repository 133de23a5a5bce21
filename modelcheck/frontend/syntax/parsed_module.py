"""Cache a module's AST, parameters, `@refines` imports and compiled code."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType
from typing import Final

from modelcheck.frontend.errors.loading import NoSpec
from modelcheck.frontend.syntax.canonical_iteration import canonicalise_iteration
from modelcheck.frontend.syntax.declaration_checks import check_declarations
from modelcheck.frontend.syntax.language_imports import check_api_names, find_api_imports
from modelcheck.frontend.syntax.parameters import Declarations, find_parameters
from modelcheck.frontend.syntax.parser import compile_tree, parse, reporting_deep_nesting
from modelcheck.frontend.syntax.traversal import module_classes
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import SourceFile, Span


def abstract_spec_modules(tree: ast.Module, declarations: Declarations) -> tuple[str, ...]:
    """Return the modules from which `tree` imports the targets of `@refines`."""
    modules = (declarations.imported.get(name) for name in _refines_targets(tree))
    return tuple(dict.fromkeys(each for each in modules if each is not None))


def _refines_targets(tree: ast.Module) -> Iterator[str]:
    api = find_api_imports(tree)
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
                    if api.resolve(function) == "refines":
                        yield name
                case _:
                    pass


_CACHE_SIZE: Final = 16
"""Enough for a spec and the modules that it imports."""


@dataclass(frozen=True)
class ParsedModule:
    """A parsed spec file. `refined` lists the modules of the specs that it refines."""

    tree: ast.Module
    declarations: Declarations
    refined: tuple[str, ...]


@lru_cache(maxsize=_CACHE_SIZE)
def parse_module(source: SourceFile) -> ParsedModule:
    """Parse and validate a spec file.

    Raises: `SpecError` if it is invalid (MC104, MC105, MC108, MC281, MC282).
    """
    tree = cached_ast(source)
    if not tree.body:
        span = Span(source.path, 0, 0, 0, 0)
        raise SpecError(NoSpec(source.path, "is empty", span=span))
    with reporting_deep_nesting(source):
        if diagnostics := check_api_names(tree, source) + check_declarations(tree, source):
            raise SpecError(*diagnostics)
        declarations = find_parameters(tree, source)
    return ParsedModule(tree, declarations, abstract_spec_modules(tree, declarations))


@lru_cache(maxsize=_CACHE_SIZE)
def cached_ast(source: SourceFile) -> ast.Module:
    """Return the shared AST of `source`, which must not be modified.

    Raises: as `parse` does.
    """
    return parse(source)


@lru_cache(maxsize=_CACHE_SIZE)
def declaration_errors(source: SourceFile) -> tuple[Diagnostic, ...]:
    """Return the cached result of `check_declarations` for a module that a spec imports."""
    return tuple(check_declarations(cached_ast(source), source))


@lru_cache(maxsize=_CACHE_SIZE)
def cached_code(source: SourceFile, filename: str) -> CodeType:
    """Compile `source` with canonical iteration order; debuggers will show `filename`.

    Raises: as `compile_tree` does.
    """
    return compile_tree(canonicalise_iteration(parse(source)), filename, source)
