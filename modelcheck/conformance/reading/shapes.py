"""Compare the matches of a pattern: their levels, their keys, and the text that it discards.

A pattern such as `got {message} *` keeps only the ID of a line.  If the discarded part says that
the delivery failed, a lost message counts as delivered.  We cannot know what the words mean, but we
can see that two matches differ:

    INFO got 7 status 200
    INFO got 8 status 500

`as_fields` gives the discarded text keys, here `words="status #"` and `status=200`.
`templates.EventNamer` adds each match to the `Shapes` of its pattern, which in the end reports that
`status` varies.  The user then *declares* the key harmless with `--ignore-key status`, or skips the
second line with `--ignore status=500`.  Both options are described in `ignore_options.py`.

Every undeclared difference must become an error or an `Assumption`, which stops `--strict`.  Only
a `_MEASUREMENT` is exempt, so widening that expression can let a failure pass.

Tests: `tests/cli/test_classify_patterns.py` and `tests/cli/test_classify_seeded_faults.py`.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping
from fnmatch import fnmatchcase
from functools import lru_cache
from glob import escape
from typing import Final

from modelcheck.conformance.reading.ignore_options import about_keys, ignore_keys_option
from modelcheck.conformance.reading.prefixes import LEVEL_VALUE, TIMESTAMP
from modelcheck.logs.entries import Assumption
from modelcheck.logs.errors import UnknownKey, entry_span, excerpt
from modelcheck.logs.events import Origin
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import quote_names, shell_quote

FEW: Final = 8
"""How many values a message lists at most.  In `count_outcomes`, more than this are "many"."""
VARIABLE: Final = re.compile(
    r"(?<![\w.-])[\w.-]*\d(?:[\w.-]*\w)?"  # a word with a digit: `7`, `3ms`, `node-1`
    r'|"[^"]*"'
    r"|(?<!\w)'[^']*'"  # The apostrophe of `can't` opens no string.
)
"""What a logging call has probably substituted into its format string.

It must have no capturing group, since `as_fields` unpacks the two groups of `_TOKEN`.
"""
_TOKEN: Final = re.compile(rf"({VARIABLE.pattern})|(\w+)")
TIMING: Final = re.compile(rf"{TIMESTAMP}|\b\d+(?:[.:]\d+){{0,3}}\s?[nuµm]?s\b")
"""A timestamp, or a duration with a unit."""
_MEASUREMENT: Final = re.compile(
    rf"{TIMING.pattern}"
    r"|\b(\d+:\d+:[\d.]+"  # a time of day
    r"|1\d{9}[\d.]*"  # a Unix time
    r"|[\da-f-]{16,})"  # a UUID or a trace ID
)
"""What may differ between lines that mean the same.  Any other number may be a status code."""
_JSON_BOOLEANS: Final = {"True": "true", "False": "false"}
_WORDS_KEY: Final = "words"
"""The key of a discarded text as a whole, with `#` for each `VARIABLE`."""
OTHER_TEXT: Final = "other-text"
"""What options call a tag or other text.  No key from `as_fields` has a hyphen."""


def count_outcomes(values: Counter[str], *, is_thorough: bool) -> dict[str, int]:
    """Count the *outcomes* of a key, the commonest first: its values, with `*` for measurements.

    So `3ms` and `9ms` are one outcome.  Unless `is_thorough`, a key with many values, of which none
    makes up half, has no outcomes: masking every trace ID would slow down each run.  That can
    overlook a failure, so a caller must be thorough under `--strict`.
    """
    is_varied = len(values) > FEW and 2 * max(values.values()) < values.total()
    if is_varied and not is_thorough:
        return {}
    outcomes = Counter[str]()
    for text, count in values.items():
        outcomes[_MEASUREMENT.sub("*", _JSON_BOOLEANS.get(text, text))] += count
    return dict(outcomes.most_common())


@lru_cache(maxsize=4096)
def as_fields(text: str) -> Mapping[str, str]:
    """Give keys to discarded text, so that options can name its parts.

    A `VARIABLE` is named by the last word before it, or else `text`.  If that key is taken, it is
    named by its position: `try 2 3` has `words="try # #"`, `try=2` and `text2=3`.

    The result is cached, so callers must not change it.
    """
    fields = {_WORDS_KEY: VARIABLE.sub("#", text).strip(" .,;:")}
    last_word = "text"
    for value, word in _TOKEN.findall(text):
        if word:
            last_word = word
        else:
            key = f"text{len(fields)}" if last_word in fields else last_word
            fields[key] = value.strip("'\"")
    return fields


class Shapes:
    """The matches of one pattern.  They may differ in the keys that the user `declared`."""

    def __init__(self, event: str, pattern: str, declared: Collection[str]) -> None:
        self._scope = "" if event == "deliver" else f"{event}:"
        """What `--ignore KEY=VALUE` must start with to skip this event."""
        self._subject = f"`{excerpt(pattern)}` matches lines"
        self._declared = declared
        self._levels: set[str] = set()
        """The levels in all files.  It stays empty if the user has declared `level`."""
        self._file_levels: dict[str, str] = {}
        """The level of the first match in each file."""
        self._key_sets: dict[frozenset[str], Origin] = {}
        """Each combination of keys that a match has, with the first such line."""
        self._values: defaultdict[str, Counter[str]] = defaultdict(Counter)
        """How often each key of the discarded text has each value."""
        self.usual_tags: set[str] = set()
        """The first tag of each file whose tags vary.  `discarded` has an empty text for it."""

    def add(
        self, level: str | None, keys: frozenset[str], discarded: Mapping[str, str], origin: Origin
    ) -> None:
        """Record a match.  Raises: `ConfigError` if one in the same file has another level.

        `keys` are those that the line itself logs.  They stay in its entry, so their values are
        left to `unread_keys.py`.  `discarded` has the form that `as_fields` returns.
        """
        if level and level != self._file_levels.get(origin.path) and self._is_undeclared("level"):
            self._levels.add(level)
            # Two programs may log one event at different levels, but one program hardly does.
            first = self._file_levels.setdefault(origin.path, level)
            if level != first and any(map(LEVEL_VALUE.fullmatch, (first, level))):
                problem = f"{self._subject} of both the levels `{first}` and `{level}`"
                advice = self._advice(["level"], [f"level={level}", f"level={first}"])
                raise ConfigError(UnknownKey(problem, advice, span=entry_span(origin)))
        self._key_sets.setdefault(keys, origin)
        for key, value in discarded.items():
            self._values[key][value] += 1

    def assumptions(self) -> Iterator[Assumption]:
        """Yield the differences between the matches that the user has not declared."""
        if len(self._levels) > 1:
            yield self._about_levels()

        counts = Counter(key for keys in self._key_sets for key in keys if self._is_undeclared(key))
        if optional := sorted(key for key in counts if counts[key] < len(self._key_sets)):
            yield self._about_optional_keys(optional)

        outcome_counts = {
            key: len(count_outcomes(self._values[key], is_thorough=True))
            for key in filter(self._is_undeclared, self._values)
        }
        varied = [key for key, count in outcome_counts.items() if count > 1]
        if _WORDS_KEY in varied:
            varied.remove(_WORDS_KEY)
            yield self._about_text([_WORDS_KEY])
        if varied:  # The key with the fewest outcomes is the likeliest to be a status.
            yield self._about_text(sorted(varied, key=outcome_counts.__getitem__))

    def _is_undeclared(self, key: str) -> bool:
        """Return whether no `--ignore-key` names the key, or an object that contains it."""
        return not any(
            fnmatchcase(key, name) or key.startswith(f"{name}.") for name in self._declared
        )

    def _about_levels(self) -> Assumption:
        levels = sorted(self._levels)[:FEW]
        evidence = f"{self._subject} of the levels {quote_names(levels)}"
        fix = self._advice(["level"], [f"level={level}" for level in levels])
        assumption = Assumption("levels do not matter", fix, evidence, is_warning=True)
        return about_keys(assumption, ["level"])

    def _about_optional_keys(self, optional: list[str]) -> Assumption:
        origin = next(origin for keys, origin in self._key_sets.items() if optional[0] in keys)
        claim = f"a line with {quote_names(optional)} is an event like the others"
        evidence = f"{self._subject} both with and without {quote_names(optional)}"
        fix = self._advice(optional, [f"{key}=*" for key in optional])
        return about_keys(Assumption(claim, fix, evidence, origin, is_warning=True), optional)

    def _about_text(self, keys: list[str]) -> Assumption:
        """Describe keys of the discarded text that vary, with the values of the first."""
        key, *others = keys
        common = self._values[key].most_common(FEW)
        listed = ", ".join(f"{self._quote(key, value)} ({count:,})" for value, count in common)
        if others:
            listed += f", and differences in {quote_names(others)}"
        # A key that varies has at least two values, so one of them is not empty.
        rarest = next(value for value, _ in reversed(common) if value)
        advice = self._advice(keys, [f"{key}={escape(rarest)}"])
        claim = f"{self._subject} that mean the same, despite the text {listed}"
        return about_keys(Assumption(claim, f"options call this text `{key}`; {advice}"), keys)

    def _quote(self, key: str, value: str) -> str:
        if value:
            return f"`{value:.100}`"
        tags = sorted(filter(None, self.usual_tags))[:FEW] if key == OTHER_TEXT else []
        return " or ".join(f"`{tag:.100}`" for tag in tags) or "(none)"

    def _advice(self, keys: list[str], pairs: list[str]) -> str:
        """Offer to declare the `keys`, or to skip the lines that have one of the `pairs`."""
        ignore = " or ".join(f"--ignore {shell_quote(self._scope + pair)}" for pair in pairs)
        return f"if all are events, give {ignore_keys_option(keys)}; if not, {ignore}"
