"""Choose what orders a log, and build the chains of its events."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import accumulate
from typing import NamedTuple, TypeAlias

from modelcheck.logs.entries import Entry, Outcome
from modelcheck.logs.events import Chains, LogEvent, Origin, StepPattern
from modelcheck.logs.ordering.intervals import place_by_time, place_calls
from modelcheck.logs.ordering.placement import Placement
from modelcheck.logs.ordering.timestamps import to_nanoseconds
from modelcheck.logs.ordering.vector_clocks import has_vector_clock, place_by_clocks

MappedEntry: TypeAlias = tuple[Entry, Sequence[tuple[StepPattern, ...]]]
"""An entry with its consecutive steps, each of which is a tuple of alternatives."""


class Order(NamedTuple):
    """The partial order of a log's events."""

    chains: Chains
    truncated: frozenset[int]
    """The chains whose lost events could precede events of other chains."""
    basis: str
    """What the order rests on: `lines`, `vector clocks`, `time` or `calls and returns`."""


def order_events(
    mapped: Sequence[MappedEntry], *, skew_s: float | None = None, truncated: Collection[str] = ()
) -> Order:
    """Order entries, which are given in the order of their files and lines.

    Each entry needs a step, and an open call exactly one.  `truncated` has the paths of the files
    that end in an incomplete line.  Raises `ConfigError` if clocks or times are unusable.
    """
    entries = [entry for entry, _ in mapped]
    if any(each.call for each in entries):
        basis, placement = "calls and returns", place_calls(entries, skew_s)
    elif any(has_vector_clock(each) for each in entries if "clock" in each.fields):
        basis, placement = "vector clocks", place_by_clocks(entries)
    elif skew_s is not None:
        basis, placement = "time", place_by_time(entries, skew_s)
    else:
        basis, placement = "lines", _place_by_lines(entries)
    chains = _build_chains(mapped, placement)
    paths = {each.path for each in entries}
    # If the lines of one file are the order, what was lost comes after everything that remains.
    is_prefix = len(paths.union(truncated)) == 1 and (
        basis == "lines" or all(each.call and "event" not in each.fields for each in entries)
    )
    if not truncated or is_prefix:
        return Order(chains, frozenset(), basis)
    ends = {index for path in truncated for index in _entries_before_loss(entries, path)}
    cut = {number for number, chain in enumerate(placement.chains) if not ends.isdisjoint(chain)}
    if not paths.issuperset(truncated):
        cut.add(len(chains))
        chains = (*chains, ())
    return Order(chains, frozenset(cut), basis)


def _entries_before_loss(entries: Sequence[Entry], path: str) -> list[int]:
    """Return the entries of a truncated file whose chains the lost events could continue."""
    own = [index for index, each in enumerate(entries) if each.path == path]
    returns = [
        (call.return_position, index)
        for index in own
        if (call := entries[index].call) and call.returned and "event" not in entries[index].fields
    ]
    # A call on a lost line starts after the last return of the file, whatever its process.
    return [max(returns)[1]] if returns else own


def _place_by_lines(entries: Sequence[Entry]) -> Placement:
    by_file: dict[str, list[int]] = {}
    for index, entry in enumerate(entries):
        by_file.setdefault(entry.path, []).append(index)
    chains = list(by_file.values())
    if len(chains) <= 1:
        return Placement(chains, {}, range(len(entries)))
    hints = [each.fields.get("time", each.fields.get("clock")) for each in entries]
    times = to_nanoseconds(hints) if any(each is not None for each in hints) else None
    keys = [0.0] * len(entries)
    for chain in chains:
        latest: float = 0
        for count, index in enumerate(chain):
            hint = times[index] if times else count / len(chain)
            keys[index] = latest = hint if hint is not None and hint > latest else latest
    return Placement(chains, {}, sorted(range(len(entries)), key=keys.__getitem__))


def _build_chains(mapped: Sequence[MappedEntry], placement: Placement) -> Chains:
    ranks = [0] * len(mapped)
    total = 0
    for index in placement.schedule:
        ranks[index] = total
        total += len(mapped[index][1])
    after = placement.after
    if total > len(mapped):  # The edges count entries, and must count events.
        counts = [
            list(accumulate((len(mapped[index][1]) for index in chain), initial=0))
            for chain in placement.chains
        ]
        after = {
            index: tuple((chain, counts[chain][count]) for chain, count in edges)
            for index, edges in after.items()
        }
    chains: list[tuple[LogEvent, ...]] = []
    for chain in placement.chains:
        events: list[LogEvent] = []
        for index in chain:
            entry, steps = mapped[index]
            origin, call = Origin(entry.path, entry.line), entry.call
            is_open = call is not None and call.outcome is Outcome.OPEN
            returned = call.returned if call else None
            edges, rank = after.get(index, ()), ranks[index]
            for patterns in steps:
                events.append(
                    LogEvent(
                        origin, entry.name, patterns, edges, rank, is_open, returned, entry.process
                    )
                )
                edges, rank = (), rank + 1
        chains.append(tuple(events))
    return tuple(chains)
