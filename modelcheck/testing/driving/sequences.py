"""Choose sequences of steps: a greedy transition tour, random runs, and shrinking.

The tour walks to the nearest call that is still to be made, and restarts the implementation when
none is reachable.  It plans over beliefs, and only along edges that the implementation has taken,
so it follows the implementation's own resolution of `oneof`.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain, islice, takewhile
from typing import Final, TypeAlias

from modelcheck.testing.driving.driver import RandomRuns
from modelcheck.testing.driving.errors import DriverError, driver_error
from modelcheck.testing.driving.execution import Divergence, DriverRun, Harness
from modelcheck.testing.driving.graph import Belief, Call, Edge, Graph, Node

_MAX_DRAW: Final = 0xFFFF
_CANDIDATES_PER_RUN: Final = 50
"""Bounds the work on candidates that the spec rejects, or that have already passed."""


@dataclass(eq=False)
class _Place:
    """A belief that the implementation has reached."""

    moves: dict[Call, Belief | None]
    pending: dict[Call, set[Node]]
    """The calls still to be made, each with the outcomes not yet seen."""
    tries: Counter[Call] = field(default_factory=Counter[Call])
    exits: dict[_Hop, None] = field(default_factory=dict["_Hop", None])
    """The edges that were taken from here to other places, in order."""


_Hop: TypeAlias = tuple[Call, _Place]


def too_many_transitions(limit: int) -> DriverError:
    """Return the error for a graph that exceeds `transitions(limit=...)`."""
    return driver_error(
        f"the model has more than {limit:,} transitions",
        "pass smaller `parameters=` to `drive`, or `runs=transitions(depth=5)`, "
        "`runs=hypothesis()` or a larger `runs=transitions(limit=...)`",
    )


class Tour:
    """Makes every call in every belief that the implementation can be led to."""

    def __init__(self, harness: Harness, tries: int, limit: int) -> None:
        self.covered: set[Edge] = set()
        """The edges that agree with a step of the implementation."""
        self.identified: set[Edge] = set()
        """Those that were the only edge to agree with a step."""
        self._harness, self._tries, self._limit = harness, tries, limit
        self._places: dict[frozenset[Node], _Place] = {}
        self._call_count = 0
        self._exhausted: set[_Place] = set()
        """Places from which no pending call is reachable."""
        self._misses: Counter[tuple[_Place, _Hop]] = Counter()
        """How often each edge led elsewhere, since a pending call was last made."""
        self._restarts: Iterator[list[_Hop]] = iter(())

    def run(self) -> None:
        """Walk until no pending call is reachable.  Raises: `Divergence`, `DriverError`."""
        __tracebackhide__ = True
        root = self._place((self._harness.graph.root,))
        while (plan := self._plan_after_restart(root)) is not None:
            with self._harness.new_run() as run:
                while plan is not None:
                    self._follow(run, plan)
                    plan = self._plan(self._place(run.belief))

    def _follow(self, run: DriverRun, plan: list[_Hop]) -> None:
        """Walk along `plan` and make a pending call at its end, unless the walk goes astray."""
        __tracebackhide__ = True
        place = self._place(run.belief)
        for hop in plan:
            if self._take(run, place, hop[0]) is not hop[1]:
                self._misses[place, hop] += 1
                if self._misses[place, hop] >= self._tries:
                    del place.exits[hop]
                    self._restarts = iter(())
                return
            place = hop[1]
        if place.pending:
            self._misses.clear()
            self._take(run, place, next(iter(place.pending)))

    def _take(self, run: DriverRun, place: _Place, call: Call) -> _Place:
        __tracebackhide__ = True
        before, outcomes = run.belief, place.moves[call]
        run.take(call, outcomes)
        if outcomes is not None:
            edges = self._harness.graph.edges
            agreeing = [(a, call, b) for a in before for b in edges(a)[call] if b in run.belief]
            self.covered.update(agreeing)
            if len(agreeing) == 1:
                self.identified.update(agreeing)
        if call in place.pending:
            place.pending[call].difference_update(run.belief)
            place.tries[call] += 1
            if not place.pending[call] or place.tries[call] == self._tries:
                del place.pending[call]
        after = self._place(run.belief)
        hop = call, after
        if after is not place and hop not in place.exits and self._misses[place, hop] < self._tries:
            place.exits[hop] = None
            if place in self._exhausted:
                self._exhausted.clear()
        return after

    def _place(self, belief: Belief) -> _Place:
        key = frozenset(belief)
        if key not in self._places:
            moves = self._harness.graph.moves(belief)
            if len(belief) > 1:  # There can be exponentially many.
                self._call_count += len(moves)
                if self._call_count > self._limit:
                    raise too_many_transitions(self._limit)
            # Calls that stay here come first, which saves walking back for them.
            calls = sorted(moves, key=lambda call: moves[call] not in (None, belief))
            self._places[key] = _Place(moves, {call: {*(moves[call] or ())} for call in calls})
        return self._places[key]

    def _plan_after_restart(self, root: _Place) -> list[_Hop] | None:
        """Resume the search from the root; repeating it for each run would take quadratic time."""
        plan = next(self._restarts, None)
        if plan is None:  # Edges may have appeared behind the search.
            self._restarts = self._walks(root, set())
            plan = next(self._restarts, None)
        return plan

    def _plan(self, start: _Place) -> list[_Hop] | None:
        """Return a shortest walk to a place with a pending call, or `None`."""
        searched: set[_Place] = set()
        plan = next(self._walks(start, searched), None)
        if plan is None:
            self._exhausted |= searched
        return plan

    def _walks(self, start: _Place, searched: set[_Place]) -> Iterator[list[_Hop]]:
        """Search breadth first, yielding the walk to each place while it has a pending call."""
        parents: dict[_Place, tuple[_Place, Call] | None] = {start: None}
        queue = deque([start])
        while queue:
            place = queue.popleft()
            while place.pending:
                walk: list[_Hop] = []
                end = place
                while (parent := parents[end]) is not None:
                    walk.append((parent[1], end))
                    end = parent[0]
                yield walk[::-1]
            searched.add(place)
            for call, after in place.exits:
                if after not in parents and after not in self._exhausted:
                    parents[after] = place, call
                    queue.append(after)


# --- Sequences of steps that Hypothesis chooses and shrinks.


def run_examples(harness: Harness, options: RandomRuns) -> None:
    """Run Hypothesis's examples.

    An example does not depend on the state, so an implementation may be nondeterministic.
    Raises: the shortest `Divergence` that was seen; `DriverError`.
    """
    __tracebackhide__ = True
    try:
        import hypothesis
        from hypothesis import strategies
    except ImportError:
        cause = "`runs=hypothesis()` needs Hypothesis, which is not installed"
        raise driver_error(cause, "run `pip install hypothesis`") from None
    graph = harness.graph
    kinds = 2 * len(graph.model.signature.actions)
    failures: list[Divergence] = []

    def run_example(start: int, draws: list[tuple[int, int]]) -> None:
        __tracebackhide__ = True
        try:
            with harness.new_run() as run:
                _take(graph, run, 0, start, kinds)
                for kind, index in draws:
                    if kind:  # Shrinking a kind to zero deletes the step.
                        _take(graph, run, kind - 1, index, kinds)
        except Divergence as failure:
            failures.append(failure)
            raise

    indexes = strategies.integers(0, _MAX_DRAW)
    draw = strategies.tuples(strategies.integers(0, kinds), indexes)
    draws = strategies.lists(draw, min_size=options.steps, max_size=options.steps)
    settings = hypothesis.settings(
        max_examples=options.examples or hypothesis.settings().max_examples,
        database=None,  # All drivers would share one key.
        deadline=None,
        phases=(hypothesis.Phase.generate, hypothesis.Phase.shrink),
        report_multiple_bugs=False,
        suppress_health_check=[*hypothesis.HealthCheck],  # pyright: ignore[reportArgumentType]
        verbosity=hypothesis.Verbosity.quiet,
    )
    test = settings(hypothesis.given(start=indexes, draws=draws)(run_example))
    try:
        (test if options.seed is None else hypothesis.seed(options.seed)(test))()
    except Exception:  # Hypothesis wraps a failure that does not recur.
        if not failures:
            raise
    if failures:
        raise min(failures, key=lambda failure: len(failure.calls))


def _take(graph: Graph, run: DriverRun, kind: int, index: int, kinds: int) -> None:
    """Make a call of the first kind from `kind` on that has any.

    A kind is an action, enabled or refused.  A draw thus keeps its meaning, where it can, when
    earlier steps are deleted.
    """
    __tracebackhide__ = True
    moves = graph.moves(run.belief)
    by_distance: dict[int, list[Call]] = {}
    for call, outcomes in moves.items():
        own_kind = 2 * call.action + (outcomes is not None)
        by_distance.setdefault((own_kind - kind) % kinds, []).append(call)
    if by_distance:
        calls = by_distance[min(by_distance)]
        call = calls[index % len(calls)]
        run.take(call, moves[call])


# --- Find a shortest failing sequence of calls, within a budget of runs.
#
# The implementation may have state that the spec lacks, so only running a sequence tells whether it
# fails.  The likeliest candidates come first: deletions from the failure, then a shortest path
# through each transition, and finally every shorter sequence.

_Calls: TypeAlias = tuple[Call, ...]


def shrink(harness: Harness, failure: Divergence, max_runs: int) -> tuple[Divergence, bool]:
    """Return the shortest failure found, and whether every shorter sequence has passed."""
    graph, last_run = harness.graph, harness.runs + max_runs
    passed: set[_Calls] = set()
    try:
        while len(failure.calls) > 1:
            calls = failure.calls
            candidates = chain(
                _shortcuts(graph, calls),
                _deletions(calls),
                _transition_paths(graph, len(calls) - 1),
                _all_sequences(graph, len(calls) - 1),
            )
            try:
                for candidate in islice(candidates, _CANDIDATES_PER_RUN * max_runs):
                    if candidate not in passed and _possible_states(graph, candidate):
                        if harness.runs >= last_run:
                            return failure, False
                        _replay(harness, candidate)
                        passed.update(candidate[:end] for end in range(1, len(candidate) + 1))
            except Divergence as shorter:
                failure = shorter
            else:
                return failure, next(candidates, None) is None and graph.is_deterministic
    except DriverError:  # The spec or `state()` is at fault elsewhere; the failure stands.
        return failure, False
    return failure, False


def _replay(harness: Harness, calls: Sequence[Call]) -> None:
    """Make the calls, as far as the implementation's choices allow.  Raises: `Divergence`."""
    __tracebackhide__ = True
    with harness.new_run() as run:
        for call in calls:
            moves = harness.graph.moves(run.belief)
            if call not in moves:
                return
            run.take(call, moves[call])


def _successors(graph: Graph, states: Belief) -> dict[Call, Belief]:
    """Return the calls that may be made in any of these states, and their possible outcomes."""
    found: dict[Call, dict[Node, None]] = {}
    for state in states:
        for call, outcomes in graph.moves((state,)).items():
            found.setdefault(call, {}).update(dict.fromkeys(outcomes or (state,)))
    return {call: tuple(outcomes) for call, outcomes in found.items()}


def _possible_states(graph: Graph, calls: Sequence[Call]) -> Belief:
    states: Belief = (graph.root,)
    for call in calls:
        stay = states if call in graph.refusable else ()
        after = (target for state in states for target in graph.edges(state).get(call, ()))
        disabled = (state for state in stay if call not in graph.edges(state))
        if not (states := tuple(dict.fromkeys(chain(after, disabled)))):
            break
    return states


def _shortcuts(graph: Graph, calls: _Calls) -> Iterator[_Calls]:
    """Yield the failing call after the search tree's path to its state."""
    for state in _possible_states(graph, calls[:-1]):
        if state.depth + 2 < len(calls):
            yield (*state.path(), calls[-1])


def _deletions(calls: _Calls) -> Iterator[_Calls]:
    """Yield the sequence without a slice, longest first, and then without two separate calls."""
    last = len(calls) - 1
    for length in range(last - 1, 0, -1):
        for start in range(1, last - length + 1):
            yield calls[:start] + calls[start + length :]
    for first in range(1, last):
        for second in range(first + 2, last):
            yield calls[:first] + calls[first + 1 : second] + calls[second + 1 :]


def _transition_paths(graph: Graph, length: int) -> Iterator[_Calls]:
    """Yield, for each call in each state, a shortest sequence that has at most `length` calls."""
    paths: dict[Node, _Calls] = {graph.root: ()}
    queue = [graph.root]
    for state in takewhile(lambda node: len(paths[node]) < length, queue):
        for call, outcomes in _successors(graph, (state,)).items():
            path = (*paths[state], call)
            yield path
            for outcome in outcomes:
                if outcome not in paths:
                    paths[outcome] = path
                    queue.append(outcome)


def _all_sequences(graph: Graph, length: int) -> Iterator[_Calls]:
    """Yield the sequences of `length` calls, and the shorter ones that cannot be extended."""
    stack: list[tuple[_Calls, Belief]] = [((), (graph.root,))]
    while stack:
        calls, states = stack.pop()
        successors = _successors(graph, states) if len(calls) < length else {}
        if not successors:
            yield calls
        stack += [((*calls, call), after) for call, after in reversed(successors.items())]
