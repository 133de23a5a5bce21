"""Evict cache entries that have been unused for weeks, at most once a day.

An entry's time of change is when it was last used, give or take a day.  Files that cannot be
entries are left alone: the folder may be one that has other things as well.
"""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

_DAY_S: Final = 24 * 3600
_MAX_AGE_S: Final = 14 * _DAY_S
"""After so long without use an entry is deleted."""
_STAMP_FILE: Final = ".pruned"
"""The file that was written when unused entries were last looked for."""
_NAME: Final = 64
"""How long the name of an entry is: a digest in hexadecimal."""
_DIGITS: Final = frozenset("0123456789abcdef")


def touch(entry: Path, changed: float) -> None:
    """Say that an entry is in use, if it does not say so since today; it was `changed` then."""
    if time.time() - changed > _DAY_S:
        with suppress(OSError):
            os.utime(entry)


def evict_stale(folder: Path) -> None:
    """Delete what was not used for long, unless that was done today.

    Raises: `OSError` where the folder cannot be read or written to.
    """
    looked, now = folder / _STAMP_FILE, time.time()
    with suppress(FileNotFoundError):
        if 0 <= now - looked.stat().st_mtime < _DAY_S:
            return
    looked.touch()
    with os.scandir(folder) as files:
        unused = [each.path for each in files if _is_stale(each, now)]
    for each in unused:
        with suppress(OSError):  # another run may have deleted it, or have it open
            Path(each).unlink()


def _is_stale(file: os.DirEntry[str], now: float) -> bool:
    """Tell whether a file is an entry that was not used for long, or was never finished."""
    is_entry = len(file.name) == _NAME and _DIGITS.issuperset(file.name)
    is_part = (
        file.name[:1] == "." and _DIGITS.issuperset(file.name[1:17]) and file.name[17:18] == "-"
    )
    if not (is_entry or is_part):
        return False
    try:
        return now - file.stat(follow_symlinks=False).st_mtime > (
            _MAX_AGE_S if is_entry else _DAY_S
        )
    except OSError:
        return False
