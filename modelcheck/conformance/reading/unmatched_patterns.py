"""Explain why a pattern of `--broadcast` or `--deliver` found no event in a whole log.

Such a pattern is an error, since it is most likely misspelt.  While `templates.EventNamer` reads
the log, it collects clues here.  For `got {message}`, the error uses the best one that there is:

    not got 7     a *rejection*: the pattern matched, but the line is no event for a known reason
    got: 7        a *sighting*: the line has the words of the pattern
    neither       the error lists the commonest messages of the log

The clues only word that error.  They never decide whether a line is an event.

Tests: `tests/cli/test_classify_patterns.py`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import Final

from modelcheck.conformance.reading.keys import leaves
from modelcheck.conformance.reading.match_checks import (
    is_source_code,
    line_error,
)
from modelcheck.conformance.reading.matched_line import split_arguments
from modelcheck.conformance.reading.messages import MAX_QUOTED_LENGTH, advise_patterns
from modelcheck.conformance.reading.patterns import Template
from modelcheck.conformance.reading.prefixes import (
    COLOUR,
)
from modelcheck.logs.entries import (
    LogFile,
)
from modelcheck.logs.errors import UnknownKey, excerpt
from modelcheck.logs.events import Origin
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import shell_quote

_ESCAPES: Final = re.compile(r'(?:\\u[0-9a-fA-F]{4}|\\["\\/nt])+')
"""A run of escape sequences in a JSON string."""
_TAKEN: Final = (
    "--ignore skips it, or another pattern takes it; if a process's own line is both events, "
    "give both options the same pattern with `{sender}`"
)
"""The advice for a pattern that matches a line without a fault, and still has no event."""


class UnmatchedPatterns:
    """The user's patterns that have no event so far."""

    def __init__(self, templates: Sequence[Template]) -> None:
        self._templates = dict.fromkeys(templates)
        self._rejections: dict[Template, tuple[Origin, str]] = {}
        """The best clue: a template's latest match, and why that was no event."""
        self._sightings: dict[Template, tuple[Origin, str]] = {}
        """The next best: the place and text of a line that has the template's words."""

    def discard(self, template: Template) -> None:
        self._templates.pop(template, None)

    def note_rejection(self, template: Template, origin: Origin, reason: str = _TAKEN) -> None:
        self._rejections[template] = origin, reason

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
        if template in self._rejections:
            origin, advice = self._rejections[template]
        elif template in self._sightings:
            origin, line = self._sightings[template]
            advice = _why_unread(template, line)
        else:
            return ConfigError(UnknownKey(f"{option} matches no line", advise_patterns(files)))
        return line_error(
            f"{option} finds no event, although its words are in this line", advice, origin
        )


def _why_unread(template: Template, line: str) -> str:
    """Return advice on a line that has the words of a template, but no match that was examined."""
    if not (match := template.search(line)):
        return f"adapt the pattern to `{line[-MAX_QUOTED_LENGTH:]}`"
    if is_source_code(match):
        return "it is source code"
    scratch = LogFile("", "text")  # What parsing notes about this line must not affect the log.
    _, fields, _ = split_arguments(line, number=0, file=scratch)
    key = next((key for key, value in leaves(fields) if template.search(value)), "KEY")
    return f"they are not in the key or column of the event; give --event-key {shell_quote(key)}"
