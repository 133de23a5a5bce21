"""Parse traces in TLC's text format, TLC's `-dumpTrace json` and ITF."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final, TypeGuard

from modelcheck.export.traces.raw_trace import RawFunction, RawTrace, TraceParseError
from modelcheck.export.traces.tla_values import parse_integer, parse_value
from modelcheck.export.traces.tlc_text import parse_tlc_text

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.export.traces.raw_trace import RawValue

_QUINT_PREFIX: Final = "mbt::"
"""Starts the variables that `quint run --mbt` adds to describe a step."""


def parse_trace(text: str) -> RawTrace | None:
    """Give the run in `text`, or `None` if that is in none of these forms.

    Raises: `TraceParseError` if it is in one, and not as it should be.
    """
    stripped = text.strip()
    told = _parse_json(stripped) if stripped.startswith("{") else parse_tlc_text(text)
    if told is None:
        return None
    if not any(told.states):
        message = "its states have no variables" if told.states else "it has no states"
        raise TraceParseError(message)
    if told.loop is not None and not 0 <= told.loop < len(told.states):
        message = f"its loop returns to none of its {len(told.states)} states"
        raise TraceParseError(message)
    return told


def _parse_json(text: str) -> RawTrace | None:
    try:
        found, end = json.JSONDecoder().raw_decode(text)
    except (ValueError, RecursionError):
        return None
    if not _is_object(found) or "schema" in found:
        return None
    inner = found.get("counterexample", found)
    if "states" in found or "vars" in found:
        told = _parse_itf(found)
    elif _is_object(inner) and "state" in inner:
        told = _parse_tlc_json(inner)
    else:
        return None
    if end < len(text):
        message = "text follows the trace; a file can hold only one"
        raise TraceParseError(message)
    return told


# What TLC writes with `-dumpTrace json`


def _parse_tlc_json(found: Mapping[str, object]) -> RawTrace:
    numbered = sorted(map(_numbered, _list(found["state"], "`state`")), key=lambda each: each[0])
    numbers = [number for number, _ in numbered]
    if numbers != [*range(1, len(numbers) + 1)]:
        message = f"its states are not numbered from 1 to {len(numbers)}"
        raise TraceParseError(message)
    actions: dict[int, str | None] = {}
    loop: int | None = None
    for each in _list(found.get("action", []), "`action`"):
        before, action, after = _parts(each, 3)
        first, then = _numbered(before)[0], _numbered(after)[0]
        if first == len(numbers) and then <= first:
            loop = then - 1
        elif then != first + 1 or then not in numbers:
            message = f"an action from state {first} to state {then} is not a step of the trace"
            raise TraceParseError(message)
        actions[first + 1] = _text(action, "name")
    return RawTrace(
        tuple(state for _, state in numbered),
        tuple(actions.get(number) for number in numbers),
        loop,
        actions.get(len(numbers) + 1),
    )


def _numbered(found: object) -> tuple[int, Mapping[str, RawValue]]:
    number, state = _parts(found, 2)
    if not isinstance(number, int) or not _is_object(state):
        message = "a state is not a number and its variables"
        raise TraceParseError(message)
    return number, {name: _plain(value) for name, value in state.items()}


def _plain(value: object) -> RawValue:
    """Give a value whose functions are objects: the keys are values as TLC prints them."""
    match value:
        case bool() | int() | str():
            return value
        case None:
            return "None"
        case _ if _is_list(value):
            return tuple(map(_plain, value))
        case _ if _is_object(value):
            return RawFunction(tuple((_key(key), _plain(inner)) for key, inner in value.items()))
        case _:
            message = f"{value!r} is not a value of TLA+"
            raise TraceParseError(message)


def _key(text: str) -> RawValue:
    try:
        return parse_value(text)
    except TraceParseError:
        return text


# The Informal Trace Format


def _parse_itf(found: Mapping[str, object]) -> RawTrace:
    states: list[Mapping[str, RawValue]] = []
    actions: list[str | None] = []
    parameters = _list(found.get("params", []), "`params`")
    for number, each in enumerate(_list(found.get("states"), "`states`")):
        if not _is_object(each):
            message = f"state {number} is not an object"
            raise TraceParseError(message)
        action = _text(each.get("#meta"), "action") or _text(each, f"{_QUINT_PREFIX}actionTaken")
        actions.append(action)
        names = [key for key in each if not key.startswith(("#", _QUINT_PREFIX))]
        try:
            states.append({name: _itf(each[name]) for name in names if name not in parameters})
        except TraceParseError as error:
            message = f"in state {number}, {error}"
            raise TraceParseError(message) from error
    loop = None if found.get("loop") is None else _itf(found["loop"])
    if isinstance(loop, bool) or not isinstance(loop, int | None):
        message = "`loop` is not the index of a state"
        raise TraceParseError(message)
    return RawTrace(tuple(states), tuple(actions), loop)


def _itf(value: object) -> RawValue:
    if isinstance(value, bool | int | str):
        return value
    if _is_list(value):
        return tuple(map(_itf, value))
    if not _is_object(value) or "#unserializable" in value:
        message = f"{json.dumps(value)} is not a value of the format"
        raise TraceParseError(message)
    if "#bigint" in value:
        return parse_integer(str(value["#bigint"]))
    for sign in ("#set", "#tup"):
        if sign in value:
            return tuple(map(_itf, _list(value[sign], f"`{sign}`")))
    if "#map" in value:
        pairs = (_parts(each, 2) for each in _list(value["#map"], "`#map`"))
        return RawFunction(tuple((_itf(key), _itf(held)) for key, held in pairs))
    return RawFunction(tuple((key, _itf(inner)) for key, inner in value.items()))


def _text(found: object, key: str) -> str | None:
    """Return the string under `key`, if `found` is an object that has one."""
    value = found.get(key) if _is_object(found) else None
    return value if isinstance(value, str) else None


def _parts(found: object, count: int) -> list[object]:
    """Give the items of a list that must have so many."""
    if _is_list(found) and len(found) == count:
        return found
    message = f"there is no list of {count} where one belongs"
    raise TraceParseError(message)


# JSON comes untyped from a file; these say what its containers hold.
def _is_object(value: object) -> TypeGuard[dict[str, object]]:
    return isinstance(value, dict)


def _is_list(value: object) -> TypeGuard[list[object]]:
    return isinstance(value, list)


def _list(value: object, name: str) -> list[object]:
    if _is_list(value):
        return value
    message = f"{name} is not a list"
    raise TraceParseError(message)
