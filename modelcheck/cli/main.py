"""Entry point of the `mc` command."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING, Final, NoReturn

from modelcheck.host.endings import flush_and_exit, outliving
from modelcheck.host.interrupts import latch_interrupts
from modelcheck.host.runtime_tuning import tune_runtime

if TYPE_CHECKING:
    from collections.abc import Sequence

_INTERRUPTED = 20
_USAGE = 2
_MIN_PYTHON: Final = (3, 11)
_UNSUPPORTED_PLATFORMS: Final = ("emscripten", "wasi")


def main() -> NoReturn:
    """Run `mc` with the arguments of the process, and end it with the exit code.

    Nothing else ends it: no spec can make it end with 0 before there is a result.
    """
    for name in ("stdout", "stderr"):
        if getattr(sys, name) is None:  # the caller has closed it
            setattr(sys, name, open(os.devnull, "w"))  # noqa: PTH123, SIM115  # to the end
    if not _is_supported():
        sys.stderr.write(
            "modelcheck needs CPython 3.11 or newer, on a system with threads; "
            f"this is {sys.implementation.name} {sys.version.split()[0]} on {sys.platform}\n"
        )
        flush_and_exit(_USAGE)
    tune_runtime()
    with outliving():
        code = run(sys.argv[1:])
    flush_and_exit(code)


def _is_supported() -> bool:
    """Tell whether this Python can run the checker; an older one comes here from a clone."""
    return (
        sys.version_info >= _MIN_PYTHON
        and sys.implementation.name == "cpython"
        and sys.platform not in _UNSUPPORTED_PLATFORMS
    )


def run(arguments: Sequence[str]) -> int:
    """Run `mc` with `arguments`, and give the exit code; no exception leaves it."""
    try:
        with latch_interrupts():
            from modelcheck.cli.app import dispatch  # slow: Ctrl-C may come before

            return dispatch(arguments)
    except KeyboardInterrupt:
        sys.stderr.write("interrupted: nothing was established\n")
        return _INTERRUPTED
