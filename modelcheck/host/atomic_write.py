"""All-or-nothing writes: file replacement by renaming, and file creation with rollback."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from stat import S_IMODE
from typing import Final

_MAX_NAME_PREFIX: Final = 50
"""Characters of the target's name in the temporary one: file names are limited to 255 bytes."""


def write_atomically(path: Path, data: bytes) -> None:
    """Replace the content of `path` completely or not at all, following symbolic links.

    An existing file keeps its mode and, where permitted, its owner.  It is overwritten in place if
    it cannot be renamed over, as in a read-only folder or when it is mounted into a container.
    Raises: `OSError`.
    """
    target = Path(os.path.realpath(path))
    try:
        old = target.stat()
    except FileNotFoundError:
        old = None
    temporary = target.with_name(f".{target.name[:_MAX_NAME_PREFIX]}.{os.urandom(4).hex()}")
    try:
        temporary.touch(0o666 if old is None else 0o600, exist_ok=False)
    except OSError:
        if old is None:
            raise
        _overwrite(target, data)
        return
    try:
        temporary.write_bytes(data)
        if old is not None:
            _copy_permissions(old, temporary)
        try:
            temporary.replace(target)
        except OSError:
            if old is None:
                raise
            _overwrite(target, data)
    finally:
        temporary.unlink(missing_ok=True)


def create_files(contents: Mapping[Path, bytes]) -> None:
    """Create new files in order, with their folders; on any exception, remove them all again.

    Raises: `OSError` with the path as its `filename`; `FileExistsError` if a file exists.
    """
    with ExitStack() as rollback:
        for path, data in contents.items():
            for folder in reversed(path.parents):
                if not folder.is_dir():
                    _create_folder(folder)
                    rollback.callback(_try_remove, folder.rmdir)
            try:
                with path.open("xb") as file:
                    rollback.callback(_try_remove, path.unlink)
                    file.write(data)
            except OSError as error:
                error.filename = str(path)  # a failed write has none
                raise
        rollback.pop_all()


def _create_folder(folder: Path) -> None:
    try:
        folder.mkdir()
    except FileExistsError as error:
        raise NotADirectoryError(error.errno, "it is not a folder", str(folder)) from error


def _try_remove(remove: Callable[[], None]) -> None:
    with suppress(OSError):  # the error that caused the rollback is the one to report
        remove()


def _copy_permissions(old: os.stat_result, path: Path) -> None:
    if hasattr(os, "chown"):
        for user in (-1, old.st_uid):  # only root may change the owner, so try the group first
            with suppress(OSError):
                os.chown(path, user, old.st_gid)
    with suppress(OSError):  # some file systems have no modes
        path.chmod(S_IMODE(old.st_mode))


def _overwrite(target: Path, data: bytes) -> None:
    """Write in place, and restore the old content if that fails."""
    old = target.read_bytes()
    try:
        target.write_bytes(data)
    except BaseException:
        target.write_bytes(old)
        raise
