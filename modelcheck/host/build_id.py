"""Build id of the installed checker, used to invalidate caches."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final

_PACKAGE: Final = str(Path(__file__).parents[1])


@cache
def build_id() -> str:
    """Name the package as this process has found it, under this Python.

    A change of any file makes another name, but only for processes that begin after it.
    """
    return _compute_build_id()


def package_changed() -> bool:
    """Tell whether a file of the package is another one since `build_id` was asked."""
    return _compute_build_id() != build_id()


def _compute_build_id() -> str:
    """Name this very state of the package.

    Images are built with one time for all files; that of the change of an inode is never set.
    """
    return "\n".join([sys.version, _PACKAGE, *sorted(_file_stamps(_PACKAGE))])


def _file_stamps(folder: str) -> Iterator[str]:
    """Give a line for each file of code; `pathlib` would take ten times as long."""
    with os.scandir(folder) as entries:
        for each in entries:
            if each.name.endswith(".py"):
                stat = each.stat()
                yield f"{each.path} {stat.st_size} {stat.st_mtime_ns} {stat.st_ctime_ns}"
            elif "." not in each.name and each.name != "__pycache__" and each.is_dir():
                yield from _file_stamps(each.path)
