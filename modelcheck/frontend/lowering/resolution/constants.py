"""Convert Python objects and module-level constants to typed IR values."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Sequence
from enum import Enum
from typing import cast

from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_annotation, is_record
from modelcheck.ir.module import NamedConstant
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import (
    BOOL,
    INT,
    NEVER,
    NONE,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    tuple_type,
)
from modelcheck.ir.values import Atom, MapValue, Record, Value, tuple_name, tuple_of
from modelcheck.lang import Map, Ordered, Symmetric
from modelcheck.lang.order import field_names
from modelcheck.source.span import Span


def to_ir_constant(
    thing: object, context: LoweringContext, span: Span
) -> tuple[Value, Type] | None:
    """Give a Python object as a value and its type; `None` if it is not a value of the language.

    Raises: `Found` when the object's class is not a type of the language.
    """
    if (names := field_names(type(thing))) is not None:
        values: list[object] = [getattr(thing, name) for name in names]
        return _record(type(thing), values, context, span)
    match thing:
        case None:
            return None, NONE
        case bool():
            return thing, BOOL
        case int() if type(thing) is int:
            return thing, INT
        case Symmetric() | Ordered():
            sort = type(thing)
            atom = Atom(sort.__name__, repr(thing), thing.index)
            return atom, analyse_annotation(sort, context, span, bounded=False)
        case Enum():
            enum = analyse_annotation(type(thing), context, span, bounded=False)
            names = tuple(type(thing).__members__)
            return Atom(type(thing).__name__, thing.name, names.index(thing.name)), enum
        case tuple() if is_record(type(cast("object", thing))):
            record = cast("tuple[object, ...]", thing)
            return _record(type(record), record, context, span)
        case tuple():
            return _list(cast("tuple[object, ...]", thing), context, span)
        case frozenset():
            items = _list(tuple(cast("frozenset[object]", thing)), context, span)
            if items is None or not isinstance(items[1], ListType):
                return None
            return frozenset(cast("tuple[Value, ...]", items[0])), SetType(
                items[1].element, frozen=True
            )
        case Map():
            return _map(cast("Map[object, object]", thing), context, span)
        case _:
            return None


def is_expected_tuple(thing: object, expected: Type | None) -> bool:
    """Tell whether `thing` is a tuple, and one of so many parts is expected."""
    if type(thing) is not tuple or expected is None:
        return False
    name = tuple_name(len(cast("tuple[object, ...]", thing)))
    return any(
        isinstance(each, RecordType) and each.name == name for each in union_members(expected)
    )


def _record(
    cls: type, values: Sequence[object], context: LoweringContext, span: Span
) -> tuple[Value, Type] | None:
    type_ = analyse_annotation(cls, context, span, bounded=False)
    parts = [to_ir_constant(each, context, span) for each in values]
    found = [part[0] for part in parts if part is not None]
    if not isinstance(type_, RecordType) or len(found) != len(parts):
        return None
    return Record(type_.name, tuple(name for name, _ in type_.fields), tuple(found)), type_


def _list(
    things: tuple[object, ...], context: LoweringContext, span: Span
) -> tuple[Value, Type] | None:
    parts = [to_nested_constant(each, context, span) for each in things]
    element: Type = NEVER
    values: list[Value] = []
    for part in parts:
        if part is None:
            return None
        values.append(part[0])
        element = assignable_join(element, part[1])
    return tuple(values), ListType(element)


def to_nested_constant(
    thing: object, context: LoweringContext, span: Span
) -> tuple[Value, Type] | None:
    """Give a constant as what is inside of another: there a tuple is one, and not a list."""
    if type(thing) is not tuple:
        return to_ir_constant(thing, context, span)
    parts = [to_nested_constant(each, context, span) for each in cast("tuple[object, ...]", thing)]
    found = tuple(part for part in parts if part is not None)
    if not found or len(found) < len(parts):
        return None
    values, types = zip(*found, strict=True)
    return tuple_of(values), tuple_type(types)


def _map(
    things: Map[object, object], context: LoweringContext, span: Span
) -> tuple[Value, Type] | None:
    keys = _list(tuple(things), context, span)
    values = _list(tuple(things.values()), context, span)
    if keys is None or values is None:
        return None
    pairs = zip(
        cast("tuple[Value, ...]", keys[0]), cast("tuple[Value, ...]", values[0]), strict=True
    )
    key, value = cast("ListType", keys[1]).element, cast("ListType", values[1]).element
    return MapValue(pairs), MapType(key, value, frozen=True)


def declared_constants(context: LoweringContext) -> tuple[NamedConstant, ...]:
    """Give the constants of the spec's file, in the order of the source."""
    parameters = {each.name: each for each in context.loaded.parameters if each.of != "sort"}
    found: list[NamedConstant] = []
    for statement in context.loaded.tree.body:
        match statement:
            case ast.AnnAssign(target=ast.Name(id=name), annotation=annotation):
                if "Final" not in ast.unparse(annotation):
                    continue
                span = context.loaded.source.span(statement.target)
                value = to_ir_constant(context.loaded.namespace.get(name), context, span)
                if value is not None:
                    found.append(NamedConstant(name, value[0], name in parameters, span=span))
            case _:
                pass
    return tuple(found)


def named_constants(
    named: Iterable[tuple[str, object]], context: LoweringContext
) -> tuple[tuple[str, Value], ...]:
    """Give those of the `named` things that are values of the language."""
    found = ((name, _value(thing, context)) for name, thing in named)
    return tuple((name, value[0]) for name, value in found if value is not None)


def _value(thing: object, context: LoweringContext) -> tuple[Value, Type] | None:
    return to_ir_constant(thing, context, context.loaded.source.span(context.loaded.tree.body[0]))
