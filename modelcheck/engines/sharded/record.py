"""What the coordinator knows about a sharded search; with the shards, it makes a checkpoint."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import astuple, dataclass, field, replace
from enum import IntEnum
from typing import Any, Final, NamedTuple

from modelcheck.engines.native.abi.claim_bits import ClaimMasks
from modelcheck.engines.native.abi.kernel_structs import MASK_BITS
from modelcheck.engines.native.abi.monitor import MISSED
from modelcheck.engines.sharded.messages import STUCK, Tally
from modelcheck.results.slowdown import Cause, Effect, Slowdown
from modelcheck.results.verdict import Statistics
from modelcheck.source.span import Span

STEP_ERROR: Final = MASK_BITS
"""A key beyond the claim bits, for a state with a step that raises."""

FINAL_ERROR: Final = MASK_BITS + 1
"""Likewise, for a state without successors in which a `@final` method raises."""

HIDDEN_DEADLOCK: Final = MASK_BITS + 2


class LevelState(NamedTuple):
    """A packed state and its depth."""

    depth: int
    state: int


class BailoutKind(IntEnum):
    """The work on which compiled code bailed out."""

    EXPANSION = 0
    DEADLOCK = 1
    STEP_CLAIMS = 2
    STATE_CLAIMS = 3


class Bailout(NamedTuple):
    """A task for the slow path.  `target` and `bits` belong to a step from `state`."""

    state: int
    kind: BailoutKind
    target: int = 0
    bits: int = 0


@dataclass(slots=True)
class OpenLevel:
    """The work on the level after the last complete one.  A widening discards it."""

    is_closing: bool = False
    """Whether the frontier is expanded, and its successors are being deduplicated."""
    expansion: Tally = field(default_factory=Tally)
    closing: Tally = field(default_factory=Tally)
    slowdowns: tuple[Slowdown, ...] = ()
    obstacle: Bailout | None = None
    """The least task that needs a wider layout, or a search without symmetry reduction."""

    @property
    def is_begun(self) -> bool:
        return self.is_closing or self.expansion.expanded > 0 or self.obstacle is not None


@dataclass(slots=True)
class SearchRecord:
    """The counts and first hits of the complete levels, and the work on the next one."""

    depth: int = -1
    """The deepest complete level; the expansion of level -1 yields the initial states."""
    frontier: int = 0
    """The states of that level that are within the constraints."""
    total: Tally = field(default_factory=Tally)
    """The sum of the levels, without their hits."""
    state_hits: dict[int, LevelState] = field(default_factory=dict[int, LevelState])
    step_hits: dict[int, tuple[LevelState, int]] = field(
        default_factory=dict[int, tuple[LevelState, int]]
    )
    idle_levels: int = 0
    """A bit for each level that remains to be searched for a hidden deadlock."""
    parents: dict[LevelState, int] = field(default_factory=dict[LevelState, int])
    """The predecessors that have been found for traces."""
    raisers: set[str] = field(default_factory=set[str])
    slowdowns: tuple[Slowdown, ...] = ()
    lost_symmetry: Cause | None = None
    level: OpenLevel = field(default_factory=OpenLevel)
    unmonitored_levels: int = 0
    """The number of levels, from the first, that this build's liveness monitor has not seen."""
    is_remonitoring: bool = False
    """Whether the shards' candidates and cursors belong to the deepest of those levels."""

    @property
    def facts(self) -> int:
        """The facts of the liveness monitor about the complete levels."""
        return self.total.facts | (MISSED if self.unmonitored_levels else 0)

    def forget_facts(self) -> None:
        """Drop all that the liveness monitor has found, also in the open level."""
        level = self.level
        self.total = replace(self.total, facts=0)
        self.state_hits = {key: hit for key, hit in self.state_hits.items() if key < STUCK}
        hits = {key: hit for key, hit in level.expansion.state_hits.items() if key < STUCK}
        level.expansion = replace(level.expansion, facts=0, state_hits=hits)
        level.closing = replace(level.closing, facts=0)
        self.unmonitored_levels = max(0, self.depth + level.is_begun)
        self.is_remonitoring = False

    def add_facts(self, depth: int, tally: Tally) -> None:
        """Add what the liveness monitor has found in a complete level, and no counts."""
        self.total += Tally(facts=tally.facts)
        for key, state in tally.state_hits.items():
            if key >= STUCK or key == STEP_ERROR:  # the monitor may miss a state that raises
                hit = LevelState(depth, state)
                self.state_hits[key] = min(hit, self.state_hits.get(key, hit))

    @property
    def statistics(self) -> Statistics:
        """The counts so far, including the open level."""
        expansion, found = self.level.expansion, self.level.closing.distinct
        depth = self.depth + 1 if found else self.depth if self.frontier else self.depth - 1
        generated = self.total.generated + expansion.generated
        return Statistics(self.total.distinct + found, generated, max(0, depth))

    def has_violation(self, masks: ClaimMasks) -> bool:
        """Return whether a complete level has a violation or an evaluation error."""
        violations = masks.violations | 1 << STEP_ERROR | 1 << FINAL_ERROR
        return any(violations >> bit & 1 for bit in self.state_hits) or any(
            masks.steps >> bit & 1 for bit in self.step_hits
        )

    def with_level_closed(self) -> SearchRecord:
        """Return the record in which the open level counts as complete."""
        level, depth = self.level, self.depth
        states = {
            bit: LevelState(at, state)
            for at, tally in ((depth + 1, level.closing), (depth, level.expansion))
            for bit, state in tally.state_hits.items()
        }
        steps = {
            bit: (LevelState(depth, before), after)
            for bit, (before, after) in level.expansion.step_hits.items()
        }
        return replace(
            self,
            depth=depth + 1,
            frontier=level.closing.distinct,
            total=replace(
                self.total + level.expansion + level.closing, state_hits={}, step_hits={}
            ),
            state_hits=states | self.state_hits,
            step_hits=steps | self.step_hits,
            idle_levels=self.idle_levels | (1 << depth if level.expansion.has_idle_states else 0),
            slowdowns=sum_slowdowns((*self.slowdowns, *level.slowdowns)),
            level=OpenLevel(),
        )

    def reencoded(self, convert: Callable[[int], int]) -> SearchRecord:
        """Return the record of the complete levels, with its states in another layout."""
        return replace(
            self,
            state_hits={
                bit: LevelState(depth, convert(state))
                for bit, (depth, state) in self.state_hits.items()
            },
            step_hits={
                bit: (LevelState(depth, convert(before)), convert(after))
                for bit, ((depth, before), after) in self.step_hits.items()
            },
            parents={},
            level=OpenLevel(),
            unmonitored_levels=min(self.unmonitored_levels, self.depth),
            is_remonitoring=False,
        )

    def to_json(self) -> dict[str, Any]:
        """Return a JSON object, with states in hexadecimal.

        `search` has these keys:

        - `depth`: the deepest complete level. It is 0 for the initial states, and -1 before them.
        - `frontier`: the number of states to expand in that level.
        - `total`: the tally of the complete levels.
        - `stateHits`: `[bit, depth, state]` for the least state at the least depth that violates a
          claim or satisfies a cover.
        - `stepHits`: `[bit, depth, source, target]`, likewise for steps.
        - `parents`: `[depth, state, predecessor]` for the steps of traces that have been rebuilt.
        - `idleLevels`: a mask of the levels to search for a hidden deadlock.
        - `raisers`: what has raised an error.
        - `slowPath`: the causes and counts of the steps that compiled code left to CPython.
        - `lostSymmetry`: why symmetry reduction is off, or `null`.
        - `unmonitoredLevels`: the number of levels, from the first, whose checks for liveness must
          be repeated. If absent, it is 0.
        - `isRemonitoring`: whether the shards' `candidates` and `expanded` belong to the deepest of
          those levels. If absent, it is `false`.
        - `level`: the open level. It has `isClosing`, the tallies of its `expansion` and `closing`,
          its `slowPath`, and the `obstacle` that needs a wider layout.

        Bits up to 61 belong to the claims in `numbering`. Bit 62 is a deadlock, 63 a claim that
        raises, 64 a step that raises, 65 a `@final` method that raises, and 66 a hidden deadlock.
        The hits of the safety checks for liveness have the bits from 128 on.
        """
        level, lost = self.level, self.lost_symmetry
        return {
            "depth": self.depth,
            "frontier": self.frontier,
            "total": self.total.to_json(),
            "stateHits": [[bit, at, hex(state)] for bit, (at, state) in self.state_hits.items()],
            "stepHits": [
                [bit, at, hex(before), hex(after)]
                for bit, ((at, before), after) in self.step_hits.items()
            ],
            "idleLevels": hex(self.idle_levels),
            "parents": [
                [at, hex(state), hex(parent)] for (at, state), parent in self.parents.items()
            ],
            "raisers": sorted(self.raisers),
            "slowPath": _slowdowns_to_json(self.slowdowns),
            "lostSymmetry": None if lost is None else _cause_to_json(lost),
            "unmonitoredLevels": self.unmonitored_levels,
            "isRemonitoring": self.is_remonitoring,
            "level": {
                "isClosing": level.is_closing,
                "expansion": level.expansion.to_json(),
                "closing": level.closing.to_json(),
                "slowPath": _slowdowns_to_json(level.slowdowns),
                "obstacle": None if level.obstacle is None else list(map(hex, level.obstacle)),
            },
        }

    @staticmethod
    def from_json(data: Mapping[str, Any]) -> SearchRecord:
        """Return the record that `to_json` wrote."""
        level, lost = data["level"], data["lostSymmetry"]
        obstacle = None
        if level["obstacle"] is not None:
            state, kind, target, bits = (int(text, 16) for text in level["obstacle"])
            obstacle = Bailout(state, BailoutKind(kind), target, bits)
        return SearchRecord(
            data["depth"],
            data["frontier"],
            Tally.from_json(data["total"]),
            {bit: LevelState(at, int(state, 16)) for bit, at, state in data["stateHits"]},
            {
                bit: (LevelState(at, int(before, 16)), int(after, 16))
                for bit, at, before, after in data["stepHits"]
            },
            int(data["idleLevels"], 16),
            {
                LevelState(at, int(state, 16)): int(parent, 16)
                for at, state, parent in data["parents"]
            },
            set(data["raisers"]),
            _slowdowns_from_json(data["slowPath"]),
            None if lost is None else _cause_from_json(lost),
            OpenLevel(
                level["isClosing"],
                Tally.from_json(level["expansion"]),
                Tally.from_json(level["closing"]),
                _slowdowns_from_json(level["slowPath"]),
                obstacle,
            ),
            data.get("unmonitoredLevels", 0),
            data.get("isRemonitoring", False),
        )


def sum_slowdowns(slowdowns: Iterable[Slowdown]) -> tuple[Slowdown, ...]:
    """Return one entry for each cause, whatever the order in which they occurred."""
    merged: dict[object, Slowdown] = {}
    for slowdown in sorted(slowdowns, key=lambda entry: (entry.cause.span.line, repr(entry.cause))):
        first = merged.get(slowdown.cause.key)
        merged[slowdown.cause.key] = (
            slowdown if first is None else replace(first, steps=first.steps + slowdown.steps)
        )
    return tuple(merged.values())


def _cause_to_json(cause: Cause) -> dict[str, Any]:
    *span, _inlined_at = astuple(cause.span)
    return {"reason": cause.reason, "help": cause.help, "span": span, "isError": cause.is_error}


def _cause_from_json(data: Mapping[str, Any]) -> Cause:
    return Cause(data["reason"], data["help"], Span(*data["span"]), data["isError"])


def _slowdowns_to_json(slowdowns: Iterable[Slowdown]) -> list[dict[str, Any]]:
    return [{**_cause_to_json(slowdown.cause), "steps": slowdown.steps} for slowdown in slowdowns]


def _slowdowns_from_json(data: Iterable[Mapping[str, Any]]) -> tuple[Slowdown, ...]:
    return tuple(
        Slowdown(_cause_from_json(entry), (Effect.SLOW_PATH,), entry["steps"]) for entry in data
    )
