r"""Parse TLA+ values as TLC prints them.

(Message1 :> "IDLE" @@ Message2 :> "ASKED")     <<1, 2>>     {[type |-> "Copy", target |-> p1]}
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final, TypeVar

from modelcheck.export.traces.raw_trace import RawFunction, TraceParseError

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.export.traces.raw_trace import RawValue

_T = TypeVar("_T")

_TOKEN: Final = re.compile(r'\s*("(?:[^"\\]|\\.)*"|-?\d+|\w+|\|->|:>|@@|<<|>>|\.\.|[][{}(),])')
_ESCAPED: Final = re.compile(r"\\(.)")
_INTEGER: Final = re.compile(r"-?[0-9]{1,4000}")  # `int` refuses more than 4300 digits.
_MAX_RANGE: Final = 1_000_000


def parse_value(text: str) -> RawValue:
    """Give the value that the text is.  Raises: `TraceParseError`."""
    reader = _Parser(text)
    found = reader.value()
    if not reader.is_done:
        raise TraceParseError(_unexpected(reader.next))
    return found


def parse_integer(text: str) -> int:
    """Return the integer that `text` spells in decimal. Raises: `TraceParseError`."""
    if not _INTEGER.fullmatch(text):
        message = f"{text[:20]!r} is not an integer, or has too many digits"
        raise TraceParseError(message)
    return int(text)


def _unexpected(token: str) -> str:
    return f"there is {token or 'an end'} in the middle of a value"


class _Parser:
    """Goes through the words of a value from left to right."""

    def __init__(self, text: str) -> None:
        self._tokens: list[str] = []
        place, end = 0, len(text.rstrip())
        while place < end:
            found = _TOKEN.match(text, place)
            if found is None:
                raise TraceParseError(_unexpected(text[place : place + 10].strip()))
            self._tokens.append(found[1])
            place = found.end()
        self._at = 0

    @property
    def is_done(self) -> bool:
        return self._at == len(self._tokens)

    @property
    def next(self) -> str:
        return "" if self.is_done else self._tokens[self._at]

    def _take(self, *wanted: str) -> str:
        token = self.next
        if not token or (wanted and token not in wanted):
            raise TraceParseError(_unexpected(token))
        self._at += 1
        return token

    def value(self) -> RawValue:
        token = self._take()
        match token:
            case "{":
                return tuple(self._listed("}", self.value))
            case "<<":
                return tuple(self._listed(">>", self.value))
            case "[":
                return RawFunction(tuple(self._listed("]", lambda: self._pair("|->"))))
            case "(":
                return self._function()
            case "TRUE" | "FALSE":
                return {"TRUE": True, "FALSE": False}[token]
            case _ if token.startswith('"'):
                return _ESCAPED.sub(r"\1", token[1:-1])
            case _ if token.removeprefix("-").isdecimal():
                return self._number(parse_integer(token))
            case _ if token[0].isalpha() or token[0] == "_":
                return token
            case _:
                raise TraceParseError(_unexpected(token))

    def _number(self, first: int) -> RawValue:
        if self.next != "..":
            return first
        self._take()
        last = self.value()
        if not isinstance(last, int):
            raise TraceParseError(_unexpected(".."))
        if last - first > _MAX_RANGE:
            message = f"the range {first}..{last} is too large"
            raise TraceParseError(message)
        return tuple(range(first, last + 1))

    def _listed(self, end: str, item: Callable[[], _T]) -> list[_T]:
        found: list[_T] = []
        while self.next != end:
            found.append(item())
            if self.next != end:
                self._take(",")
        self._take(end)
        return found

    def _pair(self, sign: str) -> tuple[RawValue, RawValue]:
        key = self.value()
        self._take(sign)
        return key, self.value()

    def _function(self) -> RawFunction:
        found = [self._pair(":>")]
        while self._take("@@", ")") == "@@":
            found.append(self._pair(":>"))
        return RawFunction(tuple(found))
