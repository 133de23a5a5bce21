"""Run an external program that ends with this process, even after `kill -9`."""

from __future__ import annotations

from collections.abc import Sequence
from subprocess import DEVNULL, PIPE, CompletedProcess, Popen
from typing import Final

from modelcheck.host.supervisor import without_launcher

# Its input ends when its parent dies.  The pause lets the program's last writes finish.
_REAPER: Final = """
import os, sys
os.read(0, 1)
try:
    os.kill(int(sys.argv[1]), 9)
finally:
    import shutil, time
    for folder in sys.argv[2:]:
        time.sleep(0.1)
        shutil.rmtree(folder, ignore_errors=True)
"""


def run_program(
    command: Sequence[str],
    stdin: bytes = b"",
    *,
    timeout_s: float | None = None,
    scratch: str | None = None,
) -> CompletedProcess[bytes]:
    """Run a program to its end, in the temporary folder `scratch` if given, and capture its output.

    If this process is killed meanwhile, a second child kills the program and removes `scratch`.
    Raises: `OSError` if it cannot start; `subprocess.TimeoutExpired`.
    """
    with Popen(command, stdin=PIPE, stdout=PIPE, stderr=PIPE, cwd=scratch) as program:  # noqa: S603  # no shell
        try:
            reap = [without_launcher()[0], "-I", "-S", "-c", _REAPER, str(program.pid)]
            if scratch is not None:
                reap.append(scratch)
            # In a session of its own, it survives a signal to our process group.
            with Popen(reap, stdin=PIPE, stderr=DEVNULL, start_new_session=True) as reaper:  # noqa: S603  # our own code
                try:
                    output, errors = program.communicate(stdin, timeout_s)
                finally:
                    reaper.kill()
        finally:
            program.kill()
    return CompletedProcess(command, program.returncode, output, errors)
