"""Hosts in Linux network namespaces, from which nothing outside can be reached.

Ray is started only in these.  A namespace has no name, and ends with its last process.
"""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Collection, Generator
from contextlib import contextmanager, suppress
from functools import cache
from pathlib import Path

import psutil

_UNSHARE = ["unshare", "--net", "--mount"]


@cache
def can_create_hosts() -> bool:
    """Return whether this machine and user can create namespaces."""
    if not all(map(shutil.which, ["unshare", "nsenter", "ip", "ss"])):
        return False
    probe = [*_UNSHARE, "ip", "link", "set", "lo", "up"]
    return subprocess.run(probe, capture_output=True, check=False).returncode == 0


class Host:
    """A network namespace and a mount namespace, which the process `pid` holds open."""

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._namespace = _namespace_of(pid)

    def command(self, *arguments: object) -> list[str]:
        """Return the command line that runs a program on this host."""
        enter = ["nsenter", f"--target={self._pid}", "--net", "--mount", "--wd"]
        return [*enter, *map(str, arguments)]

    def run(self, *arguments: object) -> None:
        subprocess.run(self.command(*arguments), check=True)

    def connect(self, address: str, other: Host, other_address: str) -> None:
        """Join two hosts with a virtual cable."""
        self.run("ip", "link", "add", "cable", "type", "veth", "peer", "cable", "netns", other._pid)
        for host, each in ((self, address), (other, other_address)):
            host.run("ip", "address", "add", f"{each}/24", "dev", "cable")
            host.run("ip", "link", "set", "cable", "up")

    def hide(self, folder: Path) -> None:
        """Give this host an empty folder of its own in place of `folder`."""
        self.run("mount", "-t", "tmpfs", "tmpfs", folder)

    def processes(self) -> list[psutil.Process]:
        """Return the live processes on this host: all were started through `command`."""
        found = []
        for each in psutil.process_iter():
            with suppress(OSError):  # It has exited.
                if each.pid != self._pid and _namespace_of(each.pid) == self._namespace:
                    found.append(each)
        return found

    def kill_processes(self, spared: Collection[psutil.Process] = ()) -> None:
        for each in set(self.processes()).difference(spared):
            with suppress(psutil.NoSuchProcess):
                each.kill()

    def unroutable_attempts(self) -> int:
        """Return how often a process has addressed an IPv4 host outside the namespaces."""
        names, values = self._read("snmp").splitlines()[:2]
        return int(dict(zip(names.split(), values.split(), strict=True))["OutNoRoutes"])

    def listening_addresses(self) -> set[str]:
        """Return the addresses of the listening TCP sockets."""
        command = self.command("ss", "--listening", "--tcp", "--numeric", "--no-header")
        lines = subprocess.run(command, capture_output=True, check=True, text=True).stdout
        addresses = (each.split()[3].rpartition(":")[0] for each in lines.splitlines())
        return {each.strip("[]").removeprefix("::ffff:") for each in addresses}

    def _read(self, name: str) -> str:
        return Path(f"/proc/{self._pid}/net/{name}").read_text(encoding="ascii")


@contextmanager
def isolated_host() -> Generator[Host]:
    """Yield a host with only a loopback interface; kill its processes afterwards."""
    command = [*_UNSHARE, "sh", "-c", "ip link set lo up && echo ready && exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as keeper:
        assert keeper.stdout.readline() == b"ready\n"
        assert _namespace_of(keeper.pid) != _namespace_of("self")
        host = Host(keeper.pid)
        try:
            yield host
        finally:
            host.kill_processes()


def _namespace_of(pid: int | str) -> Path:
    return Path(f"/proc/{pid}/ns/net").readlink()
