"""Reduce a trace to a 1-minimal subtrace by delta debugging.

Removing a step also removes the later steps that it enabled. In the result every step is necessary:
without any one of them, the oracle rejects the trace.

The replays of different candidates usually reach the same state at the same step, and agree from
there on.  Memoising on that pair makes a pass over the trace linear rather than quadratic.

Source: Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input", IEEE TSE, 2002.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_left
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import islice, pairwise
from typing import Final, TypeAlias

from modelcheck.engines.model import INIT_ACTION, StepError, Transition
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.fairness import FairnessEvaluator
from modelcheck.engines.python.temporal_claims import PropositionError
from modelcheck.engines.python.transition_system import StepTarget, TransitionSystem
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.ir.values import Value
from modelcheck.semantics.trace import Trace
from modelcheck.source.frozen import frozen

_Label: TypeAlias = tuple[int, tuple[Value, ...], tuple[Value, ...]]
"""The action id, arguments and choices of a step."""

_MAX_DISABLED_RUN: Final = 8
"""After so many disabled steps in a row, a replay looks up the next enabled one."""


@frozen(slots=True)
class Subtrace:
    """A replayed subsequence of a trace's steps.

    `step_numbers` are their numbers in the original trace. `transitions` starts with the initial
    state. In a lasso, the steps after the first `stem` form the cycle; otherwise `stem` counts all
    steps.
    """

    step_numbers: tuple[int, ...]
    transitions: tuple[Transition, ...]
    stem: int

    def prefix(self, position: int) -> Subtrace:
        """Return the prefix of `position` steps."""
        return Subtrace(self.step_numbers[:position], self.transitions[: position + 1], position)


class ReductionTest(ABC):
    """The part of an oracle that delta debugging needs."""

    @abstractmethod
    def witness_prefix(self, subtrace: Subtrace, /) -> Subtrace | None:
        """Return the prefix that violates the claim or reaches the cover, or `None`."""

    @abstractmethod
    def observe(self, before: InternedState, outcome: StepTarget, /) -> Hashable:
        """Return all that `witness_prefix` depends on in a step, apart from fairness.

        Repeating an observation outside a cycle must not change whether there is a witness.
        """


class TraceReducer:
    """Replays subsequences of a trace.

    Requires: the trace replays in CPython, and the system's context is active for every
    call.
    """

    def __init__(self, system: TransitionSystem, trace: Trace, loop: int | None = None) -> None:
        """Take a trace; for a lasso, the cycle starts after step `loop`."""
        self._system = system
        self.length = trace.depth
        self._loop = trace.depth if loop is None else loop
        self.is_lasso = loop is not None
        action_ids = {action.name: n for n, action in enumerate(system.program.module.actions)}
        self.labels: list[_Label] = [
            (
                action_ids.get(step.action or "", INIT_ACTION),
                tuple(value for _, value in step.arguments),
                step.choices,
            )
            for step in trace.steps
        ]
        first = trace.steps[0].state
        starts = system.initial_transitions()
        self._start = next(start for start in starts if system.to_step(start).state == first)
        self._cache: dict[tuple[InternedState, int], Transition | None] = {}

    def replay_all(self) -> Subtrace:
        """Replay all steps that change the state."""
        return self.replay_steps(range(1, len(self.labels)))

    def reductions(self, subtrace: Subtrace, oracle: ReductionTest) -> Iterator[Subtrace]:
        """Yield ever smaller subtraces that the oracle accepts; the last is 1-minimal.

        Yield nothing if `subtrace` is 1-minimal already. Requires: the oracle accepts it.

        Cost: O(n log n), plus O(n) for each subtrace yielded, if the replays merge; else O(n^2).
        """
        size = max(1, len(subtrace.step_numbers) // 2)
        while True:
            reduced = self._remove_cycles(subtrace, oracle) or self._remove_chunk(
                subtrace, size, oracle
            )
            if reduced is not None:
                subtrace = reduced
                yield subtrace
            elif size == 1:
                return
            else:
                size //= 2

    def _remove_cycles(self, subtrace: Subtrace, oracle: ReductionTest) -> Subtrace | None:
        """Remove the cycles from the stem; return `None` if there are none or they matter."""
        ends = [transition.target for transition in subtrace.transitions[: subtrace.stem + 1]]
        last = {state: position for position, state in enumerate(ends)}
        kept: list[int] = []
        # Jumping to the last visit of each state skips every cycle through it.
        position = last[ends[0]]
        while position < subtrace.stem:
            kept.append(subtrace.step_numbers[position])
            position = last[ends[position + 1]]
        if len(kept) == subtrace.stem:
            return None
        cycle = subtrace.step_numbers[subtrace.stem :]
        return oracle.witness_prefix(self.replay_steps((*kept, *cycle)))

    def _remove_chunk(
        self, subtrace: Subtrace, size: int, oracle: ReductionTest
    ) -> Subtrace | None:
        """Remove one chunk of `size` steps, trying late ones first; `None` if none can go."""
        step_numbers = subtrace.step_numbers
        candidates = _CandidateFilter(self, subtrace, oracle)
        for end in range(len(step_numbers), 0, -size):
            start = max(0, end - size)
            if not candidates.admit(start, end):
                continue
            replayed = self.replay_steps((*step_numbers[:start], *step_numbers[end:]))
            reduced = oracle.witness_prefix(replayed)
            if reduced is not None:
                return reduced
        return None

    def replay_steps(self, step_numbers: Iterable[int]) -> Subtrace:
        """Replay these steps, skipping those that are disabled or do not change the state."""
        kept: list[int] = []
        taken = [self._start]
        for step_number in step_numbers:
            before = taken[-1].target
            if isinstance(before, StepError):
                break
            transition = self.replay_step(before, step_number)
            if transition is not None:
                kept.append(step_number)
                taken.append(transition)
        return Subtrace(tuple(kept), tuple(taken), sum(number <= self._loop for number in kept))

    def first_dependent_steps(self, subtrace: Subtrace) -> Iterator[int | None]:
        """Yield for each step of a subtrace the first step that drops out if it is removed."""
        numbers = subtrace.step_numbers
        memo: dict[tuple[StepTarget, int], int | None] = {}
        for removed in range(len(numbers)):
            state, dropped = subtrace.transitions[removed].target, None
            visited: list[tuple[StepTarget, int]] = []
            for index in range(removed + 1, len(numbers)):
                if (state, index) in memo:
                    dropped = memo[state, index]
                    break
                visited.append((state, index))
                transition = (
                    None
                    if isinstance(state, StepError)
                    else self.replay_step(state, numbers[index])
                )
                if transition is None:
                    dropped = numbers[index]
                    break
                state = transition.target
            memo.update(dict.fromkeys(visited, dropped))
            yield dropped

    def replay_step(self, state: InternedState, step_number: int) -> Transition | None:
        """Return the transition with this step's arguments and choices, if it changes the state.

        The last step of a finite trace may be a self-loop, since that can violate a step claim.
        """
        may_stutter = step_number == self.length and not self.is_lasso
        key = state, step_number
        if key not in self._cache:
            label = self.labels[step_number]
            transition = self._system.find_transition(*label, state)
            is_step = (
                transition is not None
                and (may_stutter or transition.target != state)
                and tuple(map(to_value, transition.choices)) == label[2]
            )
            self._cache[key] = transition if is_step else None
        return self._cache[key]

    def is_fair_cycle(self, states: Sequence[InternedState]) -> bool:
        """Return whether the cycle through these states is fair; a single state stutters."""
        try:
            return not self._fairness.violated_constraints(states, 0)
        except PropositionError:
            return False

    @cached_property
    def _fairness(self) -> FairnessEvaluator:
        return FairnessEvaluator(self._system, self._system.predicates)

    def enabled_labels(self, state: InternedState, limit: int) -> list[_Label] | None:
        """Return the labels of the steps that change a state; `None` beyond `limit` steps."""
        transitions = list(islice(self._system.successors(state), limit + 1))
        if len(transitions) > limit:
            return None
        values = self._system.argument_values
        return [
            (action_id, values(action_id, arguments), tuple(map(to_value, choices)))
            for action_id, arguments, choices, outcome in transitions
            if outcome != state
        ]


class _CandidateFilter:
    """Rules out removals from a subtrace without replaying all of its steps.

    A candidate is summarised by the oracle's observations of its stem, without repetitions, and in
    a lasso by those of its cycle.  Candidates with equal summaries get the same answer.
    Sequences of observations are hash-consed from the end; the empty one has the id 0.
    """

    def __init__(self, reducer: TraceReducer, subtrace: Subtrace, oracle: ReductionTest) -> None:
        self._reducer = reducer
        self._subtrace = subtrace
        self._oracle = oracle
        self._sequences: dict[tuple[Hashable, int], int] = {}
        self._heads: list[Hashable] = [object()]
        self._suffixes: dict[tuple[StepTarget, int, int], tuple[int, StepTarget]] = {}
        self._prefixes: dict[tuple[int, int], int] = {}
        self._admitted: set[tuple[int, Hashable]] = set()
        self._cycles: dict[StepTarget, Hashable] = {}
        self._indexes: dict[_Label, list[int]] = {}
        for index, number in enumerate(subtrace.step_numbers):
            self._indexes.setdefault(reducer.labels[number], []).append(index)

    def admit(self, start: int, end: int) -> bool:
        """Return whether the oracle must be asked about removing the steps `start:end`.

        Requires: the oracle rejected every candidate admitted so far.
        """
        subtrace = self._subtrace
        state, stem = subtrace.transitions[start].target, subtrace.stem
        if start >= stem:  # the cycle must still close
            _, last = self._replay_suffix(state, end, len(subtrace.step_numbers))
            return last == subtrace.transitions[stem].target
        if end > stem:
            return True
        suffix, last = self._replay_suffix(state, end, stem)
        if self._reducer.is_lasso and last not in self._cycles:
            self._cycles[last] = self._observe_cycle(last)
        summary = self._prepend_prefix(start, suffix), self._cycles.get(last)
        is_new = summary not in self._admitted
        self._admitted.add(summary)
        return is_new

    def _observe_cycle(self, first: StepTarget) -> Hashable:
        """Return the observations of the cycle's steps from `first`; `None` unless a fair cycle."""
        index, stop = self._subtrace.stem, len(self._subtrace.step_numbers)
        if isinstance(first, StepError) or self._replay_suffix(first, index, stop)[1] != first:
            return None
        states = [first]
        while (step := self._next_step(states[-1], index, stop)) is not None:
            index, after = step[0] + 1, step[1]
            if isinstance(after, StepError):
                return None
            states.append(after)
        cycle = states[:-1] or states
        if not self._reducer.is_fair_cycle(cycle):
            return None
        return tuple(self._oracle.observe(*step) for step in pairwise((*cycle, first)))

    def _replay_suffix(self, state: StepTarget, index: int, stop: int) -> tuple[int, StepTarget]:
        """Replay the steps `index:stop`; return their observations and the last outcome."""
        path: list[tuple[InternedState, int, StepTarget]] = []
        while (state, index, stop) not in self._suffixes:
            step = None if isinstance(state, StepError) else self._next_step(state, index, stop)
            if step is None or isinstance(state, StepError):
                self._suffixes[state, index, stop] = 0, state
            else:
                path.append((state, index, step[1]))
                index, state = step[0] + 1, step[1]
        sequence, last = self._suffixes[state, index, stop]
        for before, first, outcome in reversed(path):
            sequence = self._prepend(before, outcome, sequence)
            self._suffixes[before, first, stop] = sequence, last
        return sequence, last

    def _next_step(
        self, state: InternedState, start: int, stop: int
    ) -> tuple[int, StepTarget] | None:
        """Return the index and outcome of the first of the steps `start:stop` that is enabled."""
        for index in self._possible_indexes(state, start, stop):
            transition = self._reducer.replay_step(state, self._subtrace.step_numbers[index])
            if transition is not None:
                return index, transition.target
        return None

    def _possible_indexes(self, state: InternedState, start: int, stop: int) -> Iterator[int]:
        """Yield, in order, indexes that include the first enabled one of `start:stop`."""
        middle = min(start + _MAX_DISABLED_RUN, stop)
        yield from range(start, middle)
        labels = self._reducer.enabled_labels(state, stop - middle) if middle < stop else None
        if labels is None:
            yield from range(middle, stop)
            return
        firsts: list[int] = []
        for label in labels:
            indexes = self._indexes.get(label, [])
            position = bisect_left(indexes, middle)
            firsts += indexes[position : position + 1]
        yield from sorted(first for first in firsts if first < stop)

    def _prepend_prefix(self, length: int, sequence: int) -> int:
        """Prepend the observations of the subtrace's first `length` steps."""
        transitions = self._subtrace.transitions
        visited: list[tuple[int, int]] = []
        while length and (length, sequence) not in self._prefixes:
            visited.append((length, sequence))
            sequence = self._prepend(
                transitions[length - 1].target, transitions[length].target, sequence
            )
            length -= 1
        sequence = self._prefixes.get((length, sequence), sequence)
        self._prefixes.update(dict.fromkeys(visited, sequence))
        return sequence

    def _prepend(self, before: StepTarget, outcome: StepTarget, sequence: int) -> int:
        head = None if isinstance(before, StepError) else self._oracle.observe(before, outcome)
        if head == self._heads[sequence]:
            return sequence
        if (head, sequence) not in self._sequences:
            self._sequences[head, sequence] = len(self._heads)
            self._heads.append(head)
        return self._sequences[head, sequence]
