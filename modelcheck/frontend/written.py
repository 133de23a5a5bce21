"""What the text of a module says before it is executed: read once, however often that is."""

from __future__ import annotations

import ast
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType
from typing import Final

from modelcheck.frontend.errors.loading import NoSpec
from modelcheck.frontend.forms import check_declarations
from modelcheck.frontend.iteration import canonicalise_iteration
from modelcheck.frontend.parameters import Declarations, find_parameters
from modelcheck.frontend.refined import abstract_spec_modules
from modelcheck.frontend.text import compile_tree, parse
from modelcheck.frontend.words import check_api_names
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import SourceFile, Span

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
