"""Refuse to overwrite input files or hand-written files with generated output."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.commands.common.errors import OverwrittenFile
from modelcheck.source.decoding import read_text
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

_SOURCE_SUFFIXES: Final = frozenset({".py", ".pyi", ".toml"})
"""How the names of files end that only people write, where `mc` reads."""


class Generated(Enum):
    """A kind of file whose path `mc` derives: its signature, and the fix for a name clash.

    Files of released versions must keep matching, so extend a signature when the text changes.
    """

    SPEC_PAGE = (
        r"from which this page is made by `mc doc`|Its page is made by `mc doc` once this is",
        "move that file, or name another place after `-o`",
    )
    GATE_PAGE = (
        r"(?s)\A(# What holds|<!doctype html>.*<h1>What holds</h1>)\s+(<p>)?Each claim was looked",
        "move that file, or set `pages` to another name in `modelcheck.toml`",
    )
    EXPORT = (
        r"Written by `mc export`, which replaces this file\.",
        "move that file, or name another folder after `-o`",
    )

    def __init__(self, signature: str, advice: str) -> None:
        """Name the parts of the value."""
        self.signature, self.advice = signature, advice


def check_safe_to_overwrite(path: Path, named: Sequence[str]) -> None:
    """Make sure that a report at `path` replaces nothing but an older one.

    `named` are the other files and folders of the call, also as `path.py::Class`.
    Raises: `ConfigError` (MC373) when `path` is, by whatever name, one of them, a source beside
    them, or any source.
    """
    for each in map(_path, named):
        if _is_same(path, each):
            raise _refused(path, "which this call names as well")
    if not os.path.isfile(path):  # noqa: PTH113  # `Path.is_file` can raise
        return
    if path.resolve().suffix.lower() in _SOURCE_SUFFIXES:
        raise _refused(path, "which is not a report")
    for each in _sources(map(_path, named)):
        if _is_same(path, each):
            raise _refused(path, f"which is `{each}` by another name")


def check_generated(path: Path, kind: Generated) -> None:
    """Check that `path` is absent, blank, or a file that `mc` generated as `kind`.

    Raises: `ConfigError` (MC373) otherwise.
    """
    if not os.path.exists(path):  # noqa: PTH110  # `Path.exists` can raise
        return
    with suppress(OSError, ValueError):
        if path.is_file() and re.search(rf"{kind.signature}|\A\s*\Z", read_text(path)):
            return
    raise _refused(path, "which `mc` has not written", kind.advice)


def check_unchanged(path: Path, text: str) -> None:
    """Check that `path` still has `text`; an absent file counts as empty.

    Raises: `ConfigError` (MC373) otherwise.
    """
    with suppress(OSError, ValueError):
        if text == (read_text(path) if path.exists() else ""):
            return
    raise _refused(path, "which has changed since it was read", "run the command again")


def _refused(
    path: Path, what: str, advice: str = "name another file for the report"
) -> ConfigError:

    return ConfigError(OverwrittenFile(str(path), what, advice))


def _path(named: str) -> Path:
    return Path(named.rpartition("::")[0] or named)


def _is_same(path: Path, other: Path) -> bool:
    """Tell whether two names are of one file, which need not exist; a folder is none."""
    try:
        return path.samefile(other) and path.is_file()
    except (OSError, ValueError):
        return os.path.realpath(path) == os.path.realpath(other)


def _sources(named: Iterable[Path]) -> Iterator[Path]:
    """Give the sources under the folders that are named, and beside the files."""
    for each in named:
        with suppress(OSError):  # an unusable name is reported where it is read
            found = each.rglob("*") if each.is_dir() else each.parent.glob("*")
            yield from (one for one in found if one.suffix.lower() in _SOURCE_SUFFIXES)
