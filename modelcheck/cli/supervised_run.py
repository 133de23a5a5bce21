"""Run a whole command in a child process, so that a spec cannot choose `mc`'s exit code."""

from __future__ import annotations

import signal
import sys
from collections.abc import Callable, Sequence
from typing import NoReturn

from modelcheck.host.supervisor import Child, ChildCrash, flush_and_exit, single_call
from modelcheck.source.exit_codes import ExitCode


def run_supervised_and_exit(
    command: Callable[[Sequence[str]], int], arguments: Sequence[str]
) -> NoReturn:
    """Exit with the code that `command` returns in a child, or with 20 (MC374) if the child dies.

    The child inherits the standard streams, so progress lines and the debugger work as usual.
    """
    try:
        with Child(single_call(command, arguments)) as child:
            if signal.getsignal(signal.SIGTERM) is signal.SIG_DFL and sys.platform != "win32":
                signal.signal(signal.SIGTERM, lambda number, _: child.send_signal(number))
            code = next(child.results())
    except (ChildCrash, OSError, MemoryError) as error:
        code = _report_failure(error, arguments)
    flush_and_exit(code)


def _report_failure(error: Exception, arguments: Sequence[str]) -> int:
    """Report a child that died or could not start, and return the exit code."""
    if isinstance(error, ChildCrash):
        if error.exit_code == ExitCode.REJECTED:  # A stuck import; the child has reported MC119.
            return error.exit_code
        if error.exit_code == -signal.SIGTERM:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            signal.raise_signal(signal.SIGTERM)
    from modelcheck.cli.app import report_crash  # Only the child normally needs reports.

    return report_crash(error, arguments)
