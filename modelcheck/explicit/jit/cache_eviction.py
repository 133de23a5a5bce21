"""Evict cache entries that have been unused for weeks, at most once a day.

An entry's mtime is the time of its last use, to within a day. Files that cannot be entries are
never deleted, since the directory may hold other things.
"""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

_DAY_S: Final = 24 * 3600
_MAX_AGE_S: Final = 14 * _DAY_S
"""An entry that is unused for this long is deleted."""
_STAMP_FILE: Final = ".pruned"
"""Its mtime is the time of the last eviction."""
_KEY_LENGTH: Final = 64
"""The length of an entry's name, a hexadecimal digest."""
_HEX_DIGITS: Final = frozenset("0123456789abcdef")


def touch_entry(entry: Path, mtime: float) -> None:
    """Record a use of an entry, unless its `mtime` is less than a day old."""
    if time.time() - mtime > _DAY_S:
        with suppress(OSError):
            os.utime(entry)


def evict_stale(folder: Path) -> None:
    """Delete stale entries, unless that was done within the last day.

    Raises: `OSError` if the directory cannot be read or written.
    """
    stamp, now = folder / _STAMP_FILE, time.time()
    with suppress(FileNotFoundError):
        if 0 <= now - stamp.stat().st_mtime < _DAY_S:
            return
    stamp.touch()
    with os.scandir(folder) as files:
        unused = [each.path for each in files if _is_stale(each, now)]
    for each in unused:
        with suppress(OSError):  # another process deleted it, or has it open
            Path(each).unlink()


def _is_stale(file: os.DirEntry[str], now: float) -> bool:
    """Return whether a file is a long-unused entry or an abandoned temporary file."""
    is_entry = len(file.name) == _KEY_LENGTH and _HEX_DIGITS.issuperset(file.name)
    is_temporary = (
        file.name[:1] == "." and _HEX_DIGITS.issuperset(file.name[1:17]) and file.name[17:18] == "-"
    )
    if not (is_entry or is_temporary):
        return False
    try:
        return now - file.stat(follow_symlinks=False).st_mtime > (
            _MAX_AGE_S if is_entry else _DAY_S
        )
    except OSError:
        return False
