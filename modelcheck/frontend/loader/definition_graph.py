"""Over-approximate the top-level definitions reachable from a spec, across modules.

    N: Final[int] = 3                          (switches, N)
    class Process(Symmetric, size=N): ...      (switches, Process)
    class Switches(Spec): on: set[Process]     (switches, Switches)

Names are followed from definition to definition.  What cannot be told apart counts: more may be
reached than the spec depends on, never less, unless names are put together while it runs.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from importlib.util import resolve_name
from types import FunctionType
from typing import Final, TypeAlias

from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.syntax.traversal import child_nodes

_CACHE_SIZE: Final = 512
"""Of how many parts of texts the names are kept: the specs of a file have most in common."""

Name: TypeAlias = tuple[str, str]
"""The name of a module, and one that it defines."""


def overridden(cls: type) -> frozenset[tuple[str, str, str]]:
    """Give the methods of the bases of `cls` that are not run: module, class and name."""
    found: set[tuple[str, str, str]] = set()
    for depth, base in enumerate(cls.__mro__):
        for name in vars(base):
            above = [vars(each)[name] for each in cls.__mro__[:depth] if name in vars(each)]
            if above and not any(_calls_super(each) for each in above):
                found.add((base.__module__, base.__name__, name))
    return frozenset(found)


def _calls_super(thing: object) -> bool:
    return isinstance(thing, FunctionType) and "__class__" in thing.__code__.co_freevars


@dataclass(frozen=True)
class _ModuleIndex:
    """The statements that define or change each name of a module, and what it imports as which."""

    defined: dict[str, list[ast.stmt]]
    changed: dict[str, list[ast.stmt]]
    imported: dict[str, tuple[str, str | None]]
    """By a name, the module and what it is called there; `None` is the module itself."""
    everything_of: list[str]
    """The modules of which all names are imported."""


class DefinitionGraph:
    """The way from definition to definition, over `modules`, which gives the author's by name.

    The methods of classes that are `left_out` are not looked at.
    """

    def __init__(
        self,
        modules: Callable[[str], UserModule | None],
        left_out: frozenset[tuple[str, str, str]] = frozenset(),
    ) -> None:
        """Begin with no text read."""
        self._modules = modules
        self._left_out = left_out
        self._texts: dict[str, _ModuleIndex | None] = {}

    def reachable(self, start: Iterable[Name]) -> set[Name]:
        """Give all names that are reached from `start`, those of what is only imported too."""
        pending, found = [*start], set[Name]()
        while pending:
            here = pending.pop()
            text = self._text(here[0])
            if here in found or text is None:
                continue
            found.add(here)
            module, name = here
            for statement in (*text.defined.get(name, ()), *text.changed.get(name, ())):
                for part in self._parts(module, statement):
                    for chain in _names(part):
                        pending += self._meant(module, chain)
            pending += self._imported(here)
        return found

    def defining_module(self, name: Name) -> Name:
        """Follow imports to where a name is defined."""
        seen = set[Name]()
        while name not in seen:
            seen.add(name)
            name = next(iter(self._imported(name)), name)
        return name

    def defines(self, name: Name) -> bool:
        """Tell whether a module defines a name, and does not only import it."""
        text = self._text(name[0])
        return text is not None and name[1] in text.defined

    def _imported(self, name: Name) -> Iterator[Name]:
        """Give what a name is in the module that it is imported from, if it is."""
        text = self._text(name[0])
        if text is None or name[1] in text.defined:
            return
        if name[1] in text.imported:
            module, original = text.imported[name[1]]
            if original is not None:
                yield module, original
            return
        for each in text.everything_of:
            there = self._modules(each)
            if there is not None and name[1] in there.namespace:
                yield each, name[1]

    def _meant(self, module: str, chain: tuple[str, ...]) -> Iterator[Name]:
        """Give what `a.b.c` names in a module: `a`, and what is asked of it if that is a module."""
        first, *rest = chain
        yield module, first
        text = self._text(module)
        if text is None or first not in text.imported:
            return
        there, original = text.imported[first]
        place = there if original is None else f"{there}.{original}"
        while len(rest) > 1 and self._modules(f"{place}.{rest[0]}") is not None:
            place = f"{place}.{rest.pop(0)}"
        if rest:
            yield place, rest[0]

    def _parts(self, module: str, statement: ast.stmt) -> Iterator[ast.AST]:
        """Give what counts of a definition: not the marks of a class, nor methods never run."""
        if not isinstance(statement, ast.ClassDef):
            yield statement
            return
        yield from statement.bases
        yield from statement.keywords
        for each in statement.body:
            name = each.name if isinstance(each, ast.FunctionDef) else ""
            if (module, statement.name, name) not in self._left_out:
                yield each

    def _text(self, module: str) -> _ModuleIndex | None:
        if module not in self._texts:
            found = self._modules(module)
            self._texts[module] = None if found is None else _read(found)
        return self._texts[module]


def _read(module: UserModule) -> _ModuleIndex:
    """Sort the top level of a module by the names that it defines."""
    text = _ModuleIndex({}, {}, {}, [])
    package = str(module.namespace.get("__package__") or "")
    for statement in module.tree.body:
        for name in _bound(statement):
            text.defined.setdefault(name, []).append(statement)
        for name in _changed(statement):
            text.changed.setdefault(name, []).append(statement)
        if isinstance(statement, ast.ClassDef | ast.FunctionDef):
            continue
        for node in ast.walk(statement):
            if isinstance(node, ast.Import):
                for alias in node.names:
                    first = alias.name.partition(".")[0]
                    whole = alias.name if alias.asname else first
                    text.imported[alias.asname or first] = (whole, None)
            elif isinstance(node, ast.ImportFrom):
                source = f"{'.' * node.level}{node.module or ''}"
                source = resolve_name(source, package) if node.level and package else source
                for alias in node.names:
                    if alias.name == "*":
                        text.everything_of.append(source)
                    else:
                        text.imported[alias.asname or alias.name] = (source, alias.name)
    return text


def _bound(statement: ast.stmt) -> Iterator[str]:
    """Give the names that a statement defines."""
    if isinstance(statement, ast.ClassDef | ast.FunctionDef):
        yield statement.name
        return
    for node in ast.walk(statement):
        match node:
            case ast.Name(id=name, ctx=ast.Store()):
                yield name
            case ast.ClassDef(name=name) | ast.FunctionDef(name=name):
                yield name
            case _:
                pass


def _changed(statement: ast.stmt) -> Iterator[str]:
    """Give the names of what a statement may change: `RULES["tries"] = N`, `RULES.update(...)`."""
    if isinstance(statement, ast.ClassDef | ast.FunctionDef):
        return
    for node in ast.walk(statement):
        match node:
            case (
                ast.Subscript(value=value, ctx=ast.Store())
                | ast.Attribute(value=value, ctx=ast.Store())
                | ast.Expr(value=ast.Call(func=ast.Attribute(value=value)))
            ):
                yield from (name for name, *_ in _names(value))
            case _:
                pass


@lru_cache(maxsize=_CACHE_SIZE)
def _names(part: ast.AST) -> frozenset[tuple[str, ...]]:
    """Give the names that are read, each with the attributes that are asked of it."""
    found: set[tuple[str, ...]] = set()
    pending = [part]
    while pending:
        node = pending.pop()
        chain = _chain(node)
        if chain is not None:
            found.add(chain)
            continue
        match node:
            case ast.AnnAssign(annotation=quoted):
                pending += _unquoted(quoted)
            case (
                ast.arg(annotation=ast.expr() as quoted)
                | ast.FunctionDef(returns=ast.expr() as quoted)
            ):
                pending += _unquoted(quoted)
            case _:
                pass
        pending += child_nodes(node)
    return frozenset(found)


def _chain(node: ast.AST) -> tuple[str, ...] | None:
    match node:
        case ast.Name(id=name, ctx=ast.Load()):
            return (name,)
        case ast.Attribute(value=value, attr=attribute):
            before = _chain(value)
            return None if before is None else (*before, attribute)
        case _:
            return None


def _unquoted(annotation: ast.expr) -> Iterator[ast.expr]:
    """Give the annotations that stand in quotes."""
    for node in ast.walk(annotation):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            try:
                yield ast.parse(node.value, mode="eval").body
            except (SyntaxError, ValueError):
                continue
