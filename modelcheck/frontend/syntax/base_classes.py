"""Resolve base classes statically, across imports, to find subclasses of `Spec`.

A base such as `common.Base` is followed through assignments and imports, including `*` imports,
into the user's other files and into installed packages.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.frontend.syntax.module_finder import (
    Module,
    ModuleLocation,
    OpaqueModule,
    find_submodule,
)
from modelcheck.frontend.syntax.symbol_table import ImportRef, ModuleSymbols, read_symbols
from modelcheck.frontend.syntax.traversal import scope_statements
from modelcheck.source.diagnostic import ConfigError, SpecError


class Classification(Enum):
    """Whether a class, or any class in a file, is a spec, as far as static analysis shows."""

    SPEC = "derives from `Spec`"
    OTHER = "does not"
    UNKNOWN = "only its execution tells"


@dataclass(frozen=True)
class UnresolvedBase:
    """A base class comes from a module that cannot be found."""

    module: str


ClassKind: TypeAlias = Classification | UnresolvedBase

_Origin: TypeAlias = ClassKind | tuple[Path, ast.AST]
"""What an expression resolves to: a classification, or a definition in a file."""

_Visited: TypeAlias = frozenset[tuple[Path, str]]
"""The names and positions being resolved. A cyclic definition is not a spec."""

_INIT_DECORATOR: Final = "init"
"""Every spec, and no other class, has a method with this decorator."""


@dataclass(frozen=True)
class BaseClassResolver:
    """Classifies classes by resolving their bases. Each file is parsed once."""

    _symbols_by_path: dict[Path, ModuleSymbols | None] = field(
        default_factory=dict[Path, ModuleSymbols | None], repr=False
    )

    def classify_file(self, path: Path) -> ClassKind:
        """Classify the file at `path` by whether it defines a spec.

        Raises: `SpecError` or `ConfigError` if it is unreadable or not valid Python.
        """
        path = path.resolve()
        symbols = self._symbols_by_path[path] = read_symbols(path)
        calls = [
            (path, each.value)
            for each in scope_statements(symbols.tree.body)
            if isinstance(each, ast.Assign | ast.AnnAssign) and isinstance(each.value, ast.Call)
        ]
        kinds = [self._classify_class(each, path) for each in _class_definitions(symbols.tree.body)]
        kinds += [
            kind
            for each in calls
            if (kind := self._classify_origin(each, frozenset())) is Classification.SPEC
        ]
        return _join_classifications(kinds)

    def _classify_class(self, node: ast.ClassDef, path: Path) -> ClassKind:
        """Classify a class; if its bases are undetermined, an `@init` method makes it a spec."""
        kind = self._classify_origin((path, node), frozenset())
        return (
            kind
            if kind is Classification.OTHER or not _has_init_decorator(node)
            else Classification.SPEC
        )

    def _classify_origin(self, origin: _Origin, visited: _Visited) -> ClassKind:
        match origin:
            case (path, ast.ClassDef(bases=bases) as node) if (
                path,
                _position_key(node),
            ) not in visited:
                visited |= {(path, _position_key(node))}
                return _join_classifications(
                    self._classify_expression(each, path, visited) for each in bases
                )
            case (path, ast.Call(func=function) as node) if (
                path,
                _position_key(node),
            ) not in visited:
                visited |= {(path, _position_key(node))}
                callees = self._resolve_expression(function, path, visited)
                return _join_classifications(
                    self._classify_call_result(each, visited) for each in callees
                )
            case (_, ast.Call() | ast.ClassDef() | ast.FunctionDef() | ast.Constant()):
                return Classification.OTHER
            case tuple():
                return Classification.UNKNOWN
            case kind:
                return kind

    def _classify_expression(
        self, expression: ast.expr, path: Path, visited: _Visited
    ) -> ClassKind:
        return _join_classifications(
            self._classify_origin(each, visited)
            for each in self._resolve_expression(expression, path, visited)
        )

    def _classify_call_result(self, function: _Origin, visited: _Visited) -> ClassKind:
        """Classify a call's result, assuming that a function defining a spec returns it."""
        match function:
            case (path, ast.FunctionDef() as definition):
                inner = [each for each in ast.walk(definition) if isinstance(each, ast.ClassDef)]
                kinds = [self._classify_origin((path, each), visited) for each in inner]
                return (
                    Classification.SPEC if Classification.SPEC in kinds else Classification.UNKNOWN
                )
            case tuple():
                return Classification.UNKNOWN
            case Classification.SPEC:
                return Classification.OTHER
            case kind:
                return kind

    def _resolve_expression(
        self, expression: ast.expr, path: Path, visited: _Visited
    ) -> Iterator[_Origin]:
        """Yield everything that `expression` may resolve to."""
        match expression:
            case ast.Name(id=name):
                fallback = (
                    Classification.OTHER if hasattr(builtins, name) else Classification.UNKNOWN
                )
                yield from self._resolve_name(name, path, visited) or [fallback]
            case ast.Attribute(value=value, attr=name):
                modules = self._resolve_modules(value, path, visited)
                for label, module in modules:
                    yield from self._resolve_member(module, label, name, visited)
                if not modules:
                    yield path, expression
            case ast.Subscript(value=value) | ast.NamedExpr(value=value) | ast.Starred(value=value):
                yield from self._resolve_expression(value, path, visited)
            case ast.IfExp(body=first, orelse=second):
                yield from self._resolve_expression(first, path, visited)
                yield from self._resolve_expression(second, path, visited)
            case ast.BoolOp(values=values):
                for each in values:
                    yield from self._resolve_expression(each, path, visited)
            case _:
                yield path, expression

    def _resolve_name(self, name: str, path: Path, visited: _Visited) -> list[_Origin]:
        """Return the possible definitions of `name` in the module at `path`."""
        if (path, name) in visited:
            return [Classification.OTHER]
        symbols = self._load_symbols(path)
        if symbols is None:
            return [Classification.UNKNOWN]
        visited |= {(path, name)}
        origins: list[_Origin] = []
        for binding in symbols.names.get(name, ()):
            match binding:
                case ImportRef(member=str(member)):
                    location = binding.locate(symbols.folder)
                    origins += self._resolve_member(location, binding.label, member, visited)
                case ImportRef():
                    origins.append(Classification.OTHER)
                case ast.expr():
                    origins += self._resolve_expression(binding, path, visited)
                case _:
                    origins.append((path, binding))
        for each in () if origins else symbols.starred:
            match each.locate(symbols.folder):
                case ModuleLocation(file=Path() as file):
                    origins += self._resolve_name(name, file, visited)
                case OpaqueModule.NOT_FOUND if not hasattr(builtins, name):
                    origins.append(UnresolvedBase(each.label))
                case OpaqueModule.LANGUAGE if name == "Spec":
                    origins.append(Classification.SPEC)
                case _:
                    pass
        return origins

    def _resolve_member(
        self, module: Module, label: str, name: str, visited: _Visited
    ) -> list[_Origin]:
        match module:
            case OpaqueModule.LANGUAGE:
                return [Classification.SPEC if name == "Spec" else Classification.OTHER]
            case OpaqueModule.STANDARD:
                return [Classification.OTHER]
            case OpaqueModule.NOT_FOUND:
                return [UnresolvedBase(label)]
            case ModuleLocation(file=file):
                origins: list[_Origin] = []
                if file is not None:
                    origins = self._resolve_name(name, file, visited)
                if origins or find_submodule(module, name) is not OpaqueModule.NOT_FOUND:
                    return origins or [Classification.OTHER]
                return [
                    UnresolvedBase(f"{label}.{name}") if file is None else Classification.UNKNOWN
                ]

    def _resolve_modules(
        self, expression: ast.expr, path: Path, visited: _Visited
    ) -> list[tuple[str, Module]]:
        """Return the modules that `expression` may refer to, each with its name as imported."""
        match expression:
            case ast.Name(id=name) if (path, f"{name}.") not in visited:
                symbols = self._load_symbols(path)
                if symbols is None:
                    return []
                visited |= {(path, f"{name}.")}
                modules: list[tuple[str, Module]] = []
                for binding in symbols.names.get(name, ()):
                    if isinstance(binding, ImportRef):
                        location = binding.locate(symbols.folder)
                        modules += self._resolve_submodule(
                            location, binding.label, binding.member, visited
                        )
                    elif isinstance(binding, ast.expr):
                        modules += self._resolve_modules(binding, path, visited)
                for each in () if modules else symbols.starred:
                    location = each.locate(symbols.folder)
                    if isinstance(location, ModuleLocation) and location.file is not None:
                        modules += self._resolve_modules(expression, location.file, visited)
                return modules
            case ast.Attribute(value=value, attr=name):
                outer = self._resolve_modules(value, path, visited)
                return [
                    each
                    for label, module in outer
                    for each in self._resolve_submodule(module, label, name, visited)
                ]
            case _:
                return []

    def _resolve_submodule(
        self, module: Module, label: str, name: str | None, visited: _Visited
    ) -> list[tuple[str, Module]]:
        """Resolve `module.name` to a submodule, or to a module that `module` imports."""
        if name is None:
            return [(label, module)]
        inner = find_submodule(module, name)
        if (
            inner is OpaqueModule.NOT_FOUND
            and isinstance(module, ModuleLocation)
            and module.file is not None
        ):
            return self._resolve_modules(ast.Name(name), module.file, visited)
        return [(f"{label}.{name}", inner)]

    def _load_symbols(self, path: Path) -> ModuleSymbols | None:
        if path not in self._symbols_by_path:
            try:
                self._symbols_by_path[path] = read_symbols(path)
            except (SpecError, ConfigError):
                self._symbols_by_path[path] = None
        return self._symbols_by_path[path]


def _class_definitions(body: list[ast.stmt]) -> Iterator[ast.ClassDef]:
    """Yield the classes defined in `body`, including nested ones."""
    for each in scope_statements(body):
        if isinstance(each, ast.ClassDef):
            yield each
            yield from _class_definitions(each.body)


def _position_key(node: ast.expr | ast.stmt) -> str:
    return f"{node.lineno}:{node.col_offset}"


def _has_init_decorator(node: ast.ClassDef) -> bool:
    decorators = [
        decorator
        for each in node.body
        if isinstance(each, ast.FunctionDef)
        for decorator in each.decorator_list
    ]
    return any(
        getattr(each, "id", None) == _INIT_DECORATOR
        or getattr(each, "attr", None) == _INIT_DECORATOR
        for each in decorators
    )


def _join_classifications(kinds: Iterable[ClassKind]) -> ClassKind:
    """Join alternatives: a spec wins, then `UNKNOWN`, then an unresolved base."""
    alternatives = list(kinds)
    if Classification.SPEC in alternatives:
        return Classification.SPEC
    if Classification.UNKNOWN in alternatives:
        return Classification.UNKNOWN
    return next(
        (each for each in alternatives if isinstance(each, UnresolvedBase)), Classification.OTHER
    )
