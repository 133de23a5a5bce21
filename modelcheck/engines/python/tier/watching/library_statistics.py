"""Recognise the counters and logs of a library, which change in every run of an action or a claim.

A cache stops changing when a run is repeated, but `calls += 1` and `log.append(x)` do not.  Such a
*statistic* is harmless if nothing reads it.  It is handled in three steps:

1. `CacheAudit.examine_change` repeats a run that has changed a library.  Each container that
   changes again is passed to `Statistics.add`.  If that refuses one, the spec is rejected.
2. After each later run, `Statistics.reset` undoes the change, so that the run does not make a new
   version of the library's globals (`library_versions.py`).
3. `CacheAudit.check` repeats runs with a `WriteOnly` in each variable that holds a statistic, and
   rejects the spec if they read it.

The second step would hide the effect of `if calls > 100`, so it is sound only with the third.
`test_a_global_that_is_no_cache_is_rejected` in `tests/verdicts/test_library_state.py` checks that.
`eager_statistics.py` adds those that need no first step.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from types import MappingProxyType
from typing import Final, NamedTuple, NoReturn, TypeAlias

from modelcheck.engines.python.tier.watching.shallow_copies import (
    ShallowCopies,
    StatisticRead,
    are_equal,
)
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime.structure import PyObject

_NUMBERS: Final = frozenset({int, float})

Holders: TypeAlias = Callable[[PyObject], set[int]]
"""Returns the `id`s of the watched objects that refer to an object."""


@dataclass
class MaskUsage:
    """What all masks of a search share."""

    reads: int = 0
    has_timers: bool = False
    """If so, each sum gets a new mask, since a time of zero hides that a dict has changed."""


class WriteOnly:
    """Stands for any value of a counter or a log.  It can be added to, and counts other uses.

    Each variable has its own, since containers take identical items for equal without asking them.
    """

    __slots__ = ("usage",)  # A search of a library's data must not ask for a `__dict__`.

    def __init__(self, usage: MaskUsage) -> None:
        self.usage = usage

    def _add(self, *_: object) -> WriteOnly:
        return WriteOnly(self.usage) if self.usage.has_timers else self

    def _append(self, _: object) -> None:
        pass

    def _read(self, *_: object) -> NoReturn:
        self.usage.reads += 1  # The reader may catch the exception.
        raise StatisticRead(self)

    def __getattribute__(self, name: str) -> PyObject:
        if name not in {"usage", "append", "extend"}:  # `isinstance` asks for `__class__`.
            WriteOnly._read(self)
        return object.__getattribute__(self, name)

    # `count += 1`, `next(ids)` and `log.append(x)` are allowed.  Python looks up operators on the
    # class, past `__getattribute__`, so each way of reading has to be listed.
    __add__ = __radd__ = __sub__ = __next__ = _add
    append = extend = _append
    __eq__ = __lt__ = __le__ = __gt__ = __ge__ = __hash__ = __index__ = __repr__ = _read
    __len__ = __getitem__ = __format__ = __neg__ = __abs__ = __round__ = _read
    __mod__ = __mul__ = __truediv__ = __floordiv__ = __and__ = __rshift__ = __pow__ = _read
    __rmod__ = __rmul__ = __rtruediv__ = __rfloordiv__ = __rsub__ = __rpow__ = _read
    __or__ = __xor__ = __lshift__ = __divmod__ = __invert__ = __pos__ = __trunc__ = _read
    __ror__ = __rxor__ = __rlshift__ = __rdivmod__ = __rand__ = __rrshift__ = _read


_COUNTER_TYPES: Final = _NUMBERS | {WriteOnly}


class Variable(NamedTuple):
    """An entry of a watched dict."""

    container: int
    key: PyObject


class Statistics:
    """The counters and logs among the containers of a group.  It never changes their copies."""

    def __init__(self, group: ShallowCopies, holders: Holders) -> None:
        self._group, self._holders = group, holders
        self.variables: set[Variable] = set()
        """The variables that hold a counter or a log."""
        self.mask_usage = MaskUsage()
        self.masks = defaultdict[Variable, WriteOnly](partial(WriteOnly, self.mask_usage))
        self._logs: set[int] = set()
        """The indexes of the lists and deques that are logs."""

    def add(self, index: int, old: PyObject, now: PyObject) -> set[Variable] | None:
        """Record the statistics that explain why container `index` went from `old` to `now`.

        Return the variables that hold them, or `None` if the change is of any other kind.
        """
        if is_a(now, dict) and old.keys() == now.keys():  # perhaps counters
            variables = _changed_variables(index, old, now)
            if any(type(now[variable.key]) not in _NUMBERS for variable in variables):
                return None
        elif type(now) in {list, deque}:  # perhaps a log
            variables = self.sole_variables(self._group.live[index])
            if not variables:
                return None
            self._logs.add(index)
        else:
            return None
        self.variables |= variables
        return variables

    def sole_variables(self, obj: PyObject) -> set[Variable]:
        """Return the watched variables that hold an object, or none if anything else holds it.

        A default argument, say, would let code read the object without going through a mask.
        """
        variables = {
            Variable(index, key)
            for index, copy in enumerate(self._group.copies)
            if is_a(copy, dict)
            for key in copy
            if copy[key] is obj
        }
        owners = {id(self._group.sources[variable.container].owner) for variable in variables}
        return variables if self._holders(obj) <= owners else set()

    def reset(self) -> None:
        """Undo what a run has added to counters and logs."""
        for index, key in self.variables:
            live, copy = self._group.live[index], self._group.copies[index]
            if key in copy and type(live.get(key)) in _COUNTER_TYPES:
                if is_a(live, MappingProxyType):
                    setattr(self._group.sources[index].owner, key, copy[key])
                else:
                    live[key] = copy[key]
        for index in self._logs:
            self._group.live[index].clear()
            self._group.live[index].extend(self._group.copies[index])


def _changed_variables(container: int, old: PyObject, now: PyObject) -> set[Variable]:
    # Within lists, identical objects are equal without a call of their `==`.
    return {Variable(container, key) for key in now if not are_equal([old[key]], [now[key]])}
