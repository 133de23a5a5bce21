"""Give the sets of a state another iteration order, for code that is not instrumented.

A library sees CPython's order, which depends on the order of insertion if hashes collide, and on
the hash seed or on addresses unless the members are made of numbers.  A state records none of
these.  So a run that thaws such a set counts as having seen its order, and in the reverse run
(`expansion.py`) the set is filled anew.  It stays an ordinary `set` with the same members.

`{0, 8}` is filled as 8, 0.  `{0, 1}` has one order either way, and needs no second run.  A string
cannot be given another hash, so *fillers*, integers that collide with it, are inserted first to
push it to another slot, and then removed.  Layouts are found by trial, not by modelling CPython.

Only the order may change, and only to one that CPython could produce, or a correct spec would be
rejected.  Hence numbers, whose hashes are the same in every process, get no fillers.  A failure to
find another order loses a test, but changes no state.

Only a `set` is arranged: a `frozenset` cannot be refilled, and states share it by identity.  Nor is
the order varied of a set in a global, of one that the step builds or extends, such as `a - b`, or
of a set of numbers whose order comes from members that it once had.  With more than two members,
the hash seed may decide whether a dependence is found.

The heap and `graph/copier.py` call `arrange`.  The tests are in
`tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Final, NamedTuple

from modelcheck.lang.order import class_of, is_a
from modelcheck.tier_runtime.control import StepControl
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject, decompose, leaf_key

_ATTEMPTS: Final = 64
"""How many random layouts are tried for a set."""
_MAX_FILLERS: Final = 60
"""The bound on the fillers for one member."""
_FILLER_STRIDE: Final = 1 << 52
"""Hashes that differ by a multiple of this probe the same slots at first."""
_FILLER_LIMIT: Final = 1 << 60
"""An integer below this is its own hash, which CPython takes modulo `2**61 - 1`."""
_MAX_LAYOUTS: Final = 4096
"""The memo of layouts starts again at this size."""
_MAX_REVERSED: Final = 3
"""Up to this size, trials seek the exact reverse.  Above it, the last member must come first."""


class _Layout(NamedTuple):
    """A recipe for filling a set, which gives the same order for members with the same hashes."""

    fillers: list[range]
    """For each member whose hash may vary, the integers that collide with it."""
    insertion_order: list[int]
    """The indexes of the members."""

    def fill(self, target: set[PyObject], members: list[PyObject]) -> None:
        """Refill `target` in place.  Calling the methods of `set` avoids those of a subclass."""
        set.clear(target)
        set.update(target, *self.fillers, map(members.__getitem__, self.insertion_order))
        for fillers in self.fillers:
            for filler in fillers:  # `difference_update` would rehash the members.
                set.discard(target, filler)


class SetLayouts:
    """Reorders thawed sets while `control.is_reversed`."""

    def __init__(self, control: StepControl) -> None:
        self._control = control
        self._layouts: dict[tuple[int, ...], _Layout | None] = {}
        """By the rotation and the hashes of the members; `None` if no other order was found."""
        self.is_needed: Callable[[], bool] = lambda: False
        """Returns whether code may run that is not instrumented.  `instances.py` sets it.

        The heap asks once for each distinct set, when it first thaws it.  `arrange` does not ask.
        """
        self.has_other_orders = False
        """Whether some set that was thawed could have had another order.

        It is never cleared.  `claims.py` then also evaluates claims on reordered sets, and
        `rejections.py` names the sets in its diagnostic.
        """

    def arrange(self, thawed: set[PyObject]) -> set[PyObject]:
        """Return a newly thawed set, after giving it the order for the current run.

        To *thaw* is to build new objects from a stored state.  The set is refilled in place, so it
        must belong to this run alone, and its members must be complete enough to be hashed.
        """
        members = [*set.__iter__(thawed)]
        key = (self._control.rotation, *map(hash, members))
        if key not in self._layouts:
            if len(self._layouts) == _MAX_LAYOUTS:
                self._layouts.clear()
            self._layouts[key] = _other_layout(members, self._control.rotation)
        if layout := self._layouts[key]:
            # `saw_set_order` makes `expansion.py` repeat the run with `is_reversed`.
            self._control.saw_set_order = self.has_other_orders = True
            if self._control.is_reversed:
                layout.fill(thawed, members)
        return thawed


def _other_layout(members: list[PyObject], rotation: int) -> _Layout | None:
    """Return a layout that comes near to reversing `members`, or `None` if none moves any.

    An order is a list of indexes into `members`.  The present order is the least such list and its
    reverse the greatest, so the search keeps the greatest that it finds.  For a `rotation`, the
    indexes are shifted, so that the greatest list is a rotation of the reverse.
    """
    random = Random(0)  # noqa: S311  # A fixed seed makes the result repeatable.
    count = len(members)
    index_by_id = {id(member): (place + rotation) % count for place, member in enumerate(members)}
    collisions = [
        range(hash(member) % _FILLER_STRIDE, _FILLER_LIMIT, _FILLER_STRIDE)
        for member in members
        if not _has_stable_hash(member)
    ]
    best, best_order = None, [*index_by_id.values()]
    goal = [*reversed(range(count))] if count <= _MAX_REVERSED else [count - 1]
    trial: set[PyObject] = set()
    for _ in range(_ATTEMPTS):
        if best_order[: len(goal)] == goal:
            break
        # Varying the number of fillers varies the slot in which each member ends up.
        fillers = [integers[1 : random.randrange(_MAX_FILLERS)] for integers in collisions]
        layout = _Layout(fillers, random.sample(range(count), count))
        layout.fill(trial, members)
        order = [*map(index_by_id.__getitem__, map(id, trial))]
        has_all_members = len(order) == count  # A filler that equals a member removes it.
        if has_all_members and order > best_order:
            best, best_order = layout, order
    return best


def _has_stable_hash(obj: PyObject) -> bool:
    """Return whether an object is made of numbers, and so has the same hash in every process."""
    if leaf_key(obj) is not None or class_of(obj).__hash__ is object.__hash__:
        return is_a(obj, (int, float))
    try:
        return all(map(_has_stable_hash, decompose(obj)[1]))
    except (UnsupportedObject, RecursionError):
        return False
