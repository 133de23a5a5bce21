"""Extract a static outline of a file: its specs, claims and variants.

Nothing is executed.  What a class has from another file is not seen.
"""

from __future__ import annotations

import ast
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.syntax.parser import parse
from modelcheck.frontend.syntax.traversal import module_classes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.source.span import SourceFile, Span

CLAIM_DECORATORS: Final = frozenset({"invariant", "refines", "step_invariant", "temporal"})
"""The marks of what a run may break."""


@dataclass(frozen=True)
class Outline:
    """A spec, with the line that it begins in; its claims and twins, each with its own."""

    name: str
    line: int
    claims: tuple[tuple[str, int], ...]
    twins: tuple[tuple[str, int], ...]


def outlines(tree: ast.Module) -> list[Outline]:
    """Give the specs that a module defines, but for twins, which stand with theirs."""
    found = {each.name: each for each in specs(module_classes(tree))}
    above = {name: _local_ancestors(each, found) for name, each in found.items()}
    twins = [each for each in found.values() if "variant" in decorator_names(each)]
    return [
        Outline(
            name,
            node.lineno,
            tuple({each.name: each.lineno for each in _claims(above[name], found)}.items()),
            tuple((each.name, each.lineno) for each in twins if name in above[each.name]),
        )
        for name, node in found.items()
        if node not in twins
    ]


def specs(among: Iterable[ast.ClassDef]) -> Iterator[ast.ClassDef]:
    """Yield the classes that derive from `Spec` or another spec, and twins."""
    known = {"Spec"}
    for each in among:
        if {*map(_last_name, each.bases)} & known or "variant" in decorator_names(each):
            known.add(each.name)
            yield each


def decorator_names(node: ast.stmt) -> set[str]:
    """Give the names of the decorators of a class or method."""
    decorators: Iterable[ast.expr] = getattr(node, "decorator_list", ())
    return {
        _last_name(each.func if isinstance(each, ast.Call) else each) or "" for each in decorators
    }


def _last_name(expression: ast.expr) -> str | None:
    return getattr(expression, "attr", getattr(expression, "id", None))


def _local_ancestors(node: ast.ClassDef, known: dict[str, ast.ClassDef]) -> dict[str, None]:
    """Give the specs of the file that a class derives from, or is a variant of; itself first."""
    found = {node.name: None}
    of = (
        each.value
        for mark in node.decorator_list
        if isinstance(mark, ast.Call)
        for each in mark.keywords
        if each.arg == "of"
    )
    for base in (*node.bases, *of):
        name = _last_name(base)
        if name in known and name != node.name:
            found |= _local_ancestors(known[name], known)
    return found


def _claims(lineage: Iterable[str], known: dict[str, ast.ClassDef]) -> Iterator[ast.FunctionDef]:
    """Yield the claims of a spec, those of its bases first."""
    for name in reversed([*lineage]):
        for each in known[name].body:
            if isinstance(each, ast.FunctionDef) and decorator_names(each) & CLAIM_DECORATORS:
                yield each


def spec_locations(source: SourceFile) -> dict[str, dict[str, Span]]:
    """Give by the name of each spec and twin where it stands, with all methods that it has.

    Raises: `SpecError` where the source is not Python.
    """
    found = {each.name: each for each in specs(module_classes(parse(source)))}
    return {
        name: {
            each.name: source.name_span(each)
            for above in reversed([*_local_ancestors(node, found)])
            for each in (*found[above].body, node)
            if isinstance(each, ast.FunctionDef | ast.ClassDef)
        }
        for name, node in found.items()
    }
