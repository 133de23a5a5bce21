"""Convert Python objects and module-level constants to typed IR values.

A nested tuple has a fixed length.  If the spec does not compile that way, an annotation decides, as
in `LOGS: Final[frozenset[tuple[int, ...]]]`.  `@process(TABLE)`, `@process(tuple(TABLE))` and
`f(*TABLE)` compile for a global dict that is written with literal keys in the same file.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from enum import Enum
from itertools import repeat
from typing import Any, cast

from modelcheck.compiler.lowering.core.context import LoweringContext, LoweringError
from modelcheck.compiler.lowering.core.unions import join_types, merge_types
from modelcheck.compiler.lowering.resolution import type_analysis
from modelcheck.compiler.lowering.resolution.record_classes import (
    has_class_constant,
    is_newly_compiled,
    observe_construction,
)
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Constant, Literal
from modelcheck.ir.module import NamedConstant
from modelcheck.ir.type_relations import is_assignable, item_types, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import Atom, MapValue, Record, Value, make_tuple_value, tuple_name
from modelcheck.lang import Map, Ordered, Symmetric
from modelcheck.lang.order import field_names
from modelcheck.loader.syntax.traversal import names_in_functions, of_type, walk
from modelcheck.source.span import Span


def to_ir_constant(
    obj: object, context: LoweringContext, span: Span, declared: Type | None = None
) -> tuple[Value, Type] | None:
    """Convert a Python object to an IR value and its type; return `None` if unsupported.

    A nested tuple has a fixed length, unless `declared` has a `tuple[T, ...]` in its place.
    Raises: `LoweringError` if the object's class is an invalid record, sort or enum.
    """
    if (names := field_names(type(obj))) is not None:
        others = getattr(obj, "__dict__", {}).keys() - names
        if any(has_class_constant(type(obj), name, context) for name in others):
            return None  # it hides a constant of its class
        if not all(hasattr(obj, name) for name in names):
            return None
        values: list[object] = [getattr(obj, name) for name in names]
        return _record_constant(type(obj), values, context, span)
    match obj:
        case None:
            return None, ty.NONE
        case bool():
            return obj, ty.BOOL
        case int() if type(obj) is int:
            return obj, ty.INT
        case str() if type(obj) is str:
            return obj, ty.STR
        case Symmetric() | Ordered():
            sort = type(obj)
            atom = Atom(sort.__name__, repr(obj), obj.index)
            return atom, type_analysis.analyse_annotation(sort, context, span)
        case Enum():
            enum = type_analysis.analyse_annotation(type(obj), context, span)
            names = tuple(type(obj).__members__)
            return Atom(type(obj).__name__, obj.name, names.index(obj.name)), enum
        case tuple() if type_analysis.is_record_class(type(cast("object", obj))):
            record = cast("tuple[object, ...]", obj)
            return _record_constant(type(record), record, context, span)
        case tuple() | list() if isinstance(obj, tuple) or type(obj) is list:
            kind = ty.ListKind.TUPLE if isinstance(obj, tuple) else ty.ListKind.LIST
            hint = _declared_part(declared, ty.ListType, "element")
            items = _convert_items(cast("Iterable[object]", obj), context, span, repeat(hint))
            return items and (items[0], ty.ListType(join_types(items[1]), kind=kind))
        case frozenset() | set():
            members = sorted(cast("frozenset[object]", obj), key=repr)  # a stable element type
            hint = _declared_part(declared, ty.SetType, "element")
            items = _convert_items(members, context, span, repeat(hint))
            frozen = isinstance(obj, frozenset)
            return items and (frozenset(items[0]), ty.SetType(join_types(items[1]), frozen=frozen))
        case dict() if type(obj) is dict and context.inference.shapes.is_record(cast("Any", obj)):
            return _dict_record_constant(cast("Mapping[str, object]", obj), context, span)
        case Map() | dict() if isinstance(obj, Map) or type(obj) is dict:
            return _map_constant(cast("Mapping[object, object]", obj), context, span, declared)
        case _:
            return None


def lower_unnamed_constant(
    obj: object, constant: tuple[Value, Type], context: LoweringContext, span: Span
) -> Constant | Literal:
    """Lower `obj`, converted to `constant`, which a default or a `partial` passes without a name.

    An element of a symmetric sort compiles only as a named constant, so it gets the name of a
    global that holds it, if there is one.
    """
    if isinstance(obj, Symmetric):
        for module in context.loaded.local_modules():
            for name, value in module.namespace.items():
                if value is obj:
                    return Constant(name, *constant, given_in=module.source.path, span=span)
    return Literal(*constant, span=span)


def _declared_part(declared: Type | None, kind: type[Type], part: str) -> Type | None:
    """Return the element, key or value type of the declared collection of this kind, if any."""
    members = union_members(declared) if declared else ()
    return next((getattr(member, part) for member in members if isinstance(member, kind)), None)


def is_expected_tuple(obj: object, expected: Type | None) -> bool:
    """Return whether `obj` is a tuple and `expected` admits a tuple of its length."""
    if type(obj) is not tuple or expected is None:
        return False
    name = tuple_name(len(cast("tuple[object, ...]", obj)))
    return any(
        isinstance(member, ty.RecordType) and member.name == name
        for member in union_members(expected)
    )


def _record_constant(
    cls: type, values: Sequence[object], context: LoweringContext, span: Span
) -> tuple[Value, Type] | None:
    if context.has_all_bodies and is_newly_compiled(cls) and cls.__name__ not in context.classes:
        return None  # No body reads it, so it must change neither the unions nor the digest.
    observe_construction(cls, context)
    type_ = type_analysis.analyse_annotation(cls, context, span)
    if isinstance(type_, ty.UnionType) and context.releases.uses(Fallback.OBJECTS):
        type_ = type_analysis.analyse_record_class(cls, context, span)  # without its subclasses
    declared = type_.fields if isinstance(type_, ty.RecordType) else ()
    converted: list[tuple[Value, Type] | None] = []
    for value, (name, expected) in zip(values, declared, strict=False):
        is_inferred = type_analysis.is_inferred_field(cls, name, context)
        keeps_tuple = is_inferred or is_expected_tuple(value, expected)
        convert = to_nested_constant if keeps_tuple else to_ir_constant
        converted.append(convert(value, context, span, None if is_inferred else expected))
    valid = [item for item in converted if item is not None]
    if not isinstance(type_, ty.RecordType) or len(valid) != len(converted):
        return None
    for (name, expected), (_, actual) in zip(type_.fields, valid, strict=True):
        context.inference.observe_constant_field(actual, expected)
        if type_analysis.is_inferred_field(cls, name, context):
            if ty.is_mutable(actual):
                return None
            context.inference.observe_record_field(cls, name, actual, span)
    field_values = (value for value, _ in valid)
    return Record(type_.name, type_.field_names, tuple(field_values)), type_


def _dict_record_constant(
    items: Mapping[str, object], context: LoweringContext, span: Span
) -> tuple[Value, Type] | None:
    shape = tuple(sorted(items))
    type_ = type_analysis.analyse_shape(shape, context, span)
    cls, values = context.classes[type_.name], list[Value]()
    for key, declared in type_.fields:
        if (item := to_nested_constant(items[key], context, span)) is None:
            return None
        if type_analysis.is_inferred_field(cls, key, context):
            merged = merge_types(context.inference.record_fields[cls, key], item[1])
            context.inference.observe_record_field(cls, key, merged or item[1], span)
        if not (context.inference.unsettled or is_assignable(item[1], declared)):
            return None
        values.append(item[0])
    return Record(type_.name, shape, tuple(values)), type_


def _convert_items(
    objects: Iterable[object], context: LoweringContext, span: Span, hints: Iterable[Type | None]
) -> tuple[tuple[Value, ...], tuple[Type, ...]] | None:
    """Return the values and the types of a collection's items; `None` if one is unsupported."""
    pairs = zip(objects, hints, strict=False)
    converted = [to_nested_constant(obj, context, span, hint) for obj, hint in pairs]
    valid = [item for item in converted if item is not None]
    if len(valid) < len(converted):
        return None
    return tuple(value for value, _ in valid), tuple(type_ for _, type_ in valid)


def to_nested_constant(
    obj: object, context: LoweringContext, span: Span, declared: Type | None = None
) -> tuple[Value, Type] | None:
    """Convert a constant nested in another, where a tuple is fixed unless declared otherwise."""
    if type(obj) is not tuple or obj == () or _declared_part(declared, ty.ListType, "element"):
        return to_ir_constant(obj, context, span, declared)
    parts = cast("tuple[object, ...]", obj)
    rows = map(item_types, union_members(declared) if declared else ())
    hints = next((row for row in rows if row and len(row) == len(parts)), repeat(None))
    items = _convert_items(parts, context, span, hints)
    return items and (make_tuple_value(items[0]), ty.tuple_type(items[1]))


def _map_constant(
    collection: Mapping[object, object], context: LoweringContext, span: Span, declared: Type | None
) -> tuple[Value, Type] | None:
    key_hint, value_hint = (_declared_part(declared, ty.MapType, part) for part in ("key", "value"))
    keys = _convert_items(collection, context, span, repeat(key_hint))
    values = _convert_items(collection.values(), context, span, repeat(value_hint))
    if keys is None or values is None:
        return None
    type_ = ty.MapType(
        join_types(keys[1]), join_types(values[1]), frozen=isinstance(collection, Map)
    )
    return MapValue(zip(keys[0], values[0], strict=True)), type_


def declared_constants(context: LoweringContext) -> tuple[NamedConstant, ...]:
    """Return the file's constants that functions read or that are `Final`, in source order."""
    loaded = context.loaded
    parameters = {parameter.name for parameter in loaded.parameters if parameter.of != "sort"}
    read = names_in_functions(loaded.tree)
    constants: dict[str, NamedConstant] = {}
    for statement in loaded.tree.body:
        match statement:
            case ast.AnnAssign(target=target, annotation=annotation):
                targets, is_final = [target], "Final" in ast.unparse(annotation)
            case ast.Assign(targets=targets):
                is_final = False
            case _:
                continue
        for node in of_type(walk(*targets), ast.Name):
            if node.id not in loaded.namespace:
                continue
            name, span = node.id, loaded.source.span(node)
            obj = loaded.namespace[name]
            if name in read or (is_final and not isinstance(obj, (list, set, dict, str))):
                with suppress(LoweringError):  # reported where a body reads it
                    if (value := to_ir_constant(obj, context, span)) is not None:
                        constants[name] = NamedConstant(
                            name, value[0], name in parameters, span=span
                        )
    return tuple(constants.values())


def convert_named_constants(
    bindings: Iterable[tuple[str, object]], context: LoweringContext
) -> tuple[tuple[str, Value], ...]:
    """Convert the named objects that are IR values, and drop the rest."""
    converted = ((name, _to_unlocated_constant(obj, context)) for name, obj in bindings)
    return tuple((name, value[0]) for name, value in converted if value is not None)


def _to_unlocated_constant(obj: object, context: LoweringContext) -> tuple[Value, Type] | None:
    return to_ir_constant(obj, context, context.loaded.source.span(context.loaded.tree.body[0]))
