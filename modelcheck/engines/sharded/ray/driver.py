"""The Ray driver: a process that relays the coordinator's requests to the actors.

Ray installs signal handlers, prints, and ends its driver when the head node fails.  In a process
of its own, none of this affects the coordinator; see `driver_process.py` for the other end.

A search reserves all the CPUs that a node offers to Ray, up to `--workers`, and runs that many
threads there. It uses at most one node for each shard. The nodes receive LLVM IR, and compile it
for their own processors.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from multiprocessing.connection import Connection
from pathlib import Path
from queue import SimpleQueue
from threading import Thread
from typing import Any, Final, NoReturn

import ray
from ray import exceptions
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from modelcheck.engines.sharded.ray.actor import NodeActor, NodeError
from modelcheck.engines.sharded.ray.address import (
    INSTALL_ADVICE,
    Address,
    LocalAddress,
    cluster_error,
)
from modelcheck.engines.sharded.ray.driver_process import ClusterFailure, Member, kill_session
from modelcheck.source.diagnostic import ConfigError

_SCHEDULING_TIMEOUT_S: Final = 45
"""How long an actor may take to start.  It exceeds the time that Ray needs to detect a failure."""

_Actor = Any  # A handle's methods are made at run time.
_Reference = Any


class Driver:
    """One actor on each Ray node that has CPUs.  The public methods are the requests."""

    def __init__(self) -> None:
        self._address: Address = LocalAddress()
        self._actors: dict[Member, _Actor] = {}

    def connect(self, address: Address, cpus: int) -> None:
        """Start a cluster with `cpus` on each node, or join an existing one."""
        self._address = address
        try:
            if isinstance(address, LocalAddress):
                head_address = _start_node(cpus).gcs_address
                for _ in range(1, address.node_count):
                    _start_node(cpus, head_address)
                ray.init(head_address, log_to_driver=False)
            else:
                ray.init(str(address), log_to_driver=False)
        except Exception as error:  # noqa: BLE001  # Ray raises plain `Exception` too.
            raise _connection_error(address, error) from None

    def recruit(self, limit: int, max_cpus: int | None) -> list[tuple[Member, dict[str, str]]]:
        """Have an idle actor on up to `limit` live nodes; return them with their versions."""
        members = sorted(
            Member(node["NodeManagerAddress"], node["NodeID"], min(cpus, max_cpus or cpus))
            for node in ray.nodes()
            if node["Alive"] and (cpus := int(node["Resources"].get("CPU", 0)))
        )[:limit]
        versions = self._ask_versions({m: a for m, a in self._actors.items() if m in members})
        # An actor may have failed, for lack of memory say, on a node that is still alive.
        versions |= self._ask_versions({m: _create_actor(m) for m in members if m not in versions})
        self._actors = {member: self._actors[member] for member in members if member in versions}
        if not self._actors:
            raise cluster_error(
                self._address,
                "every node is busy with other work" if members else "no node offers a CPU",
                "see `ray status`; with `--workers N`, a node needs only N free CPUs",
            )
        return [(actor, versions[actor]) for actor in self._actors]

    def check_folder(self, marker: str) -> list[str | None]:
        """Return why each node cannot use the folder of the file `marker`."""
        return self._gather([actor.check_folder.remote(marker) for actor in self._actors.values()])

    def start(self, requests: Sequence[bytes]) -> None:
        """Create each actor's node."""
        pairs = zip(self._actors.values(), requests, strict=True)
        self._gather([actor.start.remote(request) for actor, request in pairs])

    def call(self, request: bytes) -> list[bytes]:
        """Call a method of every node."""
        return self._gather([actor.call.remote(request) for actor in self._actors.values()])

    def exchange(self) -> None:
        """Move the batches by reference, so that large ones go directly from node to node."""
        actors = list(self._actors.values())
        sent = [actor.flush.options(num_returns=len(actors) + 1).remote() for actor in actors]
        received = [
            actor.receive.remote(*(batches[index] for batches in sent))
            for index, actor in enumerate(actors)
        ]
        self._gather([batches[-1] for batches in sent])
        self._gather(received)

    def _ask_versions(self, actors: dict[Member, _Actor]) -> dict[Member, dict[str, str]]:
        """Keep the actors that answer in time, and kill the others."""
        references = {member: actor.versions.remote() for member, actor in actors.items()}
        deadline = time.monotonic() + _SCHEDULING_TIMEOUT_S
        versions: dict[Member, dict[str, str]] = {}
        for member, reference in references.items():
            try:
                versions[member] = ray.get(reference, timeout=max(1, deadline - time.monotonic()))
                self._actors[member] = actors[member]
            except exceptions.RayError as error:
                ray.kill(actors[member])
                if missing := re.search(r"(?:ModuleNotFound|Import)Error: (.*)", str(error)):
                    why = f"node {member.host} cannot import modelcheck: {missing[1]}"
                    raise cluster_error(self._address, why, INSTALL_ADVICE) from None
        return versions

    def _gather(self, references: Sequence[_Reference]) -> list[Any]:
        """Return one result per node.  Raises: `NodeError`, `ClusterFailure`."""
        results: list[Any] = []
        for index, (member, reference) in enumerate(zip(self._actors, references, strict=True)):
            try:
                results.append(ray.get(reference))
            except exceptions.RayError as error:
                cause = error.cause if isinstance(error, exceptions.RayTaskError) else error
                if isinstance(cause, NodeError):
                    raise NodeError(cause.args[0]) from None
                message = f"node {index + 1} ({member.host}) was lost ({type(cause).__name__})"
                raise ClusterFailure(message) from None
        return results


def _create_actor(member: Member) -> _Actor:
    placement = NodeAffinitySchedulingStrategy(member.node_id, soft=False)
    actor_class: Any = ray.remote(NodeActor)
    return actor_class.options(
        num_cpus=member.cpus,
        scheduling_strategy=placement,
        max_restarts=0,  # A restarted actor would have forgotten its shards.
        enable_task_events=False,
    ).remote()


def _connection_error(address: Address, error: Exception) -> ConfigError:
    """Return the diagnostic for an exception of `ray.init`."""
    text = " ".join(str(error.__cause__ or error).split())
    if isinstance(address, LocalAddress):
        return cluster_error(
            address, f"Ray did not start: {text}", "check that the temporary folder has free space"
        )
    if isinstance(error, exceptions.AuthenticationError):
        return cluster_error(
            address,
            "the authentication token is missing or wrong",
            "run `ray get-auth-token` on the head node, and set `RAY_AUTH_TOKEN` to its output",
        )
    if text.startswith("Version mismatch"):
        found = re.findall(r"Ray: (\S+) Python: (\S+)", text)
        why = " but this machine has ".join(f"Ray {r} on Python {p}" for r, p in found)
        return cluster_error(address, f"it runs {why}", "install the cluster's versions here")
    if text.startswith("No node info found"):
        return cluster_error(
            address,
            "this machine is not one of its nodes",
            f"run `mc` on the head node, or join with `ray start --address {address} --num-cpus 0`",
        )
    return cluster_error(  # Older releases of Ray report a wrong token as a failure to connect.
        address,
        "the port is open, but Ray does not answer there, or rejects the token",
        "use the `HOST:PORT` that `ray start --head` printed, by default with port 6379, and the "
        "`RAY_AUTH_MODE` and `RAY_AUTH_TOKEN` of the cluster",
    )


def _read_requests(coordinator: Connection, requests: SimpleQueue[Any], scratch: Path) -> NoReturn:
    """Queue the requests.  When the coordinator is gone, even by `kill -9`, clean up and exit."""
    try:
        with suppress(EOFError, OSError):
            while True:
                requests.put(coordinator.recv())
        kill_session(os.getpid())
        shutil.rmtree(scratch, ignore_errors=True)
    finally:
        os._exit(0)


def main() -> NoReturn:
    """Answer requests on the file descriptor `sys.argv[1]`; the working folder is temporary."""
    coordinator, scratch = Connection(int(sys.argv[1])), Path.cwd()
    os.set_inheritable(coordinator.fileno(), False)
    requests = SimpleQueue[Any]()
    Thread(target=_read_requests, args=(coordinator, requests, scratch), daemon=True).start()
    driver = Driver()
    while True:
        name, arguments = requests.get()
        try:
            reply = (getattr(driver, name)(*arguments), None)
        except (ConfigError, NodeError, ClusterFailure) as error:
            reply = (None, error)
        with suppress(OSError):  # The other thread ends the process.
            coordinator.send(reply)


# --- The nodes of `--cluster local`: Ray's processes without its API server.
#
# The API server runs even without the dashboard.  With usage statistics off, its `UsageStatsHead`
# still queries the metadata addresses of three cloud providers, and may report to Ray's collector
# that statistics are off.  No setting prevents this, so the nodes are started through Ray's private
# `Node` class, and `ray_cluster.CHECKED_RAY` admits only a release whose source has been checked.

_OBJECT_STORE_BYTES: Final = 128 << 20
"""Shared memory for the batches in transit; Ray moves any excess to its temporary folder."""

_SYSTEM_CONFIG: Final = {
    "enable_metrics_collection": False,
    "health_check_initial_delay_ms": 0,
    "health_check_period_ms": 500,
    "memory_monitor_refresh_ms": 0,  # `--memory` is the limit, whatever else runs here.
    # One worker per node is enough; the default is one per core.
    "enable_worker_prestart": False,
    "prestart_worker_first_driver": False,
}


def _start_node(cpus: int, head_address: str | None = None) -> Any:  # noqa: ANN401  # a private class
    """Start a Ray node that ends with this process; without `head_address`, a head node.

    Requires: the environment is `driver_process.embedded_environment`.  The node then listens on
    the loopback interface only.
    """
    # Not at the top: a remote cluster may run a release of Ray without these private classes.
    from ray._private.node import Node
    from ray._private.parameter import RayParams

    class NodeWithoutApiServer(Node):
        def start_api_server(self, **_: object) -> None:
            """Start nothing."""

    is_head = head_address is None
    parameters = RayParams(
        gcs_address=head_address,
        num_cpus=cpus,
        num_gpus=0,
        resources={"TPU": 0},  # Ray asks a metadata address about any TPU that it detects.
        object_store_memory=_OBJECT_STORE_BYTES,
        include_dashboard=False,
        include_log_monitor=False,  # pyright: ignore[reportArgumentType]
        no_monitor=True,
        _system_config=dict(_SYSTEM_CONFIG) if is_head else {},  # pyright: ignore[reportArgumentType]
    )
    return NodeWithoutApiServer(parameters, head=is_head)


if __name__ == "__main__":
    main()
