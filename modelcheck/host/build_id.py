"""Content digests of the installed checker and of other packages, used as cache keys.

Reading every file is slow, so a digest is itself cached under the paths, sizes and times of the
files, as in git's index.

A package counts by the content of its Python files, so installations of one release share their
entries.  Once the checker's files have changed under a process, it stores nothing for a spec.

Compiled code is cached under a digest of the typed IR, the symmetry group, this package, the
versions of LLVM and Python, and the CPU.  The digest for the actions omits the bodies of claims,
and conversely.  The code generator is given only what the digest covers.  Another release generates
the LLVM IR again, and reuses the object code of the same text and passes.
"""

from __future__ import annotations

import hashlib
import os
import sys
import time
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.host.cache import Cache, cache_key, default_cache
from modelcheck.host.installation import PACKAGE_FOLDER

_Stamp: TypeAlias = tuple[str, int, int, int]
"""A file's name, size, mtime and ctime.  Container images give all files the same mtime."""

_CLOCK_TICK_NS: Final = 2 * 10**9
"""The coarsest resolution of a file's times: a second change within it may leave them the same."""


def build_id() -> str:
    """Return a digest of the checker's source and the Python version."""
    return cache_key((sys.version, source_digest()))


def source_digest() -> str:
    """Return a digest of the checker's source, the same in every installation of one checkout."""
    return package_digest(PACKAGE_FOLDER)


@cache
def package_digest(folder: Path) -> str:
    """Return a digest of the names and contents of a package's Python files, once per process."""
    stamps, memo = _first_stamps(folder), default_cache()
    key = hashlib.sha256(ascii((str(folder), stamps)).encode()).hexdigest()
    if (known := memo.load(key)) is not None:
        return known.decode()
    settled_ns, digest = time.time_ns() - _CLOCK_TICK_NS, hashlib.sha256()
    for name, *_ in stamps:
        content = (folder / name).read_bytes()
        digest.update(f"{name!a} {len(content)}\n".encode() + content)
    if _stamps(folder) != stamps:
        return key  # We may have read a mixture, which must not pass for any other build.
    if all(ctime_ns < settled_ns for *_, ctime_ns in stamps):
        memo.store(key, digest.hexdigest().encode())
    return digest.hexdigest()


def store_for_build(target: Cache, key: str, entry: bytes) -> None:
    """Store an entry whose key has the `build_id`, unless the package has changed since.

    A module that was imported after the change is of another build, and the old files may return.
    """
    imported = frozenset(name for name in [*sys.modules] if name.startswith("modelcheck."))
    if target.folder is not None and _are_of_first_build(imported):
        target.store(key, entry)


@cache
def _are_of_first_build(_modules: frozenset[str]) -> bool:
    """Scan the package, which is slow, but is needed again only after another import."""
    return _stamps(PACKAGE_FOLDER) == _first_stamps(PACKAGE_FOLDER)


@cache
def _first_stamps(folder: Path) -> list[_Stamp]:
    return _stamps(folder)


def _stamps(folder: Path) -> list[_Stamp]:
    return sorted(_scan(str(folder), ""))


def _scan(folder: str, prefix: str) -> Iterator[_Stamp]:
    """Yield the stamp of each Python file; `pathlib` is ten times slower."""
    with os.scandir(folder) as entries:
        for entry in entries:
            name = prefix + entry.name
            if name.endswith(".py"):
                stat = entry.stat()
                yield name, stat.st_size, stat.st_mtime_ns, stat.st_ctime_ns
            elif name == "specs":  # Only a wheel has the library.
                continue
            elif "." not in name and entry.name != "__pycache__" and entry.is_dir():
                yield from _scan(entry.path, f"{name}/")
