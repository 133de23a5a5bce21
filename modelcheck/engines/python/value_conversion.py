"""Convert between Python objects and semantic values; format the exceptions of spec code."""

from __future__ import annotations

import dataclasses
import re
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Mapping
from enum import Enum
from functools import lru_cache, partial
from inspect import unwrap
from types import CodeType
from typing import Final

from modelcheck.ir import types as ty
from modelcheck.ir import values as val
from modelcheck.ir.tuple_values import as_declared
from modelcheck.ir.type_relations import nested_types, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value
from modelcheck.lang import Disabled, Map
from modelcheck.lang.intrinsics import Failure
from modelcheck.lang.order import class_of, field_names, is_a, member_index
from modelcheck.lang.sorts import Sort, element_at
from modelcheck.lang.values import VariadicTuple
from modelcheck.source.span import runs_generated_code
from modelcheck.tier_runtime.structure import PyObject

_PLAIN_LISTS: Final = (ty.ListKind.LIST, ty.ListKind.DEQUE)
_SELF_VALUED: Final = frozenset({bool, int, type(None)})
"""The classes whose objects are semantic values, whatever the declared type."""


class StoredText(str):
    """A string in a field that is stored as a list of characters; its class tells `to_value` so."""

    __slots__ = ()


class Labelled:
    """Stands in a transition for an argument or choice, and knows its value."""

    occurrence = 0
    """How many earlier options have the same `contents`."""

    @property
    def contents(self) -> Value:
        """The value, without what tells it from those of equal objects."""
        return self.value

    @property
    def value(self) -> Value:
        raise NotImplementedError

    def thaw(self) -> PyObject:
        """Return a new object that equals the one that this stands for."""
        raise NotImplementedError


def to_value(obj: PyObject) -> Value:
    """Convert an object of the user's program to a semantic value.

    Raises: `TypeError` if it has none, like a float or a function.
    """
    if obj is None or type(obj) in (bool, int, str):
        return obj
    if isinstance(obj, StoredText):
        return val.Text(obj)
    if isinstance(obj, Sort):
        return val.Atom(type(obj).__name__, repr(obj), obj.index)
    if isinstance(obj, Enum):
        return val.Atom(type(obj).__name__, obj.name or str(obj), member_index(obj))
    return _container_to_value(obj)


def _container_to_value(obj: PyObject) -> Value:
    if is_a(obj, tuple) and hasattr(obj, "_fields"):
        return val.Record(type(obj).__name__, obj._fields, tuple(map(to_value, obj)))
    if is_a(obj, tuple) and not is_a(obj, VariadicTuple):
        return val.make_tuple_value(tuple(map(to_value, obj)))
    if is_a(obj, (list, deque, VariadicTuple)):
        return tuple(map(to_value, obj))
    if (names := field_names(class_of(obj))) is not None:
        values = tuple(to_value(getattr(obj, name)) for name in names)
        return val.Record(type(obj).__name__, names, values)
    if is_a(obj, (set, frozenset)):
        return frozenset(map(to_value, obj))
    if is_a(obj, Counter):
        return val.BagValue((to_value(key), count) for key, count in obj.items())
    if is_a(obj, Mapping):
        return val.MapValue((to_value(key), to_value(item)) for key, item in obj.items())
    if isinstance(obj, Labelled):
        return obj.value
    message = f"a {type(obj).__name__} is not a value of the language"
    raise TypeError(message)


def to_declared_value(obj: PyObject, type_: Type) -> Value:
    """Like `to_value`, for an object whose representation depends on its type."""
    if type(obj) in _SELF_VALUED:
        return obj
    for member in union_members(type_):
        match member:
            case ty.RecordType(name, fields, mutable=True) if is_record_of(obj, member):
                parts = (
                    obj if ty.is_dict_record(member) else {k: getattr(obj, k) for k, _ in fields}
                )
                values = tuple(
                    to_declared_value(parts[key], field_type) for key, field_type in fields
                )
                return val.Record(name, tuple(key for key, _ in fields), values)
            case ty.ListType(
                ty.RecordType(_, ((_, key), (_, item))), kind=ty.ListKind.ORDERED_DICT
            ) if is_a(obj, dict):
                return tuple(
                    val.make_tuple_value((to_declared_value(k, key), to_declared_value(v, item)))
                    for k, v in obj.items()
                )
            case ty.ListType(element) if ty.is_mutable(member) and is_a(obj, (list, deque)):
                return tuple(to_declared_value(part, element) for part in obj)
            case ty.MapType(key, item) if class_of(obj) in {dict, defaultdict}:
                return val.MapValue(
                    (to_declared_value(k, key), to_declared_value(v, item)) for k, v in obj.items()
                )
            case _:
                pass
    return as_declared(to_value(obj), type_)


def value_converter(type_: Type) -> Callable[[PyObject], Value]:
    """Return `to_declared_value` for the objects of one type; most types need only `to_value`."""
    for part in nested_types(type_):
        is_mutable_record = isinstance(part, ty.RecordType) and part.mutable
        if is_mutable_record or (isinstance(part, ty.ListType) and part.kind not in _PLAIN_LISTS):
            return partial(to_declared_value, type_=type_)
    return to_value


def is_record_of(obj: PyObject, type_: ty.RecordType) -> bool:
    """Return whether an object has the class, or the keys, of a record type."""
    if ty.is_dict_record(type_):
        return class_of(obj) is dict and obj.keys() == dict(type_.fields).keys()
    return class_of(obj).__name__ == type_.name


def build_record(cls: type, fields: dict[str, PyObject]) -> PyObject:
    """Return an instance of a record's class, without running the user's initialiser."""
    if issubclass(cls, dict):
        return fields
    if issubclass(cls, tuple) or _has_trivial_constructor(cls):
        return cls(**fields)
    instance: PyObject = object.__new__(cls)
    for name, value in fields.items():
        object.__setattr__(instance, name, value)  # it may be frozen
    return instance


@lru_cache
def _has_trivial_constructor(cls: type[PyObject]) -> bool:
    if field_names(cls) is None or hasattr(cls, "__post_init__"):
        return False
    return all(field.init for field in dataclasses.fields(cls))


def format_object(obj: PyObject) -> str:
    """Format an object as a value, or by its class if it is not a value."""
    try:
        return val.format_value(to_value(obj))
    except TypeError:
        return f"a {type(obj).__name__}"


def to_object(value: Value, type_: Type, classes: Mapping[str, type]) -> PyObject:
    """Convert a semantic value to a new Python object of `type_`, without checking bounds.

    Requires: `classes` has the sorts, enums and records of `type_` by name.
    Raises: `TypeError` if `value` is of a different type.
    """
    match type_, value:
        case (
            (ty.BoolType(), bool())
            | (ty.IntType(), int())
            | (ty.StrType(), str())
            | (ty.NoneType(), None)
        ):
            return value
        case ((ty.SortType(name) | ty.EnumType(name)), val.Atom(type_name, _, index)) if (
            name == type_name
        ):
            elements: PyObject = classes[name]
            return element_at(elements, index) if issubclass(elements, Sort) else [*elements][index]
        case ty.RecordType(name, fields), val.Record(type_name, _, values) if name == type_name:
            pairs = zip(values, fields, strict=True)
            parts = tuple(to_object(part, field_type, classes) for part, (_, field_type) in pairs)
            named = zip((field for field, _ in fields), parts, strict=True)
            return parts if val.is_tuple(name) else build_record(classes[name], dict(named))
        case ty.ListType(kind=ty.ListKind.STR), tuple():
            return StoredText("".join(map(str, value)))
        case ty.UnionType(options), _:
            return _union_to_object(value, options, classes)
        case ty.SetType(element, frozen), frozenset():
            members = (to_object(member, element, classes) for member in value)
            return frozenset(members) if frozen else set(members)
        case ty.MapType(key, item, frozen), val.MapValue(items):
            pairs = ((to_object(k, key, classes), to_object(v, item, classes)) for k, v in items)
            if type_.default is not None:
                return defaultdict(partial(to_object, type_.default.value, item, classes), pairs)
            return Map(pairs) if frozen else dict(pairs)
        case ty.ListType(element, kind=kind, maxlen=maxlen), tuple():
            elements = [to_object(part, element, classes) for part in value]
            if kind is ty.ListKind.ORDERED_DICT:
                return OrderedDict(elements)
            if kind is ty.ListKind.DEQUE:
                return deque(elements, maxlen)
            return VariadicTuple(elements) if kind is ty.ListKind.TUPLE else elements
        case ty.BagType(element), val.BagValue(counts):
            return Counter({to_object(member, element, classes): n for member, n in counts})
        case _:
            message = f"{val.format_value(value)} is not of type {ty.show_type(type_)}"
            raise TypeError(message)


def _union_to_object(
    value: Value, options: tuple[Type, ...], classes: Mapping[str, type]
) -> PyObject:
    name = value.type_name if isinstance(value, val.Record) else None
    for option in options:
        if isinstance(option, ty.RecordType) and option.name != name:
            continue  # Formatting the error would be slow.
        try:
            return to_object(value, option, classes)
        except TypeError:
            continue
    message = f"{val.format_value(value)} is not of type {ty.show_type(ty.UnionType(options))}"
    raise TypeError(message)


def describe_exception(error: Exception, body: PyObject) -> str:
    """Format an exception raised by the spec's function `body`, with its line number."""
    line = _innermost_spec_line(error, unwrap(body).__code__)
    return f"{format_exception(error)} (line {line})" if line else format_exception(error)


def split_line_number(message: str) -> tuple[str, int | None]:
    """Return a message without the line number that `describe_exception` adds, and that number."""
    match = re.search(r" \(line (\d+)\)\Z", message)
    return (message, None) if match is None else (message[: match.start()], int(match[1]))


def format_exception(error: BaseException) -> str:
    """Format an exception without its line."""
    match error:
        case Failure():
            return str(error)
        case KeyError(args=(key,)):
            return f"KeyError: there is no key {format_object(key)}"
        case AssertionError(args=()):
            return "AssertionError: what is asserted is false"
        case Disabled():
            return "Disabled: only steps have guards"
        case _:
            text = ", ".join(
                arg if isinstance(arg, str) else format_object(arg) for arg in error.args
            )
            return f"{type(error).__name__}: {text}" if text else type(error).__name__


def _innermost_spec_line(error: Exception, code: CodeType) -> int | None:
    line, traceback = None, error.__traceback__
    while traceback is not None:
        if traceback.tb_frame.f_code.co_filename == code.co_filename:
            line = line if line and runs_generated_code(traceback) else traceback.tb_lineno
        traceback = traceback.tb_next
    return line
