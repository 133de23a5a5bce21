"""The values of `--cluster`, and the diagnostics for clusters that cannot be used."""

from __future__ import annotations

import re
from typing import Final, TypeAlias

from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.frozen import frozen

_MAX_LOCAL_NODES: Final = 64
_MAX_PORT: Final = 65535
INSTALL_ADVICE: Final = (
    'run `pip install ".[cluster]"` in the same checkout of modelcheck on every node'
)


@frozen
class LocalAddress:
    """A cluster that the search starts on this machine."""

    node_count: int = 1

    def __str__(self) -> str:
        return "local" if self.node_count == 1 else f"local:{self.node_count}"


@frozen
class RemoteAddress:
    """The head node of an existing cluster."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


Address: TypeAlias = LocalAddress | RemoteAddress


def parse_address(text: str) -> Address:
    """Return the address `local`, `local:N` or `HOST:PORT`; raise `ConfigError` for others."""
    if text == "local":
        return LocalAddress()
    if "://" in text:
        raise cluster_error(
            text,
            "URLs of Ray Client and of the dashboard are not supported",
            "run `mc` on a node of the cluster, with the `HOST:PORT` that `ray start` printed",
        )
    parts = re.fullmatch(r"(?:([\w.-]+)|\[([0-9a-fA-F:.]+)\]):([0-9]{1,9})", text, re.ASCII)
    if parts is None:
        raise cluster_error(
            text,
            "this is not an address",
            "use `local`, `local:3` for three nodes, or the `HOST:PORT` of Ray's head node",
        )
    host, number = parts[1] or parts[2], int(parts[3])
    if host == "local":
        if not 1 <= number <= _MAX_LOCAL_NODES:
            raise cluster_error(
                text,
                f"a local cluster has 1 to {_MAX_LOCAL_NODES} nodes",
                "use `local:3` for three nodes, or `localhost:PORT` for a running cluster",
            )
        return LocalAddress(number)
    if not 1 <= number <= _MAX_PORT:
        raise cluster_error(
            text, f"ports go from 1 to {_MAX_PORT}", "use the port that `ray start` printed"
        )
    return RemoteAddress(host, number)


class UnusableCluster(Diagnostic):
    """The cluster cannot be started, reached or used."""

    code = "MC710"
    message_template = "cannot use the cluster `{address}`: {why}"
    help_template = "{advice}"

    address: str
    why: str
    advice: str


def cluster_error(address: object, why: str, advice: str) -> ConfigError:
    """Return the exception for a cluster that cannot be used."""
    return ConfigError(UnusableCluster(str(address), why, advice))
