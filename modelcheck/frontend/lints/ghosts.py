"""Flow-insensitive taint analysis of ghost fields; `checks/ghost_taint.py` is the precise one."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from modelcheck.frontend.errors.checks import GhostRead
from modelcheck.frontend.lints.source_index import (
    File,
    Function,
    SpecSource,
    access_path,
    bound_names,
    mutated_places,
)
from modelcheck.frontend.syntax.traversal import walk
from modelcheck.lang.marks import Role
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span

_HISTORY_INTERFACE: Final = frozenset(
    {"broadcast", "deliver", "propose", "decide", "call", "respond"}
    | {"processes", "promises", "is_promised", "is_correct", "sequential"}
)
"""The events and constants of histories.  Any other member depends on ghost fields."""


def check_ghosts(spec: SpecSource) -> Iterator[Diagnostic]:
    """Report ghosts that certainly affect a guard, a choice or another field (MC192)."""
    ghosts = {
        name
        for name, each in spec.fields.items()
        if isinstance(each.annotation, ast.Subscript)
        and any(file.api.resolve(each.annotation.value) == "Ghost" for file, _ in spec.classes)
    }
    histories = dict(_find_histories(spec, ()))
    if not ghosts and not histories:
        return
    fields = {*spec.fields, *(spec.initialised_attributes if histories else ())}
    functions = spec.called_methods(x for x in spec.methods if x.role in {Role.INIT, Role.ACTION})
    analysis = _Taint(ghosts, histories, fields - ghosts - histories.keys())
    while any([analysis.propagate(each) for each in functions]):  # noqa: C419  # no short circuit
        pass
    for function in functions:
        yield from analysis.leaks(function)


def _find_histories(
    owner: SpecSource, enclosing: tuple[ast.ClassDef, ...]
) -> Iterator[tuple[str, frozenset[str]]]:
    """Yield the path of each history in `owner`, with the members that need not be ghosts."""
    for name, file, callee in _constructed_fields(owner):
        if _is_history_class(file, callee):
            yield name, _HISTORY_INTERFACE
            continue
        home, node = owner.resolve(file, callee) or (file, None)
        if not isinstance(node, ast.ClassDef) or node in enclosing:
            continue
        part = SpecSource(home, node, owner.files)
        if any(_is_history_class(f, base) for f, each in part.classes for base in each.bases):
            added = {n for _, each in part.classes for n in bound_names(walk(each))}
            yield name, _HISTORY_INTERFACE | added | part.initialised_attributes
        for path, members in _find_histories(part, (*enclosing, node)):
            yield f"{name}.{path}", members


def _constructed_fields(owner: SpecSource) -> Iterator[tuple[str, File, ast.expr]]:
    """Yield the name, file and callee of each `self.name = callee(...)`."""
    for function in owner.methods:
        for node in function.nodes:
            match node:
                case (
                    ast.Assign(targets=[target], value=ast.Call(func=callee))
                    | ast.AnnAssign(target=target, value=ast.Call(func=callee))
                ) if name := function.member(target):
                    callee = callee.value if isinstance(callee, ast.Subscript) else callee
                    yield name, function.file, callee
                case _:
                    pass


def _is_history_class(file: File, node: ast.expr) -> bool:
    first, dot, rest = ast.unparse(node).partition("[")[0].partition(".")
    return (file.imports.get(first, "") + dot + rest).startswith("modelcheck.guarantees.")


@dataclass
class _Taint:
    """The ghost read that each tainted local or method result depends on."""

    ghosts: set[str]
    histories: dict[str, frozenset[str]]
    others: set[str]
    sources: dict[tuple[Function | None, str], tuple[str, Span]] = field(
        default_factory=dict["tuple[Function | None, str]", "tuple[str, Span]"]
    )
    aliases: dict[tuple[Function, str], str] = field(
        default_factory=dict["tuple[Function, str]", str]
    )
    """The attribute path that each single-assignment local stands for."""

    def propagate(self, function: Function) -> bool:
        """Taint the result and the single-assignment locals; return whether any is new."""
        count, bindings = len(self.sources), Counter(bound_names(walk(function.node)))
        for node in function.nodes:
            match node:
                case ast.Return(value=ast.expr() as value):
                    key = None, function.node.name
                case (
                    ast.Assign(targets=[ast.Name(id=name)], value=value)
                    | ast.For(target=ast.Name(id=name), iter=value)
                ) if bindings[name] == 1:
                    key = function, name
                    if isinstance(node, ast.Assign) and (path := self._path(value, function)):
                        self.aliases[key] = path
                case _:
                    continue
            if (source := self._source(value, function)) is not None:
                self.sources.setdefault(key, source)
        return len(self.sources) > count

    def leaks(self, function: Function) -> Iterator[Diagnostic]:
        for node in function.nodes:
            match node:
                case ast.If(test=operand) | ast.While(test=operand) | ast.For(iter=operand):
                    inner = (x for each in (*node.body, *node.orelse) for x in walk(each))
                    use = next(filter(None, (self._effect(x, function) for x in inner)), None)
                case ast.Assign() | ast.AugAssign() | ast.Expr() | ast.Call():
                    operand, use = node, self._effect(node, function)
                case _:
                    continue
            if use is not None and (source := self._source(operand, function)) is not None:
                yield GhostRead(source[0], use, span=source[1])

    def _effect(self, node: ast.AST, function: Function) -> str | None:
        """Describe the guard, choice or write of a non-ghost field that `node` is."""
        if (name := function.intrinsic(node)) in {"require", "oneof"}:
            return f"a {'guard' if name == 'require' else 'choice'} depends on it here"
        targets = getattr(node, "targets", None) or [getattr(node, "target", node)]
        for place in (each for target in targets for each in mutated_places(target)):
            if (name := function.member(access_path(place)[1])) in self.others:
                return f"`self.{name}` depends on it here"
        return None

    def _path(self, node: ast.expr, function: Function) -> str | None:
        """Return `a.b` if `node` is `self.a.b`, perhaps through an alias."""
        match node:
            case ast.Name(id=name):
                return self.aliases.get((function, name))
            case ast.Attribute(value=value, attr=name):
                owner = self._path(value, function)
                return f"{owner}.{name}" if owner else function.member(node)
            case _:
                return None

    def _source(self, value: ast.AST, function: Function) -> tuple[str, Span] | None:
        for node in walk(value):
            member = function.member(node)
            if isinstance(node, ast.Attribute) and member is not None:
                if member in self.ghosts:
                    return member, function.file.source.span(node)
                if (None, member) in self.sources:
                    return self.sources[None, member]
            elif isinstance(node, ast.Attribute):
                owner = self._path(node.value, function)
                if owner in self.histories and node.attr not in self.histories[owner]:
                    return f"{owner}.{node.attr}", function.file.source.span(node)
            elif isinstance(node, ast.Name) and (function, node.id) in self.sources:
                return self.sources[function, node.id]
        return None
