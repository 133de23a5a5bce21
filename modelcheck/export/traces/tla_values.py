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
_INTEGER: Final = re.compile(r"-?[0-9]{1,4000}")  # `int` rejects more than 4300 digits.
_MAX_RANGE: Final = 1_000_000


def parse_value(text: str) -> RawValue:
    """Parse a TLA+ value. Raises: `TraceParseError`."""
    parser = _Parser(text)
    value = parser.value()
    if not parser.is_done:
        raise TraceParseError(_unexpected(parser.next))
    return value


def parse_integer(text: str) -> int:
    """Return the integer that `text` spells in decimal. Raises: `TraceParseError`."""
    if not _INTEGER.fullmatch(text):
        message = f"{text[:20]!r} is not an integer, or has too many digits"
        raise TraceParseError(message)
    return int(text)


def _unexpected(token: str) -> str:
    return f"there is {token or 'an end'} in the middle of a value"


class _Parser:
    """A recursive-descent parser."""

    def __init__(self, text: str) -> None:
        self._tokens: list[str] = []
        offset, end = 0, len(text.rstrip())
        while offset < end:
            token = _TOKEN.match(text, offset)
            if token is None:
                raise TraceParseError(_unexpected(text[offset : offset + 10].strip()))
            self._tokens.append(token[1])
            offset = token.end()
        self._at = 0

    @property
    def is_done(self) -> bool:
        return self._at == len(self._tokens)

    @property
    def next(self) -> str:
        return "" if self.is_done else self._tokens[self._at]

    def _take(self, *expected: str) -> str:
        token = self.next
        if not token or (expected and token not in expected):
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
        items: list[_T] = []
        while self.next != end:
            items.append(item())
            if self.next != end:
                self._take(",")
        self._take(end)
        return items

    def _pair(self, separator: str) -> tuple[RawValue, RawValue]:
        key = self.value()
        self._take(separator)
        return key, self.value()

    def _function(self) -> RawFunction:
        items = [self._pair(":>")]
        while self._take("@@", ")") == "@@":
            items.append(self._pair(":>"))
        return RawFunction(tuple(items))
