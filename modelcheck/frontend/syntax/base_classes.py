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

from modelcheck.frontend.syntax.module_finder import Module, ModuleLocation, OpaqueModule, submodule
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


Kind: TypeAlias = Classification | UnresolvedBase

_Origin: TypeAlias = Kind | tuple[Path, ast.AST]
"""What an expression resolves to: a classification, or a definition in a file."""

_Visited: TypeAlias = frozenset[tuple[Path, str]]
"""The names and positions being resolved. A cyclic definition is not a spec."""

_INIT_DECORATOR: Final = "init"
"""Every spec, and no other class, has a method with this decorator."""


@dataclass(frozen=True)
class BaseClassResolver:
    """Classifies classes by resolving their bases. Each file is parsed once."""

    _texts: dict[Path, ModuleSymbols | None] = field(
        default_factory=dict[Path, ModuleSymbols | None], repr=False
    )

    def of_file(self, path: Path) -> Kind:
        """Classify the file at `path` by whether it defines a spec.

        Raises: `SpecError` or `ConfigError` if it is unreadable or not valid Python.
        """
        path = path.resolve()
        symbols = self._texts[path] = read_symbols(path)
        calls = [
            (path, each.value)
            for each in scope_statements(symbols.tree.body)
            if isinstance(each, ast.Assign | ast.AnnAssign) and isinstance(each.value, ast.Call)
        ]
        kinds = [self._written(each, path) for each in _defined(symbols.tree.body)]
        kinds += [
            kind for each in calls if (kind := self._kind(each, frozenset())) is Classification.SPEC
        ]
        return _join(kinds)

    def _written(self, node: ast.ClassDef, path: Path) -> Kind:
        """Classify a class; if its bases are undetermined, an `@init` method makes it a spec."""
        kind = self._kind((path, node), frozenset())
        return kind if kind is Classification.OTHER or not _has_init(node) else Classification.SPEC

    def _kind(self, origin: _Origin, visited: _Visited) -> Kind:
        match origin:
            case (path, ast.ClassDef(bases=bases) as node) if (path, _place(node)) not in visited:
                visited |= {(path, _place(node))}
                return _join(self._kind_of(each, path, visited) for each in bases)
            case (path, ast.Call(func=function) as node) if (path, _place(node)) not in visited:
                visited |= {(path, _place(node))}
                callees = self._origins(function, path, visited)
                return _join(self._result(each, visited) for each in callees)
            case (_, ast.Call() | ast.ClassDef() | ast.FunctionDef() | ast.Constant()):
                return Classification.OTHER
            case tuple():
                return Classification.UNKNOWN
            case kind:
                return kind

    def _kind_of(self, expression: ast.expr, path: Path, visited: _Visited) -> Kind:
        return _join(self._kind(each, visited) for each in self._origins(expression, path, visited))

    def _result(self, function: _Origin, visited: _Visited) -> Kind:
        """Classify a call's result, assuming that a function defining a spec returns it."""
        match function:
            case (path, ast.FunctionDef() as definition):
                inner = [each for each in ast.walk(definition) if isinstance(each, ast.ClassDef)]
                kinds = [self._kind((path, each), visited) for each in inner]
                return (
                    Classification.SPEC if Classification.SPEC in kinds else Classification.UNKNOWN
                )
            case tuple():
                return Classification.UNKNOWN
            case Classification.SPEC:
                return Classification.OTHER
            case kind:
                return kind

    def _origins(self, expression: ast.expr, path: Path, visited: _Visited) -> Iterator[_Origin]:
        """Yield everything that `expression` may resolve to."""
        match expression:
            case ast.Name(id=name):
                fallback = (
                    Classification.OTHER if hasattr(builtins, name) else Classification.UNKNOWN
                )
                yield from self._named(name, path, visited) or [fallback]
            case ast.Attribute(value=value, attr=name):
                modules = self._modules(value, path, visited)
                for label, module in modules:
                    yield from self._member(module, label, name, visited)
                if not modules:
                    yield path, expression
            case ast.Subscript(value=value) | ast.NamedExpr(value=value) | ast.Starred(value=value):
                yield from self._origins(value, path, visited)
            case ast.IfExp(body=first, orelse=second):
                yield from self._origins(first, path, visited)
                yield from self._origins(second, path, visited)
            case ast.BoolOp(values=values):
                for each in values:
                    yield from self._origins(each, path, visited)
            case _:
                yield path, expression

    def _named(self, name: str, path: Path, visited: _Visited) -> list[_Origin]:
        """Return the possible definitions of `name` in the module at `path`."""
        if (path, name) in visited:
            return [Classification.OTHER]
        symbols = self._text(path)
        if symbols is None:
            return [Classification.UNKNOWN]
        visited |= {(path, name)}
        origins: list[_Origin] = []
        for binding in symbols.names.get(name, ()):
            match binding:
                case ImportRef(member=str(member)):
                    location = binding.place(symbols.folder)
                    origins += self._member(location, binding.label, member, visited)
                case ImportRef():
                    origins.append(Classification.OTHER)
                case ast.expr():
                    origins += self._origins(binding, path, visited)
                case _:
                    origins.append((path, binding))
        for each in () if origins else symbols.starred:
            match each.place(symbols.folder):
                case ModuleLocation(file=Path() as file):
                    origins += self._named(name, file, visited)
                case OpaqueModule.NOWHERE if not hasattr(builtins, name):
                    origins.append(UnresolvedBase(each.label))
                case OpaqueModule.LANGUAGE if name == "Spec":
                    origins.append(Classification.SPEC)
                case _:
                    pass
        return origins

    def _member(self, module: Module, label: str, name: str, visited: _Visited) -> list[_Origin]:
        match module:
            case OpaqueModule.LANGUAGE:
                return [Classification.SPEC if name == "Spec" else Classification.OTHER]
            case OpaqueModule.STANDARD:
                return [Classification.OTHER]
            case OpaqueModule.NOWHERE:
                return [UnresolvedBase(label)]
            case ModuleLocation(file=file):
                origins: list[_Origin] = []
                if file is not None:
                    origins = self._named(name, file, visited)
                if origins or submodule(module, name) is not OpaqueModule.NOWHERE:
                    return origins or [Classification.OTHER]
                return [
                    UnresolvedBase(f"{label}.{name}") if file is None else Classification.UNKNOWN
                ]

    def _modules(
        self, expression: ast.expr, path: Path, visited: _Visited
    ) -> list[tuple[str, Module]]:
        """Return the modules that `expression` may refer to, each with its name as imported."""
        match expression:
            case ast.Name(id=name) if (path, f"{name}.") not in visited:
                symbols = self._text(path)
                if symbols is None:
                    return []
                visited |= {(path, f"{name}.")}
                modules: list[tuple[str, Module]] = []
                for binding in symbols.names.get(name, ()):
                    if isinstance(binding, ImportRef):
                        location = binding.place(symbols.folder)
                        modules += self._inner(location, binding.label, binding.member, visited)
                    elif isinstance(binding, ast.expr):
                        modules += self._modules(binding, path, visited)
                for each in () if modules else symbols.starred:
                    location = each.place(symbols.folder)
                    if isinstance(location, ModuleLocation) and location.file is not None:
                        modules += self._modules(expression, location.file, visited)
                return modules
            case ast.Attribute(value=value, attr=name):
                outer = self._modules(value, path, visited)
                return [
                    each
                    for label, module in outer
                    for each in self._inner(module, label, name, visited)
                ]
            case _:
                return []

    def _inner(
        self, module: Module, label: str, name: str | None, visited: _Visited
    ) -> list[tuple[str, Module]]:
        """Resolve `module.name` to a submodule, or to a module that `module` imports."""
        if name is None:
            return [(label, module)]
        inner = submodule(module, name)
        if (
            inner is OpaqueModule.NOWHERE
            and isinstance(module, ModuleLocation)
            and module.file is not None
        ):
            return self._modules(ast.Name(name), module.file, visited)
        return [(f"{label}.{name}", inner)]

    def _text(self, path: Path) -> ModuleSymbols | None:
        if path not in self._texts:
            try:
                self._texts[path] = read_symbols(path)
            except (SpecError, ConfigError):
                self._texts[path] = None
        return self._texts[path]


def _defined(body: list[ast.stmt]) -> Iterator[ast.ClassDef]:
    """Yield the classes defined in `body`, including nested ones."""
    for each in scope_statements(body):
        if isinstance(each, ast.ClassDef):
            yield each
            yield from _defined(each.body)


def _place(node: ast.expr | ast.stmt) -> str:
    return f"{node.lineno}:{node.col_offset}"


def _has_init(node: ast.ClassDef) -> bool:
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


def _join(kinds: Iterable[Kind]) -> Kind:
    """Join alternatives: a spec wins, then `UNKNOWN`, then an unresolved base."""
    alternatives = list(kinds)
    if Classification.SPEC in alternatives:
        return Classification.SPEC
    if Classification.UNKNOWN in alternatives:
        return Classification.UNKNOWN
    return next(
        (each for each in alternatives if isinstance(each, UnresolvedBase)), Classification.OTHER
    )
