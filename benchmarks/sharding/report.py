"""The report of the scale benchmark, and the cost model that follows from its records."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from comparison.markdown import format_table

from modelcheck.source.quoting import format_size
from sharding import plan
from sharding.runner import Record

Records: TypeAlias = Mapping[str, Record]

_STATES, _NODES, _CORES_PER_NODE = 10**11, 32, 8
"""The search whose cost is predicted."""

_FORMULAS = """\
For *S* states in *d* levels, on *n* nodes of *c* cores:

| cost | estimate |
|---|---|
| time | *S* · *t* / (*n* · *c* · *e*) |
| disk | *S* · *b* |
| reads | *S* · *b* · *d* / 2 |

A state takes *t* on one core, and *b* bytes when the store is largest. *e* is the efficiency of
a cluster, and 1 without one. A wide level reads all earlier states in sequence, but a narrow one
skips most blocks. Measure *t* and *b* for your spec with `--store`, `--time` and `--json`."""
_CAVEATS = """\
The prediction is optimistic. It assumes that the storage and the network keep up, and that 32
nodes are as efficient as two on one machine, although 31 of 32 successors then leave their node
instead of half. A larger model also has more levels and more successors for each state, which
raises *t*. There are 64 shards, so more than 64 nodes gain nothing."""


def format_report(records: Records) -> str:
    """Return a table for each model and, if a cluster was measured, the cost model."""
    header = ("run", "options", "search s", "states/s", "of the first row", "peak memory")
    header += ("disk", "peak disk", "checkpoints")
    parts: list[str] = []
    for title in dict.fromkeys(each.title for each in records.values()):
        runs = {name: each for name, each in records.items() if each.title == title}
        first = next(iter(runs.values()))
        parts.append(f"**{title}**: {first.distinct:,} states.")
        parts.append(format_table(header, (_run_row(*run, first) for run in runs.items())))
    if records.keys() >= {plan.RAY, plan.ON_DISK}:
        parts += ["### Cost model", format_cost_model(records)]
    return "\n\n".join(parts)


def _run_row(name: str, record: Record, first: Record) -> tuple[str, ...]:
    sizes = (record.peak_bytes, record.disk_bytes, record.peak_disk_bytes)
    share = record.checkpoint_s / record.search_s
    return (
        *(f"`{name}`", f"`{record.options}`", f"{record.search_s:,.1f}"),
        *(f"{record.rate:,.0f}", f"{record.rate / first.rate:.0%}"),
        *(format_size(size) if size else "" for size in sizes),
        f"{record.checkpoints}, in {share:.1%} of the time" if record.checkpoints else "",
    )


def format_cost_model(records: Records) -> str:
    """Return the measured costs per state, and what they predict for a large cluster."""
    models = [records[name] for name in (plan.ON_DISK, plan.RAFT_ON_DISK) if name in records]
    efficiency = min(1.0, records[plan.RAY].rate / records[plan.ON_DISK].rate)
    header = ("measured on", "states", "depth", "*t*, core µs a state", "*b*, bytes a state")
    search = f"10¹¹ states on {_NODES} nodes of {_CORES_PER_NODE} cores"
    costs = (
        (
            *(each.title, f"{each.distinct:,}", str(each.depth)),
            f"{each.cores / each.rate * 1e6:.2f}",
            f"{each.peak_disk_bytes / each.distinct:.1f}",
        )
        for each in models
    )
    return "\n\n".join(
        [
            _FORMULAS,
            format_table(header, costs),
            f"*e* is {efficiency:.2f}: the rate of `{plan.RAY}` over that of `{plan.ON_DISK}`.",
            f"**A prediction, not a measurement:** {search}, with the same depth and costs.",
            format_table(
                ("states like those of", "time", "disk", "reads from the store, all nodes"),
                (_prediction(each, efficiency) for each in models),
            ),
            _CAVEATS,
        ]
    )


def _prediction(record: Record, efficiency: float) -> tuple[str, ...]:
    core_s = _STATES * record.cores / record.rate
    seconds = core_s / (_NODES * _CORES_PER_NODE * efficiency)
    disk_bytes = _STATES * record.peak_disk_bytes // record.distinct
    read_rate = format_size(round(disk_bytes * record.depth / 2 / seconds))
    return record.title, f"{seconds / 60:,.0f} min", format_size(disk_bytes), f"{read_rate}/s"
