"""`mc check --watch`: run the command in a fresh child process after every save.

It watches the spec, its manifest, and the modules that it imports or fails to import, except
installed packages. For a folder, it watches every Python file and manifest, including new ones.
Without notifications from the file system, a save is noticed within 0.3 s.

A save cancels a running search. A diagnostic or a crash is reported, and the next save is checked
as usual. Status lines and the locations of failures go to standard error, so `--json` prints one
line for each spec and check. Each check rewrites the report file.
"""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from importlib import import_module
from pathlib import Path
from shutil import get_terminal_size

from modelcheck.cli.app import dispatch, report_crash
from modelcheck.cli.output import print_error
from modelcheck.host.file_watcher import FileWatcher
from modelcheck.host.supervisor import Child, ChildCrash, ProgressCallback, can_fork
from modelcheck.loader.import_hooks import observe_imports
from modelcheck.loader.user_modules import input_files
from modelcheck.runner.engine_selection import preload_engines
from modelcheck.source.exit_codes import ExitCode


class _Changed(Exception):
    """Files changed during a check."""

    def __init__(self, paths: list[Path]) -> None:
        super().__init__(paths)
        self.paths = paths


def watch_spec(spec: str, arguments: Sequence[str]) -> int:
    """Run `mc` with `arguments` now, and whenever `spec` or a file that it needs is saved.

    Returns on Ctrl-C, with the exit code of the last check, which is 20 if that was unfinished.
    The problem matcher in `docs/how-to/counterexamples.md` depends on the status lines.
    """
    path = Path(spec.rpartition("::")[0] or spec)
    watcher = FileWatcher(partial(input_files, path))
    code: int = ExitCode.INCONCLUSIVE
    with suppress(KeyboardInterrupt):
        _print_status(f"checking {spec}")
        # Each check is a fork, so what is imported here is imported only once.
        if can_fork():
            import_module("modelcheck.commands.check.command")
            import_module("modelcheck.cli.result_printer")
            preload_engines()
        while True:
            try:
                code = _run_check(arguments, watcher)
                _print_status(f"exit code {code}; waiting for a save (Ctrl-C to stop)")
                changed = watcher.wait()
            except _Changed as change:
                _erase_line()
                _print_status("cancelled")
                changed = change.paths
            code = ExitCode.INCONCLUSIVE
            print_error("")
            _print_status(f"checking again: {_describe(changed)} changed")
    _erase_line()
    _print_status("stopped")
    return code


def _run_check(arguments: Sequence[str], watcher: FileWatcher) -> int:
    """Return the exit code of one check.  Raises: `_Changed`, after killing the check."""

    def wait_for_child(*imported: Path) -> None:
        for path in imported:
            watcher.add(path)
        if changed := watcher.wait(until=child.is_ready):
            raise _Changed(changed)

    try:
        with Child(partial(_check_in_child, arguments), is_interruptible=False) as child:
            wait_for_child()
            return next(child.results(wait_for_child))
    except (ChildCrash, OSError, MemoryError) as error:
        if isinstance(error, ChildCrash) and error.exit_code == ExitCode.REJECTED:
            return error.exit_code  # A stuck import; the child has reported MC119.
        return report_crash(error, arguments)


def _check_in_child(arguments: Sequence[str], on_import: ProgressCallback) -> Iterator[int]:
    with observe_imports(on_import):
        code = dispatch(arguments, is_watched=True)
    yield code


def _describe(paths: list[Path]) -> str:
    paths = [path for path in paths if path.suffix] or paths  # A deleted file changes its folder.
    first = str(paths[0])
    with suppress(OSError, ValueError):  # The working directory is gone, or on another drive.
        first = os.path.relpath(first)
    return first if len(paths) == 1 else f"{first} and {len(paths) - 1} more"


def _print_status(text: str) -> None:
    print_error(f"[{time.strftime('%H:%M:%S')}] {text}")


def _erase_line() -> None:
    """Erase the progress line that a killed check has left."""
    with suppress(OSError):
        if sys.stderr.isatty():
            sys.stderr.write(f"\r{' ' * (get_terminal_size().columns - 1)}\r")
