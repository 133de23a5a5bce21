"""Per-spec lowering state: source units, the helper cache and diagnostics."""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.lowering.core.instances import Instance
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Function, Stmt
from modelcheck.ir.types import Type, TypeDeclaration
from modelcheck.lang import Spec
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import HasLocation, SourceFile, Span


class LoweringError(Exception):  # carries a finding up to the statement it belongs to
    """A finding that ends the lowering of the statement at hand; the next one goes on."""

    def __init__(self, diagnostic: Diagnostic | None) -> None:
        """Carry a finding; `None` where the finding was made before (a poisoned name)."""
        super().__init__(diagnostic)
        self.diagnostic = diagnostic


@dataclass
class SourceUnit:
    """One source file that bodies come from."""

    source: SourceFile
    tree: ast.Module
    namespace: Mapping[str, object]

    def span(self, node: HasLocation) -> Span:
        """Give the span of an AST node of this file."""
        return self.source.span(node)


SpecialisationKey: TypeAlias = tuple[object, Instance, tuple[tuple[str, Type], ...], bool, bool]
"""What a helper is lowered for: its function and `self`, its parameters, whether it looks at the
state before, whether in a claim over steps."""


@dataclass(frozen=True)
class Visitors:
    """What lowers an expression of any kind, and a block of statements.

    `Any` is a `Scope`, which is made of what stands here; `dispatch` calls them with one.
    """

    expression: Callable[[ast.expr, Any, Type | None], Expr]
    block: Callable[[list[ast.stmt], Any], tuple[tuple[Stmt, ...], bool]]


@dataclass
class LoweringContext:
    """The lowering of one spec class: what it has collected, and where it looks things up."""

    loaded: LoadedFile
    spec_class: type[Spec]
    root: Instance
    """The spec as its own methods know it; the components are in it."""
    kinds: Visitors
    named: dict[str, TypeDeclaration] = field(default_factory=dict[str, TypeDeclaration])
    classes: dict[str, type] = field(default_factory=dict[str, type])
    findings: list[Diagnostic] = field(default_factory=list[Diagnostic])
    functions: dict[SpecialisationKey, Function] = field(
        default_factory=dict["SpecialisationKey", Function]
    )
    """Helpers that are lowered already, by what they were lowered for."""
    open_records: tuple[type, ...] = ()

    def report(self, diagnostic: Diagnostic) -> None:
        """Keep a finding; the same one of a body that is lowered twice is kept once."""
        if diagnostic not in self.findings:
            self.findings.append(diagnostic)

    def keep(self, found: LoweringError) -> None:
        """Report what has ended the lowering of a statement, a method or a field."""
        if found.diagnostic is not None:
            self.report(found.diagnostic)
