"""Write to stdout and stderr, and write report files atomically."""

from __future__ import annotations

import os
import sys
from errno import EACCES
from io import TextIOWrapper
from pathlib import Path
from shutil import get_terminal_size
from tempfile import NamedTemporaryFile
from typing import TYPE_CHECKING, Final, TextIO

from modelcheck.cli.overwrite_guard import Generated, check_generated
from modelcheck.commands.common.errors import UnwritableReport
from modelcheck.host.atomic_write import write_atomically
from modelcheck.report.terminal.style import ANSI_ESCAPES, Styler, ansi_color, no_color
from modelcheck.source.decoding import encode_like
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import escape_controls_multiline

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from modelcheck.report.terminal.layout import RenderOptions
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import SourceFile

_NARROW, _WIDE = 60, 100
_SAMPLE_BYTES: Final = 1 << 16
"""How much of a file is read to detect its line endings."""
_SUMMARY: Final = "GITHUB_STEP_SUMMARY"
"""The variable with the file for the summary of a job on GitHub."""
_LOSSLESS: Final = "backslashreplace"
"""What is not a character is written out."""


def emit(text: str) -> None:
    """Write a text for people and an end of line to standard output.

    It moves no cursor and rings no bell, whatever names are in it.  A reader that has gone away
    (`| head`) is not an error: the rest is dropped.
    Raises: `ConfigError` (MC306) when the output cannot be written for another reason.
    """
    _write(escape_controls_multiline(text, ANSI_ESCAPES))


def _write(text: str) -> None:
    try:
        sys.stdout.write(f"{text}\n")
        sys.stdout.flush()
    except BrokenPipeError:
        _silence()
    except OSError as error:
        _silence()
        raise ConfigError(_unwritable("standard output", error.strerror or str(error))) from error


def emit_utf8(text: str) -> None:
    """Write `text` as `emit` does, in UTF-8 whatever the terminal speaks.

    Raises: `ConfigError` (MC306) when the output cannot be written.
    """
    stream: TextIO = sys.stdout
    if isinstance(stream, TextIOWrapper):
        stream.reconfigure(encoding="utf-8")
    _write(text)


def _silence() -> None:
    """Let standard output go nowhere, so that nothing fails when it is closed at the end."""
    nowhere = os.open(os.devnull, os.O_WRONLY)
    os.dup2(nowhere, sys.stdout.fileno())
    os.close(nowhere)


def print_error(text: str) -> None:
    """Write `text` and an end of line to standard error; one that takes no more is not an error."""
    try:
        print(escape_controls_multiline(text), file=sys.stderr, flush=True)  # noqa: T201  # this is where text goes
    except OSError:
        return


def add_to_summary(text: str) -> None:
    """Add Markdown to the summary of a job on GitHub, if this is one."""
    path = os.environ.get(_SUMMARY)
    if not path:
        return
    try:
        with Path(path).open("a", encoding="utf-8") as summary:
            summary.write(text)
    except OSError as error:
        note(f"the summary of the job cannot be written to {path}: {error.strerror}")


def note(text: str) -> None:
    """Write a note to standard error."""
    print_error(f"note: {text}")


def print_diagnostics(
    diagnostics: tuple[Diagnostic, ...], sources: Mapping[str, SourceFile] | None = None
) -> None:
    """Write findings to standard error, with the lines of source they are about.

    `sources` has the files they point into, where they were read.
    """
    from modelcheck.commands.common.loader import sources_of
    from modelcheck.source.render import render

    known = sources_of(diagnostics) if sources is None else sources
    print_error(render(diagnostics, known, _columns() if sys.stderr.isatty() else None))


def terminal_options(
    color: str, asked: Iterable[str] = (), *, is_full: bool = False
) -> RenderOptions:
    """Give the page for standard output: as wide as the terminal, or as COLUMNS says.

    It has 60 to 100 columns, 100 where nothing says how wide it is.
    """
    from modelcheck.report.terminal.layout import RenderOptions  # slow to load: see `main`

    terminal = sys.stdout.isatty()
    said = terminal or bool(os.environ.get("COLUMNS"))
    width = _columns() if said else _WIDE
    return RenderOptions(width, _paint(color, terminal=terminal), frozenset(asked), is_full)


def _columns() -> int:

    return min(max(get_terminal_size((_WIDE, 24)).columns, _NARROW), _WIDE)


def _paint(color: str, *, terminal: bool) -> Styler:
    dumb = os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb"
    wanted = color == "always" or (color == "auto" and terminal and not dumb)
    return ansi_color if wanted else no_color


def is_stdout(path: Path) -> bool:
    """Tell whether `path` is a name of standard output, as `/dev/stdout` is.

    Where that is a file, others may have written to it before: it is not for us to replace.
    """
    try:
        return os.path.samestat(path.stat(), os.fstat(sys.stdout.fileno()))
    except (OSError, ValueError):  # there is no such file, or no file behind standard output
        return False


def check_writable(path: Path) -> None:
    """Make sure, before the work begins, that a report can be written to `path`.

    Changes nothing there.  Raises: `ConfigError` (MC306).
    """
    try:
        if _is_stream(path):  # to open a pipe and close it tells its reader that this was all
            if not os.access(path, os.W_OK):
                raise PermissionError(EACCES, os.strerror(EACCES))
        elif path.exists():
            with path.open("ab"):
                return
        else:
            with NamedTemporaryFile(dir=path.absolute().parent):
                return
    except OSError as error:
        raise ConfigError(_unwritable(str(path), error.strerror or str(error))) from error


def make_folder(path: Path) -> None:
    """Make sure that there is a folder `path`.  Raises: `ConfigError` (MC306)."""
    try:
        path.mkdir(parents=True, exist_ok=True)
    except FileExistsError as error:
        raise ConfigError(_unwritable(str(path), "it is not a folder")) from error
    except OSError as error:
        raise ConfigError(_unwritable(str(path), error.strerror or str(error))) from error


def write_placeholder(path: Path, text: str) -> None:
    """Write `text` to the file `path`, where a report will replace it; into no pipe or device.

    Raises: `ConfigError` (MC306) when it fails.
    """
    if not _is_stream(path):
        write_file(path, text)


def write_report(path: Path, text: str) -> None:
    """Write `text` to `path`, wholly or not at all; where that fails, to standard output.

    Raises: `ConfigError` (MC306) when it fails.
    """
    try:
        write_file(path, text)
    except ConfigError:
        emit(text.rstrip("\n"))
        raise


def write_file(
    path: Path, text: str, kind: Generated | None = None, *, keeps_encoding: bool = False
) -> None:
    """Write `text` to `path` atomically; every file that a command outputs is written here.

    With a `kind`, only a file that `mc` generated as that kind is replaced.  A replaced file keeps
    its mode and line endings; the result is UTF-8 unless it `keeps_encoding`.
    Raises: `ConfigError` if the file must not be replaced (MC373) or cannot be written (MC306).
    """
    if kind is not None:
        check_generated(path, kind)
    data = text.encode("utf-8", _LOSSLESS)
    try:
        if _is_stream(path):
            path.write_text(text, encoding="utf-8", errors=_LOSSLESS)
            return
        old = _sample(path)
        if keeps_encoding:
            data = encode_like(text, old)
        elif 2 * old.count(b"\r\n") > old.count(b"\n"):
            data = data.replace(b"\r\n", b"\n").replace(b"\n", b"\r\n")
        write_atomically(path, data)
    except OSError as error:
        raise ConfigError(_unwritable(str(path), error.strerror or str(error))) from error


def _sample(path: Path) -> bytes:
    try:
        with path.open("rb") as file:
            return file.read(_SAMPLE_BYTES)
    except OSError:
        return b""


def _is_stream(path: Path) -> bool:
    """Tell whether `path` is a pipe or a device, which may have no other name."""
    return path.exists() and not path.is_file() and not path.is_dir()


def _unwritable(path: str, why: str) -> Diagnostic:

    return UnwritableReport(path, why)
