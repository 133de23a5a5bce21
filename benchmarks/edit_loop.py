"""Time `mc check` after an edit, beside another checkout: whole commands, with an empty cache.

Both checkouts run alternately, on this checkout's specs and in this Python environment.  Times are
processor seconds.  The exit code is 1 if a command fails, or if their verdicts or counts differ.

The groups `bug` and `fix` are the two classes of 19 ports that run as machine code.  `scaled` has
four fixed ports with over 300,000 states, `library` has ISIS and two-phase commit, and `search` has
the specs of `specs/large` with about 3 million states.  A row is marked if its cross-check compared
fewer steps than the other's.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import geometric_mean
from typing import Final, NamedTuple

from comparison.checkouts import ROOT, Model, fastest_runs, measure_check, run_groups
from comparison.markdown import format_table
from comparison.measure import CommandFailedError

PORTS: Final = "benchmarks/specs/implementations"
LARGE: Final = "benchmarks/specs/large"
STATE_LIMIT: Final = "--max-states=3000000"

NATIVE_PORTS: Final = {
    "bookkeeper_recovery_fencing": "LedgerRecovery",
    "celo_ibft_quorum": "Istanbul",
    "dask_work_stealing": "WorkStealing",
    "elasticsearch_tombstone_pruning": "TombstonePruning",
    "etcd_read_index": "ReadIndex",
    "h2_reset_capacity": "ResetCapacity",
    "lettuce_cache_invalidation": "ClientSideCaching",
    "paho_qos2_resume": "Qos2Resume",
    "patroni_leader_race": "LeaderRace",
    "pulsar_deduplication": "PulsarDedup",
    "rabbitmq_recovery_ack": "RecoveryAck",
    "riak_orswot_merge": "OrswotSync",
    "valkey_stale_gossip": "StaleGossip",
    "zookeeper_newleader_epoch": "NewLeaderSync",
    "held_out/cpython_condition_lost_wakeup": "X",
    "held_out/darthttp2_window_leak": "X",
    "held_out/elasticsearch_pruned_tombstone": "X",
    "held_out/hindsight_stale_cache_fill": "X",
    "held_out/rocksdb_get_flush_race": "X",
}
"""The ports that 0.4.0 runs as machine code, each with the class that has the bug."""

SCALED_PORTS: Final = {
    "bookkeeper_recovery_fencing": ('ENSEMBLE=("b1","b2","b3","b4")', "ACK_QUORUM=3"),
    "lettuce_cache_invalidation": ("MAX_WRITES=9",),
    "rabbitmq_recovery_ack": ("MESSAGES=13", "PREFETCH=5"),
    "riak_orswot_merge": ("MAX_UPDATES=5", "MAX_IN_FLIGHT=2"),
}
"""Parameters that give over 300,000 states.  Two ports are compiled, and two only accelerated."""


class Run(NamedTuple):
    """What one command cost, and what it reported."""

    cpu_s: float
    peak_mib: float
    result: Mapping[str, object]
    """The verdicts and counts, which must not depend on the checkout."""
    cross_check_steps: int


class Comparison(NamedTuple):
    """The fastest run of a model in the other checkout, and in this one."""

    name: str
    other: Run
    ours: Run

    @property
    def speed_up(self) -> float:
        """How many times as fast this checkout is."""
        return self.other.cpu_s / self.ours.cpu_s

    def differences(self) -> list[str]:
        """Describe each verdict or count that differs."""
        return [
            f"{self.name}: {key} is {self.ours.result[key]}, but {value} in the other checkout"
            for key, value in self.other.result.items()
            if self.ours.result[key] != value
        ]


def _port(name: str, suffix: str = "", parameters: tuple[str, ...] = ()) -> Model:
    options = tuple(word for parameter in parameters for word in ("-p", parameter))
    return Model(name, f"{PORTS}/{name}.py::{NATIVE_PORTS[name]}{suffix}", options)


GROUPS: Final = {
    "bug": [_port(name) for name in NATIVE_PORTS],
    "fix": [_port(name, "Fixed") for name in NATIVE_PORTS],
    "scaled": [_port(name, "Fixed", parameters) for name, parameters in SCALED_PORTS.items()],
    "library": [Model(name, f"specs/{name}.py") for name in ("isis", "two_phase_commit")],
    "search": [
        Model("jgroups", f"{LARGE}/jgroups_toa.py::ToaFixed", (STATE_LIMIT,)),
        Model("hotstuff", f"{LARGE}/hotstuff_signers.py::HotStuffFixed"),
        Model(
            "paxos",
            f"{LARGE}/paxos_numbered_nodes.py::PaxosFixed",
            ("-p", "MAX_ROUND=3", STATE_LIMIT),
        ),
    ],
}


def run_check(model: Model, checkout: Path) -> Run:
    """Measure `mc check` with the package of `checkout`.

    Raises: `CommandFailedError` unless it gives a verdict, `OutOfTimeError`.
    """
    measurement, (report,) = measure_check(model, checkout)
    if report["verdict"] == "inconclusive" and STATE_LIMIT not in model.options:
        message = f"inconclusive in {checkout}: {report['reason']}"
        raise CommandFailedError(message)
    result = {key: report[key] for key in ("exit_code", "distinct", "generated", "depth")}
    result["verdicts"] = {claim["name"]: claim["verdict"] for claim in report["properties"]}
    steps = report.get("cross_check", {}).get("steps", 0)
    return Run(measurement.cpu_s, measurement.peak_bytes / 2**20, result, steps)


def compare(model: Model, other: Path, turns: int) -> Comparison:
    """Run a model in both checkouts."""
    theirs, ours = fastest_runs(
        lambda: (run_check(model, other), run_check(model, ROOT)), turns, lambda run: run.cpu_s
    )
    print(f"{model.name}: {theirs.cpu_s:.2f} s -> {ours.cpu_s:.2f} s", file=sys.stderr)
    return Comparison(model.name, theirs, ours)


def format_group(group: str, rows: Sequence[Comparison]) -> str:
    """Return the table of a group and its geometric means.  Requires: there is a row."""
    header = [group, "states", "other, s", "ours, s", "speed-up", "other, MiB", "ours, MiB"]
    table = format_table([*header, "cross-check steps"], map(_format_row, rows))
    other_s = geometric_mean(row.other.cpu_s for row in rows)
    ours_s = geometric_mean(row.ours.cpu_s for row in rows)
    memory = geometric_mean(row.ours.peak_mib / row.other.peak_mib for row in rows)
    return (
        f"{table}\n\nGeometric means: {other_s:.2f} s -> {ours_s:.2f} s, "
        f"{other_s / ours_s:.2f} times as fast, in {memory:.2f} times the memory.\n"
    )


def _format_row(row: Comparison) -> list[str]:
    name, other, ours = row
    steps = f"{other.cross_check_steps:,} -> {ours.cross_check_steps:,}"
    if ours.cross_check_steps < other.cross_check_steps:
        steps += " **fell**"
    times = [f"{figure:.2f}" for figure in (other.cpu_s, ours.cpu_s, row.speed_up)]
    memory = [f"{run.peak_mib:.0f}" for run in (other, ours)]
    return [f"`{name}`", f"{ours.result['distinct']:,}", *times, *memory, steps]


if __name__ == "__main__":
    sys.exit(run_groups(__doc__, GROUPS, compare, format_group, needs_other=True))
