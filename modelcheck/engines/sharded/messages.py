"""The picklable data that the coordinator and the nodes of a sharded search exchange.

A state is a packed state as an integer, and "least" is the order of integers.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import field
from itertools import zip_longest
from pathlib import Path
from typing import Any, Final, TypeAlias, TypeVar

from modelcheck.engines.native.abi.claim_bits import ClaimMasks
from modelcheck.engines.native.abi.kernel_structs import MASK_BITS
from modelcheck.engines.native.abi.monitor import MISSED
from modelcheck.engines.native.abi.state_layout import WORD_BITS
from modelcheck.engines.options import OptLevel
from modelcheck.host.cache import Cache
from modelcheck.source.frozen import frozen

SHARD_COUNT: Final = 64
ALL_BITS: Final = (1 << MASK_BITS) - 1

STUCK: Final = 2 * MASK_BITS
"""In `state_hits`, the key of the first obligation of the liveness monitor."""

Steps: TypeAlias = list[tuple[int, int]]
"""The action id and the target of each step from a state."""

ShardSnapshot: TypeAlias = dict[str, Any]
"""A JSON object from which any node can restore one shard."""

_T = TypeVar("_T", int, tuple[int, int])


@frozen(slots=True)
class NodeConfig:
    """The resources of each node.

    Without a `folder`, all runs stay in memory.  `memory_bytes` limits a node's whole process;
    `None` stands for what its machine can spare.
    """

    folder: Path | None = None
    memory_bytes: int | None = None
    threads: int = 1
    cache: Cache = field(default_factory=lambda: Cache(None))
    shard_count: int = SHARD_COUNT


@frozen(slots=True)
class NodeProgram:
    """A spec in one layout, as LLVM IR that each node compiles for its own processor.

    `masking_actions` has a bit for each action that may hide a deadlock.  `opt_level` is the first
    tier, as in `compile_spec`, and `optimised_level` the one that follows `NONE` for long code.
    """

    words: int
    actions: int
    probes: int
    masks: ClaimMasks
    masking_actions: int
    has_canonical: bool
    has_judge_step: bool
    actions_ir: str = field(repr=False)
    claims_ir: str = field(repr=False)
    optimised_level: OptLevel
    opt_level: OptLevel | None = None
    monitor_ir: str | None = field(default=None, repr=False)


@frozen(slots=True)
class Tally:
    """Counts and least hits within one level: a commutative monoid under `+`.

    Expanding a level gives `expanded`, `generated`, `action_counts`, `step_hits`, `always_enabled`,
    `has_idle_states` and the `DEADLOCK` bit of `state_hits`.  Closing one gives `distinct`,
    `excluded` and the other bits.  The target of a step hit is canonical.

    `always_enabled` has the actions that were enabled in every non-final state, and `covered` a bit
    for each probe that was hit.  Without `has_idle_states`, the level has no hidden deadlock; with
    it, it may have one, and this flag alone depends on timing.
    """

    distinct: int = 0
    excluded: int = 0
    expanded: int = 0
    generated: int = 0
    action_counts: tuple[int, ...] = ()
    state_hits: Mapping[int, int] = field(default_factory=dict[int, int])
    step_hits: Mapping[int, tuple[int, int]] = field(default_factory=dict[int, tuple[int, int]])
    always_enabled: int = ALL_BITS
    covered: int = 0
    has_idle_states: bool = False
    facts: int = 0
    """The array of the liveness monitor, as one number."""

    def __add__(self, other: Tally) -> Tally:
        """Return the tally of both parts of the work."""
        counts = zip_longest(self.action_counts, other.action_counts, fillvalue=0)
        return Tally(
            self.distinct + other.distinct,
            self.excluded + other.excluded,
            self.expanded + other.expanded,
            self.generated + other.generated,
            tuple(map(sum, counts)),
            least_by_key(self.state_hits, other.state_hits),
            least_by_key(self.step_hits, other.step_hits),
            self.always_enabled & other.always_enabled,
            self.covered | other.covered,
            self.has_idle_states or other.has_idle_states,
            self.facts | other.facts,
        )

    def to_json(self) -> dict[str, Any]:
        """Return a JSON object, with states and masks in hexadecimal.

        A tally has these keys:

        - `distinct`, `excluded`, `expanded`, `generated`: numbers of states.
        - `actionCounts`: a count for each action.
        - `stateHits`, `stepHits`: the least state or step for each bit.
        - `alwaysEnabled`, `covered`: masks of actions and of probes.
        - `hasIdleStates`: whether some state may be a hidden deadlock.
        - `livenessFacts`: the results of the safety checks for liveness.
        """
        return {
            "distinct": self.distinct,
            "excluded": self.excluded,
            "expanded": self.expanded,
            "generated": self.generated,
            "actionCounts": list(self.action_counts),
            "stateHits": {str(bit): hex(state) for bit, state in self.state_hits.items()},
            "stepHits": {str(bit): list(map(hex, step)) for bit, step in self.step_hits.items()},
            "alwaysEnabled": hex(self.always_enabled),
            "covered": hex(self.covered),
            "hasIdleStates": self.has_idle_states,
            "livenessFacts": hex(self.facts),
        }

    @staticmethod
    def from_json(data: Mapping[str, Any]) -> Tally:
        """Return the tally that `to_json` wrote."""
        return Tally(
            data["distinct"],
            data["excluded"],
            data["expanded"],
            data["generated"],
            tuple(data["actionCounts"]),
            {int(bit): int(state, 16) for bit, state in data["stateHits"].items()},
            {int(bit): (int(a, 16), int(b, 16)) for bit, (a, b) in data["stepHits"].items()},
            int(data["alwaysEnabled"], 16),
            int(data["covered"], 16),
            data["hasIdleStates"],
            int(data.get("livenessFacts", hex(MISSED)), 16),
        )


@frozen(slots=True)
class Report:
    """What a node did in one call.  Nothing is reported twice."""

    is_done: bool = True
    """Whether the node has finished its part of the phase; if not, repeat the call."""
    needs_exchange: bool = False
    """Whether batches for other nodes wait in memory."""
    tally: Tally = field(default_factory=Tally)
    unexpanded: tuple[int, ...] = ()
    """The states on which `expand` or `reencode` bailed out.  Nothing of them is counted."""
    undecided: tuple[int, ...] = ()
    """The expanded states without a successor on which `judge` bailed out."""
    unjudged_steps: tuple[tuple[int, int, int], ...] = ()
    """The source, canonical target and bits of the counted steps where `judge_step` bailed out."""
    unjudged: tuple[int, ...] = ()
    """The new states on which `judge` bailed out.  They count as distinct until `Node.exclude`."""
    predecessors: Mapping[int, int] = field(default_factory=dict[int, int])
    """The predecessor of each target with the least `storage_key`, of those found in this call."""
    idle: tuple[int, ...] = ()
    """Non-final states whose steps are all self-loops or of always-enabled actions."""
    memory_bytes: int = 0
    disk_bytes: int = 0


def merge_reports(reports: Iterable[Report]) -> Report:
    """Return the report of one call on all nodes, with its states in ascending order."""
    parts = list(reports)
    return Report(
        all(part.is_done for part in parts),
        any(part.needs_exchange for part in parts),
        sum((part.tally for part in parts), Tally()),
        tuple(sorted(state for part in parts for state in part.unexpanded)),
        tuple(sorted(state for part in parts for state in part.undecided)),
        tuple(sorted(step for part in parts for step in part.unjudged_steps)),
        tuple(sorted(state for part in parts for state in part.unjudged)),
        first_by_key(pair for part in parts for pair in part.predecessors.items()),
        tuple(sorted(state for part in parts for state in part.idle)),
        sum(part.memory_bytes for part in parts),
        sum(part.disk_bytes for part in parts),
    )


def least_by_key(*mappings: Mapping[int, _T]) -> dict[int, _T]:
    """Return the least value of each key in any of the mappings."""
    least: dict[int, _T] = {}
    for mapping in mappings:
        for key, value in mapping.items():
            least[key] = min(value, least.get(key, value))
    return least


def first_by_key(pairs: Iterable[tuple[int, int]]) -> dict[int, int]:
    """Return, for each key of the pairs, its state with the least `storage_key`."""
    return dict(sorted(pairs, key=lambda pair: storage_key(pair[1]), reverse=True))


def storage_key(state: int) -> tuple[int, ...]:
    """Return the key by which runs are sorted: the words of a state, without trailing zeros."""
    return tuple(state >> shift & ALL_BITS for shift in range(0, state.bit_length(), WORD_BITS))
