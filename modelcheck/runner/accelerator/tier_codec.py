"""Translate between the states of the Python tier and the packed states of its accelerator.

After an accelerated search (`runner/accelerator/search.py`), the cross-check compares compiled code
with the tier in some of the stored states. `runner/drivers/searched.py` defines *interned*,
*packed* and *id*.

Packing is a plain conversion of the fields. It has no inverse: several states of the tier may have
one packed form, which also lacks the classes of containers. So a packed state is never rebuilt as
objects. If the search tree has the path p0, p1, p2 to it, the tier starts in an initial state that
packs to p0, takes a step whose target packs to p1, and then one to p2.

Every state that this module returns is thus one that the tier has really reached. If the tier has
no step to p2, the result is its state for p1, where the cross-check then finds the difference.

Tests: `tests/differential/engines/test_accelerator.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from functools import cached_property, lru_cache
from operator import attrgetter
from typing import Final

from modelcheck.engines.model import StepError, target_states
from modelcheck.engines.native.abi.packing import CapacityOverflow
from modelcheck.engines.native.capacities.widening import LayoutOverflow
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.native.search.state_store import evenly_spaced
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.spec_model import SpecModel
from modelcheck.engines.python.value_conversion import to_declared_value
from modelcheck.engines.python.value_interning import TypeMismatch
from modelcheck.runner.drivers.searched import (
    SearchTree,
    UnpackableStateError,
)

_CACHED_STATES: Final = 4096
"""The entries in each of `TierCodec`'s two LRU caches, to bound their memory."""
_MAX_FOLLOWED_STEPS: Final = 400
"""The longest path that the tier takes in order to compare one stored state."""


def _nothing(_key: object) -> tuple[()]:
    return ()


_NO_TREE: Final = SearchTree(
    level_starts=(0,), path_to=_nothing, witnesses=dict, branch_runs=_nothing
)
"""An empty tree, which stands in for that of a search that has left none."""


class _StatePacker:
    """Packs a state of the tier, by converting each field to the accelerator's type for it."""

    def __init__(self, model: SpecModel, fallback: PythonFallback) -> None:
        self._model, self._fallback = model, fallback
        fields = model.system.program.module.fields
        self._positions = {field.name: position for position, field in enumerate(fields)}
        """The index of each field in a state of the tier."""
        self._value_ids: dict[Hashable, int] = {}
        """The cache of `_intern_fields`."""

    def pack(self, state: InternedState) -> int | None:
        """Return the packed state, or `None` if it does not fit the types of compiled code."""
        try:
            return self._fallback.to_packed(self._intern_fields(state))
        except (LayoutOverflow, CapacityOverflow, TypeError, TypeMismatch):
            return None

    def _intern_fields(self, state: InternedState) -> tuple[int, ...]:
        """Return the accelerator's id for the value of each field, and convert only new values.

        A state of the tier has one number for each field's frozen value, and may end in a *suffix*,
        which records shared objects (`engines/python/tier/instances.py`). A field's value depends
        only on its number and the suffix.
        """
        system, view = self._fallback.system, self._model.view(state)
        suffix = state[len(self._positions) :]
        value_ids: list[int] = []
        for index, field in enumerate(system.program.module.fields):
            position = self._positions.get(field.name)
            # A field without a position of its own on the tier may depend on the whole state.
            source = state if position is None else state[position]
            key = index, source, suffix
            if key not in self._value_ids:
                value = to_declared_value(attrgetter(field.name)(view), field.type)
                self._value_ids[key] = system.instances.intern_field(index, value)
            value_ids.append(self._value_ids[key])
        return tuple(value_ids)


class TierCodec:
    """The `StateCodec` between the Python tier and its accelerator.

    `model` is the tier's. `fallback` and `tree` come from the native search of the accelerator.
    `to_interned` takes steps on the tier, so `model` must be active, as it is during the
    cross-check. `expand_witnesses` is called later, and so activates it itself.
    """

    def __init__(
        self,
        model: SpecModel,
        fallback: PythonFallback,
        tree: SearchTree | None,
    ) -> None:
        self._model = model
        self._tree = tree or _NO_TREE
        self._ids: dict[int, int] = {}
        """The id of each packed state that `path_to` has led to, which `to_interned` needs."""
        self._pack = lru_cache(_CACHED_STATES)(_StatePacker(model, fallback).pack)
        self._step = lru_cache(_CACHED_STATES)(self._find_step)  # Paths share their prefixes.
        self.claims = model.claims(frozenset())  # No claim is selected: only constraints matter.

    def to_packed(self, state: InternedState, /) -> int:
        if (packed := self._pack(state)) is None:
            raise UnpackableStateError
        return packed

    def to_interned(self, state: int, /) -> InternedState:
        """Return the tier's state for a packed one, by replaying the path to it.

        The result is an earlier state on that path if the path exceeds `_MAX_FOLLOWED_STEPS`, or if
        the tier cannot take the next step. In the second case, compiled code differs from the tier
        in that state. If the tier lacks the start of the path, its first initial state is returned.

        Requires: `state` comes from this codec's `sample`, or ends a result of its `path_to`.
        `TierReplay.as_searched` makes the cross-check use those two. Raises: `KeyError` otherwise.
        """
        return self._follow(self._tree.path_to(self._ids[state])[:_MAX_FOLLOWED_STEPS])

    def path_to(self, end: int) -> Sequence[int]:
        """Return the packed states up to the id `end`, and remember the id of the last."""
        path = self._tree.path_to(end)
        self._ids.update(dict.fromkeys(path[-1:], end))
        return path

    def sample(self, size: int) -> list[int]:
        """Return up to `size` stored states, of all depths to which a path is followed."""
        # Ids are in breadth-first order, so the states within that depth are the first `count`.
        count = self._tree.level_starts[: _MAX_FOLLOWED_STEPS + 1][-1]
        return [path[-1] for path in map(self.path_to, evenly_spaced(count, size)) if path]

    def expand_witnesses(self, _is_done: Callable[[], bool]) -> bool:
        """See `Searched.expand_witnesses`.

        It never stops early, and ignores `_MAX_FOLLOWED_STEPS`: if a deep witness were skipped,
        code that runs could be reported as dead.
        """
        with self._model.activate():
            for end, _ in self._tree.covering_witnesses():
                if path := self._tree.path_to(end):
                    # The call itself runs every action, which sets the line probes.
                    self._model.system.successors(self._follow(path))
        return self._tree is not _NO_TREE

    def _follow(self, path: Sequence[int]) -> InternedState:
        """Return the last state of a packed path that the tier reaches, or else an initial one."""
        if (state := self._initial_states.get(path[0])) is None:
            return next(iter(self._model.initial_transitions())).target
        for packed in path[1:]:
            if (target := self._step(state, packed)) is None:
                break
            state = target
        return state

    @cached_property
    def _initial_states(self) -> dict[int | None, InternedState]:
        """The initial states by packed form, cached since the tier can only list them all."""
        states = target_states(self._model.initial_transitions())
        return {self._pack(state): state for state in states}

    def _find_step(self, source: InternedState, packed: int) -> InternedState | None:
        for step in self._model.successors(source):
            if not isinstance(step.target, StepError) and self._pack(step.target) == packed:
                return step.target
        return None
