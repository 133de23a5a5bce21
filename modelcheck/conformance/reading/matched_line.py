"""Cut a line of a log into pieces around the match of a pattern, so that no word is overlooked.

A pattern of `mc classify` keeps little more than an ID.  Any other word of the line may say that a
delivery failed, so each must reach a check that compares it with the other matches.  For the
pattern `got {message}` and the line

    12:00:01 INFO finally got 7 in 3ms [app] {"size": 2} dropped

the pieces of the message do not overlap:

    text               name         kept in           compared through
    finally, in 3ms    lead, tail   `_word_fields`    `unread_text`
    7                  capture      `captures`        the ID of the event
    [app]              tag          `logger_tag`      `unread_text`
    {"size": 2}        arguments    `arguments`       the keys of the event
    dropped            other text   `_other_text`     `unread_text`

The text of a `*` goes with the lead and the tail.  A new kind of piece must be added both to
`unread_text` and to `ignorable_pairs`, so that the user can settle what is reported about it.

Tests: `tests/cli/test_classify_patterns.py`.  `tests/cli/test_classify_seeded_faults.py` hides a
failure in a word, a tag, a level and an argument, and fails if `--strict` overlooks it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence

from modelcheck.conformance.reading.keys import Record, leaves
from modelcheck.conformance.reading.messages import ARGUMENTS
from modelcheck.conformance.reading.patterns import Template
from modelcheck.conformance.reading.prefixes import (
    COLOUR,
    prefix_level,
    record_level,
)
from modelcheck.conformance.reading.shapes import OTHER_TEXT, as_fields
from modelcheck.conformance.reading.text_formats import decode_pairs, raw_pairs
from modelcheck.logs.entries import (
    LogFile,
)
from modelcheck.logs.events import Origin


class MatchedLine:
    """A match in a line of text, or in the message of a structured `record`.  It never changes.

    `start` is where `prefix_end` guesses that the message begins, or 0 in a record.  `record` is
    empty for plain text.  `message_key` is the placeholder of the ID, if that is not `{message}`.
    `file` only receives the notes of `split_arguments`.
    """

    def __init__(
        self,
        template: Template,
        match: re.Match[str],
        start: int,
        origin: Origin,
        file: LogFile,
        record: Record,
        message_key: str,
    ) -> None:
        self.template, self.match = template, match
        self.origin = origin
        self.text = text = match.string
        self.message_start = min(start, match.start())
        """Where the prefix ends.  The guess `start` is too late if the match begins before it."""

        # What the pattern captures.
        self.captures = template.captures(match)
        self.id_key = message_key if message_key in self.captures else "message"
        self.identifier = self.captures.get(self.id_key, "")
        """The captured ID; empty if the ID is in a key of the line instead."""

        # What follows the match.
        rest = text[match.end() :]
        self.logger_tag = _logger_tag(rest)
        tail, self.arguments, unread = split_arguments(rest, origin.line, file)
        self.fields = dict(leaves(self.arguments | record))
        """The arguments and the record as flat text: `{"a": {"b": 1}}` gives `{"a.b": "1"}`."""
        if record:  # Its keys have just replaced any arguments of the same name.
            unread += _overwritten([*leaves(self.arguments), *leaves(record)])
        self._other_text = " ".join(unread).strip()
        """The text among the arguments that no key keeps."""

        # What surrounds the captures.
        prefix = text[: self.message_start]
        lead = text[self.message_start : match.start()].strip()
        wildcards = template.wildcards(match)
        self.uncaptured_text = " ".join((lead, *wildcards, rest))
        """All that the pattern neither spells out nor captures, unparsed, to search for words."""
        if template.text.startswith("*"):  # It has swallowed the prefix.
            prefix, wildcards[0] = wildcards[0][:start], wildcards[0][start:]
        self.level = _log_level(prefix, record, self.arguments)
        words = as_fields(" ".join((lead, *wildcards, tail)))
        self._word_fields = _with_displaced_fields(words, self.fields, text, self.identifier)
        """The words around the match, under keys: `in 3ms` gives `words="in #"` and `in="3ms"`."""

    def unread_text(self, usual_tag: str) -> Mapping[str, str]:
        """Return the text that the entry will lack, in which all matches should agree.

        `usual_tag` is the logger's name.  Any other tag is a difference by itself.
        """
        other_text = self._other_text
        if self.logger_tag != usual_tag:
            other_text = self.logger_tag or "(no tag)"
        return {**self._word_fields, OTHER_TEXT: other_text}

    def ignorable_pairs(self) -> list[tuple[str, str | None]]:
        """Return all that `--ignore KEY=VALUE` can name to skip this line."""
        pairs = [*self.fields.items(), *self._word_fields.items(), ("level", self.level)]
        pairs += [(OTHER_TEXT, text) for text in (self.logger_tag, self._other_text) if text]
        return pairs

    def possible_id_parts(self) -> Mapping[str, str]:
        """Return the text that may be the rest of the ID, if the pattern captures too little."""
        # A sender's arguments may mark a retry.
        if self.arguments and self.template.event == "deliver":
            return {**self._word_fields, **dict(leaves(self.arguments))}
        return self._word_fields


def _logger_tag(rest: str) -> str:
    """Return the word in brackets before the arguments: a logger's name, or a remark.

    `ARGUMENTS` matches what leads up to the first `key=` or `{"`: the ` [app] (` of ` [app] (n=1)`.
    """
    opening = ARGUMENTS.search(rest)
    return opening[0].rstrip("([ ").strip() if opening else ""


def _log_level(prefix: str, record: Record, arguments: Record) -> str | None:
    """Return the level that the logger wrote, or else one among the message's arguments."""
    level = record_level(record) if record else prefix_level(prefix)
    return level or record_level(arguments)


def _with_displaced_fields(
    words: Mapping[str, str], fields: Mapping[str, str], text: str, identifier: str
) -> Mapping[str, str]:
    """Return `words` with those `fields` of the line `text` that its event will overwrite.

    `got 7 event=failed` becomes `event=deliver message=7`, so `failed` must be kept here.
    """
    displaced_keys = ("event", "message") if identifier else ("event",)
    already_read = text, identifier
    for key in displaced_keys:
        if key in fields and COLOUR.sub("", fields[key]) not in already_read:
            words = {**words, key: fields[key]}  # `as_fields` caches its result, so copy it.
    return words


def unquoted(value: str) -> str:
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "'\"" else value


def split_arguments(rest: str, number: int, file: LogFile) -> tuple[str, Record, list[str]]:
    """Split the text after a match into its words, its pairs or JSON object, and all other text.

    `in 3ms {"n": 1} dropped` gives `in 3ms`, the key `n`, and `dropped`.  Every word must be in one
    of the results or in `_logger_tag`, or a failure that it reports would pass `--strict`.

    Malformed arguments give no keys.  If one of them is needed, extraction reports it as missing.
    `decode_pairs` parses logfmt.  It notes in `file`, under the line `number`, any unquoted value
    of several words, for a later check.  Nothing here reads those notes.
    """
    if not (start := ARGUMENTS.search(rest)):
        return rest, {}, []
    words, text = rest[: start.start()], rest[start.end() :]
    if text.startswith("{"):
        record, unread = _decode_object(text)
        return words, record, unread
    if start["bracket"]:  # Remove the brackets of `(a=1 b=2)` or `[a=1] [b=2]`.
        text = re.sub(r"[)\]](?!\S)|(?<!\S)[(\[]", "", text)
    text = text.strip()
    if pairs := decode_pairs(text, number, file):
        return words, pairs, _overwritten(raw_pairs(text))
    return words, {}, [text]


def _decode_object(text: str) -> tuple[Record, list[str]]:
    """Return the JSON object at the start of `text`, and the pieces of text that it lacks."""
    unread: list[str] = []

    def make_object(pairs: list[tuple[str, object]]) -> Record:
        unread.extend(_overwritten(pairs))
        return dict(pairs)

    try:
        record, end = json.JSONDecoder(object_pairs_hook=make_object).raw_decode(text)
    except (ValueError, RecursionError):
        return {}, [text]
    return record, [*unread, text[end:]]


def _overwritten(pairs: Sequence[tuple[str, object]]) -> list[str]:
    """Return each `key=value` to whose key a later pair gives another value."""
    kept = dict(pairs)
    return [f"{key}={value}" for key, value in pairs if kept[key] != value]
