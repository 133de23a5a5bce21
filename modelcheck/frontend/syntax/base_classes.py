"""Resolve base classes statically, across imports, to find subclasses of `Spec`.

The base in `class Lock(words.Base)` is followed through assignments and imports, by name or by
`*`, into the author's other files and into installed packages, to `Spec` or to something else.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.frontend.syntax.module_finder import Module, ModuleLocation, OpaqueModule, submodule
from modelcheck.frontend.syntax.symbol_table import ImportRef, ModuleSymbols, read_symbols
from modelcheck.frontend.syntax.traversal import scope_statements
from modelcheck.source.diagnostic import ConfigError, SpecError


class Classification(Enum):
    """What the text tells of a class, or of all classes of a file."""

    SPEC = "derives from `Spec`"
    OTHER = "does not"
    UNKNOWN = "only its execution tells"


@dataclass(frozen=True)
class UnresolvedBase:
    """A class derives from something of a module that is not found."""

    module: str


Kind: TypeAlias = Classification | UnresolvedBase

_Origin: TypeAlias = Kind | tuple[Path, ast.AST]
"""What an expression comes down to: a kind, or a definition in a file."""

_Visited: TypeAlias = frozenset[tuple[Path, str]]
"""The names and places that are being followed: what leads back to itself leads to no `Spec`."""

_INIT_DECORATOR: Final = "init"
"""Every spec has a method with this mark, and nothing but specs has."""


@dataclass(frozen=True)
class BaseClassResolver:
    """Follows the bases of classes; each file is read once."""

    _texts: dict[Path, ModuleSymbols | None] = field(
        default_factory=dict[Path, ModuleSymbols | None], repr=False
    )

    def of_file(self, path: Path) -> Kind:
        """Tell whether the file at `path` defines a spec.

        Raises: `SpecError` and `ConfigError` where it is not Python, or cannot be read.
        """
        path = path.resolve()
        text = self._texts[path] = read_symbols(path)
        made = [
            (path, each.value)
            for each in scope_statements(text.tree.body)
            if isinstance(each, ast.Assign | ast.AnnAssign) and isinstance(each.value, ast.Call)
        ]
        kinds = [self._written(each, path) for each in _defined(text.tree.body)]
        kinds += [
            kind for each in made if (kind := self._kind(each, frozenset())) is Classification.SPEC
        ]
        return _join(kinds)

    def _written(self, node: ast.ClassDef, path: Path) -> Kind:
        """Tell what a class is; one that is written as specs are is taken for one."""
        kind = self._kind((path, node), frozenset())
        return kind if kind is Classification.OTHER or not _has_init(node) else Classification.SPEC

    def _kind(self, origin: _Origin, trail: _Visited) -> Kind:
        match origin:
            case (path, ast.ClassDef(bases=bases) as node) if (path, _place(node)) not in trail:
                trail |= {(path, _place(node))}
                return _join(self._kind_of(each, path, trail) for each in bases)
            case (path, ast.Call(func=function) as node) if (path, _place(node)) not in trail:
                trail |= {(path, _place(node))}
                made = self._origins(function, path, trail)
                return _join(self._result(each, trail) for each in made)
            case (_, ast.Call() | ast.ClassDef() | ast.FunctionDef() | ast.Constant()):
                return Classification.OTHER
            case tuple():
                return Classification.UNKNOWN
            case kind:
                return kind

    def _kind_of(self, expression: ast.expr, path: Path, trail: _Visited) -> Kind:
        return _join(self._kind(each, trail) for each in self._origins(expression, path, trail))

    def _result(self, function: _Origin, trail: _Visited) -> Kind:
        """Tell what a call gives: a function that contains a spec is taken to make one."""
        match function:
            case (path, ast.FunctionDef() as definition):
                inner = [each for each in ast.walk(definition) if isinstance(each, ast.ClassDef)]
                kinds = [self._kind((path, each), trail) for each in inner]
                return (
                    Classification.SPEC if Classification.SPEC in kinds else Classification.UNKNOWN
                )
            case tuple():
                return Classification.UNKNOWN
            case Classification.SPEC:
                return Classification.OTHER
            case kind:
                return kind

    def _origins(self, expression: ast.expr, path: Path, trail: _Visited) -> Iterator[_Origin]:
        """Yield what an expression may come down to."""
        match expression:
            case ast.Name(id=name):
                known = Classification.OTHER if hasattr(builtins, name) else Classification.UNKNOWN
                yield from self._named(name, path, trail) or [known]
            case ast.Attribute(value=value, attr=name):
                modules = self._modules(value, path, trail)
                for label, module in modules:
                    yield from self._member(module, label, name, trail)
                if not modules:
                    yield path, expression
            case ast.Subscript(value=value) | ast.NamedExpr(value=value) | ast.Starred(value=value):
                yield from self._origins(value, path, trail)
            case ast.IfExp(body=first, orelse=second):
                yield from self._origins(first, path, trail)
                yield from self._origins(second, path, trail)
            case ast.BoolOp(values=values):
                for each in values:
                    yield from self._origins(each, path, trail)
            case _:
                yield path, expression

    def _named(self, name: str, path: Path, trail: _Visited) -> list[_Origin]:
        """Give what `name` may be in the module at `path`; nothing where it has no such name."""
        if (path, name) in trail:
            return [Classification.OTHER]
        text = self._text(path)
        if text is None:
            return [Classification.UNKNOWN]
        trail |= {(path, name)}
        found: list[_Origin] = []
        for bound in text.names.get(name, ()):
            match bound:
                case ImportRef(member=str(member)):
                    place = bound.place(text.folder)
                    found += self._member(place, bound.label, member, trail)
                case ImportRef():
                    found.append(Classification.OTHER)
                case ast.expr():
                    found += self._origins(bound, path, trail)
                case _:
                    found.append((path, bound))
        for each in () if found else text.starred:
            match each.place(text.folder):
                case ModuleLocation(file=Path() as file):
                    found += self._named(name, file, trail)
                case OpaqueModule.NOWHERE if not hasattr(builtins, name):
                    found.append(UnresolvedBase(each.label))
                case OpaqueModule.LANGUAGE if name == "Spec":
                    found.append(Classification.SPEC)
                case _:
                    pass
        return found

    def _member(self, module: Module, label: str, name: str, trail: _Visited) -> list[_Origin]:
        match module:
            case OpaqueModule.LANGUAGE:
                return [Classification.SPEC if name == "Spec" else Classification.OTHER]
            case OpaqueModule.STANDARD:
                return [Classification.OTHER]
            case OpaqueModule.NOWHERE:
                return [UnresolvedBase(label)]
            case ModuleLocation(file=file):
                found: list[_Origin] = []
                if file is not None:
                    found = self._named(name, file, trail)
                if found or submodule(module, name) is not OpaqueModule.NOWHERE:
                    return found or [Classification.OTHER]
                return [
                    UnresolvedBase(f"{label}.{name}") if file is None else Classification.UNKNOWN
                ]

    def _modules(
        self, expression: ast.expr, path: Path, trail: _Visited
    ) -> list[tuple[str, Module]]:
        """Give the modules that an expression may name, each as its import reads."""
        match expression:
            case ast.Name(id=name) if (path, f"{name}.") not in trail:
                text = self._text(path)
                if text is None:
                    return []
                trail |= {(path, f"{name}.")}
                found: list[tuple[str, Module]] = []
                for bound in text.names.get(name, ()):
                    if isinstance(bound, ImportRef):
                        place = bound.place(text.folder)
                        found += self._inner(place, bound.label, bound.member, trail)
                    elif isinstance(bound, ast.expr):
                        found += self._modules(bound, path, trail)
                for each in () if found else text.starred:
                    place = each.place(text.folder)
                    if isinstance(place, ModuleLocation) and place.file is not None:
                        found += self._modules(expression, place.file, trail)
                return found
            case ast.Attribute(value=value, attr=name):
                outer = self._modules(value, path, trail)
                return [
                    each
                    for label, module in outer
                    for each in self._inner(module, label, name, trail)
                ]
            case _:
                return []

    def _inner(
        self, module: Module, label: str, name: str | None, trail: _Visited
    ) -> list[tuple[str, Module]]:
        """Give the module that `name` is in `module`, a part of it or one that it imports."""
        if name is None:
            return [(label, module)]
        inner = submodule(module, name)
        if (
            inner is OpaqueModule.NOWHERE
            and isinstance(module, ModuleLocation)
            and module.file is not None
        ):
            return self._modules(ast.Name(name), module.file, trail)
        return [(f"{label}.{name}", inner)]

    def _text(self, path: Path) -> ModuleSymbols | None:
        if path not in self._texts:
            try:
                self._texts[path] = read_symbols(path)
            except (SpecError, ConfigError):
                self._texts[path] = None
        return self._texts[path]


def _defined(body: list[ast.stmt]) -> Iterator[ast.ClassDef]:
    """Yield the classes of a module, and those inside of them."""
    for each in scope_statements(body):
        if isinstance(each, ast.ClassDef):
            yield each
            yield from _defined(each.body)


def _place(node: ast.expr | ast.stmt) -> str:
    return f"{node.lineno}:{node.col_offset}"


def _has_init(node: ast.ClassDef) -> bool:
    marks = [
        mark
        for each in node.body
        if isinstance(each, ast.FunctionDef)
        for mark in each.decorator_list
    ]
    return any(
        getattr(each, "id", None) == _INIT_DECORATOR
        or getattr(each, "attr", None) == _INIT_DECORATOR
        for each in marks
    )


def _join(kinds: Iterable[Kind]) -> Kind:
    """Give what is so if each of `kinds` may be: a spec, else what is not known."""
    found = list(kinds)
    if Classification.SPEC in found:
        return Classification.SPEC
    if Classification.UNKNOWN in found:
        return Classification.UNKNOWN
    return next((each for each in found if isinstance(each, UnresolvedBase)), Classification.OTHER)
