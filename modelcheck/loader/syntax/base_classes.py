"""Resolve modules, names and base classes without running code, to find subclasses of `Spec`.

A base such as `common.Base` is followed through assignments and imports, including `*` imports,
into the user's other files and into installed packages.
"""

from __future__ import annotations

import ast
import builtins
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import field
from enum import Enum
from importlib.machinery import all_suffixes
from importlib.util import find_spec
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.loader.syntax.parser import parse, read_source
from modelcheck.loader.syntax.traversal import (
    all_names,
    of_type,
    scope_statements,
    unqualified_name,
    walk,
)
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.span import SourceFile
from modelcheck.tier_runtime.module_places import Place, find_place

_LANGUAGE: Final = "modelcheck"
_IMPORT: Final = re.compile(r"^[ \t]*(from|import)[ \t]+(.+)$", re.MULTILINE)
_NAME: Final = re.compile(r"[\w.]+")
_INIT_DECORATOR: Final = "init"
"""Every spec, and no other class, has a method with this decorator."""


# --- Resolve module names to files without importing them.


class OpaqueModule(Enum):
    """A module whose source is not analysed."""

    LANGUAGE = "modelcheck itself"
    STANDARD = "the standard library, or compiled"
    NOT_FOUND = "not found"


@frozen
class ModuleLocation:
    """A module's file (`None` for a namespace package) and its submodule search path."""

    file: Path | None
    folders: tuple[Path, ...]


Module: TypeAlias = ModuleLocation | OpaqueModule


def find_module(name: str, folder: Path) -> Module:
    """Locate the module `name` as imported by a file in `folder`.

    The search order is `folder` (as in `mc check`), the installed packages, and then the parent
    folders, from which the user may run the file.
    """
    first, *rest = name.split(".")
    if first == _LANGUAGE:
        return OpaqueModule.LANGUAGE
    for module in _top_level_candidates(first, folder):
        for part in rest:
            module = find_submodule(module, part)  # noqa: PLW2901  # descend one level
        if module is not OpaqueModule.NOT_FOUND:
            return module
    return OpaqueModule.NOT_FOUND


def _top_level_candidates(name: str, folder: Path) -> Iterator[Module]:
    """Yield the possible locations of a top-level module, most likely first."""
    yield _find_in_folders((folder,), name)
    installed = _find_installed(name)
    # Packages leave stray folders such as `tests` in site-packages; try those last.
    is_folder = isinstance(installed, ModuleLocation) and installed.file is None
    if not is_folder:
        yield installed
    yield _find_in_folders(folder.parents, name)
    if is_folder:
        yield installed


def _find_relative_module(name: str, level: int, folder: Path) -> Module:
    """Locate a relative import with `level` leading dots, from a file in `folder`."""
    above = [folder, *folder.parents][level - 1 :][:1]
    module: Module = _package_location(above[0]) if above else OpaqueModule.NOT_FOUND
    if name:
        for part in name.split("."):
            module = find_submodule(module, part)
    return module


def find_submodule(module: Module, name: str) -> Module:
    return _find_in_folders(module.folders, name) if isinstance(module, ModuleLocation) else module


def _find_in_folders(folders: Sequence[Path], name: str) -> Module:
    """Return the first module `name` in `folders`, falling back to a namespace package."""
    namespace_folders: list[Path] = []
    for folder in folders:
        inner = folder / name
        if (inner / "__init__.py").is_file():
            return _package_location(inner)
        if (file := folder / f"{name}.py").is_file():
            return ModuleLocation(file.resolve(), ())
        if any((folder / f"{name}{suffix}").is_file() for suffix in all_suffixes()):
            return OpaqueModule.STANDARD
        if inner.is_dir():
            namespace_folders.append(inner)
    if namespace_folders:
        return ModuleLocation(None, tuple(namespace_folders))
    return OpaqueModule.NOT_FOUND


def _package_location(folder: Path) -> ModuleLocation:
    file = folder / "__init__.py"
    return ModuleLocation(file.resolve() if file.is_file() else None, (folder,))


def _find_installed(name: str) -> Module:
    """Locate an installed top-level module. For undotted names `find_spec` runs no code."""
    if name in STANDARD_PACKAGES:
        return OpaqueModule.STANDARD
    try:
        module_spec = find_spec(name)
    except (ImportError, ValueError):
        return OpaqueModule.NOT_FOUND
    if module_spec is None:
        return OpaqueModule.NOT_FOUND
    folders = tuple(map(Path, module_spec.submodule_search_locations or ()))
    if module_spec.origin is not None and module_spec.origin.endswith(".py"):
        return ModuleLocation(Path(module_spec.origin).resolve(), folders)
    return ModuleLocation(None, folders) if folders else OpaqueModule.STANDARD


# --- Find the names that statements bind and import, and a module's top-level symbol table.


@frozen
class ImportRef:
    """`import module` or `from module import member`; `level` counts the leading dots."""

    module: str
    level: int = 0
    member: str | None = None

    @property
    def label(self) -> str:
        """The module's name as written in the import."""
        return f"{'.' * self.level}{self.module}"

    @property
    def qualified_name(self) -> str:
        """The dotted name of what is imported, without leading dots."""
        return self.module if self.member is None else f"{self.module}.{self.member}"

    def locate(self, folder: Path) -> Module:
        """Locate the module, as imported by a file in `folder`."""
        if self.level:
            return _find_relative_module(self.module, self.level, folder)
        return find_module(self.module, folder)


Binding: TypeAlias = ImportRef | ast.expr | ast.stmt


@frozen
class ModuleSymbols:
    """A module's AST, the possible bindings of each top-level name, and its `*` imports."""

    folder: Path
    tree: ast.Module
    names: Mapping[str, tuple[Binding, ...]]
    starred: tuple[ImportRef, ...]


def _read_symbols(path: Path) -> ModuleSymbols:
    """Build the symbol table of the module at `path`, which must be resolved.

    Raises: `SpecError` or `ConfigError` if it is unreadable or not valid Python.
    """
    return module_symbols(path, parse(read_source(path, str(path))))


def module_symbols(path: Path, tree: ast.Module) -> ModuleSymbols:
    """Build the symbol table of `tree`, the module at the resolved `path`."""
    names: dict[str, tuple[Binding, ...]] = {}
    starred: list[ImportRef] = []
    for statement in scope_statements(tree.body):
        for name, binding in _statement_bindings(statement):
            if name == "*" and isinstance(binding, ImportRef):
                starred.append(binding)
            else:
                names[name] = (*names.get(name, ()), binding)
    return ModuleSymbols(path.parent, tree, names, tuple(starred))


def imported_names(nodes: Iterable[ast.AST]) -> Iterator[tuple[str, ImportRef]]:
    """Yield each name that an import among `nodes` binds; a star import binds `*`."""
    for node in nodes:
        if isinstance(node, ast.Import):
            for alias in node.names:
                package = alias.name.partition(".")[0]  # `import a.b` binds `a`
                yield alias.asname or package, ImportRef(alias.name if alias.asname else package)
        elif isinstance(node, ast.ImportFrom):
            for alias in node.names:
                imported = ImportRef(node.module or "", node.level, alias.name)
                yield alias.asname or alias.name, imported


def defined_names(statement: ast.stmt) -> list[str]:
    """Return the names that a statement may bind, other than by an import.

    For a compound statement, they include those of the scopes nested in it.
    """
    definitions = ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef
    nodes = [statement] if isinstance(statement, definitions) else walk(statement)
    return [
        node.name if isinstance(node, definitions) else node.id  # pyright: ignore[reportAttributeAccessIssue]
        for node in nodes
        if isinstance(node, definitions)
        or (isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store))
    ]


def statement_names(statement: ast.stmt) -> list[str]:
    """Return the names that a statement defines or, if it is an import, imports."""
    return [name for name, _ in imported_names([statement])] or defined_names(statement)


def _statement_bindings(statement: ast.stmt) -> Iterator[tuple[str, Binding]]:
    match statement:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            yield name, statement
        case ast.Import() | ast.ImportFrom():
            yield from imported_names([statement])
        case ast.Assign(targets=targets, value=value):
            yield from ((name, value) for name in all_names(*targets))
        case ast.AnnAssign(target=target, value=ast.expr() as value):
            yield from ((name, value) for name in all_names(target))
        case ast.For(target=target):
            yield from ((name, statement) for name in all_names(target))
        case ast.With(items=items):
            for child in items:
                if child.optional_vars is not None:
                    yield from ((name, statement) for name in all_names(child.optional_vars))
        case _:
            pass


def imports_language(path: Path, source: SourceFile, seen: set[Path]) -> bool:
    """Return whether a file imports the language, directly or through the user's modules.

    In a file that is not valid Python, any line that looks like an import counts.  Visited files
    are added to `seen`.
    """
    seen.add(path)
    imports = source.find(ast.Import, ast.ImportFrom)
    text = "\n".join(map(ast.unparse, imports)) if source.nodes else source.text
    for line in _IMPORT.finditer(text):
        for ref in _parse_import_line(line[1], line[2]):
            match ref.locate(path.parent):
                case OpaqueModule.LANGUAGE:
                    return True
                case ModuleLocation(file=Path() as file) if (
                    find_place(str(file)) is not Place.INSTALLED
                ):
                    if file not in seen and imports_language(file, _read_or_empty(file), seen):
                        return True
                case _:
                    pass
    return False


def _parse_import_line(keyword: str, rest: str) -> Iterator[ImportRef]:
    first, *others = _NAME.findall(rest) or [""]
    if keyword == "import":
        yield from (ImportRef(name) for name in (first, *others) if name.strip("."))
        return
    module = first.lstrip(".")
    level = len(first) - len(module)
    yield ImportRef(module, level)
    inner = (f"{module}.{other}".strip(".") for other in others if other != "import")
    yield from (ImportRef(name, level) for name in inner)


def _read_or_empty(file: Path) -> SourceFile:
    try:
        return read_source(file, str(file))
    except (SpecError, ConfigError):
        return SourceFile(str(file), "")


# --- Classify classes by their bases.


class Classification(Enum):
    """Whether a class, or any class in a file, is a spec, as far as static analysis shows."""

    SPEC = "derives from `Spec`"
    OTHER = "does not"
    UNKNOWN = "only its execution tells"


@frozen
class UnresolvedBase:
    """A base class comes from a module that cannot be found."""

    module: str


ClassKind: TypeAlias = Classification | UnresolvedBase

_Origin: TypeAlias = ClassKind | tuple[Path, ast.AST]
"""What an expression resolves to: a classification, or a definition in a file."""

_Visited: TypeAlias = frozenset[tuple[Path, str]]
"""The names and positions being resolved. A cyclic definition is not a spec."""


@frozen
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
        symbols = self._symbols_by_path[path] = _read_symbols(path)
        calls = [
            (path, statement.value)
            for statement in of_type(scope_statements(symbols.tree.body), ast.Assign, ast.AnnAssign)
            if isinstance(statement.value, ast.Call)
        ]
        kinds = [
            self._classify_class(definition, path)
            for definition in _class_definitions(symbols.tree.body)
        ]
        kinds += [
            kind
            for call in calls
            if (kind := self._classify_origin(call, frozenset())) is Classification.SPEC
        ]
        return _join_classifications(kinds)

    def spec_names(self, tree: ast.Module, path: Path) -> set[str]:
        """Return the classes that are certainly specs in `tree`, the syntax of the file `path`."""
        return {
            definition.name
            for definition in _class_definitions(tree.body)
            if self._classify_origin((path.resolve(), definition), frozenset())
            is Classification.SPEC
        }

    def _classify_class(self, node: ast.ClassDef, path: Path) -> ClassKind:
        """Classify a class; if its bases are undetermined, an `@init` method makes it a spec."""
        kind = self._classify_origin((path, node), frozenset())
        is_spec = kind is not Classification.OTHER and _has_init_decorator(node)
        return Classification.SPEC if is_spec else kind

    def _classify_origin(self, origin: _Origin, visited: _Visited) -> ClassKind:
        match origin:
            case (path, ast.ClassDef() | ast.Call() as node):
                key = path, f"{node.lineno}:{node.col_offset}"
                if key in visited:
                    return Classification.OTHER
                visited |= {key}
                if isinstance(node, ast.Call):
                    callees = self._resolve_expression(node.func, path, visited)
                    kinds = (self._classify_call_result(callee, visited) for callee in callees)
                else:
                    bases = (self._resolve_expression(base, path, visited) for base in node.bases)
                    kinds = (self._classify_origin(x, visited) for found in bases for x in found)
                return _join_classifications(kinds)
            case (_, ast.FunctionDef() | ast.Constant()):
                return Classification.OTHER
            case tuple():
                return Classification.UNKNOWN
            case kind:
                return kind

    def _classify_call_result(self, function: _Origin, visited: _Visited) -> ClassKind:
        """Classify a call's result, assuming that a function defining a spec returns it."""
        match function:
            case (path, ast.FunctionDef() as definition):
                inner = of_type(ast.walk(definition), ast.ClassDef)
                kinds = [self._classify_origin((path, cls), visited) for cls in inner]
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
                for node in values:
                    yield from self._resolve_expression(node, path, visited)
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
        if not origins:
            for ref in symbols.starred:
                match ref.locate(symbols.folder):
                    case ModuleLocation(file=Path() as file):
                        origins += self._resolve_name(name, file, visited)
                    case OpaqueModule.NOT_FOUND if not hasattr(builtins, name):
                        origins.append(UnresolvedBase(ref.label))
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
                origins = self._resolve_name(name, file, visited) if file else list[_Origin]()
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
                if not modules:
                    for ref in symbols.starred:
                        location = ref.locate(symbols.folder)
                        if isinstance(location, ModuleLocation) and location.file is not None:
                            modules += self._resolve_modules(expression, location.file, visited)
                return modules
            case ast.Attribute(value=value, attr=name):
                outer = self._resolve_modules(value, path, visited)
                return [
                    submodule
                    for label, module in outer
                    for submodule in self._resolve_submodule(module, label, name, visited)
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
                self._symbols_by_path[path] = _read_symbols(path)
            except (SpecError, ConfigError):
                self._symbols_by_path[path] = None
        return self._symbols_by_path[path]


def _class_definitions(body: list[ast.stmt]) -> Iterator[ast.ClassDef]:
    """Yield the classes defined in `body`, including nested ones."""
    for statement in scope_statements(body):
        if isinstance(statement, ast.ClassDef):
            yield statement
            yield from _class_definitions(statement.body)


def _has_init_decorator(node: ast.ClassDef) -> bool:
    methods = of_type(node.body, ast.FunctionDef)
    return any(
        unqualified_name(decorator) == _INIT_DECORATOR
        for method in methods
        for decorator in method.decorator_list
    )


def _join_classifications(kinds: Iterable[ClassKind]) -> ClassKind:
    """Join alternatives: a spec wins, then `UNKNOWN`, then an unresolved base."""
    alternatives = list(kinds)
    for kind in (Classification.SPEC, Classification.UNKNOWN):
        if kind in alternatives:
            return kind
    return next((x for x in alternatives if isinstance(x, UnresolvedBase)), Classification.OTHER)
