"""Cut a line of a log into pieces around the match of a pattern, so that no word is overlooked.

A pattern of `mc classify` keeps little more than an ID.  Any other word of the line may say that a
delivery failed, so each must reach a check that compares it with the other matches.  For the
pattern `got {message}` and the line

    12:00:01 INFO finally got 7 in 3ms [app] {"size": 2} dropped

the pieces of the message do not overlap:

    text               name         kept in        compared by
    finally, in 3ms    lead, tail   `_words`       `Shapes`, through `compared_text`
    7                  capture      `captures`     the judges, as the ID
    [app]              tag          `tag`          `Shapes`, through `compared_text`
    {"size": 2}        arguments    `pairs`        `unread_keys.py`, as keys of the entry
    dropped            other text   `_other_text`  `Shapes`, through `compared_text`

The text of a `*` goes with the lead and the tail.  A new kind of piece must be added both to
`compared_text` and to `ignorable_pairs`, so that the user can settle what is reported about it.

Tests: `tests/cli/test_classify_patterns.py` and `tests/cli/test_classify_seeded_faults.py`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Final

from modelcheck.conformance.logs.keys import Record, leaves
from modelcheck.conformance.logs.patterns import (
    ARGUMENTS,
    Template,
)
from modelcheck.conformance.logs.prefixes import (
    COLOUR,
    prefix_level,
    record_level,
)
from modelcheck.conformance.logs.shapes import (
    as_fields,
)
from modelcheck.conformance.logs.text_formats import decode_pairs, raw_pairs
from modelcheck.logs.entries import (
    LogFile,
)
from modelcheck.logs.events import Origin

_OTHER_TEXT: Final = "other-text"
"""What options call a tag or other text.  No key from `as_fields` has a hyphen."""


class MatchedLine:
    """A match in a line of text, or in the message of a structured `record`.  It never changes.

    `start` is where `prefix_end` guesses that the message begins, or 0 in a record.  `record` is
    empty for plain text.  `message_key` is the placeholder of the ID, if that is not `{message}`.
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
        self.begin = min(start, match.start())
        """Where the prefix ends.  The guess `start` is too late if the match begins before it."""
        self.captures = template.captures(match)
        self.id_key = message_key if message_key in self.captures else "message"
        self.identifier = self.captures.get(self.id_key, "")
        """The captured ID; empty if the ID is in a key of the line instead."""

        prefix = text[: self.begin]
        lead = text[self.begin : match.start()].strip()
        rest = text[match.end() :]
        wildcards = template.wildcards(match)
        self.unnamed = " ".join((lead, *wildcards, rest))
        """All that the pattern neither spells out nor captures, unparsed, to search for words."""
        if template.text.startswith("*"):  # It has swallowed the prefix.
            prefix, wildcards[0] = wildcards[0][:start], wildcards[0][start:]
        tail, self.pairs, unread = split_arguments(rest, origin.line, file)
        if record:  # Its own keys replace the pairs in its message.
            unread += _overwritten([*leaves(self.pairs), *leaves(record)])
        self._other_text = " ".join(unread).strip()
        """The text among the arguments that no key keeps."""
        opening = ARGUMENTS.search(rest)
        self.tag = opening[0].rstrip("([ ").strip() if opening else ""
        """A word in brackets before the arguments: a logger's name, or a remark as `[dropped]`."""
        self.fields = dict(leaves(self.pairs | record))
        """The keys of the pairs and the record, with their values as text."""
        level = record_level(record) if record else prefix_level(prefix)
        self.level = level or record_level(self.pairs)

        self._words = as_fields(" ".join((lead, *wildcards, tail)))
        """The words around the match, with keys for options: `words="in #"` and `in="3ms"`."""
        # The captures replace these keys of the line, so any other value of theirs is lost too.
        overwritten = ("event", "message") if self.identifier else ("event",)
        already_read = text, self.identifier
        for key in overwritten:
            if key in self.fields and COLOUR.sub("", self.fields[key]) not in already_read:
                self._words = {**self._words, key: self.fields[key]}

    def compared_text(self, usual_tag: str) -> Mapping[str, str]:
        """Return the text that the entry will lack, in which all matches should agree.

        `usual_tag` is the logger's name.  Any other tag is a difference by itself.
        """
        other_text = self._other_text if self.tag == usual_tag else self.tag or "(no tag)"
        return {**self._words, _OTHER_TEXT: other_text}

    def ignorable_pairs(self) -> list[tuple[str, str | None]]:
        """Return all that `--ignore KEY=VALUE` can name to skip this line."""
        pairs = [*self.fields.items(), *self._words.items(), ("level", self.level)]
        pairs += [(_OTHER_TEXT, text) for text in (self.tag, self._other_text) if text]
        return pairs

    def possible_id_parts(self) -> Mapping[str, str]:
        """Return the text that may be the rest of the ID, if the pattern captures too little."""
        if self.pairs and self.template.event == "deliver":  # A sender's pairs may mark a retry.
            return {**self._words, **dict(leaves(self.pairs))}
        return self._words


def unquoted(value: str) -> str:
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "'\"" else value


def split_arguments(rest: str, number: int, file: LogFile) -> tuple[str, Record, list[str]]:
    """Split the text after a match into its words, its pairs or JSON object, and all other text.

    `in 3ms {"n": 1} dropped` gives `in 3ms`, the key `n`, and `dropped`.  Every word must be in one
    of the results or in `MatchedLine.tag`, or a failure that it reports would pass `--strict`.

    Malformed arguments give no keys.  If one of them is needed, extraction reports it as missing.
    `decode_pairs` notes in `file`, under the line `number`, any unquoted value of several words.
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
