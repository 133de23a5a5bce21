"""Extract symbolic integer bounds, such as `le=N - F`, from field annotations."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import Final, Literal, TypeAlias

from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.ir.expr import Arith, ArithOp, Expr
from modelcheck.ir.module import Bounds, Field, IntBounds, MapBounds, NoSymbolicBounds, RecordBounds
from modelcheck.ir.types import BagType, IntType, ListType, MapType, RecordType, Type
from modelcheck.loader.errors.parametric import NonCounterField
from modelcheck.loader.syntax.traversal import unqualified_name
from modelcheck.proofs.parametric.dependency_analysis import (
    Dependencies,
    format_names,
    synthetic_literal,
)
from modelcheck.source.frozen import frozen

_Side: TypeAlias = Literal["low", "high"]

_SIDES: Final[dict[str, tuple[_Side, int]]] = {
    "ge": ("low", 0),
    "gt": ("low", 1),
    "le": ("high", 0),
    "lt": ("high", -1),
}
"""For each keyword, the end that it bounds and the offset that makes it inclusive."""


def field_bounds(field: Field, annotation: ast.expr | None, dependencies: Dependencies) -> Bounds:
    """Return a field's bounds; `annotation` is `None` if the field is declared in another file.

    Raises: `LoweringError` (MC344) if they are symbolic and the field is not a counter.
    """
    return _BoundsExtractor(field, dependencies).extract(annotation, field.type)


@frozen
class _BoundsExtractor:
    field: Field
    dependencies: Dependencies

    def extract(self, node: ast.expr | None, type_: Type) -> Bounds:
        if node is None or not self.dependencies.parameters_in(node):
            return _concrete_bounds(type_)
        match node, type_:
            case ast.Name(id=name), _ if name in self.dependencies.aliases:
                return self.extract(self.dependencies.aliases[name], type_)
            case ast.Name(id=name), RecordType() if name in self.dependencies.classes:
                return self._record_bounds(self.dependencies.classes[name], type_)
            case ast.Subscript(value=head, slice=inner), _ if unqualified_name(head) == "Ghost":
                return self.extract(inner, type_)
            case ast.Subscript(value=head, slice=ast.Tuple(elts=[base, *metadata])), _ if (
                unqualified_name(head) == "Annotated"
            ):
                return self._annotated_bounds(base, metadata, type_)
            case ast.Subscript(slice=ast.Tuple(elts=[key, value])), MapType():
                is_sort = unqualified_name(key) in self.dependencies.arithmetic.sorts
                if self.dependencies.parameters_in(key) and not is_sort:
                    raise LoweringError(
                        self._error(f"its key type `{ast.unparse(key)}` {self._depends(key)}")
                    )
                return MapBounds(self.extract(value, type_.value))
            case _:
                raise LoweringError(self._error(f"`{ast.unparse(node)}` {self._depends(node)}"))

    def _record_bounds(self, node: ast.ClassDef, type_: RecordType) -> Bounds:
        annotations = dict(field_annotations(node))
        return RecordBounds(
            tuple((name, self.extract(annotations.get(name), part)) for name, part in type_.fields)
        )

    def _annotated_bounds(self, base: ast.expr, metadata: list[ast.expr], type_: Type) -> Bounds:
        is_concrete = not any(self.dependencies.parameters_in(item) for item in metadata)
        is_partly_concrete = is_concrete or not self.dependencies.parameters_in(base)
        if is_partly_concrete and isinstance(type_, IntType) and unqualified_name(base) != "int":
            # Both bounds apply, and which is tighter depends on the parameters.
            raise LoweringError(self._error(f"`{ast.unparse(base)}` already has bounds"))
        if is_concrete:
            return self.extract(base, type_)
        depends = self._depends(*metadata)
        match type_:
            case IntType() if not self.dependencies.parameters_in(base):
                return self._interval_bounds(metadata)
            case ListType():
                raise LoweringError(self._error(f"the length of the list {depends}"))
            case BagType():
                raise LoweringError(self._error(f"the maximum count {depends}"))
            case _:
                raise LoweringError(self._error(f"the bound on `{ast.unparse(base)}` {depends}"))

    def _interval_bounds(self, metadata: list[ast.expr]) -> IntBounds:
        ends: dict[_Side, Expr] = {}
        for keyword, node in [pair for item in metadata for pair in self._bound_arguments(item)]:
            side, offset = _SIDES[keyword]
            bound = self.dependencies.arithmetic.lower(node)
            if bound is None or side in ends:
                raise LoweringError(self._bound_error(node))
            ends[side] = Arith(ArithOp.ADD, bound, synthetic_literal(offset)) if offset else bound
        return IntBounds(ends.get("low"), ends.get("high"))

    def _bound_arguments(self, node: ast.expr) -> Iterator[tuple[str, ast.expr]]:
        """Yield (keyword, bound) for `Interval(ge=0, le=N)`, `Ge(0)` and the like."""
        match node:
            case ast.Call(func=function, args=[], keywords=keywords) if (
                unqualified_name(function) == "Interval"
            ):
                for keyword in keywords:
                    if keyword.arg not in _SIDES:
                        raise LoweringError(self._bound_error(keyword))
                    yield keyword.arg, keyword.value
            case ast.Call(func=function, args=[bound], keywords=[]) if (
                unqualified_name(function).lower() in _SIDES
            ):
                yield unqualified_name(function).lower(), bound
            case _:
                raise LoweringError(self._bound_error(node))

    def _bound_error(self, bound: ast.AST) -> NonCounterField:
        return self._error(f"the bound `{ast.unparse(bound)}` is not plain arithmetic")

    def _error(self, reason: str) -> NonCounterField:
        return NonCounterField(self.field.name, reason, span=self.field.span)

    def _depends(self, *nodes: ast.expr) -> str:
        names = frozenset[str]().union(*(self.dependencies.parameters_in(node) for node in nodes))
        return f"depends on {format_names(names)}"


def field_annotations(node: ast.ClassDef) -> Iterator[tuple[str, ast.expr]]:
    """Yield the name and annotation of each field that a class declares."""
    for statement in node.body:
        match statement:
            case ast.AnnAssign(target=ast.Name(id=name), annotation=annotation):
                yield name, annotation
            case _:
                pass


def _concrete_bounds(type_: Type) -> Bounds:
    """Return the bounds of a type that has no symbolic parameter."""
    match type_:
        case IntType(low, high):
            ends = (None if end is None else synthetic_literal(end) for end in (low, high))
            return IntBounds(*ends)
        case MapType(value=value):
            return MapBounds(_concrete_bounds(value))
        case RecordType(fields=fields):
            return RecordBounds(tuple((name, _concrete_bounds(part)) for name, part in fields))
        case _:
            return NoSymbolicBounds()
