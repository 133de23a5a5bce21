"""Extract symbolic integer bounds, such as `le=N - F`, from field annotations."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias

from modelcheck.frontend.errors.parametric import NotCounters
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.parametric.constant_expressions import synthetic_literal
from modelcheck.frontend.parametric.dependency_analysis import Dependencies, format_names
from modelcheck.ir.expr import Arith, ArithOp, Expr
from modelcheck.ir.module import Field
from modelcheck.ir.symbolic_parameters import (
    Bounds,
    IntBounds,
    MapBounds,
    NoSymbolicBounds,
    RecordBounds,
)
from modelcheck.ir.types import BagType, IntType, ListType, MapType, RecordType, Type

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
    return _BoundsExtractor(field, dependencies).read(annotation, field.type)


@dataclass(frozen=True)
class _BoundsExtractor:
    field: Field
    dependence: Dependencies

    def read(self, node: ast.expr | None, type_: Type) -> Bounds:
        if node is None or not self.dependence.of(node):
            return _of_type(type_)
        match node, type_:
            case ast.Name(id=name), _ if name in self.dependence.aliases:
                return self.read(self.dependence.aliases[name], type_)
            case ast.Name(id=name), RecordType() if name in self.dependence.classes:
                return self._record(self.dependence.classes[name], type_)
            case ast.Subscript(value=head, slice=inner), _ if _last_name(head) == "Ghost":
                return self.read(inner, type_)
            case ast.Subscript(value=head, slice=ast.Tuple(elts=[base, *metadata])), _ if (
                _last_name(head) == "Annotated"
            ):
                return self._annotated(base, metadata, type_)
            case ast.Subscript(slice=ast.Tuple(elts=[key, value])), MapType():
                if self.dependence.of(key):
                    raise LoweringError(
                        self._no(f"how many keys, `{ast.unparse(key)}`, it has {self._depend(key)}")
                    )
                return MapBounds(self.read(value, type_.value))
            case _:
                raise LoweringError(self._no(f"`{ast.unparse(node)}` {self._depend(node)}"))

    def _record(self, node: ast.ClassDef, type_: RecordType) -> Bounds:
        annotations = dict(field_annotations(node))
        return RecordBounds(
            tuple((name, self.read(annotations.get(name), each)) for name, each in type_.fields)
        )

    def _annotated(self, base: ast.expr, metadata: list[ast.expr], type_: Type) -> Bounds:
        is_concrete = not any(self.dependence.of(each) for each in metadata)
        is_partly_concrete = is_concrete or not self.dependence.of(base)
        if is_partly_concrete and isinstance(type_, IntType) and _last_name(base) != "int":
            # Both bounds apply, and which is tighter depends on the parameters.
            raise LoweringError(self._no(f"bounds stand in `{ast.unparse(base)}` and beside it"))
        if is_concrete:
            return self.read(base, type_)
        depends = self._depend(*metadata)
        match type_:
            case IntType() if not self.dependence.of(base):
                return self._interval(metadata)
            case ListType():
                raise LoweringError(self._no(f"the length of the list {depends}"))
            case BagType():
                raise LoweringError(self._no(f"what the Counter may hold {depends}"))
            case _:
                raise LoweringError(self._no(f"what bounds `{ast.unparse(base)}` {depends}"))

    def _interval(self, metadata: list[ast.expr]) -> IntBounds:
        ends: dict[_Side, Expr] = {}
        for keyword, node in [pair for each in metadata for pair in self._bounds(each)]:
            side, offset = _SIDES[keyword]
            bound = self.dependence.arithmetic.lower(node)
            if bound is None or side in ends:
                raise LoweringError(self._unread(node))
            ends[side] = Arith(ArithOp.ADD, bound, synthetic_literal(offset)) if offset else bound
        return IntBounds(ends.get("low"), ends.get("high"))

    def _bounds(self, node: ast.expr) -> Iterator[tuple[str, ast.expr]]:
        """Yield (keyword, bound) for `Interval(ge=0, le=N)`, `Ge(0)` and the like."""
        match node:
            case ast.Call(func=function, args=[], keywords=keywords) if (
                _last_name(function) == "Interval"
            ):
                for each in keywords:
                    if each.arg not in _SIDES:
                        raise LoweringError(self._unread(each))
                    yield each.arg, each.value
            case ast.Call(func=function, args=[bound], keywords=[]) if (
                _last_name(function).lower() in _SIDES
            ):
                yield _last_name(function).lower(), bound
            case _:
                raise LoweringError(self._unread(node))

    def _unread(self, bound: ast.AST) -> NotCounters:
        return self._no(f"the bound `{ast.unparse(bound)}` is not followed")

    def _no(self, reason: str) -> NotCounters:
        return NotCounters(self.field.name, reason, span=self.field.span)

    def _depend(self, *nodes: ast.expr) -> str:
        names = frozenset[str]().union(*(self.dependence.of(each) for each in nodes))
        return f"depends on {format_names(names)}"


def field_annotations(node: ast.ClassDef) -> Iterator[tuple[str, ast.expr]]:
    """Yield the name and annotation of each field that a class declares."""
    for statement in node.body:
        match statement:
            case ast.AnnAssign(target=ast.Name(id=name), annotation=annotation):
                yield name, annotation
            case _:
                pass


def _last_name(node: ast.expr) -> str:
    """Return the last component of a dotted name."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
        case _:
            return ""


def _of_type(type_: Type) -> Bounds:
    """Return the bounds of a type that has no symbolic parameter."""
    match type_:
        case IntType(low, high):
            ends = (None if each is None else synthetic_literal(each) for each in (low, high))
            return IntBounds(*ends)
        case MapType(value=value):
            return MapBounds(_of_type(value))
        case RecordType(fields=fields):
            return RecordBounds(tuple((name, _of_type(each)) for name, each in fields))
        case _:
            return NoSymbolicBounds()
