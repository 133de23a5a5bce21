"""Find log files, decompress and decode them, and detect their format."""

from __future__ import annotations

import gzip
import io
import re
import zlib
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from modelcheck.logs.entries import LineParser, LogFile, Skip
from modelcheck.logs.errors import UnreadableLog
from modelcheck.logs.reading.assembly import assemble_entries
from modelcheck.logs.reading.jepsen import TEXT_OPERATION, scan_jepsen_text
from modelcheck.logs.reading.scanner import (
    EDN,
    JSON,
    Objects,
    scan_edn,
    scan_json,
    scan_with_parser,
)
from modelcheck.source.decoding import detect_encoding
from modelcheck.source.diagnostic import ConfigError

_LOG_SUFFIX: Final = re.compile(
    r"\.(?:jsonl|ndjson|json|edn|log|out|txt)(?:\.[0-9]+)?(?:\.gz)?$|\.gz$", re.IGNORECASE
)
_GZIP_MAGIC: Final = b"\x1f\x8b"
_SNIFF_LENGTH: Final = 64
"""How much of the start of a file must be free of null characters."""


def find_logs(paths: Iterable[str]) -> tuple[list[str], list[str]]:
    """Return the files that `paths` name, each once, and what their folders contain besides.

    A folder stands for those of its files that have the suffix of a log.
    """
    logs: dict[Path, str] = {}
    others: list[str] = []
    for name in paths:
        path = Path(name)
        try:
            if not path.is_dir():
                logs.setdefault(path.resolve(), name)
                continue
            children = sorted(each for each in path.iterdir() if not each.name.startswith("."))
            found = {each for each in children if _LOG_SUFFIX.search(each.name) and each.is_file()}
        except (OSError, RuntimeError) as error:
            raise _unreadable(name, error) from error
        if not found:
            fix = "name the files, or end their names in .jsonl, .json, .log, .txt or .edn"
            raise ConfigError(UnreadableLog(name, "the folder has no log files", fix))
        for child in children:
            if child in found:
                logs.setdefault(child.resolve(), str(child))
            else:
                others.append(str(child))
    return list(logs.values()), [each for each in others if Path(each).resolve() not in logs]


def is_named_like_a_log(path: Path) -> bool:
    """Return whether a folder that contains this file stands for it."""
    return not path.name.startswith(".") and _LOG_SUFFIX.search(path.name) is not None


def read_logs(paths: Sequence[str], parser: LineParser | None = None) -> list[LogFile]:
    """Read files, with the user's `parser` if there is one.  Raises `ConfigError`."""
    return [
        _read_log(path, process, parser)
        for path, process in zip(paths, _process_names(paths), strict=True)
    ]


def _process_names(paths: Sequence[str]) -> list[str]:
    """Name each file's process by its stem, or by its folder if other folders have that stem."""
    files = [Path(each).absolute() for each in paths]
    places = [(each.parent, _LOG_SUFFIX.sub("", each.name)) for each in files]
    folders = Counter(stem for _, stem in set(places))
    stems = Counter(folder.name for folder, _ in set(places))
    return [
        stem
        if folders[stem] == 1
        else folder.name
        if stems[folder.name] == 1
        else str(Path(path).with_name(stem))
        for path, (folder, stem) in zip(paths, places, strict=True)
    ]


def _read_log(path: str, process: str, parser: LineParser | None) -> LogFile:
    lines, is_cut = _read_lines(path)
    file = LogFile(path, "custom" if parser else "json")
    objects = scan_with_parser(lines, file, parser) if parser else _scan(lines, file)
    assemble_entries(objects, file, process)
    if is_cut and not file.is_truncated:
        file.skip(Skip.TRUNCATED, len(lines))
    return file


def _scan(lines: list[str], file: LogFile) -> Objects:
    """Scan in the format of the first line that looks like an event."""
    for line in lines:
        if JSON.event_key.search(line):
            break
        if EDN.event_key.search(line):
            return scan_edn(lines, file)
        if TEXT_OPERATION.search(line):
            return scan_jepsen_text(lines, file)
    return scan_json(lines, file)


def _read_lines(path: str) -> tuple[list[str], bool]:
    """Return the text split at line endings, and whether a compressed stream ends early."""
    try:
        if Path(path).is_char_device():
            raise ConfigError(UnreadableLog(path, "it is a device"))
        data, is_cut = _decompress(Path(path).read_bytes())
    except (OSError, zlib.error) as error:
        raise _unreadable(path, error) from error
    bom, encoding = detect_encoding(data)
    # Escapes keep identifiers distinct that differ only in bytes of another encoding.
    text = data[len(bom) :].decode(encoding, "backslashreplace" if bom else "surrogateescape")
    del data
    if "\0" in text[:_SNIFF_LENGTH].strip("\0"):
        raise ConfigError(UnreadableLog(path, "it is binary, or UTF-16 without a byte-order mark"))
    if "\r" in text:
        text = re.sub(r"\r+\n", "\n", text) if "\n" in text else text.replace("\r", "\n")
    return text.split("\n"), is_cut


def _decompress(data: bytes) -> tuple[bytes, bool]:
    if not data.startswith(_GZIP_MAGIC):
        return data, False
    chunks: list[bytes] = []
    with gzip.GzipFile(fileobj=io.BytesIO(data)) as stream:
        try:
            while chunk := stream.read1(1 << 20):
                chunks.append(chunk)
        except EOFError:
            return b"".join(chunks), True
    return b"".join(chunks), False


def _unreadable(path: str, error: Exception) -> ConfigError:
    reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    return ConfigError(UnreadableLog(path, reason[:1].lower() + reason[1:]))
