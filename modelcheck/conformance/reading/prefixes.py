"""Parse the prefix that a logger puts before a message: its time, level and source.

Nothing in a line of text marks where the program's message begins.  This module guesses, by
consuming what usual loggers write.  `plain_text.py`, `messages.py` and `keys.py` use it to find
the message and the process of a line.  For `web-1  | 12:00:01 INFO [mail] got 7`:

    `prefix_end`     the index of `got`
    `prefix_level`   `INFO`
    `source_of`      `web-1`

The *source* is the container or pod that a collector such as `docker compose logs` has put first.
The *label* is all the words of a prefix except its time and level, here `web-1 mail`.  With
`--process-key prefix`, the process is the source, or else the label.

The guess may be wrong: in `processed: 7`, the verb looks like a logger's name.  So callers must
search the whole line for events, and not only the text after `prefix_end`.

These expressions run on every line, however long.  Their bounded and possessive repetitions
(`{0,100}`, `*+`) limit backtracking; keep them when you add a format.

Tests: `tests/cli/test_classify_patterns.py` and `tests/cli/test_classify_sources.py`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

COLOUR: Final = re.compile(r"\x1b\[[0-9;]*[mK]")
"""An ANSI escape sequence that sets a colour or erases the line."""
TIMESTAMP: Final = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[-+]\d\d:?\d\d)?"
"""A date and time in ISO 8601, or with a space for the `T`, as Python's `logging` writes it."""
CLOCK: Final = re.compile(rf"{TIMESTAMP}|\d\d:\d\d[\d:.,]*")
"""A timestamp, or only a time of day."""

_PYTHON_LEVELS: Final = "DEBUG|INFO|WARNING|ERROR|CRITICAL"
_LEVELS: Final = f"{_PYTHON_LEVELS}|TRACE|NOTICE|SUCCESS|WARN|FATAL"
PYTHON_LEVEL: Final = re.compile(rf"\b(?:{_PYTHON_LEVELS})\b")
"""A level of Python's `logging`.  `text_formats.py` also builds its expressions from it."""
_UPPER_LEVEL: Final = re.compile(rf"\b(?:{_LEVELS})\b")
_LEVEL: Final = re.compile(rf"(?i)(?<![\w./-])(?:{_LEVELS})(?![\w./-])")
"""A level in any case, unless it is part of a name such as `error-handler` or `app.info`."""
LEVEL_VALUE: Final = re.compile(f"{_LEVELS}|[1-6]0")
"""A logger's level, by name or number, unlike the payload `severity=low`."""
_LEVEL_KEYS: Final = ("level", "levelname", "severity", "log.level", "@level")

_MONTH_AND_DAY: Final = r"[A-Z][a-z]{2} +\d+ "
SYSLOG: Final = re.compile(
    rf"(?P<time>{_MONTH_AND_DAY}\d\d:[\d:.]+|(?=\S+T){TIMESTAMP}) "
    rf"(?!(?:{_LEVELS}) )"  # In `... INFO app: `, the level is not a host.
    r"(?P<host>[\w.-]+) (?P<tag>[^\s\[:]+)(?:\[(?P<pid>\d+)\])?: ?"
)
"""The header of syslog and `journalctl`, as in `Mar 01 12:00:01 box shop[811]: `."""
_PREFIX_ITEMS: Final = (
    TIMESTAMP,
    rf"(?:{_MONTH_AND_DAY}|[\d/]+ )?\d\d:[\d:.,]+",  # `Mar 1 12:00:01`, `2026/03/01 12:00:01`
    r"\[[^\]]*\]",  # `[worker-1]`
    r"\([^)]*\)",  # `(MainThread)`
    r"[-+|:>]",  # a delimiter
    rf"(?:{_LEVELS.lower()})\t",  # a level in lower case, before a tab
    r"[\w.@-]+=\S*",  # `pid=7`
    r"[\w.<>/-]++(?=[:\[]|\s+[-|]\s)",  # a name before a delimiter: `app:`, `app[7]`, `app - `
)
"""What a prefix consists of, in any order.  The first alternative that matches is taken."""
_PREFIX: Final = re.compile(
    rf"(?:{SYSLOG.pattern})?"
    # Any text up to an early level is the logger's, unless the level may be the value of a key.
    rf"(?:[^=]{{0,100}}?\b(?:{_LEVELS})\b[^\s:]*)?"
    rf"(?:\s*+(?:{'|'.join(_PREFIX_ITEMS)}))*\s*"
)
COLON_PREFIX: Final = re.compile(rf"{PYTHON_LEVEL.pattern}:(?:[\w.]+:)?")
"""The default prefix of `logging`, `INFO:root:`, which no space separates from the message."""

FIELD: Final = re.compile(
    r"\[[^\]]{0,999}+\]"  # anything in square brackets
    r"|[^\s:|\w]{0,40}+\w[^\s:|]*"  # or a word with its punctuation, up to a space, `:` or `|`
    r"(?: \(\w+\))?"  # Python names a thread `Thread-1 (run)`.
)
"""One field of a prefix.  The lines of one logger are expected to have equally many."""
LOCATION: Final = re.compile(
    r"(?<![\w.])[\w.]+:[A-Za-z_<][\w>]*:\d+(?= - )"  # loguru's `module:function:12`
    r"|\b\w+\.(?:py|go):\d+"  # `app.py:12`
    r"|\b[A-Z]+/"  # the level in Celery's `INFO/MainProcess`
)
"""What differs between the prefixes of one process.  In plain text, its label omits this."""
PAIR: Final = re.compile(r"(?<![\w.@-])([\w.@-]+)=([^\s,;|)\]]*)")
"""A key and its value of one word, as in `[node=a]`."""
CRASH: Final = re.compile(r"Traceback \(most recent call last\):|\bpanic(?::|ked at) ")
"""How Python, Go and Rust begin to report a crash."""

_SOURCE: Final = re.compile(
    r"\s*(?:\[(?P<pod>pod/[^/\]]+)/[^\]]+\]"  # `[pod/web-1/app]`, of `kubectl logs --prefix`
    r"|(?P<container>\w[\w.-]*) +\|(?: |$))"  # `web-1  | `, of `docker compose logs`
)
_STREAM: Final = re.compile(r"\bstd(?:out|err) F\b")
"""The name of the stream in Kubernetes' log files.  One process writes to both."""
_WORD: Final = re.compile(r"\w(?:[\w./:-]*\w)?")


class PrefixNames(NamedTuple):
    """What a prefix says about the writer of its line.  Either may be empty."""

    source: str
    """The container, or `pod/` and the pod.

    `keys._REPLICA` recognises a pod by that mark.  The name of its process does not have it.
    """
    label: str


def prefix_end(line: str) -> int:
    """Return where the message of a line seems to begin."""
    return match.end() if (match := _PREFIX.match(line)) else 0


def count_fields(prefix: str) -> int:
    """Return the number of fields in a prefix, apart from its pairs."""
    return len(FIELD.findall(PAIR.sub("", prefix) if "=" in prefix else prefix))


def prefix_level(prefix: str) -> str | None:
    """Return the level in upper case.  In `[trace] ERROR`, the one in capitals is preferred."""
    match = _UPPER_LEVEL.search(prefix) or _LEVEL.search(prefix)
    return match[0].upper() if match else None


def record_level(record: Mapping[str, object]) -> str | None:
    """Return the level of a structured record, in upper case."""
    return next((str(record[key]).upper() for key in _LEVEL_KEYS if key in record), None)


def split_prefix(prefix: str) -> PrefixNames:
    """Return the source and the label of a prefix, from which the caller has removed the time."""
    plain = _LEVEL.sub("", _STREAM.sub("", COLOUR.sub("", prefix)))
    words: list[str] = _WORD.findall(plain)
    return PrefixNames(_leading_source(plain), " ".join(words))


def source_of(line: str, *, has_labels: bool, is_text: bool = False) -> str:
    """Return the container or pod of any line; or else, with `has_labels`, its label; or "".

    Pass `has_labels` only if labels name processes, as with `--process-key prefix`.  Unlike
    `split_prefix`, this takes a raw line and returns a pod without `pod/`.  The result should equal
    the name that `keys.py` gives the process, or that would also be listed as a source without
    events.  `is_text` says that the file is plain text, whose labels have no `LOCATION`.
    """
    line = COLOUR.sub("", line)
    source = _leading_source(line)
    if source and not _LEVEL.fullmatch(source):  # `INFO | ` is no container.
        return source.removeprefix("pod/")
    if not has_labels:
        return ""
    end = prefix_end(line)
    # A logger's prefix has a level, or starts with a bracket or a time.  `ValueError: ` does not.
    if not (re.match(r"[\[\d]", line) or prefix_level(line[:end])):
        return ""
    prefix = CRASH.split(line)[0][:end]  # `panic: ` looks like a logger's name.
    if is_text:
        prefix = LOCATION.sub("", prefix)
    return split_prefix(CLOCK.sub("", prefix)).label


def _leading_source(text: str) -> str:
    match = _SOURCE.match(text)
    return (match["pod"] or match["container"]) if match else ""
