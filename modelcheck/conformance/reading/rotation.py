"""Group the parts of rotated logs by their file names, oldest first.

Without the current file `app.log`, numbers and times of day may distinguish processes, so such
files stay concurrent.  So do `app.log` and `app.8001.log`, whose number may be a port.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path
from typing import Final, NamedTuple

from modelcheck.logs.errors import UnreadableLog
from modelcheck.source.diagnostic import ConfigError

DATE: Final = r"(?:19|20)\d\d-?[01]\d-?[0-3]\d(?:[-_.T]?\d)*"
_EXTENSION: Final = r"\.[A-Za-z]+"
_PART: Final = re.compile(
    rf"(?P<stem>.+?)(?:[-_.](?P<date>{DATE})|\.(?P<number>\d{{1,19}}))(?P<extension>{_EXTENSION})?"
)
"""As in `app.log.1`, `app.log-20240501`, `app.1.log` and `app-2024-05-01T12-00-00.000.log`."""
_MAX_PARTS: Final = 999
FIX: Final = "concatenate the parts, oldest first, or rename files that are not parts of one log"


class Series(NamedTuple):
    """The files of one process, oldest first.  `name` is the path without a number or a date."""

    name: str
    paths: tuple[str, ...]
    doubt: str | None = None


class _Part(NamedTuple):
    path: str
    date: str = ""
    number: int | None = None
    is_infix: bool = False
    """Whether the number or date precedes the extension, as in `app.1.log`."""

    @property
    def is_current(self) -> bool:
        return not self.date and self.number is None

    @property
    def has_id(self) -> bool:
        """Whether its number may be that of a process, a port or a PID."""
        return (self.number or 0) > (1 if self.is_infix else _MAX_PARTS)

    @property
    def is_daily(self) -> bool:
        """Whether it has a date without a time of day, and perhaps a counter."""
        return len(re.sub(r"\.\d{1,3}$|\D", "", self.date)) == len("20240501")

    def oldest_first(self) -> tuple[int, list[int]]:
        """Return its sort key: a higher number is older, and so is an earlier date."""
        return -(self.number or 0), [*map(int, re.findall(r"\d+", self.date))]


def group_rotated(paths: Sequence[str]) -> list[Series]:
    """Return the series that the files form.  Raises: `ConfigError` if one has no clear order."""
    groups: dict[Path, list[_Part]] = {}
    for path in paths:
        name, part = Path(path).name.removesuffix(".gz"), _Part(path)
        match = _PART.fullmatch(name)
        # `10.0.0.1` and `node.2` name processes.
        if match and re.search(
            f"{_EXTENSION}$", base := match["stem"] + (match["extension"] or "")
        ):
            number = int(match["number"]) if match["number"] else None
            name, part = base, _Part(path, match["date"] or "", number, bool(match["extension"]))
        groups.setdefault(Path(path).absolute().with_name(name or "."), []).append(part)
    return [series for base, parts in groups.items() for series in _order(base.name, parts)]


def _order(name: str, parts: list[_Part]) -> list[Series]:
    """Return the files with one base `name` as one rotated log, or else as a series each."""
    current = [part for part in parts if part.is_current]
    older = [part for part in parts if not part.is_current]
    if len(parts) == 1 or not older:
        return _separately(parts)
    # Ports and process IDs tell processes apart, as may any number without a current file.
    if all(part.has_id for part in older) or not (current or _are_archived(older)):
        if all(part.is_infix and not part.date for part in parts):  # `node.1.log`, `node.2.log`
            return _separately(parts)
        doubt = f"the files named like {parts[0].path} are concurrent; if rotated, concatenate them"
        return _separately(parts, doubt)
    older.sort(key=_Part.oldest_first)
    _check_succession(older, current)
    paths = tuple(part.path for part in older + current)
    return [Series(str(Path(paths[-1]).with_name(name)), paths)]


def _separately(parts: list[_Part], doubt: str | None = None) -> list[Series]:
    return [Series(part.path, (part.path,), doubt) for part in parts]


def _are_archived(parts: list[_Part]) -> bool:
    """Return whether the names alone show a rotation: daily files, or those of `logrotate`."""
    is_partly_compressed = len({part.path.endswith(".gz") for part in parts}) > 1
    has_only_suffixes = not any(part.is_infix for part in parts)
    is_logrotate = has_only_suffixes and (is_partly_compressed or all(part.date for part in parts))
    return is_logrotate or all(part.is_daily for part in parts)


def _check_succession(older: list[_Part], current: list[_Part]) -> None:
    """Raise `ConfigError` if two of the sorted parts have no order, or one is missing."""
    # The current file follows part 1, or part 0 if there is one.
    current_number = -1 if older[-1].number == 0 else 0
    for earlier, later in pairwise(older + current):
        is_tie = (earlier.date, earlier.number) == (later.date, later.number)
        if is_tie or (earlier.number is not None and later.date):
            reason = f"its place relative to `{later.path}` in a rotated log is unknown"
            raise ConfigError(UnreadableLog(earlier.path, reason, FIX))
        next_number = current_number if later.number is None else later.number
        if earlier.number is not None and earlier.number > next_number + 1:
            reason = f"the next part of this rotated log, number {earlier.number - 1}, is missing"
            raise ConfigError(UnreadableLog(earlier.path, reason, FIX))
