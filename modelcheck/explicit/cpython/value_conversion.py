"""Convert between Python objects and semantic values."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from enum import Enum
from typing import Any, TypeAlias

from modelcheck.ir.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
    show_type,
)
from modelcheck.ir.values import (
    Atom,
    BagValue,
    MapValue,
    Record,
    Value,
    format_value,
    is_tuple,
    tuple_of,
)
from modelcheck.lang import Map
from modelcheck.lang.order import class_of, field_names, is_a
from modelcheck.lang.sorts import Sort

PyObject: TypeAlias = Any  # Any: an object of the author's program, known at run time only


def to_value(thing: PyObject) -> Value:
    """Give the value that an object of the author's program stands for.

    Raises: `TypeError` if it stands for none: it is a string, a function, ...
    """
    if thing is None or type(thing) in (bool, int):
        return thing
    if isinstance(thing, Sort):
        return Atom(type(thing).__name__, repr(thing), thing.index)
    if isinstance(thing, Enum):
        return Atom(type(thing).__name__, thing.name, list(type(thing)).index(thing))
    return _container(thing)


def _container(thing: PyObject) -> Value:
    if is_a(thing, tuple) and hasattr(thing, "_fields"):
        return Record(type(thing).__name__, thing._fields, tuple(map(to_value, thing)))
    if is_a(thing, tuple):
        return tuple_of(tuple(map(to_value, thing)))
    if is_a(thing, list):
        return tuple(map(to_value, thing))
    if (names := field_names(class_of(thing))) is not None:
        values = tuple(to_value(getattr(thing, name)) for name in names)
        return Record(type(thing).__name__, names, values)
    if is_a(thing, (set, frozenset)):
        return frozenset(map(to_value, thing))
    if is_a(thing, Counter):
        return BagValue((to_value(key), count) for key, count in thing.items())
    if is_a(thing, Mapping):
        return MapValue((to_value(key), to_value(item)) for key, item in thing.items())
    message = f"a {type(thing).__name__} is not a value of the language"
    raise TypeError(message)


def format_object(thing: PyObject) -> str:
    """Give the object as a person reads it; of a stranger, its class only."""
    try:
        return format_value(to_value(thing))
    except TypeError:
        return f"a {type(thing).__name__}"


def to_object(value: Value, type_: Type, classes: Mapping[str, type]) -> PyObject:
    """Give a new object of `type_` that stands for `value`.

    Requires: `classes` has the sorts, enums and records of `type_` by name.
    Raises: `TypeError` if `value` is of another kind than `type_`; bounds are not looked at.
    """
    match type_, value:
        case (BoolType(), bool()) | (IntType(), int()) | (NoneType(), None):
            return value
        case ((SortType(name) | EnumType(name)), Atom(type_name, _, index)) if name == type_name:
            elements: PyObject = classes[name]
            return list(elements)[index]
        case RecordType(name, fields), Record(type_name, _, values) if name == type_name:
            pairs = zip(values, fields, strict=True)
            parts = tuple(to_object(part, each, classes) for part, (_, each) in pairs)
            named = zip((field for field, _ in fields), parts, strict=True)
            return parts if is_tuple(name) else classes[name](**dict(named))
        case UnionType(options), _:
            return _option_of(value, options, classes)
        case SetType(element, frozen), frozenset():
            members = (to_object(each, element, classes) for each in value)
            return frozenset(members) if frozen else set(members)
        case MapType(key, item, frozen), MapValue(items):
            pairs = ((to_object(k, key, classes), to_object(v, item, classes)) for k, v in items)
            return Map(pairs) if frozen else dict(pairs)
        case ListType(element), tuple():
            return [to_object(each, element, classes) for each in value]
        case BagType(element), BagValue(counts):
            return Counter({to_object(each, element, classes): n for each, n in counts})
        case _:
            message = f"{format_value(value)} is not of type {show_type(type_)}"
            raise TypeError(message)


def _option_of(value: Value, options: tuple[Type, ...], classes: Mapping[str, type]) -> PyObject:
    for option in options:
        try:
            return to_object(value, option, classes)
        except TypeError:
            continue
    message = f"{format_value(value)} is not of type {show_type(UnionType(options))}"
    raise TypeError(message)
