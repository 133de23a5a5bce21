"""Parse the value of `--show`, and project states onto the parts that it names.

A part is a field followed by keys and attributes, as in `nodes[Node1].role`.  Keys are compared as
text with the values that reports print; nothing is evaluated.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NoReturn

from modelcheck.explicit.graph.errors import InvalidShow
from modelcheck.ir.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    MapType,
    RecordType,
    SetType,
    SortType,
    StrType,
)
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Text, format_value
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from modelcheck.ir.module import Field
    from modelcheck.ir.types import Type
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import State

ABSENT: Final = Atom("", "(absent)", 0)
"""The value of an entry that a state lacks."""

_KEY: Final = r'(?:"(?:[^"\\]|\\.)*"|[^\]])++'
_PART: Final = re.compile(rf"(?:[^,\[]|\[(?:{_KEY})?\]?)+")
_PATH: Final = re.compile(rf"\w+(?:\.\w+|\[{_KEY}\])*")
_ACCESSOR: Final = re.compile(rf"\.(\w+)|\[({_KEY})\]")


@dataclass(frozen=True, slots=True)
class Column:
    """The part of the field with index `field` that the keys and attributes in `path` lead to."""

    text: str
    field: int
    path: tuple[str, ...] = ()

    def select(self, value: Value) -> Value:
        """Return this part of the field's value, or `ABSENT`."""
        for name in self.path:
            default = 0 if isinstance(value, BagValue) else ABSENT
            parts = (part for key, part in _entries(value) if name in _spellings(key))
            value = next(parts, default)
        return value


@dataclass(frozen=True, slots=True)
class Projection:
    """The parts of a state that a graph shows; `is_whole` if these are simply all fields."""

    columns: tuple[Column, ...]
    is_whole: bool = False

    def project(self, state: State) -> tuple[Value, ...]:
        """Return the value of each column."""
        return tuple(each.select(state[each.field]) for each in self.columns)

    @property
    def words(self) -> frozenset[str]:
        """The words in the keys, among which are the names of all sort elements in them."""
        keys = (key for each in self.columns for key in each.path)
        return frozenset(word for key in keys for word in re.findall(r"\w+", key))


def parse_projection(fields: Sequence[Field], show: str | None) -> Projection:
    """Return the projection onto the comma-separated parts in `show`, or onto all fields.

    The name of a component stands for all its fields.
    Raises: `ConfigError` (MC921) if a part is malformed, or its types rule it out.
    """
    if show is None:
        return Projection(tuple(Column(e.name, n) for n, e in enumerate(fields)), is_whole=True)
    parts = [each.strip() for each in _PART.findall(show) if each.strip()] or [show]
    columns = (column for each in parts for column in _parse_part(fields, each))
    return Projection(tuple(dict.fromkeys(columns)))


def _parse_part(fields: Sequence[Field], text: str) -> list[Column]:
    text = text.removeprefix("self.")
    if not _PATH.fullmatch(text):
        advice = "name fields or their entries, as in `--show 'leader,role[Node1]'`"
        raise ConfigError(InvalidShow(text, "it is not a field with keys and attributes", advice))
    for index, field in enumerate(fields):
        rest = text.removeprefix(field.name)
        if rest != text and rest[:1] in {"", ".", "["}:
            path = tuple((name or key).strip() for name, key in _ACCESSOR.findall(rest))
            _check_path(text, field.type, path)
            return [Column(text, index, path)]
    inside = [Column(e.name, n) for n, e in enumerate(fields) if e.name.startswith(f"{text}.")]
    return inside or _unknown(text, text.partition("[")[0], "field", [e.name for e in fields])


def _check_path(text: str, type_: Type, path: Sequence[str]) -> None:
    """Check the path for as long as the types tell which keys there are."""
    for name in path:
        match type_:
            case MapType(key=key) | BagType(element=key):
                known = key_names(key)
                if known and not any(name in _spellings(each) for each in known):
                    _unknown(text, name, "key", known)
                type_ = type_.value if isinstance(type_, MapType) else IntType()
            case RecordType(fields=fields):
                parts, name_only = dict(fields), name.strip("'\"")
                if name_only not in parts:
                    _unknown(text, name, "attribute", [*parts])
                type_ = parts[name_only]
            case BoolType() | IntType() | EnumType() | SortType() | SetType():
                why = f"`{name}` selects from a value that has no entries"
                raise ConfigError(InvalidShow(text, why, "show the whole value"))
            case _:
                return


def key_names(type_: Type) -> list[str]:
    """Return the names of the values of a sort, enum or `Literal`; nothing for other types."""
    if isinstance(type_, StrType) and not type_.is_literal:
        return []  # Its members are all strings of the spec.
    if isinstance(type_, SortType):
        return [f"{type_.name}{each + 1}" for each in range(type_.size)]
    return list(type_.members) if isinstance(type_, EnumType) else []


def _unknown(text: str, name: str, noun: str, known: list[str]) -> NoReturn:
    present = ", ".join(f"`{each}`" for each in known)
    advice = did_you_mean(name, known) or "name one of these"
    raise ConfigError(InvalidShow(text, f"there is no {noun} `{name}`, only {present}", advice))


def _entries(value: Value) -> Iterable[tuple[Value, Value]]:
    match value:
        case MapValue(items):
            return items
        case BagValue(counts):
            return counts
        case Record(names=names, values=values):
            return zip(names, values, strict=True)
        case tuple():
            return enumerate(value)
        case _:
            return ()


def _spellings(key: Value) -> Iterator[str]:
    """Yield the ways to write a key: the quotes of a string and a tuple's brackets are optional."""
    yield (text := format_value(key))
    if isinstance(key, str | Text):
        yield from (f"{quote}{''.join(key)}{quote}" for quote in ("", "'", '"'))
    elif isinstance(key, Record):
        bare = text[1:-1] if text.startswith("(") else text
        yield from (bare, bare.replace(", ", ","), text.replace(", ", ","))
