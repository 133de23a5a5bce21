"""Collect the lines that nearly match a pattern, and suggest short globs that dismiss them.

A *near miss* has the words of a pattern but is not read as an event.  It may be an event that the
pattern overlooks, so it becomes an `Assumption`, which stops `--strict` until the user adds a
pattern or an `--ignore`.  `templates.EventNamer` finds these lines; this module words the report.

A log may have thousands, so they are grouped into *kinds*, each named by a glob.  With the pattern
`got {message}`, the lines `already got 7` and `already got 8` are of the kind `already got *`, and
the advice is `--ignore 'already got *'`.

Users paste that advice, so a suggested glob must never match an event: skipping a broadcast or a
second delivery could turn a violation into a pass.  If there are no safe and short globs, none is
suggested, and the report offers `--allow near-misses`.

A line is a near miss if it has the longest phrase or the verb of a pattern.  The report lists up to
eight kinds, and the options for all.

Tests: `tests/cli/test_classify_unread_events.py`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from fnmatch import filter as filter_names
from glob import escape
from os.path import commonprefix
from typing import Final, TypeAlias

from modelcheck.conformance.reading.ignore_options import ignore_text_option
from modelcheck.conformance.reading.messages import MAX_QUOTED_LENGTH
from modelcheck.conformance.reading.patterns import EVENTS
from modelcheck.conformance.reading.shapes import (
    VARIABLE,
)
from modelcheck.logs.entries import (
    Assumption,
)
from modelcheck.logs.events import Origin

_MAX_KINDS: Final = 8
"""How many kinds the report lists."""
_MAX_ADVICE_LENGTH: Final = 600
"""How many characters all suggested options may have together, to remain fit for pasting."""
_Kinds: TypeAlias = dict[str, dict[str, Origin]]
"""For the glob of each kind, its distinct messages with their first lines."""


class NearMisses:
    """The near misses of all patterns in one log."""

    def __init__(self) -> None:
        self._kinds: _Kinds = {}
        self._event_texts: list[str] = [*EVENTS]
        """What no glob may match.  `--ignore` applies to the names of events as well as to text."""

    def add(self, message: str, origin: Origin) -> None:
        """Record a near miss.  Its glob has `*` for numbers, quoted text and all after a `=`."""
        glob = VARIABLE.sub("*", re.sub("=.*", "=*", escape(message)))
        self._kinds.setdefault(glob, {}).setdefault(message, origin)

    def protect(self, line: str, message: str) -> None:
        """Record an event, both with and without its prefix, since `--ignore` tries both.

        The caller must pass every event of every file, or a suggested glob could skip one.
        """
        self._event_texts += (line, message)

    def assumptions(self) -> Iterator[Assumption]:
        """Yield one for each of the first kinds.  Call it after the whole log has been read."""
        kinds = self._merged_kinds()
        # Without safe globs, the near misses must still be reported, each with an empty option.
        options = self._ignore_options(kinds) or [""] * _MAX_KINDS
        # The option of the last listed kind also settles those that are not listed.
        last = _MAX_KINDS - 1
        options[last:] = [" ".join(options[last:])]
        for option, messages in zip(options, kinds.values(), strict=False):
            message, origin = next(iter(messages.items()))
            claim = f"`{message[:MAX_QUOTED_LENGTH]}` only resembles an event"
            fix = "if it is one, add a pattern for it"
            if option:
                fix += f"; if not, give {option}"
            evidence = "a pattern nearly matches"
            yield Assumption(claim, fix, evidence, origin, allowance="near-misses", option=option)

    def _merged_kinds(self) -> _Kinds:
        """Give one glob to kinds with the same first and last word, if they are too many to list.

        A variable without a digit makes such kinds: `never got ann today`, `never got bob today`
        and so on become `never got*today`.
        """
        families: dict[tuple[str, str], list[list[str]]] = {}
        for glob in self._kinds:
            words = glob.split(" ")
            families.setdefault((words[0], words[-1]), []).append(words)
        kinds = dict(self._kinds)
        for family in families.values():
            if len(family) <= _MAX_KINDS:
                continue
            merged = _common_glob(family)
            if not self._hides_event(merged):
                # Remove them all first, since `merged` may be the glob of one of them.
                removed = [kinds.pop(" ".join(words)) for words in family]
                kinds[merged] = dict(kinds.get(merged, {}))
                for messages in removed:
                    kinds[merged].update(messages)
        return kinds

    def _ignore_options(self, kinds: _Kinds) -> list[str]:
        """Return the options for each kind, or nothing unless all are short and hide no event."""
        options: list[str] = []
        room = _MAX_ADVICE_LENGTH
        for kind, messages in kinds.items():
            exact = [*map(escape, messages)]
            masked = sorted({VARIABLE.sub("*", glob) for glob in exact})
            # Try the widest first.  For `got id=7 twice`, `kind` is `got id=*`, which would also
            # hide the event `got id=8`.  Then `masked`, here `got id=* twice`, may still be safe.
            for globs in ([kind], masked, exact):
                option = " ".join(ignore_text_option(glob) for glob in globs)
                if len(option) <= room and not any(self._hides_event(glob) for glob in globs):
                    options.append(option)
                    room -= len(option)
                    break
            else:
                return []
        return options

    def _hides_event(self, glob: str) -> bool:
        return bool(filter_names(self._event_texts, glob))


def _common_glob(sentences: list[list[str]]) -> str:
    """Return the words that all sentences start with, a `*`, and those that all end with."""
    head = commonprefix(sentences)  # noqa: RUF071 (lists of words)
    reversed_rests = [words[len(head) :][::-1] for words in sentences]
    tail = reversed(commonprefix(reversed_rests))  # noqa: RUF071
    return f"{' '.join(head)}*{' '.join(tail)}"
