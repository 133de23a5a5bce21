"""Parse traces in TLC's text format, TLC's `-dumpTrace json` and ITF."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from typing import Final, TypeAlias, TypeVar

from modelcheck.source.decoding import is_json_list, is_json_object
from modelcheck.source.frozen import frozen

_QUINT_PREFIX: Final = "mbt::"
"""Starts the variables that `quint run --mbt` adds to describe a step."""


@frozen(slots=True)
class RawFunction:
    """A function, or a record keyed by field name."""

    items: tuple[tuple[RawValue, RawValue], ...]


RawValue: TypeAlias = "bool | int | str | RawFunction | tuple[RawValue, ...]"
"""A number, a name or string, a function, or the items of a set or sequence."""


@frozen(slots=True)
class RawTrace:
    """The states of a trace, each with the name of the action that led to it, if known."""

    states: tuple[Mapping[str, RawValue], ...]
    actions: tuple[str | None, ...]
    loop: int | None = None
    """For a lasso, the index of the state that follows the last."""
    loop_action: str | None = None
    """The action that closes the lasso, if the trace names it."""


class TraceParseError(Exception):
    """The trace is malformed."""


def parse_trace(text: str) -> RawTrace | None:
    """Parse a trace, or return `None` if `text` is in none of the supported formats.

    Raises: `TraceParseError` if the format is recognised but the trace is malformed.
    """
    stripped = text.strip()
    trace = _parse_json(stripped) if stripped.startswith("{") else _parse_tlc_text(text)
    if trace is None:
        return None
    if not any(trace.states):
        message = "its states have no variables" if trace.states else "it has no states"
        raise TraceParseError(message)
    if trace.loop is not None and not 0 <= trace.loop < len(trace.states):
        message = f"its loop returns to none of its {len(trace.states)} states"
        raise TraceParseError(message)
    return trace


def _parse_json(text: str) -> RawTrace | None:
    try:
        document, end = json.JSONDecoder().raw_decode(text)
    except (ValueError, RecursionError):
        return None
    if not is_json_object(document) or "schema" in document:
        return None
    inner = document.get("counterexample", document)
    if "states" in document or "vars" in document:
        trace = _parse_itf(document)
    elif is_json_object(inner) and "state" in inner:
        trace = _parse_tlc_json(inner)
    else:
        return None
    if end < len(text):
        message = "text follows the trace; a file can hold only one"
        raise TraceParseError(message)
    return trace


# TLC's `-dumpTrace json`


def _parse_tlc_json(document: Mapping[str, object]) -> RawTrace:
    numbered = sorted(
        map(_parse_numbered_state, _expect_list(document["state"], "`state`")),
        key=lambda pair: pair[0],
    )
    numbers = [number for number, _ in numbered]
    if numbers != [*range(1, len(numbers) + 1)]:
        message = f"its states are not numbered from 1 to {len(numbers)}"
        raise TraceParseError(message)
    actions: dict[int, str | None] = {}
    loop: int | None = None
    for entry in _expect_list(document.get("action", []), "`action`"):
        before, action, after = _expect_list_of_length(entry, 3)
        source, target = _parse_numbered_state(before)[0], _parse_numbered_state(after)[0]
        if source == len(numbers) and target <= source:
            loop = target - 1
        elif target != source + 1 or target not in numbers:
            message = f"an action from state {source} to state {target} is not a step of the trace"
            raise TraceParseError(message)
        actions[source + 1] = _optional_string(action, "name")
    return RawTrace(
        tuple(state for _, state in numbered),
        tuple(actions.get(number) for number in numbers),
        loop,
        actions.get(len(numbers) + 1),
    )


def _parse_numbered_state(entry: object) -> tuple[int, Mapping[str, RawValue]]:
    number, state = _expect_list_of_length(entry, 2)
    if not isinstance(number, int) or not is_json_object(state):
        message = "a state is not a number and its variables"
        raise TraceParseError(message)
    return number, {name: _parse_tlc_json_value(value) for name, value in state.items()}


def _parse_tlc_json_value(value: object) -> RawValue:
    """Decode a TLC JSON value. Functions are objects whose keys are printed TLA+ values."""
    match value:
        case bool() | int() | str():
            return value
        case None:
            return "None"
        case _ if is_json_list(value):
            return tuple(map(_parse_tlc_json_value, value))
        case _ if is_json_object(value):
            return RawFunction(
                tuple(
                    (_parse_function_key(key), _parse_tlc_json_value(inner))
                    for key, inner in value.items()
                )
            )
        case _:
            message = f"{value!r} is not a value of TLA+"
            raise TraceParseError(message)


def _parse_function_key(text: str) -> RawValue:
    try:
        return parse_value(text)
    except TraceParseError:
        return text


# The Informal Trace Format


def _parse_itf(document: Mapping[str, object]) -> RawTrace:
    states: list[Mapping[str, RawValue]] = []
    actions: list[str | None] = []
    parameters = _expect_list(document.get("params", []), "`params`")
    for number, state in enumerate(_expect_list(document.get("states"), "`states`")):
        if not is_json_object(state):
            message = f"state {number} is not an object"
            raise TraceParseError(message)
        action = _optional_string(state.get("#meta"), "action") or _optional_string(
            state, f"{_QUINT_PREFIX}actionTaken"
        )
        actions.append(action)
        names = [key for key in state if not key.startswith(("#", _QUINT_PREFIX))]
        try:
            states.append(
                {name: _parse_itf_value(state[name]) for name in names if name not in parameters}
            )
        except TraceParseError as error:
            message = f"in state {number}, {error}"
            raise TraceParseError(message) from error
    loop = None if document.get("loop") is None else _parse_itf_value(document["loop"])
    if isinstance(loop, bool) or not isinstance(loop, int | None):
        message = "`loop` is not the index of a state"
        raise TraceParseError(message)
    return RawTrace(tuple(states), tuple(actions), loop)


def _parse_itf_value(value: object) -> RawValue:
    if isinstance(value, bool | int | str):
        return value
    if is_json_list(value):
        return tuple(map(_parse_itf_value, value))
    if not is_json_object(value) or "#unserializable" in value:
        message = f"{json.dumps(value)} is not a value of the format"
        raise TraceParseError(message)
    if "#bigint" in value:
        return _parse_integer(str(value["#bigint"]))
    for tag in ("#set", "#tup"):
        if tag in value:
            return tuple(map(_parse_itf_value, _expect_list(value[tag], f"`{tag}`")))
    if "#map" in value:
        pairs = (_expect_list_of_length(pair, 2) for pair in _expect_list(value["#map"], "`#map`"))
        return RawFunction(
            tuple((_parse_itf_value(key), _parse_itf_value(item)) for key, item in pairs)
        )
    return RawFunction(tuple((key, _parse_itf_value(inner)) for key, inner in value.items()))


def _optional_string(container: object, key: str) -> str | None:
    """Return the string under `key`, if `container` is an object that has one."""
    value = container.get(key) if is_json_object(container) else None
    return value if isinstance(value, str) else None


def _expect_list_of_length(value: object, count: int) -> list[object]:
    """Return `value`, which must be a list of `count` items."""
    if is_json_list(value) and len(value) == count:
        return value
    message = f"there is no list of {count} where one belongs"
    raise TraceParseError(message)


def _expect_list(value: object, name: str) -> list[object]:
    if is_json_list(value):
        return value
    message = f"{name} is not a list"
    raise TraceParseError(message)


# --- Parse the trace that TLC prints, with or without `-tool`.
#
# State 2: <multicast line 120, col 5 to line 126, col 70 of module Isis>
# /\ phase = (Message1 :> "ASKED" @@ Message2 :> "IDLE")

_ANSI_COLOR: Final = re.compile(r"\x1b\[[\d;]*m")
_TOOL_MARKER: Final = re.compile(r"^@!@!@(?:START|END)MSG .*$", re.MULTILINE)
_HEADER: Final = re.compile(
    r"""^(?: State\ (?P<number>\d{1,9}):
           | (?P<tool_number>\d{1,9}):(?=\ <|\ Stuttering|\ Back\ to\ state|$)
           | (?=Back\ to\ state)
         )\ ?(?P<label>.*)$""",
    re.MULTILINE | re.VERBOSE,
)
_HEADER_WORDS: Final = re.compile(r"\bState \d+:|Back to state")
_BACK_TO_STATE: Final = re.compile(r"Back to state:? ?(\d{1,9})?")
_INITIAL_STATE_VIOLATION: Final = re.compile(r"is violated by the initial state:$", re.MULTILINE)
_VARIABLE: Final = re.compile(r"^(?:/\\ )?(\w+) = ", re.MULTILINE)
_ACTION: Final = re.compile(r"<(\w+)(?:\(.*\))? line ")


def _parse_tlc_text(output: str) -> RawTrace | None:
    """Return the first trace in TLC's output, or `None` if the text is not from TLC.

    Raises: `TraceParseError` if it is from TLC, and has no well-formed trace.
    """
    lines = [" ".join(line.split()) for line in _ANSI_COLOR.sub("", output).split("\n")]
    text = _TOOL_MARKER.sub("", "\n".join(lines))
    headers = list(_HEADER.finditer(text))
    if not headers:
        if initial := _INITIAL_STATE_VIOLATION.search(text):
            return RawTrace((_parse_state(text[initial.end() :], 1),), (None,))
        if _TOOL_MARKER.search(output) or "TLC2 Version" in output:
            message = "this output of TLC has no trace"
            raise TraceParseError(message)
        return None
    for line_number, line in enumerate(lines, 1):
        # Skipping such a line would silently shorten the trace.
        if _HEADER_WORDS.search(line) and not _HEADER.match(line):
            message = f"line {line_number} has text before `State` or `Back to state`"
            raise TraceParseError(message)
    states: list[Mapping[str, RawValue]] = []
    actions: list[str | None] = []
    ends = [*(later.start() for later in headers[1:]), len(text)]
    for header, end in zip(headers, ends, strict=True):
        label = header["label"]
        action = action_match[1] if (action_match := _ACTION.search(label)) else None
        if back := _BACK_TO_STATE.match(label):
            # With `-tool`, the target comes first: "2: Back to state: <...>".
            target = back[1] or header["tool_number"]
            if target is None:
                message = "`Back to state` has no number"
                raise TraceParseError(message)
            return RawTrace(tuple(states), tuple(actions), int(target) - 1, action)
        number = int(header["number"] or header["tool_number"])
        if number == 1 and states:  # With `-continue`, the next trace starts here.
            break
        if number != len(states) + 1:
            message = f"state {number} stands where state {len(states) + 1} is expected"
            raise TraceParseError(message)
        if "Stuttering" in label.partition(" line ")[0] and action is None:
            break
        states.append(_parse_state(text[header.end() : end], number))
        actions.append(action)
    return RawTrace(tuple(states), tuple(actions))


def _parse_state(text: str, number: int) -> Mapping[str, RawValue]:
    """Return the variables in the first paragraph of `text`."""
    before, *parts = _VARIABLE.split(text.lstrip("\n").partition("\n\n")[0])
    names, values = parts[::2], parts[1::2]
    if before or not names:
        message = f"state {number} does not start with `variable = value`"
        raise TraceParseError(message)
    if len(set(names)) < len(names):
        message = f"state {number} has a variable twice"
        raise TraceParseError(message)
    try:
        return dict(zip(names, map(parse_value, values), strict=True))
    except TraceParseError as error:
        message = f"in state {number}, {error}"
        raise TraceParseError(message) from error


# --- Parse TLA+ values as TLC prints them.
#
# (Message1 :> "IDLE" @@ Message2 :> "ASKED")     <<1, 2>>     {[type |-> "Copy", target |-> p1]}

_T = TypeVar("_T")

_TOKEN: Final = re.compile(r'\s*("(?:[^"\\]|\\.)*"|-?\d+|\w+|\|->|:>|@@|<<|>>|\.\.|[][{}(),])')
_ESCAPED: Final = re.compile(r"\\(.)")
_INTEGER: Final = re.compile(r"-?[0-9]{1,4000}")  # `int` rejects more than 4300 digits.
_MAX_RANGE: Final = 1_000_000


def parse_value(text: str) -> RawValue:
    """Parse a TLA+ value. Raises: `TraceParseError`."""
    parser = _Parser(text)
    value = parser.parse_value()
    if not parser.is_done:
        raise _unexpected_token(parser.lookahead)
    return value


def _parse_integer(text: str) -> int:
    """Return the integer that `text` spells in decimal. Raises: `TraceParseError`."""
    if not _INTEGER.fullmatch(text):
        message = f"{text[:20]!r} is not an integer, or has too many digits"
        raise TraceParseError(message)
    return int(text)


def _unexpected_token(token: str) -> TraceParseError:
    return TraceParseError(f"there is {token or 'an end'} in the middle of a value")


class _Parser:
    """A recursive-descent parser."""

    def __init__(self, text: str) -> None:
        self._tokens: list[str] = []
        offset, end = 0, len(text.rstrip())
        while offset < end:
            token = _TOKEN.match(text, offset)
            if token is None:
                raise _unexpected_token(text[offset : offset + 10].strip())
            self._tokens.append(token[1])
            offset = token.end()
        self._position = 0

    @property
    def is_done(self) -> bool:
        return self._position == len(self._tokens)

    @property
    def lookahead(self) -> str:
        return "" if self.is_done else self._tokens[self._position]

    def _consume(self, *expected: str) -> str:
        token = self.lookahead
        if not token or (expected and token not in expected):
            raise _unexpected_token(token)
        self._position += 1
        return token

    def parse_value(self) -> RawValue:
        token = self._consume()
        match token:
            case "{":
                return tuple(self._parse_list("}", self.parse_value))
            case "<<":
                return tuple(self._parse_list(">>", self.parse_value))
            case "[":
                return RawFunction(tuple(self._parse_list("]", lambda: self._parse_pair("|->"))))
            case "(":
                return self._parse_function()
            case "TRUE" | "FALSE":
                return token == "TRUE"  # noqa: S105  # a lexical token
            case _ if token.startswith('"'):
                return _ESCAPED.sub(r"\1", token[1:-1])
            case _ if token.removeprefix("-").isdecimal():
                return self._parse_number_or_range(_parse_integer(token))
            case _ if token[0].isalpha() or token[0] == "_":
                return token
            case _:
                raise _unexpected_token(token)

    def _parse_number_or_range(self, first: int) -> RawValue:
        if self.lookahead != "..":
            return first
        operator = self._consume()
        last = self.parse_value()
        if not isinstance(last, int):
            raise _unexpected_token(operator)
        if last - first > _MAX_RANGE:
            message = f"the range {first}..{last} is too large"
            raise TraceParseError(message)
        return tuple(range(first, last + 1))

    def _parse_list(self, end: str, item: Callable[[], _T]) -> list[_T]:
        items: list[_T] = []
        while self.lookahead != end:
            items.append(item())
            if self.lookahead != end:
                self._consume(",")
        self._consume(end)
        return items

    def _parse_pair(self, separator: str) -> tuple[RawValue, RawValue]:
        key = self.parse_value()
        self._consume(separator)
        return key, self.parse_value()

    def _parse_function(self) -> RawFunction:
        items = [self._parse_pair(":>")]
        while self._consume("@@", ")") == "@@":
            items.append(self._parse_pair(":>"))
        return RawFunction(tuple(items))
