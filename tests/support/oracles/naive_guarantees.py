"""The guarantees of broadcast and consensus, transcribed from their definitions.

An execution is a finite list of events, after which nothing happens.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import combinations, permutations, product
from typing import NamedTuple


class Event(NamedTuple):
    kind: str
    """`broadcast`, `deliver`, `propose`, `decide` or `crash`."""
    process: int
    value: int = 0


def _values(events: Sequence[Event], kind: str, process: int | None = None) -> list[int]:
    return [e.value for e in events if e.kind == kind and process in {None, e.process}]


def _correct(events: Sequence[Event], processes: range) -> list[int]:
    return [p for p in processes if not _values(events, "crash", p)]


def _is_preceded(events: Sequence[Event], kind: str, earlier: str) -> bool:
    return all(
        e.value in _values(events[:n], earlier) for n, e in enumerate(events) if e.kind == kind
    )


def _precedence(events: Sequence[Event], kinds: set[str]) -> set[tuple[int, int]]:
    """Return the transitive closure of "a process did one of `kinds` to m, then broadcast m'"."""
    pairs = {
        (a.value, b.value)
        for a, b in combinations(events, 2)
        if a.kind in kinds and b.kind == "broadcast" and a.process == b.process
    }
    while implied := {(a, d) for (a, b), (c, d) in product(pairs, pairs) if b == c} - pairs:
        pairs |= implied
    return pairs


def _respects(events: Sequence[Event], process: int, kinds: set[str]) -> bool:
    """Return whether a process never has a message without all that precede it."""
    for end in range(len(events) + 1):
        delivered = _values(events[:end], "deliver", process)
        if any(b in delivered and a not in delivered for a, b in _precedence(events[:end], kinds)):
            return False
    return True


def broadcast_guarantees(events: Sequence[Event], processes: range) -> dict[str, bool]:
    """Return whether each guarantee holds of an execution."""
    correct = _correct(events, processes)
    logs = {p: _values(events, "deliver", p) for p in processes}
    # `total_order` ignores the third and later deliveries of a message.
    cut = {p: [m for n, m in enumerate(log) if log[:n].count(m) < 2] for p, log in logs.items()}

    def is_everywhere(message: int) -> bool:
        return all(message in logs[p] for p in correct)

    return {
        "no_creation": _is_preceded(events, "deliver", "broadcast"),
        "no_duplication": all(len({*log}) == len(log) for log in logs.values()),
        "validity": all(is_everywhere(m) for p in correct for m in _values(events, "broadcast", p)),
        "agreement": all(is_everywhere(m) for p in correct for m in logs[p]),
        "uniform_agreement": all(is_everywhere(m) for p in processes for m in logs[p]),
        "fifo_order": all(_respects(events, p, {"broadcast"}) for p in correct),
        "causal_order": all(_respects(events, p, {"broadcast", "deliver"}) for p in processes),
        "pairwise_total_order": all(
            (logs[p].index(a) < logs[p].index(b)) == (logs[q].index(a) < logs[q].index(b))
            for p, q in combinations(correct, 2)
            for a, b in combinations({*logs[p]} & {*logs[q]}, 2)
        ),
        "total_order": all(
            a == b
            for p, q in combinations(correct, 2)
            for a, b in zip(cut[p], cut[q], strict=False)
        ),
    }


def consensus_guarantees(events: Sequence[Event], processes: range) -> dict[str, bool]:
    """Return whether each guarantee holds of an execution."""
    correct = _correct(events, processes)
    decisions = {p: _values(events, "decide", p) for p in processes}

    def agree(group: Sequence[int]) -> bool:
        return all(
            a == b for p, q in permutations(group, 2) for a in decisions[p] for b in decisions[q]
        )

    return {
        "validity": _is_preceded(events, "decide", "propose"),
        "integrity": all(len(each) <= 1 for each in decisions.values()),
        "agreement": agree(correct),
        "uniform_agreement": agree(processes),
        "termination": all(decisions[p] for p in correct),
    }
