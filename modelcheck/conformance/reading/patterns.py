"""Compile the patterns of `--broadcast` and `--deliver` to regular expressions.

A pattern is literal text with placeholders.  One without any is a plain *name* of an event.

    {key}       captures a value; `{message}` is the ID of the message
    {key...}    captures several words; at the end of a pattern, the rest of the line
    *           matches any text, which is discarded

`Task *[{message}] succeeded` is split into the literals `Task `, `[` and `] succeeded`, and the two
placeholders between them.  On `INFO Task mail[4e2f] succeeded in 2s`, its groups are `mail` and
`4e2f`, and their keys are "" and `message`.  Each placeholder must give exactly one group, since
`Template.captures` pairs groups and keys by position.

Matching ignores case and the amount of white space.  It is not anchored, since a logger's prefix
may come first.  `templates.EventNamer` decides whether a match really is an event.

Tests: `tests/cli/test_classify_patterns.py`.  These two pin what a pattern accepts:

    `test_templates_and_names_are_found_in_each_layout`
    `test_a_pattern_takes_whole_ids_and_hides_no_failure_or_repetition`

A name must be the whole message, apart from `key=value` pairs or a JSON object after it.  An ID is
one word, or is quoted or bracketed.  A pattern with `":` reads JSON as text.  `{message...}` alone
takes each line that no other pattern takes, with its timestamp, except blank lines and the frames
of a traceback.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final

from modelcheck.conformance.reading import prefixes
from modelcheck.logs.errors import UnknownKey, excerpt
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import shell_quote

WHOLE_LINE: Final = "{message...}"
"""The pattern that takes every line.  It is never compiled: see `EventNamer.line_event`."""
WHOLE_LINE_ADVICE: Final = f"if each line is one message, the pattern is {shell_quote(WHOLE_LINE)}"
EVENTS: Final = ("broadcast", "deliver")

VERBS: Final = {
    "broadcast": ("broadcast", "publish", "enqueu", "produc", "send", "sent"),
    "deliver": ("deliver", "process", "succe", "done", "appl", "handl", "consum", "receiv"),
}
"""The starts of the words that suggest each event, the likeliest first.

They never affect `Template.regex`: only advice, and which literal counts as the pattern's verb.
"""
_PLACEHOLDER: Final = re.compile(r"(\{[\w.]*\}|\*)")
_UNDELIMITED: Final = re.compile(
    r"^\{\w*\.{3}\}."  # `{key...} done`
    r"|\.{3}\}\s*[*{]"  # `got {key...} *`
)
"""A `{key...}` that starts a pattern, or that another placeholder follows.

A leading `{a.b...}` with a dotted key is accepted for compatibility.  See
`test_a_leading_capture_with_a_dotted_key_takes_one_word`.
"""
_ENDS_IN_VALUE: Final = re.compile(r"[=/.@-]\w+\s*$")
"""The last word is part of a pair or a name, as in `retry=never` or `retry-never`."""

# The regex of a placeholder is one of these.  Each has exactly one group.
_FIRST_VALUE: Final = (
    r'(?<![^\s:"])'  # at the start, or after a space, colon or quote:
    r'("[^"\s]*"'  # a quoted word
    r'|[^\s"]+?)'  # or a bare one
)
"""A capture that starts a pattern is one word, or it would take the logger's prefix."""
_FIRST_WILDCARD: Final = "^(.*?)"
_INNER_VALUE: Final = "(.+?)"
_INNER_WILDCARD: Final = "(.*?)"
_LAST_VALUE: Final = (
    r"""("[^"]*"|'[^']*'"""  # quoted text,
    r"|\([^()]*\)|\[[^\[\]]*\]|\{[^{}]*\}"  # bracketed text
    r"|\S+?)"  # or a word,
    r"(?=[.,;:!]?(?:\s|$)"  # up to any final punctuation, as in `got 7.`
    r"|[,;][\w.]+=)"  # or up to a pair, as in `got 7,size=2`
)
_LAST_WILDCARD: Final = "(.*)"
_REST_OF_LINE: Final = r"\s*+((?s:.*)\S)"
"""A final `{key...}` takes all that is left, even line breaks, without white space at its ends."""

_STARTED_A_WORD: Final = (
    r"(?<![\w.].)"  # not `resent` or `app.sent`
    r"(?<![a-z]-.)"  # not `re-sent`
)
"""Goes after the first letter of a word such as `sent`; each final `.` stands for that letter."""
_ENDS_A_WORD: Final = r"(?![\w-]|\.\w)"
"""Keeps `sent` from being found in `sentry`, `sent-box` or `sent.log`."""


@dataclass(frozen=True, eq=False)
class Template:
    """A compiled pattern.  Templates are compared by identity."""

    event: str
    text: str
    """The pattern as the user wrote it."""
    regex: re.Pattern[str]
    keys: tuple[str, ...]
    """The key of each group.  It is empty for `*`; a plain name has no groups."""
    stem: str
    """The literal that says what happened, in lower case: one with a known verb, or the first."""
    near: re.Pattern[str]
    """Finds the stem or the longest literal in lower-case text: see `near_misses.py`.

    The longest literal serves patterns whose verb is not in `VERBS`, as in other languages.
    """
    verb_wildcard: int | None
    """The number of the group of a `*` directly before the verb, as in `* got {message}`."""

    def search(self, text: str) -> re.Match[str] | None:
        # A leading capture would take all of `INFO:root:7` for one word.
        prefix = prefixes.COLON_PREFIX.search(text) if self.text[0] == "{" else None
        return self.regex.search(text, prefix.end() if prefix else 0)

    def captures(self, match: re.Match[str]) -> dict[str, str]:
        """Return the text of each `{key}`, in the order of the pattern."""
        captures = dict(zip(self.keys, match.groups(), strict=True))
        captures.pop("", None)
        return captures

    def wildcards(self, match: re.Match[str]) -> list[str]:
        """Return the text of each `*`."""
        return [text for key, text in zip(self.keys, match.groups(), strict=True) if not key]

    def words_before_verb(self, match: re.Match[str]) -> str:
        """Return the text of the `*` that could negate the verb, or "" if there is none."""
        group = self.verb_wildcard
        if group is None or _ENDS_IN_VALUE.search(match.string, 0, match.end(group)):
            return ""
        return match[group].strip()

    def delimits(self, key: str) -> bool:
        """Return whether the pattern marks both ends of a capture, which may then have spaces."""
        forms = ("{%s...}", "[{%s}]", "({%s})", "<{%s}>", '"{%s}"', "'{%s}'")
        return any(form % key in self.text for form in forms)


def compile_pattern(event: str, text: str) -> Template:
    """Translate a pattern for one of `EVENTS`.  Raises: `ConfigError` if it is unusable."""
    text = text.strip()
    # A final `*` is set apart: it may match nothing, and then the space before it is missing too.
    body = text.rstrip("* ")
    tail = text[len(body) :]
    parts = _PLACEHOLDER.split(body)
    literals = parts[::2]
    keys = [placeholder.strip("{}*").removesuffix("...") for placeholder in parts[1::2]]
    phrases = _phrases(literals)
    _check_pattern(event, text, keys, phrases)

    regex = _body_regex(literals, keys, takes_rest=text.endswith("...}"))
    if re.search(r"\w$", body) and not tail.startswith("*"):  # `done*` may end within a word.
        regex += _ENDS_A_WORD
    if tail:
        regex += _LAST_WILDCARD
        keys.append("")

    verb_regex = "|".join(VERBS[event])
    stem = next((phrase for phrase in phrases if re.search(verb_regex, phrase)), phrases[0])
    longest = max(phrases, key=len)
    return Template(
        event=event,
        text=text,
        regex=re.compile(regex, re.IGNORECASE),
        keys=tuple(keys),
        stem=stem,
        near=re.compile(f"{_phrase_regex(stem)}|{_phrase_regex(longest)}"),
        verb_wildcard=_find_verb_wildcard(text, stem, verb_regex),
    )


def _phrases(literals: list[str]) -> list[str]:
    """Return the words of each literal that has any: `succeeded` for `] Succeeded`."""
    phrases = [
        literal.strip(" []():,").lower() for literal in literals if re.search(r"\w", literal)
    ]
    return phrases or " ".join(literals).split()  # Punctuation alone may mark an event.


def _find_verb_wildcard(text: str, stem: str, verb_regex: str) -> int | None:
    """Return the group of a `*` that only white space separates from the verb.

    Any other `*` is about something else: `* seen, processed {message}` must take the line
    `already seen, processed 7`, or a duplicate would pass.  So the stem must be one word, or one
    clause that starts with a known verb.  See `test_a_wildcard_does_not_swallow_a_negation` and
    `test_a_negation_of_something_else_leaves_the_event`.
    """
    auxiliary = "(?:be |been )?"
    clause = rf"(?:{verb_regex})[\w ]*"
    starts_with_verb = re.fullmatch(rf"{auxiliary}(?:\w+|{clause})\W*", stem)
    up_to_wildcard = re.match(rf".*?\*(?=\s*{re.escape(stem)})", text.lower())
    if starts_with_verb and up_to_wildcard:
        return len(_PLACEHOLDER.findall(up_to_wildcard[0]))
    return None


def _check_pattern(event: str, text: str, keys: list[str], phrases: list[str]) -> None:
    option = f"`--{event} '{excerpt(text)}'`"
    if not phrases:
        problem = f"{option} has no word, so it would match any line"
        raise ConfigError(UnknownKey(problem, f"add the message's words; {WHOLE_LINE_ADVICE}"))
    for key in keys:
        if key and keys.count(key) > 1:
            problem = f"{option} captures `{key}` twice"
            raise ConfigError(UnknownKey(problem, "replace one of the two with `*`"))
    if _UNDELIMITED.search(text):
        problem = f"{option} does not delimit its `...}}`"
        raise ConfigError(UnknownKey(problem, "put text around it, or take the rest of the line"))


def _body_regex(literals: list[str], keys: list[str], *, takes_rest: bool) -> str:
    """Join the `literals`, some of which may be empty, by a group for each of the `keys`.

    There is one more literal than keys, and `takes_rest` says that the pattern ends in `{key...}`.
    Between two literals, `{key}` and `{key...}` give the same group; it is
    `match_checks._check_identifier` that rejects an ID of several words in the former.
    """
    first, *following = map(_literal_regex, literals)
    regex = _at_word_start(first)
    for position, (key, literal) in enumerate(zip(keys, following, strict=True), 1):
        group = _INNER_VALUE if key else _INNER_WILDCARD
        if not regex:  # The pattern starts with this placeholder.
            regex = (_FIRST_VALUE if key else _FIRST_WILDCARD) + literal
        elif position < len(keys):
            # The literal's first occurrence leaves most text for the rest, so do not backtrack.
            regex += f"(?>{group}{literal})"
        elif takes_rest:
            regex += _REST_OF_LINE
        elif literal:
            regex += group + literal
        else:
            regex += _LAST_VALUE
    return regex


def _literal_regex(literal: str) -> str:
    """Match `literal`, with any amount of white space where it has some."""
    return r"\s+".join(map(re.escape, re.split(r"\s+", literal)))


def _at_word_start(regex: str) -> str:
    """Keep a regex that starts with a letter or digit from matching within a word."""
    if not re.match(r"\w", regex):
        return regex
    # `re` scans quickly only if a letter comes first, with explicit cases as in `[sS]`.
    letter, rest = regex[0], regex[1:]
    return f"(?-i:[{letter}{letter.swapcase()}]){_STARTED_A_WORD}{rest}"


def _phrase_regex(phrase: str) -> str:
    """Find a phrase even within a word, unless it is one letter, as in `d {message}`."""
    return rf"\b{phrase}\b" if len(phrase) == 1 and phrase.isalnum() else re.escape(phrase)
