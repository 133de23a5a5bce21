"""Group the messages of a log by their shape, and suggest patterns from the commonest.

The *message* of a line is what follows the logger's prefix.  Its *shape* approximates the format
string of the call that logged it: the variable parts are masked, and the arguments are dropped.

    line         INFO processed 7 in 3ms ok=1
    arguments    ok=1
    shape        processed * in *
    suggestion   --deliver 'processed {message} in *'

`ARGUMENTS` and `shape` also decide which matches of a pattern are accepted as events, in
`match_checks.py`.  `count_shapes` and `advise_patterns` affect only the advice.

Tests: `tests/cli/test_classify_patterns.py`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final

from modelcheck.conformance.reading.patterns import VERBS, WHOLE_LINE_ADVICE
from modelcheck.conformance.reading.prefixes import COLOUR, prefix_end
from modelcheck.conformance.reading.shapes import FEW, VARIABLE
from modelcheck.logs.entries import LogFile, all_entries
from modelcheck.source.quoting import shell_quote

MAX_QUOTED_LENGTH: Final = 120
"""How many characters of a logged message a report shows."""
ARGUMENTS: Final = re.compile(
    r"(?:\s\[[\w.]+\]\s+)?"  # structlog puts the logger's name between a message and its pairs.
    r"(?:(?P<bracket>[(\[])?(?<![\w.@-])(?=[\w.@-]+=)"  # `key=`, perhaps after a bracket
    r'|(?=\{"))'  # or a JSON object
)
"""Ends where the *arguments* of a message begin: the pairs or the JSON object after its words."""


@lru_cache(maxsize=4096)
def shape(message: str) -> str:
    """Return what the lines of one logging call share: `got * in *` for `got 7 in 3ms ok=1`.

    `match_checks.py` compares shapes to decide whether two matches are the same event, so masking
    more here makes it accept more lines.
    """
    return VARIABLE.sub("*", ARGUMENTS.split(message, 1)[0]).strip(" \t.,;:|-")


def event_name(message: str) -> str:
    """Return the name under which a message is counted: a single word as it is, or its shape."""
    return shape(message) if " " in message else message


def count_shapes(lines: Iterable[str]) -> Counter[str]:
    """Count the shapes of the messages in lines of text, apart from indented ones."""
    plain = (COLOUR.sub("", line) for line in lines if line[:1].strip())
    return Counter(shape(line[prefix_end(line) :]) for line in plain)


def advise_patterns(files: Sequence[LogFile], names: Counter[str] | None = None) -> str:
    """Return advice on the two options, with the commonest events of `files` and of `names`.

    `names` counts the unread events whose entries extraction has already removed from `files`.
    """
    counts = sum((file.shapes for file in files), Counter[str]())
    counts.update(event_name(entry.name) for entry in all_entries(files))
    counts.update(event_name(name) for name in Counter(names).elements())
    common = [name for name, _ in counts.most_common(FEW) if 0 < len(name) < MAX_QUOTED_LENGTH]

    def example(event: str) -> str:
        for verb in VERBS[event]:
            for name in common:
                if verb in name.lower():
                    return shell_quote(name.replace("*", "{message}", 1))
        return "NAME"

    broadcast, deliver = example("broadcast"), example("deliver")
    advice = f"name the events, as in --broadcast {broadcast} --deliver {deliver}"
    advice += ", and the ID with `{message}` in the pattern or with --message-key"
    if deliver == "NAME":
        advice += f"; {WHOLE_LINE_ADVICE}"
    if common:
        advice += "; the log has " + ", ".join(f"`{name}` ({counts[name]:,})" for name in common)
    return advice
