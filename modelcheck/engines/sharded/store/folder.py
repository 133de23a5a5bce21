"""A store folder: append-only segment files under an index that is replaced atomically.

A store consists of JSON and compressed blocks of states. Nothing in it is executed, and the spec is
always loaded from its own file. The checksums detect damage, not forgery: a verdict is as
trustworthy as the folder that it was resumed from.

| entry | contents |
|---|---|
| `store.json` | the index: the identity of the search and its last checkpoint |
| `segments/*.seg` | the states, as sorted runs |
| `lock` | an empty file, locked with `flock` while a search uses the store |
| `store.json.new` | the next index, while it is being written |

A subfolder may be a store of its own, for a variant or a further search of the same check. `mc`
deletes only `store.json.new` and the files of `segments/` that are named like a segment: 16
lower-case hexadecimal digits, `-`, a number and `.seg`. A store that is not in use can be copied,
moved or deleted like any folder.

A checkpoint takes effect when `store.json.new` is renamed to `store.json`. Its segments are durable
before that, and those of the previous checkpoint are deleted only after it. So a crash at any
moment leaves one complete checkpoint, and the next run deletes the segments written since.

On resuming, `mc` verifies the index and every block before it writes anything. It refuses a store
of another search (MC700), a folder with other files (MC701), a store that is in use (MC702), a
damaged one (MC704) and one of a later version (MC705).
"""

from __future__ import annotations

import errno
import hashlib
import json
import os
import sys
import time
from collections.abc import Generator, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self

from modelcheck import __version__
from modelcheck.engines.sharded.store import errors
from modelcheck.engines.sharded.store.checkpoint import (
    Checkpoint,
    StoreIdentity,
    checkpoint_from_json,
    checkpoint_to_json,
)
from modelcheck.engines.sharded.visited.run import DamagedRunError
from modelcheck.engines.sharded.visited.storage import SEGMENT_NAME
from modelcheck.host.interrupts import current_latch, sigterm_as_interrupt
from modelcheck.semantics.interpreter.environment import Presumptions, StoredPresumptions
from modelcheck.source.diagnostic import Diagnostic

LOCK_TIMEOUT_S: Final = 2.0
"""A killed search holds its lock until the system has freed its memory."""

_LOCK_NAME: Final = "lock"
_SEGMENTS_NAME: Final = "segments"
_LOST_AND_FOUND: Final = "lost+found"
"""The root of an empty file system has this folder."""
_FILE_MANAGER_NAMES: Final = frozenset({".ds_store", "thumbs.db", "desktop.ini"})

_FULL_ERRNOS: Final = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG})
_READ_ONLY_ERRNOS: Final = frozenset({errno.EROFS, errno.EACCES, errno.EPERM})
_LOCKING_ERRNOS: Final = frozenset({errno.ENOLCK, errno.ENOSYS})
_UNNAMED_ERRNOS: Final = _FULL_ERRNOS | _LOCKING_ERRNOS | {errno.EIO, errno.ESTALE, errno.EROFS}
"""The errors of `write`, `fsync` and `flock`, which name no file."""
_RESOURCE_ERRNOS: Final = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EAGAIN})
"""These are no fault of the store."""
_INDEX_NAME: Final = "store.json"
_TEMPORARY_NAME: Final = "store.json.new"
FORMAT_VERSION: Final = 1
"""Covers the index, the segment files, the hash function and the encoding of values."""
_PREFIX: Final = b'{"format": "modelcheck-store", '
_RETRY_INTERVAL_S: Final = 0.02


class StoreFolder:
    """An open, locked store.

    In its `with` block, SIGTERM acts like Ctrl-C, and errors of the store's files become
    `StoreError`.  Every method may raise `StoreError`, and then leaves the last checkpoint intact.
    """

    def __init__(self, path: Path, identity: StoreIdentity) -> None:
        """Use `open` instead."""
        self.path = path
        self._root = path.absolute()  # the spec may change the working directory
        self.segments = self._root / _SEGMENTS_NAME
        """The folder for the segment files."""
        self.why_emptied: str | None = None
        """Set if it held this search, but with results that cannot be used."""
        self._identity = identity
        self._header = {
            "release": __version__,
            "identity": identity.to_json(),
            "numbering": identity.numbering(),
        }
        self._kept: frozenset[str] | None = None
        """The segments that the index on disk may list, or `None` while that is not known."""
        self._resources = ExitStack()

    @classmethod
    def open(cls, path: Path, identity: StoreIdentity) -> Self:
        """Lock the store at `path`, or create it.  A folder that is refused is left untouched.

        Raises: `StoredPresumptions` if the spec must be lowered again to resume the store.
        """
        folder = cls(path, identity)
        with folder.reporting_errors(), ExitStack() as resources:
            folder._read_index()  # refuse before the lock file is created
            folder._require_writable()
            folder._root.mkdir(parents=True, exist_ok=True)
            resources.enter_context(exclusive_lock(folder._root / _LOCK_NAME, LOCK_TIMEOUT_S))
            if folder._read_index() is None:
                _stage_index(folder._root, {**folder._header, "checkpoint": None})
                _publish_index(folder._root)
                with suppress(PermissionError):
                    _sync_folder(folder._root.parent)
            folder.segments.mkdir(exist_ok=True)
            folder._resources = resources.pop_all()
        return folder

    def __enter__(self) -> Self:
        self._resources.enter_context(sigterm_as_interrupt())
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()
        if error is not None and (diagnostic := self._diagnose(error)) is not None:
            raise errors.StoreError(diagnostic) from error

    def load(self, max_depth: int | None = None) -> Checkpoint | None:
        """Return the last checkpoint, if there is one, and delete the segments written after it.

        A store that is deeper than `max_depth` is refused.
        Requires: no segment is in use.
        """
        with self.reporting_errors():
            if (index := self._read_index()) is None:
                raise errors.DamagedData(_INDEX_NAME, "it is missing")
            checkpoint = None
            with _reading_index():
                if (stored := index["checkpoint"]) is not None:
                    checkpoint = checkpoint_from_json(stored, self._identity.module.fields)
                    for name, size in stored["files"].items():
                        self._check_segment(name, size)
            if checkpoint is not None and max_depth is not None and checkpoint.depth > max_depth:
                difference = f"it has already searched beyond depth {max_depth}"
                advice = "raise or omit `--max-depth` to resume it"
                raise errors.StoreError(
                    errors.StoreOfOtherSearch(str(self.path), difference, advice)
                )
            self._kept = frozenset(() if checkpoint is None else checkpoint.files)
            self._collect_garbage()
            return checkpoint

    def commit(self, checkpoint: Checkpoint) -> None:
        """Make `checkpoint` the last one, durably, and delete the segments that it does not list.

        Requires: its segments are flushed to disk, and no other segment is in use.
        """
        with self.reporting_errors(), current_latch().critical_section():
            names = sorted({Path(file).name for file in checkpoint.files})
            sizes = {name: (self.segments / name).stat().st_size for name in names}
            content = {**self._header, "checkpoint": checkpoint_to_json(checkpoint, sizes)}
            _sync_folder(self.segments)
            _stage_index(self._root, content)
            if self._kept is not None:
                self._kept |= frozenset(names)  # after a failure, either index may be on disk
            _publish_index(self._root)
            self._kept = frozenset(names)
            self._collect_garbage()

    def close(self) -> None:
        """Delete the segments written after the last checkpoint, and release the lock."""
        with self._resources:
            self._collect_garbage()
            self._kept = None

    @contextmanager
    def reporting_errors(self) -> Generator[None]:
        """Turn damaged data, and an `OSError` that concerns the store, into `StoreError`."""
        try:
            yield
        except Exception as error:
            if (diagnostic := self._diagnose(error)) is None:
                raise
            raise errors.StoreError(diagnostic) from error

    def _read_index(self) -> dict[str, Any] | None:
        """Return the index of a store of this search, or `None` if it is unused or outdated."""
        path = str(self.path)
        if self._root.exists() and not self._root.is_dir():
            raise errors.StoreError(errors.NotAStore(path, "it is not a folder"))
        entries = self._root.iterdir() if self._root.exists() else ()
        names = {entry.name for entry in entries}
        is_marked = {_LOCK_NAME, _SEGMENTS_NAME} <= names
        if _INDEX_NAME in names:
            data = (self._root / _INDEX_NAME).read_bytes()
            if _has_signature(data) or is_marked:
                return self._require_same_search(decode_index(data))
        elif is_marked:
            raise errors.DamagedData(_INDEX_NAME, "it is missing")
        require_only_stores(self._root, path)
        return None

    def _require_same_search(self, index: dict[str, Any]) -> dict[str, Any] | None:
        with _reading_index():
            stored = index["identity"]
            identity, form = self._identity, self._identity.other_form(stored)
            if form is not None:
                identity = replace(identity, module=form[0])
            if (difference := identity.difference(stored)) is not None:
                raise errors.StoreError(errors.StoreOfOtherSearch(str(self.path), *difference))
            if form is not None and form[1] == identity.presumptions:
                form = None  # It is an equivalent IR, with the same states.
            if form is not None or identity.was_miscompiled(stored):
                self.why_emptied = self._why_unusable(form and form[1])
                return None
            if index["numbering"] != self._header["numbering"]:
                why = f"release {index['release']} numbered its claims differently"
                raise errors.StoreError(errors.UnsupportedStoreFormat(str(self.path), why))
        return index

    def _why_unusable(self, stored: Presumptions | None) -> str:
        """Return why a store of another IR is not resumed.  Raises: `StoredPresumptions` if it is.

        Every run starts from the same presumptions.  So whichever of the store and this run has
        the higher rank knows of a failure that the other does not, and restarts cannot cycle.
        """
        if stored is None:
            return "the release that wrote the store may have missed steps or errors"
        if stored.rank > self._identity.presumptions.rank:
            raise StoredPresumptions(stored)
        return "the store is from a search that met a step which was not compiled"

    def _require_writable(self) -> None:
        """Fail now rather than at the first checkpoint."""
        for folder in (self._root, self.segments):
            if folder.exists() and not os.access(folder, os.W_OK | os.X_OK):
                raise PermissionError(errno.EACCES, "It is read-only", str(folder))

    def _check_segment(self, name: str, size: int) -> None:
        """Check the length of a segment, which may have grown since the checkpoint."""
        if not SEGMENT_NAME.fullmatch(name):
            raise ValueError(name)
        if (actual := (self.segments / name).stat().st_size) < size:
            raise errors.DamagedData(name, f"it is truncated to {actual:,} of {size:,} bytes")

    def _collect_garbage(self) -> None:
        """Delete the unlisted segments.  One that cannot be deleted only wastes space."""
        if self._kept is None:
            return
        with suppress(OSError):
            for path in list(self.segments.iterdir()):
                if path.name not in self._kept and SEGMENT_NAME.fullmatch(path.name):
                    with suppress(OSError):
                        path.unlink()

    def _diagnose(self, error: BaseException) -> Diagnostic | None:
        path = str(self.path)
        match error:
            case LockHeld():
                return errors.StoreInUse(path)
            case UnknownVersion():
                why = f"its format has version {error}, and this release reads {FORMAT_VERSION}"
                return errors.UnsupportedStoreFormat(path, why)
            case errors.DamagedData(file_name=name, why=why):
                return errors.StoreDamaged(path, _name_in_store(name), why)
            case DamagedRunError(path=file, reason=why):
                return errors.StoreDamaged(path, _name_in_store(str(file or _INDEX_NAME)), why)
            case OSError(errno=int(number)) if number not in _RESOURCE_ERRNOS:
                return self._diagnose_system_error(error)
            case _:
                return None

    def _diagnose_system_error(self, error: OSError) -> Diagnostic | None:
        path, why = str(self.path), error.strerror or str(error)
        why = why[:1].lower() + why[1:]
        if isinstance(error.filename, str | Path):
            file = Path(error.filename)
            if not (file.is_relative_to(self._root) or self._root.is_relative_to(file)):
                return None
            if error.errno == errno.ENOENT and SEGMENT_NAME.fullmatch(file.name):
                return errors.StoreDamaged(path, _name_in_store(file.name), "it is missing")
        elif error.errno not in _UNNAMED_ERRNOS:  # probably of a pipe or a socket
            return None
        resume = "then run the same command to resume from the last checkpoint"
        if error.errno in _FULL_ERRNOS:
            advice = f"free some space or move the folder to a larger disk, {resume}"
            return errors.StoreInaccessible(path, "written", why, advice)
        if error.errno in _READ_ONLY_ERRNOS:
            advice = "make the folder readable and writable, or pass another to `--store`"
            return errors.StoreInaccessible(path, "used", why, advice)
        if error.errno in _LOCKING_ERRNOS:
            advice = "pass a folder on a file system that supports `flock` to `--store`"
            return errors.StoreInaccessible(path, "locked", why, advice)
        if not self._root.is_dir():
            advice = "pass a path at which a folder can be created to `--store`"
            return errors.StoreInaccessible(path, "created", why, advice)
        return errors.StoreInaccessible(
            path, "used", why, f"check the disk or the file server, {resume}"
        )


def require_only_stores(folder: Path, shown: str) -> None:
    """Raise `StoreError` (MC701) unless `folder` is a store, or has no files outside stores."""
    if folder.is_dir() and (other := next(_foreign_entries(folder, is_top=True), None)):
        raise errors.StoreError(
            errors.NotAStore(shown, f"it contains `{other.relative_to(folder)}`")
        )


def _foreign_entries(folder: Path, *, is_top: bool) -> Iterator[Path]:
    """Yield the entries under `folder` that belong to no store, and those that cannot be read."""
    try:
        entries = sorted(folder.iterdir())
        if _is_store(folder):
            return
    except FileNotFoundError:  # The gate has just deleted it.
        return
    except OSError:
        if not is_top:  # which is reported when the store is opened
            yield folder
        return
    for entry in entries:
        if entry.name == _LOST_AND_FOUND or (entry.is_symlink() and _is_store(entry)):
            continue
        if entry.is_dir() and not entry.is_symlink():
            yield from _foreign_entries(entry, is_top=False)
        elif not (_is_leftover(entry) or _is_file_manager_metadata(entry)):
            yield entry


def _is_file_manager_metadata(file: Path) -> bool:
    """Return whether macOS or Windows creates `file` when a folder is viewed or copied."""
    return file.name.lower() in _FILE_MANAGER_NAMES or file.name.startswith("._")


def _is_store(folder: Path) -> bool:
    """Return whether `folder` is a store, though perhaps a damaged one."""
    index = folder / _INDEX_NAME
    is_marked = (folder / _LOCK_NAME).is_file() and (folder / _SEGMENTS_NAME).is_dir()
    return is_marked or (index.is_file() and _has_signature(index.read_bytes()))


def _is_leftover(file: Path) -> bool:
    """Return whether `file` is the lock or the first index of a store that is not yet complete."""
    if file.name not in {_LOCK_NAME, _TEMPORARY_NAME}:
        return False
    try:
        data = file.read_bytes().rstrip(b"\0")  # A power cut may leave zeros.
    except OSError as error:
        return isinstance(error, FileNotFoundError)  # Another search has just renamed it.
    return not data or (file.name == _TEMPORARY_NAME and _has_signature(data))


@contextmanager
def _reading_index() -> Generator[None]:
    try:
        yield
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        raise errors.DamagedData(_INDEX_NAME, "its content is not that of a store") from error


def _name_in_store(file: str) -> str:
    name = Path(file).name
    return f"{_SEGMENTS_NAME}/{name}" if SEGMENT_NAME.fullmatch(name) else name


# --- The index of a store, `store.json`: versioned and checksummed JSON, replaced atomically.


class UnknownVersion(Exception):
    """The index has another format version, which is the argument."""


def encode_index(content: Mapping[str, Any]) -> bytes:
    """Return the bytes of `store.json`.

    The index has three lines:

    ```text
    {"format": "modelcheck-store", "version": 1, "sha256": "...", "content":
    {"release":"0.7.0","identity":{...},"numbering":{...},"checkpoint":{...}}
    }
    ```

    `sha256` is the digest of the second line, without its line break, so it does not depend on a
    JSON library. `release` is the version of `modelcheck` that wrote the index. `checkpoint` is
    `null` before the first checkpoint.

    A state or a bit mask is a hexadecimal string. Bit *i* of a state is bit *i* mod 64 of word
    *i* div 64.
    """
    body = json.dumps(content, separators=(",", ":"), allow_nan=False).encode()
    checksum = hashlib.sha256(body).hexdigest()
    header = f'"version": {FORMAT_VERSION}, "sha256": "{checksum}", "content":'
    return b"%b%b\n%b\n}\n" % (_PREFIX, header.encode(), body)


def _has_signature(data: bytes) -> bool:
    """Return whether `data` starts like an index of any version."""
    return data.startswith(_PREFIX)


def decode_index(data: bytes) -> dict[str, Any]:
    """Return the content of an index.  Raises: `DamagedData`; `UnknownVersion`."""
    try:
        index = json.loads(data)
        version = int(index["version"])
        if version != FORMAT_VERSION:
            raise UnknownVersion(version)
        checksum, body, content = index["sha256"], data.splitlines()[1], index["content"]
    except (ValueError, LookupError, TypeError, OverflowError, RecursionError):
        raise errors.DamagedData(_INDEX_NAME, "it is truncated or malformed") from None
    if not _has_signature(data) or hashlib.sha256(body).hexdigest() != checksum:
        raise errors.DamagedData(_INDEX_NAME, "its checksum does not match")
    return content


def _stage_index(folder: Path, content: Mapping[str, Any]) -> None:
    """Write the next index durably, under its temporary name.

    Requires: the folder is locked.
    Raises: `OSError`.
    """
    data, temporary = encode_index(content), folder / _TEMPORARY_NAME
    temporary.unlink(missing_ok=True)
    try:
        with temporary.open("xb") as file:
            file.write(data)
            file.flush()
            _sync(file.fileno())
    except BaseException:
        with suppress(OSError):
            temporary.unlink()
        raise


def _publish_index(folder: Path) -> None:
    """Put the staged index in place; a crash or power failure leaves the old or the new one."""
    (folder / _TEMPORARY_NAME).replace(folder / _INDEX_NAME)
    _sync_folder(folder)


def _sync_folder(folder: Path) -> None:
    """Make the names in a folder durable, where the system can."""
    if sys.platform == "win32":
        return
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        _sync(descriptor)
    except OSError as error:
        if error.errno not in {errno.EINVAL, errno.ENOTSUP}:  # as on some network file systems
            raise
    finally:
        os.close(descriptor)


def _sync(descriptor: int) -> None:
    os.fsync(descriptor)
    if sys.platform == "darwin":  # its `fsync` leaves the data in the drive's cache
        import fcntl

        with suppress(OSError):
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)


# --- An exclusive advisory file lock, which the operating system releases when its process dies.


class LockHeld(Exception):
    """The lock has another holder."""


@contextmanager
def exclusive_lock(path: Path, timeout_s: float) -> Generator[None]:
    """Lock the file at `path`, which is created empty if necessary and never removed.

    Raises: `LockHeld` after `timeout_s`; `OSError`.
    """
    deadline = time.monotonic() + timeout_s
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o666)
    try:
        while not _try_lock(descriptor):
            if time.monotonic() >= deadline:
                raise LockHeld
            time.sleep(_RETRY_INTERVAL_S)
        try:
            yield
        finally:
            with suppress(OSError):  # closing is not enough if a fork shares the descriptor
                _unlock(descriptor)
    finally:
        os.close(descriptor)


if sys.platform == "win32":
    import msvcrt

    def _try_lock(descriptor: int) -> bool:
        try:
            msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        except PermissionError:
            return False
        return True

    def _unlock(descriptor: int) -> None:
        msvcrt.locking(descriptor, msvcrt.LK_UNLCK, 1)

else:
    import fcntl

    def _try_lock(descriptor: int) -> bool:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except (BlockingIOError, PermissionError):  # SMB reports the second
            return False
        return True

    def _unlock(descriptor: int) -> None:
        fcntl.flock(descriptor, fcntl.LOCK_UN)
