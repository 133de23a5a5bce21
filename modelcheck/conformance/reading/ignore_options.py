"""Match the globs of `--ignore`, and spell `--ignore` and `--ignore-key` for a report's advice.

    --ignore 'already got *'         skips the lines with this text, or the events with this name
    --ignore status=500              skips the deliveries and decisions that have this value
    --ignore broadcast:status=500    skips the broadcasts that have this value
    --ignore-key status              skips nothing, but declares that the key's values do not matter

Users paste the advice, so an option that is spelt here must be read back with the same meaning.
In particular, `ignore_text_option` must escape every glob that `is_pair_glob` accepts.

A glob on the text skips broadcasts too.  If `retry=*` fits both the text of a line and a pair in a
pattern's match, it is an error: `retry[=]*` is for the text, and `deliver:retry=*` for the pair.

Tests: `tests/cli/test_classify_patterns.py` and `tests/cli/test_classify_unread_events.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from fnmatch import fnmatchcase
from typing import Final

from modelcheck.logs.entries import Assumption
from modelcheck.source.quoting import shell_quote

OUTPUTS: Final = ("deliver", "decide")
"""The events that `--ignore KEY=VALUE` skips without being named: see `skipping_glob`."""


def matches_any(text: str, globs: Iterable[str]) -> bool:
    return any(fnmatchcase(text, glob) for glob in globs)


def is_pair_glob(glob: str) -> bool:
    """Return whether a glob of `--ignore` is a `KEY=VALUE`.  `*a=1` and `a[=]1` only match text."""
    return "=" in glob.replace("[=]", "") and not glob.startswith("*")


def skipping_glob(globs: Iterable[str], event: str, pairs: Iterable[tuple[str, object]]) -> str:
    """Return the first `--ignore KEY=VALUE` that matches one of an event's `pairs`, or "".

    Skipping a broadcast would hide its loss, so a bare glob applies only to outputs.  For other
    events the user must write `EVENT:KEY=VALUE`.  Keys and values match in any case.
    """
    scopes = (f"{event}:", "") if event.lower() in OUTPUTS else (f"{event}:",)
    texts = [f"{scope}{key}={value}".lower() for key, value in pairs for scope in scopes]
    for glob in globs:
        if glob.startswith(scopes) and any(fnmatchcase(text, glob.lower()) for text in texts):
            return glob
    return ""


def ignore_text_option(glob: str) -> str:
    """Return `--ignore` for a text, spelt so that it is not taken for `--ignore KEY=VALUE`."""
    if is_pair_glob(glob):
        glob = glob.replace("=", "[=]")
    return f"--ignore {shell_quote(glob)}"


def about_keys(assumption: Assumption, keys: Collection[str]) -> Assumption:
    """Return the assumption as one that `--ignore-key` with these keys settles."""
    return assumption._replace(option=ignore_keys_option(keys), keys=tuple(keys))


def ignore_keys_option(keys: Iterable[str]) -> str:
    return f"--ignore-key {list_argument(keys)}"


def list_argument(names: Iterable[str]) -> str:
    """Join names for an option that takes globs.  A `?` stands for a comma within a name."""
    return shell_quote(",".join(name.replace(",", "?") for name in names))
