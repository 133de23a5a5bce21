"""Check that the match of a pattern in a line of a log really is the event that the user means.

A pattern may match anywhere in a line, since nothing marks where a logger's prefix ends.  Matching
too much hides a loss, and matching too little hides a duplicate.  `templates.EventNamer` applies
the checks here, which are independent of each other.  With `--deliver 'processed {message}'`, and
after the line `processed 7 in 3ms`:

    processed 8 in 5ms                         a delivery of 8: only a number differs
    not processed 9         `rejection`        no event, but a *near miss*
    processed 9 too late    `Contexts`         an error: the user must say if this is the event too
    processed 9 but failed  `check_success`    an error, even if all matches look like this
    processed eu 9          `IdCheck`          an error: the ID seems to be cut short
    reprocessed 7           `check_near_miss`  an error: this near miss may be a duplicate

A near miss has the words of a pattern but is not read as an event.  It stops `--strict` until the
user dismisses it with `--ignore`, which `Ignores` applies.  The *stem* of a pattern is the literal
that says what happened, here `processed`.  The `shape` of a text has `*` for its numbers.

The lists of English words below must never decide a strict pass.  They may only raise an error, or
demote a match to a near miss.

Tests: `tests/cli/test_classify_patterns.py`.  `tests/cli/test_classify_seeded_faults.py` empties
the lists of words, and checks that still no fault passes.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase
from typing import Final

from modelcheck.conformance.reading.ignore_options import is_pair_glob, matches_any, skipping_glob
from modelcheck.conformance.reading.keys import Record
from modelcheck.conformance.reading.matched_line import MatchedLine, unquoted
from modelcheck.conformance.reading.messages import ARGUMENTS, shape
from modelcheck.conformance.reading.patterns import Template
from modelcheck.conformance.reading.prefixes import (
    count_fields,
    prefix_end,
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


def rejection(template: Template, match: re.Match[str], start: int, *, is_record: bool) -> str:
    """Return why a match in the message at `start` is no event, or nothing if it is one."""
    lead, rest = match.string[start : match.start()].strip(), match.string[match.end() :]
    captures = [*template.captures(match).values()]
    if template.text.endswith("...}"):  # The rest of the line is payload, whatever it says.
        captures = captures[:-1]
    if any(map(_NEGATION.search, (lead, template.words_before_verb(match), *captures))):
        return "it has a negation; if it is the event, put those words in the pattern"
    if not template.keys:
        # A record may have the ID in another key.  In text, it can only be among the arguments.
        is_usable = not lead if is_record else bool(ARGUMENTS.search(rest))
        if shape(rest) or not is_usable:
            return "a name is the whole message, before its pairs; mark the ID with `{message}`"
    return "it is source code" if is_source_code(match) else ""


def check_success(line: MatchedLine) -> None:
    """Reject a delivery that reports a failure, outside the pattern's words and outside quotes."""
    if failure := _FAILURE.search(_QUOTED.sub("", line.uncaptured_text)):
        word = failure[0]
        problem = f"`{excerpt(line.template.text)}` matches a line that reports a failure"
        advice = f"give --ignore '*{word}*', or if it is a delivery, put `{word}` in a pattern"
        raise line_error(problem, advice, line.origin)


def is_source_code(match: re.Match[str]) -> bool:
    """Return whether a match is in a quoted call, such as `log.info("got 7")` in a traceback."""
    return _CALL.search(match.string, 0, match.start()) is not None


def check_near_miss(templates: Sequence[Template], message: str, origin: Origin) -> None:
    """Reject an unmatched message with the stem of a delivery, if it may repeat one."""
    for template in templates:
        if template.event != "deliver" or template.stem not in message.lower():
            continue
        words = shape(message).lower()
        is_repeated = _REPETITION.search(words) and not _DISMISSAL.search(words)
        if template.stem in words and is_repeated:
            problem = f"`{excerpt(template.text)}` misses what may be a repeated delivery"
            raise _ambiguous(problem, template, message, origin)


class Ignores:
    """Applies the globs of `--ignore`, and remembers how each was used.

    A glob such as `ok=0*` can match the text of a line, or a pair of an event.  If it does both in
    one log, it may skip more than the user meant, so `check_unambiguous` rejects it.
    """

    def __init__(self, globs: Collection[str]) -> None:
        self._globs = globs
        self._pair_globs = [*filter(is_pair_glob, globs)]
        self._text_skips: set[str] = set()
        self._pair_skips: set[str] = set()

    def skip_text(self, text: str, start: int) -> bool:
        """Return whether a glob matches a line, or its message at `start`, and note that use."""
        for glob in self._globs:
            if fnmatchcase(text, glob) or fnmatchcase(text[start:], glob):
                self._text_skips.add(glob)
                return True
        return False

    def skip_event(self, line: MatchedLine, record: Record, *, is_given: bool) -> bool:
        """Return whether a glob names one of the event's pairs, and note that use.

        `is_given` says that the pattern is the user's, and not the default name of the event.
        Raises: `ConfigError` if such a pattern takes a failed delivery that no glob skips.
        """
        if self._pair_globs:
            logged = line.ignorable_pairs()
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
                raise line_error(problem, advice, origin)
        return False

    def check_unambiguous(self) -> None:
        if ambiguous := self._text_skips & self._pair_skips:
            glob = min(ambiguous)
            problem = f"`--ignore '{glob}'` fits both the text of lines and a pair of events"
            text, pair = map(shell_quote, (glob.replace("=", "[=]"), f"deliver:{glob}"))
            raise ConfigError(UnknownKey(problem, f"write {text} for lines, or {pair} for events"))


class Contexts:
    """Checks that all matches of a pattern have the same *context*: the words around them."""

    def __init__(self) -> None:
        self._first: dict[tuple[str, str | None], tuple[object, str]] = {}
        """The context and line of a pattern's first match, by path; `None` is the whole log."""

    def add(self, line: MatchedLine) -> None:
        """Record a match.  Raises: `ConfigError` if the pattern's first had another context."""
        template, text = line.template, line.text
        prefix, lead = text[: line.message_start], text[line.message_start : line.match.start()]
        before = count_fields(prefix), shape(lead)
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


class IdCheck:
    """Checks that the patterns capture whole IDs, in the way that `--message-key` says.

    With `--message-key id`, a pattern may capture `{id}` or `{message}`, or leave the ID to a pair
    `id=7`.  With `--message-key a,b`, the ID has several parts, which `identifiers.py` joins later.
    """

    def __init__(self, message_key: str, templates: Sequence[Template]) -> None:
        self._parts: list[str] = []
        if "," in message_key:
            self._parts, message_key = message_key.split(","), "message"
        self.key = message_key
        """The key under which a record gets its captured ID."""
        self._overridden_key: str | None = None
        """The key of `--message-key`, if every pattern captures `{message}` in its place."""
        if all("message" in each.keys and message_key not in each.keys for each in templates):
            self._overridden_key = message_key.removeprefix("record.extra.")  # See `keys.flatten`.

    def check_captures(self, line: MatchedLine) -> None:
        for key in self._parts or [line.id_key]:
            _check_identifier(line, key)

    def check_not_overridden(self, line: MatchedLine) -> None:
        """Reject `got 7 id=8`, if the pattern takes 7 although `--message-key` names `id`."""
        key = self._overridden_key
        if key in line.fields and line.fields[key] != unquoted(line.identifier):
            problem = "`--message-key` has no effect, since the patterns capture another ID"
            raise line_error(problem, "omit it, or replace `{message}` with `*`", line.origin)


def _check_identifier(line: MatchedLine, key: str) -> None:
    """Reject an ID of several words, and the first word of one, such as `eu` of `eu 7`."""
    template, identifier = line.template, line.captures.get(key, "")
    is_last_word = identifier.isalpha() and line.match[0].endswith(identifier)
    is_cut = is_last_word and _INTEGER.match(line.text, line.match.end())
    has_bare_words = " " in identifier and identifier[0] not in "'\"([{"
    if is_cut or (has_bare_words and not template.delimits(key)):
        problem = f"`{excerpt(template.text)}` takes `{excerpt(identifier)}` for the ID"
        advice = "an ID is one word, or is quoted; put the words around it in the pattern"
        raise line_error(problem, advice + _advise_rest(template), line.origin)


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
    return line_error(problem, advice, origin)


def line_error(problem: str, advice: str, origin: Origin) -> ConfigError:
    return ConfigError(UnknownKey(problem, advice, span=line_span(*origin)))
