"""Statistics that are recorded on first sight: closure counters, `itertools.count`s and timers.

A *timer* is a variable to which code adds a clock's value, as in `STATS["total"] += elapsed`.
`logging_flow.py` follows the value that far, and the variable's `WriteOnly` takes over from there.

None of the three can pass for a cache, so each is harmless only if no run sees its real value.  A
masked run shows that only if it has not *bypassed* the mask, in one of these ways:

    next(alias)                    it advances the real count
    is_open = True                 it replaces the mask, so the variable may be a flag
    last = next(ids)               it stores the mask, so a real run stores a value that has none

A statistic must exist from the start, since a mask would hide the branch that runs in its absence.
`mask_tracer.py` and `GlobalsSnapshot.may_hide_reads` cover the reads that a mask cannot notice.

The tests are in `tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping
from itertools import count
from typing import Final

from modelcheck.engines.python.tier.watching.counter_views import CountProgress
from modelcheck.engines.python.tier.watching.library_statistics import (
    Holders,
    Statistics,
    Variable,
    WriteOnly,
)
from modelcheck.engines.python.tier.watching.shallow_copies import (
    ShallowCopies,
    Site,
    are_equal,
    items_of,
)
from modelcheck.lang.defaults import parts_of
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime.structure import PyObject

_STATISTIC_TYPES: Final = frozenset({int, float, list, deque, WriteOnly})


class EagerStatistics(Statistics):
    """Adds the eager statistics of a group to the others.  Call `end_run` before each `reset`."""

    def __init__(
        self, group: ShallowCopies, holders: Holders, originals: Mapping[int, PyObject]
    ) -> None:
        super().__init__(group, holders)
        self._originals = originals
        """The first copy of each container whose copy has been replaced."""
        self.names: list[str] = []
        """The names of the eager statistics, in the order in which they were recorded."""
        self.has_bypassed_mask = False
        self.advanced_counters: set[int] = set()
        """The group's `counters` that the last run has changed."""
        self.new_counters: set[int] = set()
        """Those of `advanced_counters` that no earlier run has changed."""
        self._known_counters: set[int] = set()
        self._eager_variables: set[Variable] = set()
        self._timers: set[Variable] = set()
        self._has_real_value = False
        """Whether the current run has used a timer or a count that had no mask."""

    def accept_timer(self, owner: PyObject, key: PyObject) -> bool:
        """Record that the run may add a clock's value to an item or attribute of `owner`.

        Return `False` if that is not a number or a log that a library holds.
        """
        indexes = self._group.indexes_of(owner)
        if len(indexes) != 1 or not is_a(self._group.copies[indexes[0]], dict):
            return False
        timer = Variable(indexes[0], key)
        value = self._group.live[timer.container].get(key)
        if timer not in self._timers:
            _, name, is_namespace = self._group.sources[timer.container]
            attribute = str(key) if is_namespace else ""
            self._group.sites[name + attribute] = Site(owner, attribute)
            variables = {timer}
            if type(value) in {list, deque}:
                logs = self._group.indexes_of(value)
                variables = self.add(logs[0], None, value) if logs else None
            if not self._record(name + attribute, variables):
                return False
            self._timers.add(timer)
            self.mask_usage.has_timers = True
        self._has_real_value |= type(value) is not WriteOnly
        return True

    @property
    def has_unmasked_timer(self) -> bool:
        return not self._are_masked(self._timers)

    def _are_masked(self, variables: set[Variable]) -> bool:
        return all(type(self._group.live[index].get(key)) is WriteOnly for index, key in variables)

    def _record(self, name: str, variables: set[Variable] | None) -> bool:
        """Record the variables of one statistic; return `False` if they cannot be masked."""
        if not variables or not all(map(self._can_be_masked, variables)):
            return False
        self.variables |= variables
        self._eager_variables |= variables
        self.names.append(name)
        return True

    def _can_be_masked(self, variable: Variable) -> bool:
        index, key = variable
        original = self._originals.get(index, self._group.copies[index])
        values = original.get(key), self._group.live[index].get(key)
        return all(type(value) in _STATISTIC_TYPES or is_a(value, count) for value in values)

    def end_run(self, *, is_masked: bool) -> str | None:
        """Record the counters that a run has changed, or name one that cannot be masked."""
        group = self._group
        self.advanced_counters = {
            index
            for index in group.counters
            if not are_equal(group.live[index], group.copies[index])
        }
        self.new_counters = self.advanced_counters - self._known_counters
        for index in sorted(self.new_counters):
            owner, name, _ = group.sources[index]
            if is_a(owner, CountProgress):
                owner = owner.counter
                variables = self.sole_variables(owner)
            else:
                variables = {Variable(index, "cell_contents")}
            group.sites[name] = Site(owner)
            if not self._record(name, variables):
                return name
            self._known_counters.add(index)
        for index in self.advanced_counters:
            if is_a(owner := group.sources[index].owner, CountProgress):
                owner.progress = group.copies[index]["progress"]  # `reset` does the cells.
                self._has_real_value |= index not in self.new_counters
        self._has_real_value |= not self._are_masked(self._eager_variables)
        self.has_bypassed_mask |= is_masked and self._has_real_value
        self._has_real_value = False
        return None

    def check_change(self, index: int, old: PyObject, new_items: Iterable[PyObject]) -> None:
        """Note if a masked run has stored a mask in a container, which had the contents `old`."""
        before = _count_masks(items_of(old))
        after = _count_masks(items_of(self._group.live[index]))
        self.has_bypassed_mask |= after > before or _count_masks(parts_of(new_items)) > 0


def _count_masks(objects: Iterable[PyObject]) -> int:
    return [*map(type, objects)].count(WriteOnly)
