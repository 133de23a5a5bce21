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
    value = parser.parse_value()
    if not parser.is_done:
        raise TraceParseError(_unexpected_token_message(parser.lookahead))
    return value


def parse_integer(text: str) -> int:
    """Return the integer that `text` spells in decimal. Raises: `TraceParseError`."""
    if not _INTEGER.fullmatch(text):
        message = f"{text[:20]!r} is not an integer, or has too many digits"
        raise TraceParseError(message)
    return int(text)


def _unexpected_token_message(token: str) -> str:
    return f"there is {token or 'an end'} in the middle of a value"


class _Parser:
    """A recursive-descent parser."""

    def __init__(self, text: str) -> None:
        self._tokens: list[str] = []
        offset, end = 0, len(text.rstrip())
        while offset < end:
            token = _TOKEN.match(text, offset)
            if token is None:
                raise TraceParseError(_unexpected_token_message(text[offset : offset + 10].strip()))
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
            raise TraceParseError(_unexpected_token_message(token))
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
                return {"TRUE": True, "FALSE": False}[token]
            case _ if token.startswith('"'):
                return _ESCAPED.sub(r"\1", token[1:-1])
            case _ if token.removeprefix("-").isdecimal():
                return self._parse_number_or_range(parse_integer(token))
            case _ if token[0].isalpha() or token[0] == "_":
                return token
            case _:
                raise TraceParseError(_unexpected_token_message(token))

    def _parse_number_or_range(self, first: int) -> RawValue:
        if self.lookahead != "..":
            return first
        self._consume()
        last = self.parse_value()
        if not isinstance(last, int):
            raise TraceParseError(_unexpected_token_message(".."))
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
