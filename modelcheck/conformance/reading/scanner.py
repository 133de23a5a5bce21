"""Find the JSON or EDN objects in a log's lines, and tell other output from damaged events."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple, TypeAlias

from modelcheck.conformance.reading.keys import with_prefix
from modelcheck.logs.entries import Assumption, LineParser, LogFile, Skip
from modelcheck.logs.errors import DamagedLine, ParserFailed, excerpt, line_span
from modelcheck.source.diagnostic import ConfigError

Objects: TypeAlias = Iterator[tuple[int, dict[str, Any]]]
"""Objects with the numbers of their lines."""

_BATCH_LINES: Final = 512
HOLE: Final = "\0\0"
"""A crash can leave zeros in place of the last writes."""
_OPENING: Final = re.compile(r'\{\s*(?:[":]|$)')
_DIGITS: Final = re.compile(r"[0-9]+")
_PUNCTUATION: Final = re.compile(r"(?:[\s,\[\]()\x1e\ufeff]|#[\w./-]+(?=\s*\{))*")
"""What may surround the objects of an array, including the tags of EDN records."""
_EDN_GAP: Final = re.compile(r"(?:[\s,\[\]()]++|;.*|#(?!_)[\w./-]+(?=\s*\{))*+")
"""What may lie between the maps of a history, including comments."""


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
_EDN_FUNCTION: Final = re.compile(r":f\s")
_INTEGER: Final = re.compile(r"[-+]?[0-9]+N?")
_FLOAT: Final = re.compile(r"[-+]?[0-9]+(\.[0-9]*)?([eE][-+]?[0-9]+)?M?")
_CLOSERS: Final = {"(": ")", "[": "]", "{": "}", "#{": "}"}
_CONSTANTS: Final = {"nil": None, "true": True, "false": False}
_STRINGS: Final = json.JSONDecoder(strict=False)
_END: Final = object()


def decode_edn(text: str, start: int = 0) -> tuple[Any, int]:
    """Return the value in extensible data notation at `start`, as JSON has it, and where it ends.

    Keywords and symbols become strings, without the colon.  Lists, vectors and sets become lists,
    the keys of maps become strings, and tags are dropped.  Raises `ValueError` if there is none.
    """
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


class Syntax(NamedTuple):
    """A notation for objects."""

    decode: Callable[[str, int], tuple[Any, int]]
    event_key: re.Pattern[str]
    """Matches a key that only an event has."""
    fragment: re.Pattern[str]
    """Matches a line that has only the start or only the end of an object."""


JSON: Final = Syntax(
    json.JSONDecoder().raw_decode,
    re.compile(
        r'"(?<!\\")(?:event|call|return)"\s*:|\{(?<!.\{)\x27event\x27:'
        r'|"type"\s*:\s*"(?:invoke|ok|fail)"'
    ),
    re.compile(r'^[\s\[,]*\{\s*"|^[^{]*":.*\}\s*$'),
)
EDN: Final = Syntax(
    decode_edn,
    re.compile(r":type[\s,]+:(?:invoke|ok|fail|info)\b"),
    re.compile(r"^[\s\[(]*\{\s*:|^[^{]*:(?:f|value|process)\s.*\}\s*$"),
)


def json_syntax(event_keys: Sequence[str]) -> Syntax:
    """Return the syntax of JSON in which these keys mark an event as well."""
    others = "".join(rf'|"(?<!\\"){re.escape(key)}"\s*:' for key in event_keys)
    return JSON._replace(event_key=re.compile(JSON.event_key.pattern + others))


def scan_json(lines: list[str], file: LogFile, syntax: Syntax = JSON) -> Objects:
    """Yield the JSON objects, and count the other lines in `file`.  Consumes `lines`."""
    scanner = _Scanner(lines, file, syntax)
    start = 0
    while start < len(lines):
        batch = lines[start : start + _BATCH_LINES]
        objects = None if scanner.first_prefixed else _decode_batch(batch)
        if objects is None:
            start = yield from scanner.scan(start, start + len(batch))
        else:
            if not scanner.has_bare_events:
                scanner.has_bare_events = any(map(syntax.event_key.search, batch))
            lines[start : start + len(batch)] = [""] * len(batch)  # This lowers the peak of memory.
            yield from enumerate(objects, start + 1)
            start += len(batch)


def scan_edn(lines: list[str], file: LogFile) -> Objects:
    """Yield the EDN maps, and count the other lines in `file`.

    As far as the text is well-formed, its layout has no meaning.  From the first line that is not,
    it is read by lines and indentation, which tell other output from damaged and truncated maps.
    """
    scanner, done = _Scanner(lines, file, EDN), 0
    for objects, last in _well_formed_blocks("\n".join(lines)):
        for number in range(done + 1, objects[0][0] if objects else last + 1):
            if lines[number - 1].strip(" \t[](),"):
                file.skip(Skip.OTHER_OUTPUT, number)
            else:
                skip_blank(lines, number, file)
        yield from objects
        scanner.has_bare_events |= any("type" in found for _, found in objects)
        done = last
    yield from scanner.scan(done, len(lines))


def _well_formed_blocks(text: str) -> Iterator[tuple[list[tuple[int, dict[str, Any]]], int]]:
    """Yield each group of maps that fills whole lines, with the number of its last line.

    Each map comes with its first line.  If all is well-formed, an empty group ends the text.
    """
    block: list[tuple[int, dict[str, Any]]] = []
    end, last = 0, 1
    while gap := _EDN_GAP.match(text, end):
        start = gap.end()
        first = last + text.count("\n", end, start)
        if block and (first > last or start == len(text)):
            yield block, last
            block = []
        if start == len(text):
            yield [], first
        if not text.startswith("{", start):
            return
        try:
            found, end = decode_edn(text, start)
        except (ValueError, RecursionError):
            return
        last = first + text.count("\n", start, end)
        # A cut map, closed by a later fragment, would swallow the operations between them.
        if last > first and all(
            len(key.findall(text, start, end)) > 1 for key in (EDN.event_key, _EDN_FUNCTION)
        ):
            return
        block.append((first, found))


def scan_with_parser(lines: list[str], file: LogFile, parser: LineParser) -> Objects:
    """Yield what the user's parser returns for each indented JSON document and each other line."""
    number = 0
    while number < len(lines):
        number += 1
        if not lines[number - 1].strip():
            skip_blank(lines, number, file)
            continue
        end = _end_of_document(lines, number)
        found = _parse(parser, lines, number, end, file)
        if found is None and end > number:  # The parser may want the lines one by one.
            found, end = _parse(parser, lines, number, number, file), number
        elif end > number and len(found or ()) == 1:
            file.infer("the parser gets each indented JSON document whole, not line by line")
        if found is None:
            file.skip(Skip.OTHER_OUTPUT, number)
            if number == len(lines):
                note_missing_ending(lines, file)
        elif not found and not file.is_truncated:
            file.skip(Skip.NO_EVENT, number)
        for record in found or ():
            yield number, record
        number = end


def _end_of_document(lines: list[str], number: int) -> int:
    """Return the last line of the indented JSON that starts at line `number`, or else `number`."""
    opener = lines[number - 1].rstrip()
    if opener == "{" or (opener == "[" and "".join(lines[number : number + 1]).strip() == "{"):
        ends = (index + 1 for index in range(number, len(lines)) if lines[index][:1].strip())
        end = next(ends, number)
        with suppress(ValueError, RecursionError):
            json.loads("\n".join(lines[number - 1 : end]))
            return end
    return number


def _parse(
    parser: LineParser, lines: list[str], number: int, end: int, file: LogFile
) -> list[dict[str, Any]] | None:
    try:
        found = parser("\n".join(lines[number - 1 : end]))
        is_many = isinstance(found, Iterable) and not isinstance(found, Mapping)
        many: Any = found if is_many else [found]
        items: list[Any] = list(many)
    except Exception as error:
        if number == len(lines) and any(map(str.strip, lines[:-1])):  # It lacks its line ending.
            file.skip(Skip.TRUNCATED, number)
            return []
        problem = f"raised {type(error).__name__}: {error}"
        raise ConfigError(ParserFailed(problem, span=line_span(file.path, number))) from error
    if found is None:
        return None
    for item in items:
        if not isinstance(item, Mapping):
            problem = f"returned a value of type `{type(item).__name__}`"
            raise ConfigError(ParserFailed(problem, span=line_span(file.path, number)))
    return list(map(dict, items))


def note_missing_ending(lines: list[str], file: LogFile) -> None:
    """Report a last line without a line ending, in a format that cannot show whether it is cut."""
    if lines[-1].strip() and not file.is_truncated:
        file.infer(f"{file.path}:{len(lines)} is complete, though it has no line ending")
        file.assume(Assumption(f"{file.path} ends in a whole line", allowance="cut-lines"))


def skip_cut(lines: list[str], number: int, file: LogFile) -> None:
    """Count part of an event as truncated if it has no line ending, or else raise `ConfigError`."""
    if number < len(lines):
        raise damaged(lines, number, file)
    file.skip(Skip.TRUNCATED, number)


def skip_blank(lines: list[str], number: int, file: LogFile) -> None:
    """Count a blank line, unless it is the empty text after the last line ending."""
    if number < len(lines):
        file.skip(Skip.BLANK, number)


def is_last(lines: list[str], number: int) -> bool:
    """Return whether only blank lines follow line `number`."""
    return not any(lines[index].strip() for index in range(number, len(lines)))


def damaged(lines: list[str], number: int, file: LogFile, *fix: str) -> ConfigError:
    """Return the error for a line that cannot be skipped."""
    text = excerpt(lines[number - 1].strip())
    return ConfigError(DamagedLine(text, *fix, span=line_span(file.path, number)))


def _decode_batch(batch: list[str]) -> list[dict[str, Any]] | None:
    """Decode lines that have one object each.  One call is faster, and shares the keys."""
    try:
        objects = json.loads("[" + "\n,".join(batch) + "]")
    except (ValueError, RecursionError):
        return None
    return objects if len(objects) == len(batch) and set(map(type, objects)) == {dict} else None


class _Scanner:
    """Reads objects that may follow a prefix, share a line or span indented lines."""

    def __init__(self, lines: list[str], file: LogFile, syntax: Syntax) -> None:
        self.lines = lines
        self.file = file
        self.syntax = syntax
        self.has_bare_events = False
        self.first_prefixed = 0

    def scan(self, index: int, stop: int) -> Generator[tuple[int, dict[str, Any]], None, int]:
        """Yield the objects that start in the lines up to `stop`; return the next line's index."""
        while index < stop:
            line, number = self.lines[index], index + 1
            index += 1
            start = line.find("{")
            if start < 0:
                self._skip(number)
                continue
            is_bare = start == 0 or _PUNCTUATION.fullmatch(line, 0, start) is not None
            objects = self._decode(line, start)
            if objects is None and is_bare:
                index = self._end_of_block(index, start)
                objects = self._decode("\n".join(self.lines[number - 1 : index]), start)
            if objects is None:
                if is_bare and _OPENING.match(line, start) and self._is_cut(index):
                    self.file.skip(Skip.TRUNCATED, number)
                elif (line.strip() == "{" and index == number) or (
                    self.first_prefixed
                    and line.startswith('{"', start)
                    and number < len(self.lines)
                ):
                    raise damaged(self.lines, number, self.file)
                else:
                    self._skip(number)
                    index = number
            elif is_bare:
                if not self.has_bare_events and self.syntax.event_key.search(line):
                    self.has_bare_events = True
                    self._check_prefixes()
                for obj in objects:
                    yield number, obj
            elif self.syntax.event_key.search(line, start):
                self.first_prefixed = self.first_prefixed or number
                self._check_prefixes()
                for obj in objects:
                    yield number, with_prefix(obj, line[:start])
            else:
                self._skip(number)
        return index

    def _decode(self, text: str, start: int) -> list[dict[str, Any]] | None:
        """Return the objects from `start` on, unless there is part of an event around them."""
        event_key = self.syntax.event_key
        if start and event_key.search(text, 0, start):
            return None
        objects: list[dict[str, Any]] = []
        while text.startswith("{", start):
            try:
                found, start = self.syntax.decode(text, start)
            except (ValueError, RecursionError):
                return None
            objects.append(found)
            if start == len(text):
                return objects
            if gap := _PUNCTUATION.match(text, start):
                start = gap.end()
        return None if event_key.search(text, start) else objects

    def _end_of_block(self, index: int, column: int) -> int:
        """Return the end of the lines that continue an object which opens at `column`."""
        lines = self.lines
        while index < len(lines) and (rest := lines[index].lstrip()):
            if len(lines[index]) - len(rest) <= column:
                return index + rest.startswith("}")
            if rest.startswith("{") and self.syntax.event_key.search(rest):
                break
            index += 1
        return index

    def _is_cut(self, number: int) -> bool:
        """Return whether the file ends with line `number`, in the middle of an object."""
        line = self.lines[number - 1].rstrip()
        is_closed = number < len(self.lines) or 0 < line.count("{") <= line.count("}")
        is_complete = is_closed and line.endswith("}")
        return not is_complete and is_last(self.lines, number)

    def _check_prefixes(self) -> None:
        """Reject text before only some events: those may be quoted, or mixed with other output."""
        if self.has_bare_events and self.first_prefixed:
            raise damaged(self.lines, self.first_prefixed, self.file)

    def _may_start_event(self, line: str) -> bool:
        """Return whether a line could be the start of an event with a prefix like the others."""
        if not self.first_prefixed:
            return False
        if (start := line.find("{")) >= 0:
            return _OPENING.match(line, start) is not None and self._decode(line, start) is None
        shape = _DIGITS.sub("0", line)
        recent = filter(self.syntax.event_key.search, self.lines[-_BATCH_LINES:])
        return any(_DIGITS.sub("0", other).startswith(shape) for other in recent)

    def _skip(self, number: int) -> None:
        line = self.lines[number - 1]
        is_unfinished = number == len(self.lines) and (HOLE in line or self._may_start_event(line))
        if not line.strip(" \t[](),"):
            skip_blank(self.lines, number, self.file)
        elif is_unfinished:
            self.file.skip(Skip.TRUNCATED, number)
        elif (
            HOLE in line or self.syntax.event_key.search(line) or self.syntax.fragment.search(line)
        ):
            raise damaged(self.lines, number, self.file)
        else:
            self.file.skip(Skip.OTHER_OUTPUT, number)
