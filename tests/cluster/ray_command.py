"""The `ray` command, for a small node that addresses nothing outside its network namespace."""

import os
import sys
from pathlib import Path

os.environ |= {
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # The daemons do not probe for a route.
    "RAY_USAGE_STATS_ENABLED": "0",
    "RAY_USAGE_STATS_REPORT_URL": "http://127.0.0.1:1",  # Ray reports that they are off.
    "no_proxy": "*",
    # These only save time.
    "RAY_enable_metrics_collection": "0",
    "RAY_enable_worker_prestart": "0",
    "RAY_health_check_initial_delay_ms": "0",
    "RAY_health_check_period_ms": "500",
    "RAY_memory_monitor_refresh_ms": "0",
}
# With this file, the head does not ask metadata addresses for its cloud provider.
(Path.home() / "ray_bootstrap_config.yaml").write_text("{}", encoding="utf-8")

from ray._private import ray_constants, services  # noqa: E402  # It reads the environment.
from ray.scripts.scripts import main  # noqa: E402

# The command itself gets a mock of the probe, which is a socket towards a public DNS server.
services.node_ip_address_from_perspective = lambda *_: os.environ["HOST_ADDRESS"]
ray_constants.ENABLE_RAY_CLUSTER = True
if sys.argv[1] == "start":
    sys.argv += ["--num-cpus=1", '--resources={"TPU": 0}', f"--object-store-memory={128 << 20}"]
main()
