"""Encode spec values as JSON and decode them by type.

`{Message1: Entry(Priority(1, Receiver1), True)}` is `{"Message1": {"is": "Entry",
"priority": {"is": "Priority", "number": 1, "proposer": "Receiver1"}, "agreed": true}}`.
A map whose keys have no name of their own (records, say) is a list of pairs.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from json import dumps
from typing import TypeAlias, assert_never, cast

from modelcheck.ir import types as ty
from modelcheck.ir import values as val
from modelcheck.ir.module import OpaqueType
from modelcheck.ir.type_relations import string_types
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value
from modelcheck.source.decoding import is_json_list, is_json_object

Json: TypeAlias = None | bool | int | float | str | list["Json"] | dict[str, "Json"]

_MAX_SHOWN_LENGTH, _MAX_SHOWN_KEYS = 40, 3
_TASK_LINE = re.compile(r'("(?:at|within)": "[^"]* \([^"]*\.py):\d+(?=\)")')
"""The position of suspended code, such as `"at": "user (spec.py:9)"`, up to its line number."""


class DecodeError(ValueError):
    """A JSON value does not have the expected type; the message names its path."""


class SavedValue(val.Atom):
    """A value that was saved without a type.  It equals every value with the same JSON.

    JSON alone cannot tell a string from an element, or a set from a list, but a replay can.
    The line numbers of tasks are ignored, so that a trace survives an edit that moves lines.
    """

    def __init__(self, json: object) -> None:
        """Keep `json`, and a text for messages."""
        super().__init__("", json if isinstance(json, str) else dumps(json, ensure_ascii=False), 0)
        object.__setattr__(self, "_json", _comparable_text(json))

    def __eq__(self, other: object) -> bool:  # any `Value`
        if isinstance(other, SavedValue):
            return self._json == other._json
        return self._json == _comparable_text(encode(cast("Value", other)))

    __hash__ = val.Atom.__hash__
    _json: str


def _comparable_text(json: object) -> str:
    return _TASK_LINE.sub(r"\1", dumps(json, sort_keys=True))


def encode(value: Value) -> Json:
    """Return `value` as JSON. Equal values produce identical JSON, including order."""
    match value:
        case None | bool() | int() | str():
            return value
        case val.Atom(_, name, _):
            return name
        case val.Text():
            return "".join(value)
        case val.Record(kind, _, values) if val.is_tuple(kind):
            return [encode(item) for item in values]
        case val.Record(kind, names, values):
            return {"is": kind, **dict(zip(names, map(encode, values), strict=True))}
        case frozenset():
            return [encode(element) for element in val.sorted_canonically(value)]
        case tuple():
            return [encode(element) for element in value]
        case val.MapValue(items):
            return _encode_map([(key, encode(item)) for key, item in items])
        case val.BagValue(counts):
            return _encode_map(counts)
        case _:
            assert_never(value)


def _encode_map(items: Sequence[tuple[Value, Json]]) -> Json:
    names = [_key_as_member_name(key) for key, _ in items]
    if None in names or len(set(names)) < len(names):
        return [[encode(key), item] for key, item in items]
    return {str(name): item for name, (_, item) in zip(names, items, strict=True)}


def _key_as_member_name(key: Value) -> str | None:
    match key:
        case bool():
            return "true" if key else "false"
        case int() | str():
            return str(key)
        case val.Atom(_, name, _):
            return name
        case _:
            return None


def decode(json: object, type_: Type, path: str = "the value") -> Value:
    """Return the value of `type_` that `json` encodes; the inverse of `encode`.

    Bounds are not checked, because a saved trace may end in an out-of-bounds state.
    Raises: `DecodeError`, whose message names `path` or a part of it.
    """
    match type_:
        case OpaqueType():
            return json if json is None or isinstance(json, int) else SavedValue(json)
        case ty.BoolType():
            if isinstance(json, bool):
                return json
        case ty.IntType():
            if isinstance(json, int) and not isinstance(json, bool):
                return json
        case ty.NoneType():
            if json is None:
                return None
        case ty.StrType():
            if isinstance(json, str):
                return json
        case ty.EnumType(name, members):
            return _decode_atom(json, name, members, path)
        case ty.SortType(name, size, _):
            return _decode_atom(json, name, [f"{name}{n}" for n in range(1, size + 1)], path)
        case ty.RecordType(name, fields) if val.is_tuple(name):
            item_types = [item for _, item in fields]
            return val.make_tuple_value(_decode_tuple(json, item_types, type_, path))
        case ty.RecordType():
            return _decode_record(json, type_, path)
        case ty.UnionType(options):
            return _decode_union(json, options, type_, path)
        case ty.SetType(element):
            return frozenset(_decode_elements(json, element, type_, path))
        case ty.ListType(kind=ty.ListKind.STR) if isinstance(json, str):
            return val.Text(json)
        case ty.ListType(element) | ty.IterableType(element):
            return tuple(_decode_elements(json, element, type_, path))
        case ty.TupleType(items):
            return _decode_tuple(json, items, type_, path)
        case ty.MapType(key, item):
            pairs = _decode_map_keys(json, key, type_, path)
            return val.MapValue(
                (raw_key, decode(raw, item, f"{path}[{name}]")) for raw_key, raw, name in pairs
            )
        case ty.BagType(element):
            return val.BagValue(
                (raw_key, _decode_count(raw, f"{path}[{name}]"))
                for raw_key, raw, name in _decode_map_keys(json, element, type_, path)
            )
        case ty.NeverType():
            pass
        case _:
            assert_never(type_)
    raise _decode_error(json, type_, path)


def _decode_error(json: object, type_: Type, path: str) -> DecodeError:
    return DecodeError(
        f"{path} is {describe_json(json)}, which is not of type {ty.show_type(type_)}"
    )


def describe_json(json: object) -> str:
    """Describe a JSON value for an error message: verbatim if short, else by its shape."""
    text = dumps(json, ensure_ascii=False)
    if len(text) <= _MAX_SHOWN_LENGTH:
        return text
    if is_json_object(json):
        kind = json.get("is")
        if isinstance(kind, str):
            return f"an object that is {dumps(kind, ensure_ascii=False)}"
        names = [dumps(key, ensure_ascii=False) for key in json]
        more = ", ..." if len(names) > _MAX_SHOWN_KEYS else ""
        return f"an object with {', '.join(names[:_MAX_SHOWN_KEYS])}{more}"
    if is_json_list(json):
        return f"a list of {len(json)}"
    return f"{text[:_MAX_SHOWN_LENGTH]}..."


def _decode_atom(json: object, type_name: str, names: Sequence[str], path: str) -> Value:
    if isinstance(json, str) and json in names:
        return val.Atom(type_name, json, names.index(json))
    message = f"{path} is {describe_json(json)}, which is not of type {type_name}"
    raise DecodeError(message)


def _decode_record(json: object, type_: ty.RecordType, path: str) -> Value:
    if not is_json_object(json) or json.get("is") != type_.name:
        raise _decode_error(json, type_, path)
    expected = [name for name, _ in type_.fields]
    for name in json:
        if name not in (*expected, "is"):
            message = f"{path} has a field {name!r}, which {type_.name} does not have"
            raise DecodeError(message)
    for name in expected:
        if name not in json:
            message = f"{path} lacks the field {name!r} of {type_.name}"
            raise DecodeError(message)
    values = tuple(decode(json[name], kind, f"{path}.{name}") for name, kind in type_.fields)
    return val.Record(type_.name, tuple(expected), values)


def _decode_union(json: object, members: Iterable[Type], type_: Type, path: str) -> Value:
    matches: list[Value] = []
    for member in members:
        with suppress(DecodeError):
            matches.append(decode(json, member, path))
    if len(matches) > 1:  # `str` decodes every name, but the spec holds only its own strings
        strings = [string for member in string_types(type_) for string in member.members]
        matches = [match for match in matches if not isinstance(match, str) or match in strings]
    if len({*matches}) == 1:  # an integer matches each range of `Literal[1, 3]`
        return matches[0]
    if matches:
        description = describe_json(json)
        message = f"{path} is {description}, which matches several members of {ty.show_type(type_)}"
        raise DecodeError(message)
    raise _decode_error(json, type_, path)


def _decode_elements(json: object, element: Type, type_: Type, path: str) -> list[Value]:
    if not is_json_list(json):
        raise _decode_error(json, type_, path)
    return [decode(raw, element, f"{path}[{n}]") for n, raw in enumerate(json)]


def _decode_tuple(json: object, items: Sequence[Type], type_: Type, path: str) -> tuple[Value, ...]:
    if not is_json_list(json) or len(json) != len(items):
        raise _decode_error(json, type_, path)
    pairs = enumerate(zip(json, items, strict=True))
    return tuple(decode(raw, item, f"{path}[{n}]") for n, (raw, item) in pairs)


def _decode_map_keys(
    json: object, key: Type, type_: Type, path: str
) -> list[tuple[Value, object, str]]:
    """Return each entry's decoded key, raw value, and key as written."""
    if is_json_object(json):
        return [(_decode_member_name(name, key, path), raw, name) for name, raw in json.items()]
    if is_json_list(json):
        entries = [_unpack_map_entry(entry, type_, path) for entry in json]
        return [
            (decode(raw_key, key, f"a key of {path}"), raw, describe_json(raw_key))
            for raw_key, raw in entries
        ]
    raise _decode_error(json, type_, path)


def _unpack_map_entry(json: object, type_: Type, path: str) -> tuple[object, object]:
    if is_json_list(json) and len(json) == 2:  # noqa: PLR2004  # a pair
        return json[0], json[1]
    message = (
        f"{path} has {describe_json(json)} where {ty.show_type(type_)} needs a key and a value"
    )
    raise DecodeError(message)


def _decode_member_name(name: str, key: Type, path: str) -> Value:
    """Decode a map key from the name of a JSON object's member."""
    keys: list[object] = [name]
    if name in {"true", "false"}:
        keys.append(name == "true")
    if name.removeprefix("-").isdecimal():
        keys.append(int(name))
    for candidate in keys:
        with suppress(DecodeError):
            return decode(candidate, key, f"a key of {path}")
    raise _decode_error(name, key, f"a key of {path}")


def _decode_count(json: object, path: str) -> int:
    if isinstance(json, int) and not isinstance(json, bool):
        return json
    message = f"{path} is {describe_json(json)}, which is not a count"
    raise DecodeError(message)
