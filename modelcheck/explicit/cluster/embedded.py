"""The nodes of `--cluster local`: Ray's processes without its API server.

The API server runs even without the dashboard.  With usage statistics off, its `UsageStatsHead`
still queries the metadata addresses of three cloud providers, and may report to Ray's collector
that statistics are off.  No setting prevents this, so the nodes are started through Ray's private
`Node` class, and `ray_cluster.CHECKED_RAY` admits only a release whose source has been checked.
"""

from __future__ import annotations

from typing import Final

from ray._private.node import Node
from ray._private.parameter import RayParams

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


class _NodeWithoutApiServer(Node):
    def start_api_server(self, **_: object) -> None:
        """Start nothing."""


def start_node(cpus: int, head_address: str | None = None) -> Node:
    """Start a Ray node that ends with this process; without `head_address`, a head node.

    Requires: the environment is `driver_process.embedded_environment`.  The node then listens on
    the loopback interface only.
    """
    is_head = head_address is None
    parameters = RayParams(
        gcs_address=head_address,
        num_cpus=cpus,
        num_gpus=0,
        resources={"TPU": 0},  # Ray asks a metadata address about any TPU that it detects.
        object_store_memory=_OBJECT_STORE_BYTES,
        include_dashboard=False,
        include_log_monitor=False,
        no_monitor=True,
        _system_config=dict(_SYSTEM_CONFIG) if is_head else {},
    )
    return _NodeWithoutApiServer(parameters, head=is_head)
