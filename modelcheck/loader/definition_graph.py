"""Over-approximate the top-level definitions reachable from a spec, across modules.

    N: Final[int] = 3                          (switches, N)
    class Process(Symmetric, size=N): ...      (switches, Process)
    class Switches(Spec): on: set[Process]     (switches, Switches)

Ambiguous references count, so the result contains everything that the spec depends on, unless it
builds names at run time.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from importlib.util import resolve_name
from types import FunctionType
from typing import Final, NamedTuple, TypeAlias

from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.base_classes import defined_names, imported_names
from modelcheck.loader.syntax.traversal import attribute_chain, child_nodes, walk

_CACHE_SIZE: Final = 512
"""Syntax nodes whose references are cached; the specs of a file share most of them."""

QualifiedName: TypeAlias = tuple[str, str]
"""A module name, and a global of that module."""


def overridden_methods(cls: type) -> frozenset[tuple[str, str, str]]:
    """Return the base-class members that `cls` overrides without `super()`: module, class, name."""
    methods: set[tuple[str, str, str]] = set()
    for depth, base in enumerate(cls.__mro__):
        for name in vars(base):
            overrides = [
                vars(subclass)[name] for subclass in cls.__mro__[:depth] if name in vars(subclass)
            ]
            if overrides and not any(_calls_super(override) for override in overrides):
                methods.add((base.__module__, base.__name__, name))
    return frozenset(methods)


def _calls_super(member: object) -> bool:
    # CPython gives a method this cell if it mentions `super`.
    return isinstance(member, FunctionType) and "__class__" in member.__code__.co_freevars


class _ModuleIndex(NamedTuple):
    """A module's imports, and the statements that define or mutate each of its globals."""

    defined: dict[str, list[ast.stmt]]
    mutated: dict[str, list[ast.stmt]]
    imported: dict[str, tuple[str, str | None]]
    """By local name, the source module and the name there; `None` means the module itself."""
    star_imports: list[str]
    """The modules imported with `*`."""


class DefinitionGraph:
    """The reference graph of top-level definitions; `modules` looks up user modules by name.

    References from `excluded_methods` are ignored.  Modules are indexed on demand.
    """

    def __init__(
        self,
        modules: Callable[[str], UserModule | None],
        excluded_methods: frozenset[tuple[str, str, str]] = frozenset(),
    ) -> None:
        self._modules = modules
        self._excluded_methods = excluded_methods
        self._indexes: dict[str, _ModuleIndex | None] = {}

    def reachable_names(self, start: Iterable[QualifiedName]) -> set[QualifiedName]:
        """Return all names reachable from `start`, including those that are only imported."""
        pending, reached = [*start], set[QualifiedName]()
        while pending:
            current = pending.pop()
            index = self._get_index(current[0])
            if current in reached or index is None:
                continue
            reached.add(current)
            module, name = current
            for statement in (*index.defined.get(name, ()), *index.mutated.get(name, ())):
                for part in self._relevant_nodes(module, statement):
                    for chain in _referenced_chains(part):
                        pending += self._resolve_chain(module, chain)
            pending += self._import_sources(current)
        return reached

    def find_definition(self, name: QualifiedName) -> QualifiedName:
        """Follow imports to the definition of `name`."""
        seen = set[QualifiedName]()
        while name not in seen:
            seen.add(name)
            name = next(iter(self._import_sources(name)), name)
        return name

    def defines(self, name: QualifiedName) -> bool:
        """Return whether the module defines the name itself, and does not just import it."""
        index = self._get_index(name[0])
        return index is not None and name[1] in index.defined

    def _import_sources(self, name: QualifiedName) -> Iterator[QualifiedName]:
        """Yield what `name` is imported from, if it is imported."""
        index = self._get_index(name[0])
        if index is None or name[1] in index.defined:
            return
        if name[1] in index.imported:
            module, original = index.imported[name[1]]
            if original is not None:
                yield module, original
            return
        for starred in index.star_imports:
            source = self._modules(starred)
            if source is not None and name[1] in source.namespace:
                yield starred, name[1]

    def _resolve_chain(self, module: str, chain: tuple[str, ...]) -> Iterator[QualifiedName]:
        """Yield the globals that `a.b.c` refers to: `a`, and its attribute if `a` is a module."""
        first, *rest = chain
        yield module, first
        index = self._get_index(module)
        if index is None or first not in index.imported:
            return
        source, original = index.imported[first]
        target = source if original is None else f"{source}.{original}"
        while len(rest) > 1 and self._modules(f"{target}.{rest[0]}") is not None:
            target = f"{target}.{rest.pop(0)}"
        if rest:
            yield target, rest[0]

    def _relevant_nodes(self, module: str, statement: ast.stmt) -> Iterator[ast.AST]:
        """Yield the parts of a definition that count: no class decorators or excluded methods."""
        if not isinstance(statement, ast.ClassDef):
            yield statement
            return
        yield from statement.bases
        yield from statement.keywords
        for node in statement.body:
            name = node.name if isinstance(node, ast.FunctionDef) else ""
            if (module, statement.name, name) not in self._excluded_methods:
                yield node

    def _get_index(self, module: str) -> _ModuleIndex | None:
        if module not in self._indexes:
            user_module = self._modules(module)
            self._indexes[module] = None if user_module is None else _index_module(user_module)
        return self._indexes[module]


def _index_module(module: UserModule) -> _ModuleIndex:
    index = _ModuleIndex({}, {}, {}, [])
    package = str(module.namespace.get("__package__") or "")
    for statement in module.tree.body:
        for name in defined_names(statement):
            index.defined.setdefault(name, []).append(statement)
        for name in _mutated_names(statement):
            index.mutated.setdefault(name, []).append(statement)
        if isinstance(statement, ast.ClassDef | ast.FunctionDef):
            continue
        for name, imported in imported_names(walk(statement)):
            source = imported.label
            source = resolve_name(source, package) if imported.level and package else source
            if name == "*":
                index.star_imports.append(source)
            else:
                index.imported[name] = source, imported.member
    return index


def _mutated_names(statement: ast.stmt) -> Iterator[str]:
    """Yield the names that a statement may mutate, as in `RULES["tries"] = N`."""
    if isinstance(statement, ast.ClassDef | ast.FunctionDef):
        return
    for node in ast.walk(statement):
        match node:
            case (
                ast.Subscript(value=value, ctx=ast.Store())
                | ast.Attribute(value=value, ctx=ast.Store())
                | ast.Expr(value=ast.Call(func=ast.Attribute(value=value)))
            ):
                yield from (name for name, *_ in _referenced_chains(value))
            case _:
                pass


@lru_cache(maxsize=_CACHE_SIZE)
def _referenced_chains(root: ast.AST) -> frozenset[tuple[str, ...]]:
    """Return the names that are read under `root`, each with its chain of attributes."""
    chains: set[tuple[str, ...]] = set()
    pending = [root]
    while pending:
        node = pending.pop()
        if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load):
            continue
        if chain := attribute_chain(node):
            chains.add(chain)
            continue
        match node:
            case (
                ast.AnnAssign(annotation=quoted)
                | ast.arg(annotation=quoted)
                | ast.FunctionDef(returns=quoted)
            ) if quoted:
                pending += _parse_string_annotations(quoted)
            case _:
                pass
        pending += child_nodes(node)
    return frozenset(chains)


def _parse_string_annotations(annotation: ast.expr) -> Iterator[ast.expr]:
    """Yield the parsed form of each string inside an annotation."""
    for node in ast.walk(annotation):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            try:
                yield ast.parse(node.value, mode="eval").body
            except (SyntaxError, ValueError):
                continue
