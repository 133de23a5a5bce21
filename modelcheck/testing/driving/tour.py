"""A greedy transition tour, planned online.

The tour walks to the nearest call that is still to be made, and restarts the implementation when
none is reachable.  It plans over beliefs, and only along edges that the implementation has taken,
so it follows the implementation's own resolution of `oneof`.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TypeAlias

from modelcheck.testing.driving.errors import DriverError, driver_error
from modelcheck.testing.driving.execution import Harness, Run
from modelcheck.testing.driving.graph import Belief, Call, Edge, Node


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

    def _follow(self, run: Run, plan: list[_Hop]) -> None:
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

    def _take(self, run: Run, place: _Place, call: Call) -> _Place:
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
