"""Read a message as engineers write one: its addresses, its kind and its other values."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final, TypeGuard

from modelcheck.ir import values as val
from modelcheck.ir.values import Atom, Record, Value, format_value
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

_SUFFIX: Final = r"(_?(id|node|node_?id|addr|address|name|host|peer))?"
SENDER: Final = re.compile(rf"m?(src|source|sender|fro?m_?){_SUFFIX}", re.IGNORECASE)
"""The conventional names of a field or a parameter for the sender.  TLA+ specs add an `m`."""
RECIPIENT: Final = re.compile(
    rf"m?(dst|dest|destination|to|receiver|recipient|addressee){_SUFFIX}", re.IGNORECASE
)
_TARGET: Final = re.compile(rf"target{_SUFFIX}", re.IGNORECASE)
"""This may also name the subject of a message, such as the node to be probed."""

_KIND: Final = re.compile(r"(m|msg_?|message_?)?(kind|type_?|typ|tag|op|verb|cmd)", re.IGNORECASE)
_ENVELOPES: Final = ("Packet", "Envelope", "Message", "Msg", "Datagram", "Frame")
_BODIES: Final = ("body", "payload", "msg", "message")
_HEADERS: Final = ("header", "hdr", "head")
_EVERYONE: Final = ("*", "all", "ALL", "broadcast", "")


def is_identifier(value: object) -> TypeGuard[Atom | int | str]:
    """Return whether a value can identify a node."""
    return isinstance(value, (Atom, int, str)) and not isinstance(value, bool)


def message_fields(message: Value) -> dict[str, Value]:
    """Return the fields of a record, a tuple or a dict, with those of its header; else none."""
    match message:
        case Record(_, names, values):
            fields = dict(zip(names, values, strict=True))
        case val.MapValue(items):
            fields = {key: value for key, value in items if isinstance(key, str)}
        case _:
            return {}
    for name in _HEADERS:
        if isinstance(fields.get(name), Record):
            fields = message_fields(fields.pop(name)) | fields
    return fields


def named_sender(fields: Mapping[str, Value]) -> Value:
    """Return the value of the field or argument that is named like a sender, or `None`."""
    return _first_named(SENDER, fields)


def named_recipient(fields: Mapping[str, Value]) -> Value:
    """Return the value of the field or argument that is named like a recipient, or `None`."""
    recipient = _first_named(RECIPIENT, fields)
    if recipient is None and named_sender(fields) is not None:
        return _first_named(_TARGET, fields)
    return recipient


def is_recipient_name(name: str) -> bool:
    """Return whether `named_recipient` may take its result from a field with this name."""
    return any(pattern.fullmatch(name) for pattern in (RECIPIENT, _TARGET))


def _first_named(pattern: re.Pattern[str], fields: Mapping[str, Value]) -> Value:
    named = (value for name, value in fields.items() if pattern.fullmatch(name))
    return next((x for x in named if is_identifier(x) and x not in _EVERYONE), None)


@frozen(slots=True)
class Contents:
    """A message without its addresses: its `kind`, its other `fields` and its whole `text`."""

    kind: str
    fields: tuple[tuple[str, Value], ...]
    text: str


def message_contents(
    message: Value, addresses: Collection[str], styles: Mapping[str, val.RecordStyle]
) -> Contents:
    """Return the contents of a record, a tuple or a dict, without the fields in `addresses`.

    `Message(PROMISE, 1, 0, ballot)` becomes `PROMISE(ballot=2)`, and `Packet(1, 0, 4, Append(1))`
    becomes `Append(1), seq=4`.  The kind is "" if nothing says it.
    """
    type_name = message.type_name if isinstance(message, Record) else ""
    is_anonymous = not type_name or val.is_tuple(type_name) or val.is_dict_name(type_name)
    fields = message_fields(message)
    style = styles.get(type_name, val.RecordStyle())
    rest = {name: value for name, value in fields.items() if name not in addresses}
    for name, body in rest.items():
        is_envelope = is_anonymous or type_name in _ENVELOPES
        # One sign is not enough: the class of `Accept(ballot, payload)` matters.
        if message_fields(body) and sum((is_envelope, name in _BODIES, len(rest) == 1)) > 1:
            inner = message_contents(body, (), styles)
            if inner.kind and _kind_field(rest) is None:
                headers = [(key, value) for key, value in rest.items() if key != name]
                text = ", ".join([inner.text, *_field_texts(headers)])
                return Contents(inner.kind, (*inner.fields, *headers), text)
    kind = "" if is_anonymous else type_name
    if (name := _kind_field(rest)) is not None:
        tag = _word(rest.pop(name))
        kind = tag if is_anonymous or type_name.endswith(_ENVELOPES) else f"{kind} {tag}"
    defaults = [*style.defaults, *((name, format_value(x)) for name, x in style.record_defaults)]
    shown = [(name, x) for name, x in rest.items() if (name, format_value(x)) not in defaults]
    # An atom or a record says what it is, but `Vote(1, True)` does not.
    needs_names = sum(isinstance(value, int | str | None) for _, value in shown) > 1
    if len(rest) == len(fields) and (style.hidden or not needs_names):
        return Contents(kind, tuple(shown), format_value(message))
    text = f"{kind}({', '.join(_field_texts(shown))})" if shown or not kind else kind
    return Contents(kind, tuple(shown), text)


def message_kind(message: Value) -> str:
    """Return the kind of a message, or "" if nothing says it."""
    return message_contents(message, (), {}).kind


def _kind_field(fields: Mapping[str, Value]) -> str | None:
    """Return the field that is named like a kind, or else the first word in a tuple."""
    words = [name for name, value in fields.items() if isinstance(value, (str, Atom))]
    named = [name for name in words if _KIND.fullmatch(name)]
    named += [name for name in _BODIES if isinstance(fields.get(name), str) and len(fields) == 1]
    return next(iter(named or filter(str.isdecimal, words[:1])), None)


def _word(value: Value) -> str:
    return format_value(value).strip('"')


def _field_texts(fields: Iterable[tuple[str, Value]]) -> list[str]:
    return [_named(name, value, format_value(value)) for name, value in fields]


def _named(name: str, value: Value, text: str) -> str:
    """Prefix a field's name to its text, unless its class says the same, as in `Ballot(1, 2)`."""
    is_evident = isinstance(value, Atom | Record) and value.type_name.lower() == name
    return text if name.isdecimal() or is_evident else f"{name}={text}"


def without_wrapper(contents: Contents, sorts: Collection[str]) -> Contents:
    """Drop a class name such as `Message` if the first value is an enum's member, the real kind."""
    match contents.fields:
        case ((_, Atom(type_name, kind)), *rest) if (
            contents.kind in _ENVELOPES and type_name not in sorts
        ):
            return Contents(kind, tuple(rest), ", ".join([kind, *_field_texts(rest)]))  # pyright: ignore[reportArgumentType]
        case _:
            return contents
