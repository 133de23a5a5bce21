"""A parser of extensible data notation (EDN), which yields the nearest JSON values.

Keywords and symbols become strings, without the colon.  Lists, vectors and sets become lists, the
keys of maps become strings, and tags are dropped.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final

_TOKEN: Final = re.compile(
    r"""(?:[\s,]|;.*)*+(?:
        (?P<atom>[^\s,;"\#\\()\[\]{}][^\s,;"()\[\]{}]*|\#\#\S\w+)
      | (?P<string>"(?:[^"\\]++|\\.)*+")
      | (?P<open>[(\[{]|\#\{)
      | (?P<close>[)\]}])
      | (?P<discard>\#_)
      | (?P<tag>\#[^\s,;"()\[\]{}]*)
      | (?P<character>\\\S\w*)
    )""",
    re.VERBOSE,
)
_SIMPLE_PAIR: Final = re.compile(r':([\w-]++) (?::([\w-]++)|"([^"\\]*+)"|([\w-]++))(?:, |(?=\}))')
_SIMPLE_MAP: Final = re.compile(rf"\{{(?:{_SIMPLE_PAIR.pattern})++\}}")
"""A map of keywords to scalars as Clojure prints it, which is decoded without recursion."""
_INTEGER: Final = re.compile(r"[-+]?[0-9]+N?")
_FLOAT: Final = re.compile(r"[-+]?[0-9]+(\.[0-9]*)?([eE][-+]?[0-9]+)?M?")
_CLOSERS: Final = {"(": ")", "[": "]", "{": "}", "#{": "}"}
_CONSTANTS: Final = {"nil": None, "true": True, "false": False}
_STRINGS: Final = json.JSONDecoder(strict=False)
_END: Final = object()


def decode_edn(text: str, start: int = 0) -> tuple[Any, int]:
    """Return the value at `start`, and where it ends.  Raises `ValueError` if there is none."""
    if simple := _SIMPLE_MAP.match(text, start):
        pairs: list[tuple[str, str, str, str]] = _SIMPLE_PAIR.findall(text, start, simple.end())
        return {
            key: _decode_atom(atom) if atom else keyword or string
            for key, keyword, string, atom in pairs
        }, simple.end()
    return _decode(text, start, None)


def _decode(text: str, start: int, closer: str | None) -> tuple[Any, int]:
    """Decode a value, or return `_END` at `closer`."""
    match = _TOKEN.match(text, start)
    if match is None or match.lastgroup is None:
        raise ValueError(start)
    token, end = match[match.lastgroup], match.end()
    match match.lastgroup:
        case "atom":
            return token[1:] if token[0] == ":" else _decode_atom(token), end
        case "string":
            return _STRINGS.decode(token) if "\\" in token else token[1:-1], end
        case "open":
            return _decode_collection(text, end, token)
        case "discard":
            return _decode(text, _decode(text, end, None)[1], closer)
        case "tag":
            return _decode(text, end, None)
        case "character":
            return token[1:], end
        case _:
            if token != closer:
                raise ValueError(start)
            return _END, end


def _decode_collection(text: str, start: int, opener: str) -> tuple[object, int]:
    items: list[object] = []
    closer = _CLOSERS[opener]
    item, end = _decode(text, start, closer)
    while item is not _END:
        items.append(item)
        item, end = _decode(text, end, closer)
    if opener != "{":
        return items, end
    keys = [key if isinstance(key, str) else json.dumps(key) for key in items[::2]]
    return dict(zip(keys, items[1::2], strict=True)), end


def _decode_atom(token: str) -> object:
    if _INTEGER.fullmatch(token):
        return int(token.removesuffix("N"))
    if _FLOAT.fullmatch(token):
        return float(token.removesuffix("M"))
    return _CONSTANTS.get(token, token)
