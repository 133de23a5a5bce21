"""Draw a seeded sample of a search's states, and build the profile from it.

The profile says why a state space is large. `commands/check/steps.py` asks for the full one with
`--profile`, and for a short one when a limit or Ctrl-C has left no verdict after 100 states or
more. The sizes of the levels are exact. The rest comes from a sample, in three stages: the values
of fields (`parts.py`), the actions that first reached the states, and advice (`advice.py`). Of two
actions with the same result, the earlier one counts.

For example, the short profile of a million states with 31 scalars each draws 16,000 / 32 = 500 of
them. Three quarters are uniform over the states. Nearly all of those lie in the last levels, so the
other quarter is uniform over the depths, which shows how values grow.

Two rules hold throughout:

- The size of the sample depends only on the size and branching of the states, and its seed is
  fixed, so a profile is reproducible. The clock only ends work that is unexpectedly slow.
- The profile must never cost the result of the search. The sample runs the user's code when time or
  memory may be used up, so it has a watchdog, and any failure only adds a note to the stages that
  have finished.

Tests: `tests/cli/reports/test_profile.py`.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import filterfalse
from math import ceil
from random import Random
from typing import Final, NamedTuple

from modelcheck.commands.check.profile.advice import suggest_cuts
from modelcheck.commands.check.profile.parts import Depths, OrderedDictPart, Part, largest_first
from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import allow_memory, cooperating, postpone_deadline
from modelcheck.host.resources import resident_bytes
from modelcheck.host.watchdog import run_with_watchdog
from modelcheck.ir.types import ListKind, ListType
from modelcheck.ir.values import scalars_in
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, MemoryLimitExceeded, TimeLimitExceeded
from modelcheck.results.profile import Level, Profile
from modelcheck.results.verdict import Result
from modelcheck.runner.cross_check.comparison import silenced
from modelcheck.runner.drivers.searched import StateReader, StoredSearch
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.semantics.trace import State

# The budgets of the short profile.  The full one has `_FULL_EFFORT` times as much of each.
_STATES: Final = 1000
_SCALARS: Final = 16_000
"""The scalar values in all sampled states together, so that fewer large states are drawn."""
_SUCCESSORS: Final = 600
"""The successors that may be generated to find out which actions led to the sampled states."""
_PROCESSOR_S: Final = 1.0
_WALL_S: Final = 5.0
_FULL_EFFORT: Final = 10

_EXTRA_BYTES: Final = 96 << 20
"""The memory that the sample may add.

It must be less than `_MEMORY_MARGIN_BYTES` in `host/overrun.py`, or the supervisor (the parent
process, which enforces the limits) may kill this process before the sample stops itself.
"""
_MIN_STATES: Final = 8
"""So many states are drawn however large they are."""
_MIN_BRANCHING: Final = 4
"""Expanding a state is charged as at least this many successors."""
_MAX_LEVELS: Final = 100
"""The rows of the table by depth.  In a deeper search, adjacent levels share a row."""
_LAST_LEVELS: Final = 4
"""The number of final levels from which the report computes the trend."""
_CAUSES: Final[dict[type, str]] = {
    TimeLimitExceeded: "too little time",
    MemoryLimitExceeded: "too little memory",
    KeyboardInterrupt: "interrupted",
}


class _LevelBounds(NamedTuple):
    """The state ids of the complete levels.  Ids are in breadth-first order, so each is a range."""

    starts: Sequence[int]
    """The first id at each depth.  There may be millions of levels, so it is never copied."""
    levels: int
    """The number of complete levels; `starts` may have further entries."""
    end: int
    """The first id after the complete levels."""

    def ids(self, depth: int, count: int = 1) -> range:
        """Return the ids of `count` levels from `depth` on."""
        stop = self.starts[depth + count] if depth + count < self.levels else self.end
        return range(self.starts[depth], stop)

    def depth(self, state_id: int) -> int:
        return self.levels if state_id >= self.end else bisect_right(self.starts, state_id) - 1


def build_profile(search: StoredSearch | None, result: Result, *, is_full: bool) -> Profile:
    """Return as much of the profile as can be computed.  No failure of the sample escapes."""
    if search is None:
        return Profile(
            is_full, levels=(), last_levels=(), notes=("the search has left no states to profile",)
        )
    bounds, reader = _level_bounds(search), search.reader
    last = tuple(len(bounds.ids(depth)) for depth in range(bounds.levels)[-_LAST_LEVELS:])
    profile = Profile(is_full, tuple(_levels(bounds)), last)
    if reader is None:
        note = "to sample fields and actions, run with a limit and without `--store` or `--cluster`"
        return replace(profile, notes=(note,))
    if reader.size > result.statistics.distinct:
        profile = replace(profile, notes=("the levels include states that a constraint excludes",))
    sampler = _Sampler(reader, bounds, result, profile)
    try:
        _run_guarded(sampler.run, sampler.effort)
    except (Exception, Misspeculation, *STOP_EXCEPTIONS) as error:  # noqa: BLE001  # Keep the result.
        note = f"the sample was cut short ({_CAUSES.get(type(error), type(error).__name__)})"
        return replace(sampler.profile, notes=(*profile.notes, note))
    return sampler.profile


def _level_bounds(search: StoredSearch) -> _LevelBounds:
    """Return the bounds of the levels whose states have all been found.

    In a sharded search, which has no `reader`, the last of `level_starts` is the end of the last
    level. Otherwise it may be the start of a level whose end has not been recorded.
    """
    starts, reader = search.level_starts, search.reader
    end = starts[-1] if starts else 0
    if reader is not None and starts:
        # The level that was being expanded ends at the first child of one of its states.  In
        # breadth-first order the parents ascend too, so bisection finds that child.
        end = bisect_left(range(reader.size), starts[-1], key=reader.parent)
    return _LevelBounds(starts, bisect_left(starts, end), end)


def _levels(bounds: _LevelBounds) -> Iterator[Level]:
    """Yield the rows of the table by depth."""
    width = max(1, ceil(bounds.levels / _MAX_LEVELS))
    for depth in range(0, bounds.levels, width):
        yield Level(depth, min(depth + width, bounds.levels) - 1, len(bounds.ids(depth, width)))


def _run_guarded(work: Callable[[], None], effort: int) -> None:
    """Run `work` under limits of its own, since those of the search may be used up."""
    latch, used_bytes, seconds = current_latch(), resident_bytes(), _WALL_S * effort
    interrupts = latch.count
    deadline = Deadline.after(seconds).with_processor_budget(_PROCESSOR_S * effort)

    def exceeded_limit() -> type[BaseException] | None:
        # An earlier Ctrl-C has ended the search; only a new one ends the sample.
        if latch.count > interrupts:
            return KeyboardInterrupt
        if resident_bytes() > used_bytes + _EXTRA_BYTES:
            return MemoryLimitExceeded
        return TimeLimitExceeded if deadline.has_expired else None

    if interrupts > 1:  # The supervisor is about to kill this process.
        raise KeyboardInterrupt
    # The supervisor still enforces the limits of the search, so ask it for more.
    # `postpone_deadline` extends its deadline, and `cooperating` bounds this block if that has
    # already passed. The shield keeps a first Ctrl-C from raising, so that `exceeded_limit`
    # decides.
    allow_memory(used_bytes)
    with latch.shield(), cooperating(seconds), silenced():
        postpone_deadline(seconds)
        run_with_watchdog(work, exceeded_limit)


class _Sampler:
    """Replaces `profile` after each stage, so that it is valid whenever `run` is interrupted."""

    def __init__(
        self, reader: StateReader, bounds: _LevelBounds, result: Result, profile: Profile
    ) -> None:
        self._reader, self._bounds, self._result, self.profile = reader, bounds, result, profile
        self._random = Random(0)  # noqa: S311  # not for secrets
        self.effort = _FULL_EFFORT if profile.is_full else 1

    def run(self) -> None:
        reader, bounds, random = self._reader, self._bounds, self._random
        if not reader.size:
            return
        # States tend to grow with the depth, so the last one gives a cautious estimate.
        scalars = 1 + sum(1 for _ in scalars_in(reader.values(reader.size - 1)))
        size = self.effort * max(_MIN_STATES, min(_STATES, _SCALARS // scalars))
        uniform = random.sample(range(reader.size), min(reader.size, size * 3 // 4))
        depths = random.choices(range(bounds.levels), k=size // 4) if bounds.levels else []
        by_depth = [random.choice(bounds.ids(depth)) for depth in depths]
        fields = self._add_fields(sorted(filterfalse(reader.is_excluded, {*uniform, *by_depth})))
        # The states that were drawn by depth would distort the shares of the actions.
        steps = self._add_actions([*filterfalse(reader.is_excluded, uniform)])
        self.profile = replace(self.profile, advice=tuple(suggest_cuts(fields, steps)))

    def _add_fields(self, ids: Sequence[int]) -> list[Part]:
        """Add the figures of all parts, and return the fields' parts.  Requires: `ids` ascend."""
        columns: dict[str, Depths] = {field.name: {} for field in self._reader.module.fields}
        depth = 0
        for state_id in ids:  # in ascending order, so a value's first depth is its least
            depth = self._bounds.depth(state_id)
            for column, value in zip(columns.values(), self._reader.values(state_id), strict=True):
                column.setdefault(value, depth)
        fields: list[Part] = []
        for field in self._reader.module.fields:
            is_dict = isinstance(field.type, ListType) and field.type.kind is ListKind.ORDERED_DICT
            part_class = OrderedDictPart if is_dict else Part
            fields.append(part_class(field.name, columns[field.name]))
        frontier_depth = None if self._result.is_search_finished else depth
        parts = (part for field in sorted(fields, key=largest_first) for part in field.walk())
        summaries = tuple(part.summary(frontier_depth) for part in parts)
        self.profile = replace(self.profile, sampled=len(ids), parts=summaries)
        return fields

    def _add_actions(self, ids: Sequence[int]) -> dict[str, list[tuple[State, State]]]:
        """Count the action that first reached each state; return those steps, commonest first.

        Finding the action means expanding the parent again, so only a prefix of `ids` is used.
        Requires: `ids` are in random order.
        """
        reader = self._reader
        branching = max(
            _MIN_BRANCHING, self._result.statistics.generated // max(1, reader.expanded)
        )
        steps = defaultdict[str, list[tuple[State, State]]](list)
        for state_id in ids[: self.effort * _SUCCESSORS // branching]:
            parent = reader.parent(state_id)
            # An initial state has a negative parent. A parent from `expanded` on was cut off by a
            # limit, perhaps in an endless loop of the spec, so it must not be expanded again.
            if 0 <= parent < reader.expanded and (step := reader.step(parent, state_id)):
                # `after` is the target before symmetry reduction. The stored state may be a
                # renaming of it, in which fields that the step left alone would seem changed.
                action, after = step
                steps[reader.module.actions[action].name].append((reader.values(parent), after))
        counts = Counter({name: len(pairs) for name, pairs in steps.items()}).most_common()
        self.profile = replace(self.profile, actions=tuple(counts))
        return {name: steps[name] for name, _ in counts}
