"""Resolve a file's imports of the language API and report unknown names."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from modelcheck import FOR_PROGRAMS, lang
from modelcheck.frontend.errors.loading import UnknownApiName
from modelcheck.frontend.syntax.traversal import walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile, Span
from modelcheck.source.spelling import did_you_mean

REPLACEMENTS: Final = {
    "until": (
        "that P stays until Q is a @step_invariant: where P was true before the step, "
        "and Q was not, P or Q is true after it"
    ),
}
"""What to write instead of words that other checkers have."""

_ELSEWHERE: Final = {
    **dict.fromkeys(("Ge", "Gt", "Interval", "Le", "Lt", "MaxLen"), "annotated_types"),
    **dict.fromkeys(("Annotated", "Final", "NamedTuple", "TypeAlias"), "typing"),
    "Counter": "collections",
    "Enum": "enum",
    "dataclass": "dataclasses",
}
"""Where names are that specs have beside the words."""

_PACKAGES: Final = ("modelcheck", "modelcheck.lang")


@dataclass(frozen=True)
class ApiImports:
    """The names under which a file knows the language's words, and the language itself."""

    names: Mapping[str, str]
    modules: frozenset[str]

    def resolve(self, expression: ast.expr) -> str | None:
        """Give the word of the language that `expression` names, if it does."""
        match expression:
            case ast.Name(id=name):
                return self.names.get(name)
            case ast.Attribute(value=value, attr=attribute) if _dotted(value) in self.modules:
                return attribute
            case _:
                return None


def find_api_imports(tree: ast.Module) -> ApiImports:
    """Give the names that the imports of `tree` bind to words of the language."""
    names: dict[str, str] = {}
    modules: set[str] = set()
    for node in _statements(tree):
        match node:
            case ast.Import(names=aliases):
                for alias in aliases:
                    if alias.name in _PACKAGES:
                        modules |= {alias.asname} if alias.asname else {alias.name, "modelcheck"}
            case ast.ImportFrom(module=module, names=aliases, level=0) if module in _PACKAGES:
                for alias in aliases:
                    if alias.name == "*":
                        names |= {word: word for word in lang.__all__}
                    elif alias.name == "lang":
                        modules.add(alias.asname or alias.name)
                    else:
                        names[alias.asname or alias.name] = alias.name
            case _:
                pass
    return ApiImports(names, frozenset(modules))


def _statements(tree: ast.Module) -> Iterator[ast.AST]:
    """Give all statements, outer ones first, and not the expressions: these are many more."""
    level: list[ast.AST] = [tree]
    while level:
        yield from level
        level = [
            inner
            for node in level
            for part in ("body", "orelse", "finalbody", "handlers", "cases")
            for inner in getattr(node, part, ())
        ]


def check_api_names(tree: ast.Module, source: SourceFile) -> list[Diagnostic]:
    """Find the words in `tree` that the language does not have (MC108)."""
    return [
        UnknownApiName(word, _hint(word), span=span)
        for word, span in _uses(tree, source, find_api_imports(tree))
        if word not in lang.__all__ and word not in FOR_PROGRAMS
    ]


def _uses(tree: ast.Module, source: SourceFile, words: ApiImports) -> Iterator[tuple[str, Span]]:
    for node in walk(tree):
        match node:
            case ast.ImportFrom(module=module, names=aliases, level=0) if module in _PACKAGES:
                for alias in aliases:
                    if alias.name not in ("*", "lang"):
                        yield alias.name, source.span(alias)
            case ast.Attribute(value=value, attr=name) if _dotted(value) in words.modules:
                if name != "lang" and not name.startswith("__"):
                    yield name, source.span(node)
            case _:
                pass


def _hint(word: str) -> str:
    if word in _ELSEWHERE:
        return f"write `from {_ELSEWHERE[word]} import {word}`"
    return (
        REPLACEMENTS.get(word)
        or did_you_mean(word, list(lang.__all__))
        or f"its words are {', '.join(lang.__all__)}"
    )


def _dotted(expression: ast.expr) -> str | None:
    match expression:
        case ast.Name(id=name):
            return name
        case ast.Attribute(value=value, attr=attribute):
            before = _dotted(value)
            return before and f"{before}.{attribute}"
        case _:
            return None
