"""Decide which lines of a log are events, by the patterns of `--broadcast` and `--deliver`.

`patterns.py` compiles each pattern to a `Template`.  With `--deliver 'got {message}'`, the line
`INFO got 7 size=2` becomes the *record* `{"event": "deliver", "message": "7", "size": "2"}`.  An
event without a pattern has its own name as a default one.  `EventNamer.match` takes three steps:

1. Choose the leftmost match that `rejection` does not rule out, unless `--ignore` skips the line.
2. Raise an error if that match is doubtful (`match_checks.py`).
3. Record the line, as an event or as a *near miss*: a line that only resembles an event.

Whether a line is an event depends on that line and the options alone.  What is recorded about other
lines can only cause an error, or an `Assumption`: a doubt that keeps `--strict` from passing.  So
recording a line twice, or one that the caller then does not use, cannot make a faulty log pass.

One `EventNamer` serves all the files of a log, whatever their formats.  `plain_text.py` gives it
whole lines, and `structured.py` the messages in records of JSON, logfmt or CSV.  After the last
file, `files.read_logs` calls `finish`, which reports what only the whole log can show.

Tests: `tests/cli/test_classify_patterns.py` and `tests/cli/test_classify_seeded_faults.py`.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from modelcheck.conformance.reading.keys import USUAL_KEYS, Record
from modelcheck.conformance.reading.match_checks import (
    Contexts,
    IdCheck,
    Ignores,
    check_near_miss,
    check_success,
    rejection,
)
from modelcheck.conformance.reading.matched_line import MatchedLine, unquoted
from modelcheck.conformance.reading.messages import event_name
from modelcheck.conformance.reading.near_misses import NearMisses
from modelcheck.conformance.reading.patterns import EVENTS, WHOLE_LINE, Template, compile_pattern
from modelcheck.conformance.reading.shapes import (
    Shapes,
)
from modelcheck.conformance.reading.text_formats import untyped
from modelcheck.conformance.reading.unmatched_patterns import UnmatchedPatterns
from modelcheck.logs.entries import (
    Assumption,
    LogFile,
)
from modelcheck.logs.events import Origin


class EventMatch(NamedTuple):
    """The event in a line."""

    start: int
    """Where the logger's prefix ends."""
    pairs: Record
    """The arguments that follow the match: `key=value` pairs, or a JSON object."""
    captures: Record
    """The values of the pattern's placeholders, and the name of the event under `event`."""

    def merge_into(self, record: Record) -> None:
        """Add the event to `record`.  Captures replace the logger's own keys, but pairs do not."""
        for key, value in self.pairs.items():
            record.setdefault(key, value)
        record.update(self.captures)


class _PatternAssumptions:
    """Collects the signs that the user's patterns match too many lines or too few."""

    def __init__(self, given: Sequence[Template], varying_keys: Collection[str]) -> None:
        self._user_templates = given
        self._shapes = {
            template: Shapes(template.event, template.text, varying_keys) for template in given
        }
        """For each pattern, how its events differ in their levels, keys and unread text."""
        self._first_tags: dict[tuple[Template, str], str] = {}
        """The tag, such as the logger's name `[app]`, of a pattern's first event in each file."""
        self._near_misses = NearMisses()
        self._second_match: Origin | None = None
        """The first line that seems to have two events."""

    def note_event(self, line: MatchedLine, start: int) -> None:
        """Record an event.  Raises: `ConfigError` if its level differs within a file."""
        # The `--ignore` that is suggested for a near miss must not match any event.
        self._near_misses.protect(line.text, line.text[start:])
        if line.template in self._shapes:
            keys = frozenset(line.fields) - USUAL_KEYS
            # Each process may have a logger of its own, so tags are compared within a file.
            scope = line.template, line.origin.path
            first_tag = self._first_tags.setdefault(scope, line.logger_tag)
            if line.logger_tag != first_tag:
                self._shapes[line.template].usual_tags.add(first_tag)
            unread = line.unread_text(first_tag)
            self._shapes[line.template].add(line.level, keys, unread, line.origin)

    def note_second_match(self, line: MatchedLine) -> None:
        if self._second_match or line.uncaptured_text.isspace():
            return
        if any(template.regex.search(line.uncaptured_text) for template in self._user_templates):
            self._second_match = line.origin

    def note_other_line(self, text: str, start: int, origin: Origin, *, has_match: bool) -> None:
        """Record a line without an event, if it has a rejected match or the words of a pattern."""
        message = text[start:]
        check_near_miss(self._user_templates, message, origin)
        similar = [
            template for template in self._user_templates if template.near.search(text.lower())
        ]
        if similar or has_match:
            # The words may be in what looks like a prefix, as in `processed: 7`.
            is_in_message = all(template.near.search(message.lower()) for template in similar)
            self._near_misses.add(message if is_in_message else text, origin)

    def collect(self) -> Iterator[Assumption]:
        for matches in self._shapes.values():
            yield from matches.assumptions()
        if self._second_match:
            yield Assumption(
                claim="only a line's first match is an event",
                fix="put each event on its own line",
                evidence="a line has a second match",
                origin=self._second_match,
                is_warning=True,
                allowance="extra-matches",
            )
        yield from self._near_misses.assumptions()


class EventNamer:
    """Gives the records of one log the events `broadcast` and `deliver`.

    Its methods raise `ConfigError` if a pattern is ambiguous.
    """

    def __init__(
        self,
        patterns: Mapping[str, Sequence[str]],
        message_key: str,
        ignored: Collection[str],
        varying_keys: Collection[str],
    ) -> None:
        """Compile the `patterns` of each event.  An event without any is found by its own name.

        `ignored` are the globs of `--ignore`, and matches may differ in the `varying_keys`.
        """
        self.line_event = next((event for event in EVENTS if WHOLE_LINE in patterns[event]), None)
        """The event of every line that no other pattern takes."""
        self._events_without_default = {
            event for event in EVENTS if patterns[event] or self.line_event
        }
        """The events that only the user's patterns can give."""
        given = [
            compile_pattern(event, text)
            for event in EVENTS
            for text in patterns[event]
            if text != WHOLE_LINE
        ]
        defaults = [
            compile_pattern(event, event)
            for event in EVENTS
            if event not in self._events_without_default
        ]
        self._user_templates = given
        """The user's own templates.  Only these must match, and have near misses and `Shapes`."""
        self._all_templates = given + defaults
        self.has_only_names = not any(template.keys for template in given)
        """Whether no pattern has a placeholder, so that they may name the calls of a history."""
        self.searches = [template.search for template in given]
        """A search for each of the user's patterns, to tell which files of a folder are logs."""

        # Each of these keeps its own state, and none reads that of another.
        self._ignores = Ignores(ignored)
        """Skips the lines that `--ignore` matches."""
        self._ids = IdCheck(message_key, self._all_templates)
        """Rejects an ID that seems cut short, as the `eu` of `got eu 7`."""
        self._contexts = Contexts()
        """Rejects a match with other words around it than the first had, as `got 8 too late`."""
        self.discarded: dict[Origin, Mapping[str, str]] = {}
        """The unread text of each event with captures, which may be the rest of its ID.

        `diagnosis.py` reads it as `Extractor.discarded`, to notice IDs that were cut short.
        """
        self.unmatched = UnmatchedPatterns(given)
        """Rejects a pattern without events.  Its `note_` methods only word that error."""
        self._assumptions = _PatternAssumptions(given, varying_keys)

    def finish(self, files: Sequence[LogFile]) -> None:
        """Record what the patterns assumed.  Raises: `ConfigError` if one found no event."""
        self.unmatched.check_none_left(files)
        self._ignores.check_unambiguous()
        # Any file will do, since the report merges the assumptions of all.
        files[0].assumptions.extend(self._assumptions.collect())

    def uses_default_pattern(self, event: str) -> bool:
        """Return whether `event` is found by its own name, since the user gave no pattern."""
        return event not in self._events_without_default

    def other_event(self, message: str) -> str:
        """Name a message that no pattern takes, so that it is not read as an event after all."""
        # Extraction takes any entry named `deliver` for a delivery, whatever the patterns say.
        if message.strip().lower() in self._events_without_default:
            return f"unselected {message}"
        return event_name(message)

    def search(self, text: str) -> list[tuple[Template, re.Match[str]]]:
        """Return the first match of each template, the leftmost and then the longest first."""
        hits = [
            (template, match)
            for template in self._all_templates
            if (match := template.search(text))
        ]
        if len(hits) > 1:  # This runs for every line, and few have several.
            hits.sort(key=_precedence)
        return hits

    def match(
        self, text: str, start: int, number: int, file: LogFile, record: Record | None = None
    ) -> EventMatch | None:
        """Return the event in `text`, if any, and remember the line for later comparisons.

        `text` is the line `number`, with its message at about `start`, or a value of `record`.
        Each call counts towards what `finish` reports.  To test a line without that, use `search`.
        """
        origin, hits = Origin(file.path, number), self.search(text)
        for template, _ in hits:  # A clue, in case the pattern never gets an event.
            self.unmatched.note_rejection(template, origin)
        if self._ignores.skip_text(text, start):
            return None
        fields = record or {}
        for template, match in hits:
            # A rejected match, as in `not got 7`, leaves the line to the next pattern.
            if reason := rejection(template, match, start, is_record=record is not None):
                self.unmatched.note_rejection(template, origin, reason)
                continue
            line = MatchedLine(template, match, start, origin, file, fields, self._ids.key)
            self._assumptions.note_second_match(line)  # Skipping one event must not hide another.
            if self._ignores.skip_event(line, fields, is_given=template in self._user_templates):
                return None
            self._check(line)
            self._record_event(line, start, file)
            return _event_match(line, self._ids.key)
        if self.line_event:
            captures: Record = {"event": self.line_event, self._ids.key: text.strip()}
            return EventMatch(start=0, pairs={}, captures=captures)
        self._assumptions.note_other_line(
            text, start, origin, has_match=bool(hits) and record is None
        )
        return None

    def _check(self, line: MatchedLine) -> None:
        """Raise `ConfigError` if the line may not be the event, or its ID may be misread.

        The checks are independent.  Their order decides only which error the user sees first.
        """
        self._ids.check_captures(line)
        self._contexts.add(line)
        if line.template.event == "deliver":
            check_success(line)
        self._ids.check_not_overridden(line)

    def _record_event(self, line: MatchedLine, start: int, file: LogFile) -> None:
        self.unmatched.discard(line.template)
        self._assumptions.note_event(line, start)
        if line.captures:
            self.discarded[line.origin] = line.possible_id_parts()
        if "process" in line.captures:
            file.infer("a process is seen only if a line of it matches a pattern")


def _event_match(line: MatchedLine, message_key: str) -> EventMatch:
    captures = line.captures
    if line.identifier:
        captures = {**captures, message_key: line.identifier}
    # `untyped` marks text such as `7`, which may equal the number 7 in a file of JSON.
    values: Record = {key: untyped(unquoted(value)) for key, value in captures.items()}
    values["event"] = line.template.event
    return EventMatch(line.message_start, line.arguments, values)


def _precedence(hit: tuple[Template, re.Match[str]]) -> tuple[int, int]:
    _, match = hit
    return match.start(), -match.end()
