"""The coordinator's handle on the Ray driver's process; see `driver.py` for the other end."""

from __future__ import annotations

import os
import secrets
import shutil
import signal
import subprocess
import sys
import sysconfig
import tempfile
import time
from collections.abc import Mapping
from contextlib import suppress
from multiprocessing.connection import Pipe
from pathlib import Path
from typing import Any, Final, NamedTuple

import psutil

from modelcheck.host.installation import PACKAGE_FOLDER, package_path
from modelcheck.host.interrupts import current_latch

_POLL_INTERVAL_S: Final = 0.1
_EXIT_TIMEOUT_S: Final = 5
_LOG_NAME: Final = "driver.log"

_MAX_TEMPORARY_PATH: Final = 16
"""Ray adds 70 characters for its Unix sockets, whose paths are limited to about 100."""

_DEFAULT_SETTINGS: Final = {
    # By default Ray tries to connect for more than ten minutes.
    "RAY_NUM_REDIS_GET_RETRIES": "1",
    "RAY_py_gcs_connect_timeout_s": "5",
    "RAY_gcs_server_request_timeout_seconds": "10",
    # The driver takes its address from its node, so it need not probe for a route.
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
}
"""For an existing cluster; the user's environment takes precedence."""

_FIXED_SETTINGS: Final = {
    "RAY_ENABLE_AUTO_CONNECT": "0",  # Never start a cluster with Ray's defaults.
    "RAY_ENABLE_UV_RUN_RUNTIME_ENV": "0",  # Under `uv run`, do not upload the working folder.
}


class Member(NamedTuple):
    """A Ray node that takes part in the search."""

    host: str
    node_id: str
    cpus: int


class ClusterFailure(Exception):
    """A node or the driver has failed."""


class DriverProcess:
    """A process that runs `driver.Driver`, and that ends with this one."""

    def __init__(self, *, is_embedded: bool) -> None:
        """Start the process, in a temporary folder, so that no user's file shadows a module."""
        parent = tempfile.gettempdir()
        parent = parent if len(parent) <= _MAX_TEMPORARY_PATH else "/tmp"  # noqa: S108  # a short path
        self._scratch = Path(tempfile.mkdtemp(prefix="mc-", dir=parent))
        if is_embedded:
            environment = embedded_environment(os.environ, self._scratch)
        else:
            environment = _DEFAULT_SETTINGS | dict(os.environ)
        self._connection, child_end = Pipe()
        descriptor = child_end.fileno()
        with child_end, (self._scratch / _LOG_NAME).open("wb") as log:
            self._process = subprocess.Popen(  # noqa: S603  # our own code
                [sys.executable, "-P", "-m", f"{__package__}.driver", str(descriptor)],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                pass_fds=[descriptor],
                cwd=self._scratch,
                env=environment | _FIXED_SETTINGS | {"PYTHONPATH": _python_path()},
                start_new_session=True,  # The nodes must survive Ctrl-C, for the last checkpoint.
            )

    @property
    def is_running(self) -> bool:
        """Whether the process has neither been closed nor been found to have ended."""
        return not self._connection.closed

    def request(self, name: str, *arguments: object, interrupts: int = 2) -> Any:  # noqa: ANN401  # unpickled
        """Return the result of a method of `Driver`, or raise its exception.

        Raises: `ClusterFailure` if the process has ended; `KeyboardInterrupt` if it is still
        working after `interrupts` Ctrl-Cs.  Both close it.
        """
        try:
            self._connection.send((name, arguments))
            while not self._connection.poll(_POLL_INTERVAL_S):
                if current_latch().count >= interrupts:
                    current_latch().raise_if_interrupted()
            result, error = self._connection.recv()
        except (EOFError, OSError):
            message = f"the connection to the cluster was lost{self._last_logged_error()}"
            self.close()
            raise ClusterFailure(message) from None
        except BaseException:  # A late reply would be taken for that of the next request.
            self.close()
            raise
        if error is not None:
            raise error
        return result

    def close(self) -> None:
        """End the process and any embedded cluster, and remove their files."""
        if self._connection.closed:
            return
        with current_latch().deferred():
            # Ray kills the actors of a driver that has gone.  The driver is reaped only here, so
            # its id cannot have been reused.
            kill_session(self._process.pid)
            self._process.wait()
            self._connection.close()
            shutil.rmtree(self._scratch, ignore_errors=True)

    def _last_logged_error(self) -> str:
        """Return the exception that ended the process, if there was one, in parentheses."""
        with suppress(OSError):
            log = (self._scratch / _LOG_NAME).read_text(encoding="utf-8", errors="replace")
            if "Traceback (most recent call last)" in log:
                return f" ({log.strip().splitlines()[-1]})"
        return ""


def embedded_environment(inherited: Mapping[str, str], scratch: Path) -> dict[str, str]:
    """Return the environment for a process that starts Ray, with its files in `scratch`."""
    # A user's settings for another cluster, such as its Redis server, do not apply.
    kept = {name: value for name, value in inherited.items() if not name.startswith("RAY_")}
    return kept | {
        # Despite its name, this selects the loopback address on Linux too.  Ray otherwise finds
        # its address with a socket towards a public DNS server, and listens on all interfaces.
        "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
        "RAY_USAGE_STATS_ENABLED": "0",
        "RAY_AUTH_MODE": "token",
        "RAY_AUTH_TOKEN": secrets.token_hex(32),
        "RAY_TMPDIR": str(scratch),
    }


def kill_session(leader: int) -> None:
    """Kill the processes in the session of `leader`, except this one; wait until they have exited.

    Unlike a process tree, a session includes the orphans of a Ray node that has failed.
    """
    deadline = time.monotonic() + _EXIT_TIMEOUT_S
    while time.monotonic() < deadline:
        members = [pid for pid in psutil.pids() if _is_other_member(pid, leader)]
        if not members:
            return
        for pid in members:
            with suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.01)


def _is_other_member(pid: int, leader: int) -> bool:
    try:
        is_member = pid not in {0, os.getpid()} and os.getsid(pid) == leader
        return is_member and psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except (OSError, psutil.Error):
        return False


def _python_path() -> str:
    """Return a `PYTHONPATH` that finds this copy of the package from any working folder."""
    paths = [Path(entry) for entry in os.environ.get("PYTHONPATH", "").split(os.pathsep) if entry]
    installed = Path(sysconfig.get_path("purelib"), "modelcheck")
    if package_path(installed.resolve()) is None:
        paths.append(PACKAGE_FOLDER.parent)
    return os.pathsep.join(str(path.absolute()) for path in paths)
