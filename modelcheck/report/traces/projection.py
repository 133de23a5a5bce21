"""Project states onto the parts that `--show` names.

A part is a field followed by keys and attributes. `parse_projection` turns `nodes[Node1].role` into
a `Column` with the index of `nodes` and the path `("Node1", "role")`. There are two ways to read a
column from a state:

- The state graph calls `project`, which gives exactly one value, or `ABSENT`. Its paths must
  therefore name every key.
- The step table calls `places`, which gives any number of values, each under its full name (its
  *place*). A path may skip the keys of a collection of records, so `nodes.role` gives the places
  `nodes[Node1].role` and `nodes[Node2].role`.

Keys are compared as text with the values that reports print, so users can copy them from a trace,
and nothing is evaluated. A path is checked before the search as far as the types allow. Reading it
from a state must never raise, since a key may exist in only some states.

Any other item is a Python expression. `split_show` sets those apart, and
`runner/shown_expressions.py` evaluates them.

A key that the types cannot rule out is shown as `(absent)` until it exists. So is an attribute that
a library or `setattr` might create.

Tests: `tests/cli/reports/test_trace_focus.py`, and `tests/cli/reports/test_state_graph.py`.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from contextvars import Context
from functools import cached_property
from itertools import accumulate
from typing import Final, NamedTuple, NoReturn

from modelcheck.ir import types as ty
from modelcheck.ir import values as val
from modelcheck.ir.module import Field
from modelcheck.ir.values import BagValue, MapValue, Record, Text, Value, format_value
from modelcheck.report.traces.state_diff import ABSENT, tracked_objects
from modelcheck.semantics.trace import State
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import SourceFile

_KEY: Final = r'(?:"(?:[^"\\]|\\.)*"|[^\]])++'
"""The text between brackets.  It may contain `]` only within a double-quoted string."""
_PATH: Final = re.compile(rf"\w+(?:\.\w+|\[{_KEY}\])*")
"""A well-formed part."""
_COMPUTED_KEY: Final = r"""self\.[^,]*\[[^\]"'<]*\bself\."""
"""The start of an expression that looks like a part, such as `self.log[self.last]`."""
_PART: Final = re.compile(rf"(?!{_COMPUTED_KEY}){_PATH.pattern}(?=\s*(?:,|$))")
"""A whole item that is a part."""
_SEPARATORS: Final = re.compile(r"[\s,]*")
_ACCESSOR: Final = re.compile(rf"\.(\w+)|\[({_KEY})\]")
"""One `.attribute` (group 1) or `[key]` (group 2)."""


class ShowItems(NamedTuple):
    """The items of `--show`, by kind."""

    parts: list[str]
    expressions: list[str]


def split_show(show: str) -> ShowItems:
    """Split `show` at its commas.  An expression ends at the first one before which it is valid.

    If there is no such comma, the expression is the rest of the text.
    """
    items = ShowItems([], [])
    while show := _SEPARATORS.sub("", show, count=1):
        if part := _PART.match(show):
            items.parts.append(text := part[0])
        else:
            prefixes = accumulate(show.split(","), "{},{}".format)
            text = next(filter(_is_expression, prefixes), show)
            items.expressions.append(text.strip())
        show = show.removeprefix(text)
    return items._replace(expressions=[*dict.fromkeys(items.expressions)])


def _is_expression(text: str) -> bool:
    with suppress(SyntaxError, ValueError):
        return bool(ast.parse(text, mode="eval"))
    return False


@frozen(slots=True)
class Column:
    """The part of the field with index `field` that the keys and attributes in `path` lead to."""

    text: str
    """The part as the user wrote it."""
    field: int
    path: tuple[str, ...] = ()

    def places(self, fields: Sequence[Field], state: State) -> dict[str, Value]:
        """Return the values that `state` has, by place.  `nodes.term` has one for each node.

        Unlike `select`, it gives nothing for a missing key, even of a bag. `fields` must be those
        from which the column was parsed.
        """
        follow = _References(fields, state).follow
        return dict(_places(fields[self.field].name, follow(state[self.field]), self.path, follow))

    def select(self, value: Value, follow: Callable[[Value], Value] = lambda value: value) -> Value:
        """Return this part of the field's value, or `ABSENT`.  `follow` resolves references."""
        value = follow(value)
        for name in self.path:
            # A bag holds a missing element zero times.
            default = 0 if isinstance(value, BagValue) else ABSENT
            parts = (part for key, part in _entries(value) if name in _spellings(key))
            value = follow(next(parts, default))
        return value


@frozen(slots=True)
class Projection:
    """The parts of a state that are shown; `is_whole` if these are simply all fields."""

    columns: tuple[Column, ...]
    is_whole: bool = False
    fields: tuple[Field, ...] = ()
    """All fields of the spec, which are needed only to follow references along a path."""
    expressions: tuple[str, ...] = ()
    evaluate: Callable[[State], tuple[Value, ...]] = lambda _: ()
    """Returns the values of the `expressions`, which `project` puts after those of the columns."""

    def project(self, state: State) -> tuple[Value, ...]:
        """Return the value of each column."""
        if self.is_whole:  # Every shared object is shown at its own place.
            return state
        follow = _References(self.fields, state).follow
        values = (column.select(state[column.field], follow) for column in self.columns)
        return *values, *self.evaluate(state)

    def places(self, fields: Sequence[Field], state: State) -> dict[str, Value]:
        """Return the places of all columns, with their values."""
        places: dict[str, Value] = {}
        for column in self.columns:
            places |= column.places(fields, state)
        return places

    @property
    def words(self) -> frozenset[str]:
        """The words in the keys, among which are the names of all sort elements in them.

        `commands/check/graph_scan.py` keeps symmetry reduction from permuting those elements. A
        surplus word at most costs time, but a missing one would give a wrong graph.
        """
        keys = (key for column in self.columns for key in column.path)
        return frozenset(word for key in keys for word in re.findall(r"\w+", key))


def parse_projection(fields: Sequence[Field], show: str | None) -> Projection:
    """Return the projection onto the comma-separated parts in `show`, or onto all fields.

    The name of a component stands for all its fields.
    Raises: `ConfigError` (MC921) if there is no item, or the types rule a part out.
    """
    if show is None:
        return Projection(tuple(_whole_fields(fields)), is_whole=True)
    parts, expressions = split_show(show)
    if not (parts or expressions):
        advice = "name fields or their entries, as in `--show 'leader,role[Node1]'`"
        raise ConfigError(InvalidShow(show, "it is not a field with keys and attributes", advice))
    columns = (column for part in parts for column in _parse_part(fields, part))
    return Projection(
        tuple(dict.fromkeys(columns)), fields=tuple(fields), expressions=tuple(expressions)
    )


def check_names(fields: Sequence[Field], sources: Mapping[str, SourceFile], show: str) -> None:
    """Raise MC921 as `parse_projection` does, or for an attribute that no source mentions.

    The latter finds misspellings on the Python tier, whose fields have no types.
    Requires: `sources` spell out every attribute of a state (`names_all_attributes` in
    `compiler/libraries.py`). Otherwise a valid attribute of a library's object would be rejected.
    """
    words = {word for source in sources.values() for word in source.words}
    for column in parse_projection(fields, show).columns:
        for name, _ in _ACCESSOR.findall(column.text.removeprefix(fields[column.field].name)):
            # `name` is empty for a key in brackets. A name that ends in a digit may be a sort's
            # element, such as `Node1`, which the source need not mention.
            if name and name not in words and not name[-1].isdigit():
                advice = did_you_mean(name, sorted(words)) or "show the whole field"
                raise ConfigError(InvalidShow(column.text, f"there is no `{name}`", advice))


class _References:
    """Resolves the references within one state.

    If the Python tier stores a state as an object graph, a shared object appears at one place only.
    Every other place has an atom that names the first, such as `<self.hub>`.
    """

    def __init__(self, fields: Sequence[Field], state: State) -> None:
        self._fields, self._state = fields, state

    def follow(self, value: Value) -> Value:
        """Return the object that `value` refers to, if a path leads to it; or else `value`."""
        match value:
            case val.Tracked():
                return self._objects.get(value, value.shown)
            case val.Atom("reference", name):
                return self._targets.get(name, value)
            case _:
                return value

    @cached_property
    def _objects(self) -> dict[Value, Value]:
        return tracked_objects(self._state)

    @cached_property
    def _targets(self) -> dict[str, Value]:
        """Every value in the state, by the text of a reference to it."""
        names = tuple(field.name for field in self._fields)
        places: list[tuple[str, Value]] = [("self", Record("self", names, self._state))]
        for place, value in places:  # grows during iteration
            places += ((place + _selector(value, key), part) for key, part in _entries(value))
        return {f"<{place}>": value for place, value in places}


def _selector(owner: Value, key: Value) -> str:
    """Return the suffix that leads from the place of `owner` to its entry: `.role` or `[Node1]`."""
    return val.format_selector(str(key)) if isinstance(owner, Record) else f"[{format_value(key)}]"


def _places(
    place: str, value: Value, path: Sequence[str], follow: Callable[[Value], Value]
) -> Iterator[tuple[str, Value]]:
    """Yield each place and value that `path` leads to from `value`, which is at `place`."""
    if not path:
        yield place, value
        return
    is_record = isinstance(value, Record)
    for key, entry in _entries(value):
        inner, part = place + _selector(value, key), follow(entry)
        if path[0] in _spellings(key):
            yield from _places(inner, part, path[1:], follow)
        elif not is_record and isinstance(part, Record):
            # The path skips this key, as in `nodes.role`.
            yield from _places(inner, part, path, follow)


def _parse_part(fields: Sequence[Field], text: str) -> list[Column]:
    """Return the column for one item of `--show`, or all columns of the component that it names."""
    text = text.removeprefix("self.")
    for index, declared in enumerate(fields):
        rest = text.removeprefix(declared.name)
        starts_with_field = rest != text and rest[:1] in {"", ".", "["}
        if starts_with_field:
            path = tuple((name or key).strip() for name, key in _ACCESSOR.findall(rest))
            _check_path(text, declared.type, path)
            return [Column(text, index, path)]
    # The fields of a component have dotted names, such as `link.queue`.
    if of_component := _whole_fields(fields, prefix=f"{text}."):
        return of_component
    return _reject_unknown(text, text.partition("[")[0], "field", [field.name for field in fields])


def _whole_fields(fields: Sequence[Field], prefix: str = "") -> list[Column]:
    return [
        Column(field.name, index)
        for index, field in enumerate(fields)
        if field.name.startswith(prefix)
    ]


def _check_path(text: str, type_: ty.Type, path: Sequence[str]) -> None:
    """Check the path for as long as the types tell which keys there are."""
    for name in path:
        # After a dict, `.name` is either a key or an attribute of its values.
        if isinstance(type_, ty.MapType) and f".{name}" in text:
            is_key = name in key_names(type_.key)
            if not is_key and isinstance(type_.value, ty.RecordType):
                type_ = type_.value  # an attribute of every entry
        match type_:
            case ty.MapType(key=key) | ty.BagType(element=key):
                known = key_names(key)
                if known and not any(name in _spellings(member) for member in known):
                    _reject_unknown(text, name, "key", known)
                type_ = type_.value if isinstance(type_, ty.MapType) else ty.IntType()
            case ty.RecordType(fields=fields):
                parts, name_only = dict(fields), name.strip("'\"")
                if name_only not in parts:
                    _reject_unknown(text, name, "attribute", [*parts])
                type_ = parts[name_only]
            case ty.BoolType() | ty.IntType() | ty.EnumType() | ty.SortType() | ty.SetType():
                why = f"`{name}` selects from a value that has no entries"
                raise ConfigError(InvalidShow(text, why, "show the whole value"))
            case _:
                return


def key_names(type_: ty.Type) -> list[str]:
    """Return the names of the values of a sort, enum or `Literal`; nothing for other types."""
    if isinstance(type_, ty.StrType) and not type_.is_literal:
        return []  # Its members are all strings of the spec.
    if isinstance(type_, ty.SortType):
        return [f"{type_.name}{index + 1}" for index in range(type_.size)]
    return list(type_.members) if isinstance(type_, ty.EnumType) else []


def _reject_unknown(text: str, name: str, noun: str, known: list[str]) -> NoReturn:
    present = quote_names(known)
    advice = did_you_mean(name, known) or "name one of these"
    raise ConfigError(InvalidShow(text, f"there is no {noun} `{name}`, only {present}", advice))


def _entries(value: Value) -> Iterable[tuple[Value, Value]]:
    """Return the keys, attribute names or indexes of a value, each with what it selects."""
    match value:
        case MapValue(items) | BagValue(items):
            return items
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
        # A report may name a record's fields, as in `Key(id=1)`.  The plain form is accepted too;
        # `format_value` gives it in an empty context, which has no `RecordDisplay`.
        if Context().run(format_value, key) != text:
            yield from Context().run(lambda: [*_spellings(key)])


class InvalidShow(Diagnostic):
    """An item of `--show` names no part of the state, or is not a valid expression."""

    code = "MC921"
    message_template = "cannot show `{text}`: {why}"
    help_template = "{advice}"

    text: str
    why: str
    advice: str
