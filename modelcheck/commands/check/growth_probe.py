"""Find the fields that grow without limit, by randomised depth-first search.

BFS reaches a depth of a few dozen steps, where a counter that stops at 50 looks like one that never
stops.  The probe goes thousands of steps deep and favours the steps that set a record.  If it finds
a growing measure, it limits that and probes again, so that the constraint covers them all.  Some
walks leave out random actions (swarm testing), lest a crash always ends the growth.

The result never changes a verdict. The probe may name a counter that stops after thousands of
steps, or miss growth that needs a rare sequence. So the advice also names the large parameters, one
of which may be the bound.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from math import inf
from operator import itemgetter
from random import Random
from typing import Final, TypeAlias

from modelcheck.engines.model import Model, ModelState, StepError, Transition
from modelcheck.ir.module import Module
from modelcheck.ir.values import Value
from modelcheck.limits import (
    Deadline,
    MemoryLimitExceeded,
    Progress,
    TimeLimitExceeded,
)
from modelcheck.passes.shift_normalisation import is_hidden
from modelcheck.results.verdict import Growth, Limits
from modelcheck.semantics import state_measures
from modelcheck.semantics.state_measures import Measure
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.frozen import frozen

_WALKS: Final = 5
_MAX_STEPS: Final = 2500
_PATIENCE: Final = 120
"""A walk that sets no record for this many steps is in a finite part of the state space."""

_MIN_RECORDS: Final = 16
"""The records that a measure must set; one of them in the last quarter of the walk."""

_EXPLOSIVE_SIZE, _EXPLOSIVE_INT = 128, 1 << 128
"""Beyond these amounts the steps become slow, so the walk ends."""

_SUGGESTED_RECORDS: Final = 3
"""The suggested limit is the amount after this many records."""

_MAX_OPTIONS: Final = 32
"""A walk chooses among this many initial states, and outcomes of an action."""

_GREED: Final = 0.9
"""The probability of repeating an action that set a record, and of avoiding a shrinking step."""

_SWARM_SHARE: Final = 0.75
"""The probability that a walk after the first may take an action."""

_Amounts: TypeAlias = dict[Measure, int]


def find_growth(
    model: Model,
    module: Module,
    seconds: float,
    *,
    processor_s: float = inf,
    is_quick: bool = False,
) -> Growth | None:
    """Return the fields of `module` that keep growing within its constraints, if any are found.

    The result is deterministic unless the probe needs more than `seconds`, or more than
    `processor_s` of processor time.  With `is_quick`, it is the same or `None`: the probe gives up
    if its first walk finds nothing.
    Raises: `KeyboardInterrupt`.
    """
    probe = _Probe(model, module, Deadline.start(Limits(seconds=seconds)), processor_s)
    # An error in the spec is for the search to report, with its trace.
    ignored = (TimeLimitExceeded, MemoryLimitExceeded, MemoryError, RecursionError, SpecError)
    with suppress(*ignored), model.activate():
        probe.deadline.run_with_limits(lambda: probe.run(is_quick=is_quick))
    if not probe.limits:
        return None
    names = tuple(dict.fromkeys(limit.field for limit in probe.limits))
    constraint = state_measures.suggest_constraint(module, probe.limits, probe.classes)
    # A walk would have run into a smaller bound.
    bounds = tuple(
        name
        for name, value in module.parameters
        if type(value) is int and abs(value) >= _MIN_RECORDS
    )
    return Growth(names, constraint, bounds)


@frozen(slots=True)
class _Node:
    state: ModelState
    values: tuple[Value, ...]
    amounts: tuple[_Amounts, ...]
    """The measures without a declared limit, field by field."""

    def items(self) -> Iterator[tuple[Measure, int]]:
        return (item for amount in self.amounts for item in amount.items())

    @property
    def size(self) -> int:
        return sum(n for key, n in self.items() if key.quantity is state_measures.Quantity.SIZE)


@dataclass(slots=True)
class _Records:
    """The greatest amounts of one walk, the records that led there, and when each was last set."""

    best: _Amounts
    history: dict[Measure, list[int]] = field(default_factory=dict[Measure, list[int]])
    last_step: dict[Measure, int] = field(default_factory=dict[Measure, int])

    def update(self, node: _Node, step: int) -> bool:
        """Note the records that a state sets; return whether there are any."""
        records = [(key, n) for key, n in node.items() if n > self.best.get(key, n - 1)]
        for measure, amount in records:
            self.best[measure], self.last_step[measure] = amount, step
            self.history.setdefault(measure, []).append(amount)
        return bool(records)

    def explosive(self) -> list[Measure]:
        return [
            measure
            for measure, amounts in self.history.items()
            if amounts[-1] > _explosive_amount(measure) and len(amounts) > _SUGGESTED_RECORDS
        ]

    def growing(self, steps: int) -> list[Measure]:
        return [
            measure
            for measure, amounts in self.history.items()
            if len(amounts) >= _MIN_RECORDS and self.last_step[measure] > steps - steps // 4
        ]


class _Probe:
    def __init__(
        self, model: Model, module: Module, deadline: Deadline, processor_s: float
    ) -> None:
        self._model, self._fields, self.deadline = model, module.fields, deadline
        self._claims = model.claims(frozenset())
        self._random = Random(0)  # noqa: S311  # to be repeatable, not secret
        self._is_open = [
            state_measures.may_grow(field.type) and not is_hidden(field) for field in module.fields
        ]
        self._has_no_limit: dict[Measure, bool] = {}
        self.limits: _Amounts = {}
        self.classes: state_measures.Classes = {}
        self._processor_deadline = time.thread_time() + processor_s

    def run(self, *, is_quick: bool) -> None:
        """Fill `limits`, one growing measure at a time."""
        initial = islice(self._model.initial_transitions(), _MAX_OPTIONS)
        starts = [
            self._to_node(step, None) for step in list(initial) if self._is_allowed(None, step)
        ]
        failures = 0
        while starts and failures < _WALKS and not self._is_over():
            failures = 0 if self._walk(starts, self._choose_actions(failures)) else failures + 1
            if is_quick and not self.limits:
                return

    def _is_over(self) -> bool:
        if time.thread_time() >= self._processor_deadline:
            return True
        return self.deadline.poll(lambda seconds: Progress(0, 0, 0, 0, seconds)) is not None

    def _choose_actions(self, attempt: int) -> list[int]:
        actions = range(len(self._model.signature.actions))
        return [action for action in actions if not attempt or self._random.random() < _SWARM_SHARE]

    def _walk(self, starts: Sequence[_Node], actions: list[int]) -> bool:
        """Search depth-first; return whether a measure kept growing, and is now limited."""
        initial = sorted((item for start in starts for item in start.items()), key=itemgetter(1))
        records = _Records(dict(initial))
        path = [self._random.choice(starts)]
        visited, favourite, steps, last_record = {path[0].state}, None, 0, 0
        growing: list[Measure] = []
        while not growing and steps < _MAX_STEPS and not self._is_over():
            steps += 1
            if not path or steps - last_record > _PATIENCE:
                return False
            taken = self._step(path[-1], actions, favourite, visited)
            if taken is None:
                path.pop()
                continue
            action, node = taken
            path.append(node)
            visited.add(node.state)
            favourite = action if records.update(node, steps) else None
            if favourite is not None:
                last_record, growing = steps, records.explosive()
        if not growing and steps < 2 * _PATIENCE:  # out of time too early to tell
            return False
        if growing := growing or records.growing(steps):
            ghosts = {field.name for field in self._fields if field.ghost}
            chosen = min(  # the text breaks ties, whatever the order of the sets
                growing, key=lambda key: (key.field in ghosts, len(key.path), repr(key))
            )
            self.limits[chosen] = records.history[chosen][_SUGGESTED_RECORDS - 1]
        return bool(growing)

    def _step(
        self, node: _Node, actions: list[int], favourite: int | None, visited: set[ModelState]
    ) -> tuple[int, _Node] | None:
        """Return an action and a new state that it leads to, preferably not a smaller one."""
        random, shrinking = self._random, None
        order = random.sample(actions, len(actions))
        if favourite is not None and random.random() < _GREED:
            order.sort(key=lambda action: action != favourite)
        for action in order:
            options = list(islice(self._model.action_successors(action, node.state), _MAX_OPTIONS))
            random.shuffle(options)
            for option in options:
                if not self._is_allowed(node.state, option) or option.target in visited:
                    continue
                after = self._to_node(option, node)
                if any(n > self.limits.get(key, n) for key, n in after.items()):
                    continue
                if after.size >= node.size or random.random() > _GREED:
                    return action, after
                shrinking = shrinking or (action, after)
                break
        return shrinking

    def _is_allowed(self, before: ModelState | None, transition: Transition) -> bool:
        after = transition.target
        return not (
            isinstance(after, StepError) or self._claims.excludes_step_or_state(before, after)
        )

    def _to_node(self, transition: Transition, parent: _Node | None) -> _Node:
        values = self._model.to_step(transition).state or ()
        amounts = tuple(
            parent.amounts[index]
            if parent is not None and parent.values[index] is value
            else self._measure(index, value)
            for index, value in enumerate(values)
        )
        return _Node(transition.target, values, amounts)

    def _measure(self, index: int, value: Value) -> _Amounts:
        if not self._is_open[index]:
            return {}
        declared = self._fields[index]
        amounts = state_measures.measure_value(declared.name, value, self.classes)
        for measure in amounts.keys() - self._has_no_limit.keys():
            limit = state_measures.declared_limit(declared.type, measure)
            self._has_no_limit[measure] = limit is None or (
                _is_count(measure) and limit == state_measures.DEFAULT_MAX_COUNT
            )
        return {key: amount for key, amount in amounts.items() if self._has_no_limit[key]}


def _is_count(measure: Measure) -> bool:
    return measure.path[-1:] == (state_measures.Part.COUNT,)


def _explosive_amount(measure: Measure) -> int:
    is_size = measure.quantity is state_measures.Quantity.SIZE or _is_count(measure)
    return _EXPLOSIVE_SIZE if is_size else _EXPLOSIVE_INT
