"""Decide which lines of a log are events, by the patterns of `--broadcast` and `--deliver`.

A pattern (compiled to a `Template` by `patterns.py`) may match anywhere in a line, since nothing
marks where a logger's prefix ends.  Matching too much hides a loss, and matching too little hides a
duplicate.  So all matches of a pattern must have the same words around them, as the lines of one
logging call do.  With `--deliver 'processed order {message}'`:

    INFO processed order 7 in 3ms      a delivery of 7
    INFO processed order 8 in 5ms      a delivery of 8: only a number differs
    INFO processed order 9 too late    an error: the user must say whether this is the event too
    INFO not processed order 9         no event, but a *near miss* (see `near_misses.py`)
    INFO reprocessed order 7           an error: this near miss may be a duplicate

The lists of English words below must never decide a strict pass.  They may raise an error, or
demote a match to a near miss, which is an `Assumption`.  `shapes.py` reports the finer differences
between matches.

One `EventNamer` serves all the files of a log.  For each file, `files.py` calls `look_for_words`
and `is_text`, and then gives each line to `match` (through `plain_text.py`) or each structured
record to `name_record`.  After the last file it calls `finish`.

Tests: `tests/cli/test_classify_patterns.py`.  `tests/cli/test_classify_seeded_faults.py` empties
the lists of words, and checks that still no fault passes.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from modelcheck.conformance.logs import shapes
from modelcheck.conformance.logs.keys import OTHER_EVENT_KEYS, USUAL_KEYS, Record, leaves
from modelcheck.conformance.logs.near_misses import NearMisses
from modelcheck.conformance.logs.patterns import (
    ARGUMENTS,
    EVENTS,
    MAX_QUOTED_LENGTH,
    WHOLE_LINE,
    Template,
    advise_patterns,
    compile_pattern,
    event_name,
    shape,
)
from modelcheck.conformance.logs.prefixes import (
    COLOUR,
    count_fields,
    prefix_end,
    prefix_level,
    record_level,
)
from modelcheck.conformance.logs.shapes import (
    Shapes,
    as_fields,
    matches_any,
    skipping_glob,
)
from modelcheck.conformance.logs.text_formats import decode_pairs, raw_pairs, untyped
from modelcheck.logs.entries import (
    Assumption,
    LogFile,
)
from modelcheck.logs.errors import UnknownKey, excerpt, line_span
from modelcheck.logs.events import Origin
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import shell_quote

_NEGATION: Final = re.compile(
    r"(?i)(?:\b(?:not|never|already|cannot|skipping|(?:failed|unable) to)|n't)(?: be| been| yet)*$"
)
"""Ends the text before a match that is no event, as in `could not be`."""
_FAILURE: Final = re.compile(r"(?i)\b(?:failed|failure|aborted|rejected|rolled back)\b(?!=)")
"""Says that a delivery failed, unlike the key in `failed=0`."""
_REPETITION: Final = re.compile(r"redeliver|reprocess|replay|duplicate|\bagain\b")
"""Suggests that a near miss is a second delivery."""
_DISMISSAL: Final = re.compile(r"\b(?:not|already|fail|skip|ignor|drop|discard)")
"""Says that the second copy was not processed, as in `duplicate dropped`."""
_CALL: Final = re.compile(r"""\w\(f?["'][^"']*$""")
"""The text before a match that is inside a string literal of source code."""
_QUOTED: Final = re.compile(r'"[^"]*"')
_INTEGER: Final = re.compile(r" \d+\b(?!\.\d)")
"""A space and a whole number, unlike the duration in ` 0.2 s`."""
_ESCAPES: Final = re.compile(r'(?:\\u[0-9a-fA-F]{4}|\\["\\/nt])+')
"""A run of escape sequences in a JSON string."""
_OTHER_TEXT: Final = "other-text"
"""What options call `_MatchedLine.other_text`.  No key from `as_fields` has a hyphen."""
_TAKEN: Final = (
    "--ignore skips it, or another pattern takes it; if a process's own line is both events, "
    "give both options the same pattern with `{sender}`"
)
"""The advice for a pattern that matches a line without a fault, and still has no event."""


class EventMatch(NamedTuple):
    """The event in a line."""

    start: int
    """Where the logger's prefix ends."""
    pairs: Record
    """The arguments that follow the match: `key=value` pairs, or a JSON object."""
    captures: Record
    """The values of the pattern's placeholders, and the name of the event under `event`."""


class _MatchedLine:
    """A line, or the message of a record, cut into pieces around a match of `got {message}`.

    12:00:01 INFO   finally   got 7   in 3ms   size=2
    prefix          lead      match   tail     pairs

    `start` is where `prefix_end` guesses that the message begins, or 0 in a record.  `record` is
    empty for plain text.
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
        """All text of the message that the pattern neither spells out nor captures."""
        if template.text.startswith("*"):  # It has swallowed the prefix.
            prefix, wildcards[0] = wildcards[0][:start], wildcards[0][start:]
        tail, self.pairs, unread = _split_arguments(rest, origin.line, file)
        if record:  # Its own keys replace the pairs in its message.
            unread += _overwritten([*leaves(self.pairs), *leaves(record)])
        self.other_text = " ".join(unread).strip()
        """The text among the arguments that no key keeps."""
        opening = ARGUMENTS.search(rest)
        self.tag = opening[0].rstrip("([ ").strip() if opening else ""
        """A word in brackets before the arguments: a logger's name, or a remark as `[dropped]`."""
        self.fields = dict(leaves(self.pairs | record))
        """The keys of the pairs and the record, with their values as text."""
        level = record_level(record) if record else prefix_level(prefix)
        self.level = level or record_level(self.pairs)

        self.discarded = as_fields(" ".join((lead, *wildcards, tail)))
        """What the entry will not have, under the keys by which options refer to it."""
        # The captures replace these keys of the line, so any other value of theirs is lost too.
        overwritten = ("event", "message") if self.identifier else ("event",)
        already_read = text, self.identifier
        for key in overwritten:
            if key in self.fields and COLOUR.sub("", self.fields[key]) not in already_read:
                self.discarded = {**self.discarded, key: self.fields[key]}


class UnmatchedPatterns:
    """The user's patterns that have no event so far, with clues for the error that reports them.

    The clues only word that error.  They never decide whether a line is an event.
    """

    def __init__(self, templates: Sequence[Template]) -> None:
        self._templates = dict.fromkeys(templates)
        self.rejections: dict[Template, tuple[Origin, str]] = {}
        """The best clue: a template's latest match, and why that was no event."""
        self._sightings: dict[Template, tuple[Origin, str]] = {}
        """The next best: the place and text of a line that has the template's words."""

    def discard(self, template: Template) -> None:
        self._templates.pop(template, None)

    def note_sighting(self, template: Template, path: str, number: int, line: str) -> None:
        if template in self._templates:
            self._sightings[template] = Origin(path, number), line

    def look_for_words(self, lines: Sequence[str], path: str) -> None:
        """Note the first line with the words of each pattern, even if JSON or CSV escapes them."""
        for template in self._templates.keys() - self._sightings.keys():
            for number, line in enumerate(lines, 1):
                plain = COLOUR.sub("", _ESCAPES.sub(lambda run: json.loads(f'"{run[0]}"'), line))
                if template.near.search(plain.lower().replace('""', '"')):
                    self._sightings[template] = Origin(path, number), plain
                    break

    def check_none_left(self, files: Sequence[LogFile]) -> None:
        if self._templates:
            raise self._no_event_error(next(iter(self._templates)), files)

    def _no_event_error(self, template: Template, files: Sequence[LogFile]) -> ConfigError:
        option = f"`--{template.event} '{excerpt(template.text)}'`"
        if template in self.rejections:
            origin, advice = self.rejections[template]
        elif template in self._sightings:
            origin, line = self._sightings[template]
            advice = _why_unread(template, line)
        else:
            return ConfigError(UnknownKey(f"{option} matches no line", advise_patterns(files)))
        return _error(
            f"{option} finds no event, although its words are in this line", advice, origin
        )


class _Ignores:
    """Applies the globs of `--ignore`, and remembers how each was used.

    A glob such as `ok=0*` can match the text of a line, or a pair of an event.  If it does both in
    one log, it may skip more than the user meant, so `check_unambiguous` rejects it.
    """

    def __init__(self, globs: Collection[str]) -> None:
        self._globs = globs
        self._pair_globs = [*filter(shapes.is_pair_glob, globs)]
        self._text_skips: set[str] = set()
        self._pair_skips: set[str] = set()

    def skip_text(self, text: str, start: int) -> bool:
        """Return whether a glob matches a line, or its message at `start`, and note that use."""
        for glob in self._globs:
            if fnmatchcase(text, glob) or fnmatchcase(text[start:], glob):
                self._text_skips.add(glob)
                return True
        return False

    def skip_event(self, line: _MatchedLine, record: Record, *, is_given: bool) -> bool:
        """Return whether a glob names one of the event's pairs, and note that use.

        `is_given` says that the pattern is the user's, and not the default name of the event.
        Raises: `ConfigError` if such a pattern takes a failed delivery that no glob skips.
        """
        if self._pair_globs:
            logged = [*line.fields.items(), *line.discarded.items(), ("level", line.level)]
            logged += [(_OTHER_TEXT, text) for text in (line.tag, line.other_text) if text]
            if glob := skipping_glob(self._pair_globs, line.template.event, logged):
                self._pair_skips.add(glob)
                return True
        is_delivery = line.template.event == "deliver" and is_given
        return bool(record) and is_delivery and self._is_ignored_failure(record, line.origin)

    def _is_ignored_failure(self, record: Record, origin: Origin) -> bool:
        """Return whether `--ignore` skips a record with `status=failed`; raise if it does not."""
        for key in ("status", "result", "outcome"):
            if isinstance(value := record.get(key), str) and _FAILURE.fullmatch(value):
                pair = f"{key}={value}"
                if matches_any(pair, self._globs):
                    return True
                problem = f"`--deliver` matches a line with `{pair}`"
                advice = f"give --ignore {shell_quote(pair)}, or if it is a delivery, use --map"
                raise _error(problem, advice, origin)
        return False

    def check_unambiguous(self) -> None:
        if ambiguous := self._text_skips & self._pair_skips:
            glob = min(ambiguous)
            problem = f"`--ignore '{glob}'` fits both the text of lines and a pair of events"
            text, pair = map(shell_quote, (glob.replace("=", "[=]"), f"deliver:{glob}"))
            raise ConfigError(UnknownKey(problem, f"write {text} for lines, or {pair} for events"))


class _Contexts:
    """Checks that all matches of a pattern have the same *context*: the words around them."""

    def __init__(self) -> None:
        self._first: dict[tuple[str, str | None], tuple[object, str]] = {}
        """The context and line of a pattern's first match, by path; `None` is the whole log."""

    def add(self, line: _MatchedLine) -> None:
        """Record a match.  Raises: `ConfigError` if the pattern's first had another context."""
        template, text = line.template, line.text
        before = count_fields(text[: line.begin]), shape(text[line.begin : line.match.start()])
        after = shape(text[line.match.end() :])
        # Each file may have its own prefix, but the words after the match are the message's.
        for path, context in ((line.origin.path, before), (None, after)):
            first, example = self._first.setdefault((template.text, path), (context, text))
            if first != context:
                one, other = example[prefix_end(example) :], text[prefix_end(text) :]
                if shape(one) == shape(other):  # The difference is in the prefixes, so show them.
                    one, other = example, text
                problem = f"`{excerpt(template.text)}` matches both `{one}` and `{other}`"
                longer = max(one, other, key=lambda message: len(shape(message)))
                raise _ambiguous(problem, template, longer, line.origin)


class EventNamer:
    """Gives the records of one log the events `broadcast` and `deliver`.

    Its methods raise `ConfigError` if a pattern is ambiguous.
    """

    def __init__(
        self,
        patterns: Mapping[str, Sequence[str]],
        message_key: str,
        ignored: Collection[str],
        declared: Collection[str],
    ) -> None:
        """Compile the `patterns` of each event.  An event without any is found by its own name.

        `ignored` are the globs of `--ignore`, and `declared` the keys in which matches may differ.
        """
        self.line_event = next((event for event in EVENTS if WHOLE_LINE in patterns[event]), None)
        """The event of every line that no other pattern takes."""
        self._named = {event for event in EVENTS if patterns[event] or self.line_event}
        """The events that only the user's patterns can give."""
        given = [
            compile_pattern(event, text)
            for event in EVENTS
            for text in patterns[event]
            if text != WHOLE_LINE
        ]
        defaults = [compile_pattern(event, event) for event in EVENTS if event not in self._named]
        self._given = given
        """The user's own templates.  Only these must match, and have near misses and `Shapes`."""
        self._templates = given + defaults
        self.has_only_names = not any(template.keys for template in given)
        """Whether no pattern has a placeholder, so that they may name the calls of a history."""
        self.searches = [template.search for template in given]
        """A search for each of the user's patterns, to tell which files of a folder are logs."""
        self._ignores = _Ignores(ignored)

        self._id_keys: list[str] = []
        """The keys of a composite ID, which `identifiers.py` joins later."""
        if "," in message_key:
            self._id_keys, message_key = message_key.split(","), "message"
        self._message_key = message_key
        self._unused_key: str | None = None
        """The key of `--message-key`, if every pattern captures `{message}` in its place."""
        if all("message" in each.keys and message_key not in each.keys for each in self._templates):
            self._unused_key = message_key.removeprefix("record.extra.")  # See `keys.flatten`.

        # What the events so far look like.
        self._first_tags: dict[tuple[Template, str], str] = {}
        """The `_MatchedLine.tag` of a pattern's first match in each file."""
        self._shapes = {
            template: Shapes(template.event, template.text, declared) for template in given
        }
        self._contexts = _Contexts()
        self._event_keys: dict[tuple[str, str], str] = {}
        """For a path and an event, the key of the records in which it is found."""
        self.discarded: dict[Origin, Mapping[str, str]] = {}
        """The unread text of each event with captures, which may be the rest of its ID.

        `diagnosis.py` reads it as `Extractor.discarded`, to notice IDs that were cut short.
        """

        # What `finish` reports.
        self.unmatched = UnmatchedPatterns(given)
        self._near_misses = NearMisses()
        self._second_match: Origin | None = None
        """The first line that seems to have two events."""

    def finish(self, files: Sequence[LogFile]) -> None:
        """Record what the patterns assumed.  Raises: `ConfigError` if one found no event."""
        self.unmatched.check_none_left(files)
        self._ignores.check_unambiguous()
        assumed = files[0].assumptions  # The report merges those of all files.
        for matches in self._shapes.values():
            assumed.extend(matches.assumptions())
        if self._second_match:
            assumed.append(
                Assumption(
                    claim="only a line's first match is an event",
                    fix="put each event on its own line",
                    evidence="a line has a second match",
                    origin=self._second_match,
                    is_warning=True,
                    allowance="extra-matches",
                )
            )
        assumed.extend(self._near_misses.assumptions())

    def is_text(self, lines: Sequence[str], file: LogFile) -> bool:
        """Return whether to read a file as plain text, rather than as JSON, logfmt or CSV.

        Each line with a match votes: `INFO got 7` for text, and `msg="got 7"` against it.
        Raises: `ConfigError` if the file is read as JSON, but a line of text in it is an event.
        """
        in_text: dict[int, str] = {}
        in_values = in_json = 0
        for number, line in enumerate(lines, 1):
            plain = COLOUR.sub("", line)
            for template, match in self.search(plain)[:1]:
                self.unmatched.note_sighting(template, file.path, number, plain)
                before = plain[: match.start()]
                if _CALL.search(before):
                    continue
                if '":' in template.text:  # It spells out JSON's syntax, so it is in no value.
                    in_text[number] = plain
                elif plain.startswith('{"'):
                    in_json += 1
                elif before.count('"') % 2 == 1 or before.endswith(("=", "='", ",", ";")):
                    in_values += 1  # It is quoted, or starts a value of logfmt or a cell of CSV.
                else:
                    in_text[number] = plain
        if self.line_event or len(in_text) > in_values + in_json:
            return True
        for number, line in in_text.items():  # The reader of JSON would skip these.
            if in_json and self.match(line, prefix_end(line), number, file):
                problem = "a pattern matches a line of plain text among lines of JSON"
                advice = "log all events in one format, or skip the line with --ignore '*WORDS*'"
                raise _error(problem, advice, Origin(file.path, number))
        return False

    def name_record(self, record: Record, number: int, file: LogFile, key: str | None) -> None:
        """Set the `event` of a structured record, from `key` or else from the usual keys."""
        if key == "MESSAGE" and isinstance(record.get(key), list):
            # `journalctl -o json` writes coloured text as an array of bytes.
            with suppress(TypeError, ValueError):
                record[key] = bytes(record[key]).decode(errors="surrogateescape")
        usual = [key] if key in record else ["event", *OTHER_EVENT_KEYS]
        present = [name for name in usual if name and isinstance(record.get(name), str)]
        if not present:
            record.pop("event", None)  # Elastic Common Schema has an object there.
            return
        file.keys.update(present)
        if present[0] != "event":
            file.inferred_event_key = present[0]
        for candidate in present:
            text = COLOUR.sub("", record[candidate])
            if matched := self.match(text, start=0, number=number, file=file, record=record):
                event = matched.captures["event"]
                if event not in self._named and candidate != present[0]:
                    # A default name counts only in the first key that is present.  In `event=failed
                    # action=deliver`, it is an argument of another event.
                    continue
                other = self._event_keys.setdefault((file.path, event), candidate)
                if other != candidate:
                    problem = f"`--{event}` matches both the key `{other}` and `{candidate}`"
                    advice = f"say which is the event, as in `--event-key {other}`"
                    raise _error(problem, advice, Origin(file.path, number))
                del record[candidate]
                # Pairs in the message do not replace the logger's own keys, but captures do.
                record |= matched.pairs | record | matched.captures
                return
        record["event"] = self.other_event(record.pop(present[0]))

    def other_event(self, message: str) -> str:
        """Name a message that no pattern takes, so that it is not read as an event after all."""
        # Extraction takes any entry named `deliver` for a delivery, whatever the patterns say.
        if message.strip().lower() in self._named:
            return f"unselected {message}"
        return event_name(message)

    def search(self, text: str) -> list[tuple[Template, re.Match[str]]]:
        """Return the first match of each template, the leftmost and then the longest first."""
        hits = [
            (template, match) for template in self._templates if (match := template.search(text))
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
        for template, _ in hits:  # This explanation stands unless a better one is found below.
            self.unmatched.rejections[template] = origin, _TAKEN
        if self._ignores.skip_text(text, start):
            return None
        fields = record or {}
        for template, match in hits:
            if reason := _rejection(template, match, start, is_record=record is not None):
                self.unmatched.rejections[template] = origin, reason
                continue
            line = _MatchedLine(template, match, start, origin, file, fields, self._message_key)
            self._note_second_match(line)  # Skipping the first event must not hide the second.
            if self._ignores.skip_event(line, fields, is_given=template in self._given):
                return None
            self._check(line)
            self._near_misses.protect(text, text[start:])
            return self._accept(line, file)
        if self.line_event:
            captures: Record = {"event": self.line_event, self._message_key: text.strip()}
            return EventMatch(start=0, pairs={}, captures=captures)
        self._note_near_miss(text, start, origin, has_match=bool(hits) and record is None)
        return None

    def _note_second_match(self, line: _MatchedLine) -> None:
        if self._second_match or line.unnamed.isspace():
            return
        if any(template.regex.search(line.unnamed) for template in self._given):
            self._second_match = line.origin

    def _check(self, line: _MatchedLine) -> None:
        """Raise `ConfigError` if the line may not be the event, or its ID may be misread."""
        for key in self._id_keys or [line.id_key]:
            _check_identifier(line, key)
        self._contexts.add(line)
        if line.template.event == "deliver":
            _check_success(line)
        unused = self._unused_key
        if unused in line.fields and line.fields[unused] != _unquoted(line.identifier):
            problem = "`--message-key` has no effect, since the patterns capture another ID"
            raise _error(problem, "omit it, or replace `{message}` with `*`", line.origin)

    def _accept(self, line: _MatchedLine, file: LogFile) -> EventMatch:
        """Record a line as an event, and return the keys for its entry."""
        template, captures, discarded = line.template, line.captures, line.discarded
        if template in self._given:
            self.unmatched.discard(template)
            keys = frozenset(line.fields) - USUAL_KEYS
            # Each process may have a logger of its own, so tags are compared within a file.
            first_tag = self._first_tags.setdefault((template, line.origin.path), line.tag)
            other_text = line.other_text if line.tag == first_tag else line.tag or "(no tag)"
            compared = {**discarded, _OTHER_TEXT: other_text}
            self._shapes[template].add(line.level, keys, compared, line.origin)
        if captures:
            if line.pairs and template.event == "deliver":  # A sender's pairs may mark a retry.
                discarded = {**discarded, **dict(leaves(line.pairs))}
            self.discarded[line.origin] = discarded
        if "process" in captures:
            file.infer("a process is seen only if a line of it matches a pattern")
        if line.identifier:
            captures = {**captures, self._message_key: line.identifier}
        values: Record = {key: untyped(_unquoted(value)) for key, value in captures.items()}
        values["event"] = template.event
        return EventMatch(line.begin, line.pairs, values)

    def _note_near_miss(self, text: str, start: int, origin: Origin, *, has_match: bool) -> None:
        """Record a line without an event, if it has a rejected match or the words of a pattern."""
        message = text[start:]
        self._check_near_miss(message, origin)
        similar = [template for template in self._given if template.near.search(text.lower())]
        if similar or has_match:
            # The words may be in what looks like a prefix, as in `processed: 7`.
            is_in_message = all(template.near.search(message.lower()) for template in similar)
            self._near_misses.add(message if is_in_message else text, origin)

    def _check_near_miss(self, message: str, origin: Origin) -> None:
        """Reject an unmatched message with the stem of a delivery, if it may repeat one."""
        for template in self._given:
            if template.event != "deliver" or template.stem not in message.lower():
                continue
            words = shape(message).lower()
            is_repeated = _REPETITION.search(words) and not _DISMISSAL.search(words)
            if template.stem in words and is_repeated:
                problem = f"`{excerpt(template.text)}` misses what may be a repeated delivery"
                raise _ambiguous(problem, template, message, origin)


def _precedence(hit: tuple[Template, re.Match[str]]) -> tuple[int, int]:
    _, match = hit
    return match.start(), -match.end()


def _rejection(template: Template, match: re.Match[str], start: int, *, is_record: bool) -> str:
    """Return why a match in the message at `start` is no event, or nothing if it is one."""
    lead, rest = match.string[start : match.start()].strip(), match.string[match.end() :]
    captures = [*template.captures(match).values()]
    if template.text.endswith("...}"):  # The rest of the line is payload, whatever it says.
        captures = captures[:-1]
    wildcards = map(str.strip, template.wildcards_before_stem(match))
    if any(map(_NEGATION.search, (lead, *wildcards, *captures))):
        return "it has a negation; if it is the event, put those words in the pattern"
    if not template.keys:
        # A record may have the ID in another key.  In text, it can only be among the arguments.
        is_usable = not lead if is_record else bool(ARGUMENTS.search(rest))
        if shape(rest) or not is_usable:
            return "a name is the whole message, before its pairs; mark the ID with `{message}`"
    return "it is source code" if _CALL.search(match.string, 0, match.start()) else ""


def _why_unread(template: Template, line: str) -> str:
    """Return advice on a line that has the words of a template, but no match that was examined."""
    if not (match := template.search(line)):
        return f"adapt the pattern to `{line[-MAX_QUOTED_LENGTH:]}`"
    if _CALL.search(line, 0, match.start()):
        return "it is source code"
    scratch = LogFile("", "text")  # What parsing notes about this line must not affect the log.
    _, fields, _ = _split_arguments(line, number=0, file=scratch)
    key = next((key for key, value in leaves(fields) if template.search(value)), "KEY")
    return f"they are not in the key or column of the event; give --event-key {shell_quote(key)}"


def _check_success(line: _MatchedLine) -> None:
    """Reject a delivery that reports a failure, outside the pattern's words and outside quotes."""
    if failure := _FAILURE.search(_QUOTED.sub("", line.unnamed)):
        word = failure[0]
        problem = f"`{excerpt(line.template.text)}` matches a line that reports a failure"
        advice = f"give --ignore '*{word}*', or if it is a delivery, put `{word}` in a pattern"
        raise _error(problem, advice, line.origin)


def _check_identifier(line: _MatchedLine, key: str) -> None:
    """Reject an ID of several words, and the first word of one, such as `eu` of `eu 7`."""
    template, identifier = line.template, line.captures.get(key, "")
    is_last_word = identifier.isalpha() and line.match[0].endswith(identifier)
    is_cut = is_last_word and _INTEGER.match(line.text, line.match.end())
    has_bare_words = " " in identifier and identifier[0] not in "'\"([{"
    if is_cut or (has_bare_words and not template.delimits(key)):
        problem = f"`{excerpt(template.text)}` takes `{excerpt(identifier)}` for the ID"
        advice = "an ID is one word, or is quoted; put the words around it in the pattern"
        raise _error(problem, advice + _advise_rest(template), line.origin)


def _unquoted(value: str) -> str:
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "'\"" else value


def _split_arguments(rest: str, number: int, file: LogFile) -> tuple[str, Record, list[str]]:
    """Split the text after a match into its words, its pairs or JSON object, and all other text.

    `in 3ms {"n": 1} dropped` gives `in 3ms`, the key `n`, and `dropped`.  Every word must be in one
    of the results or in `_MatchedLine.tag`, or a failure that it reports would pass `--strict`.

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


def _advise_rest(template: Template) -> str:
    """Return a clause of advice on IDs of several words, if the pattern captures the ID."""
    if not template.text.endswith("{message}"):
        return "; `{message...}` takes several words" if "{message}" in template.text else ""
    pattern = shell_quote(f"{template.text[:-1]}...}}")
    return f"; if the ID is the rest of the line, give --{template.event} {pattern}"


def _ambiguous(problem: str, template: Template, message: str, origin: Origin) -> ConfigError:
    advice = (
        f"if `{excerpt(shape(message))}` is the event too, put its words or `*` in this or another "
        f"--{template.event}; if not, give --ignore '*WORDS*'{_advise_rest(template)}"
    )
    return _error(problem, advice, origin)


def _error(problem: str, advice: str, origin: Origin) -> ConfigError:
    return ConfigError(UnknownKey(problem, advice, span=line_span(*origin)))
