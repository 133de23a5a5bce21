"""Depth-first search over pairs of a cut and a state, with a visited set.

For call histories this is the algorithm of Wing and Gong with Lowe's cache.  The search backtracks
over events.  Where none leads on, a best-first search of the unlogged steps (hidden steps and
optional calls) looks for states in which one does.  That search may be infinite, so after a quota
it moves to a stack of its own, and the stacks take turns.

An event that matches without changing the state is taken at once, on the assumption that it changes
no state.  The assumption is checked, before a rejection, in every state in which the event could
have been taken instead.  If it is false, the search restarts without it.

Such an event is a *read*.  The assumption is made for each action and logged result that has not
yet changed a state.  So there is at most one restart for each, and it reuses the memoised
transitions.  The final check runs each read in every state that was reached while only reads
followed it.

To see that a rejection is sound, take any trace of a prefix of the log.  By induction on its steps,
the search visits the same state at a cut that has the same events and perhaps some more reads.  If
the trace's next event is not one of these reads, the search takes it too.  If it is, the final
check has run it in this state and found that it changes nothing.

Rejected:

- Taking every matching self-loop.  `write(3)` changes nothing while the register holds 3, but the
  only explanation of a later read may be that it took effect after another write.
- A static analysis or a declaration of read-only methods.  A compare-and-set that fails is a read,
  and one that succeeds is not.  A wrong declaration would give a false rejection.

Algorithm: trace validation, with the order of writes guessed from results.

Source: Wing and Gong, 1993; Lowe, "Testing for linearizability", 2017.  For the guess, compare
Kingsbury and Alvaro, "Elle", VLDB 2020.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict, deque
from collections.abc import Generator, Hashable, Iterator, Sequence
from dataclasses import dataclass
from enum import Enum, Flag, auto
from functools import cached_property
from heapq import heappop, heappush
from itertools import count
from operator import attrgetter, itemgetter
from typing import Final, NamedTuple, TypeAlias

from modelcheck.conformance.search.cuts import Cut, Lattice, Vertex, VisitedOrbits
from modelcheck.conformance.search.matching import OBSERVED, Match, Matcher, leaves
from modelcheck.conformance.search.problem import Move, Problem, SearchResult, SearchStatus
from modelcheck.engines.model import Model, ModelState, Transition
from modelcheck.logs.events import ANY, LogEvent

_HIDDEN_QUOTA: Final = 32
"""The states that a search of hidden steps expands before backtracking goes on beside it."""
_DISCREPANCY_COST: Final = 8
"""Passing over a more relevant hidden step costs as much as this many further steps."""
_SLICE: Final = 64
"""The steps that a stack takes in one turn."""
_TAIL_DETAIL: Final = "a truncated file may have lost steps of another file's process"
_WINDOW: Final = 64
"""How many results after a call are searched for its value."""


class Rule(Flag):
    """A rule that changes the cost of a search, never its verdict.  Tests switch each off."""

    ORDER = auto()
    """Try events by time or by return, and steps that change the state first."""
    EAGER_READS = auto()
    """Take an event that only reads the state as soon as it matches, without alternatives."""
    DOMINANCE = auto()
    """Use equal optional calls in order, and drop a node that used a superset of another's."""
    MEMOISATION = auto()
    """Run an action once for each state and tuple of arguments."""
    SYMMETRY = auto()
    """Merge states that differ only in elements that the rest of the log never names."""
    RELEVANCE = auto()
    """Try first the hidden steps whose arguments occur in a blocked event."""


NO_RULES: Final = Rule(0)
ALL_RULES: Final = ~NO_RULES


class _Node(NamedTuple):
    cut: Cut
    state: ModelState
    used: int
    """The bits of the optional events on the path."""
    parent: _Node | None
    vertex: Vertex | None
    match: Match


class _Signal(Enum):
    TICK = auto()
    """Work was done without finding a node to descend into."""
    DETACH = auto()
    """The frame has used up its quota."""


_Frame: TypeAlias = "Iterator[_Node | _Signal]"


@dataclass(slots=True, eq=False)
class _Stack:
    frames: list[_Frame]
    level: int = 0
    """The size of the cut that was entered last."""


class DepthFirstSearch:
    """A resumable search for a trace that explains one log.

    Requires: the model is active during `advance`.
    """

    def __init__(self, model: Model, problem: Problem, rules: Rule) -> None:
        """Prepare the search, without running the model."""
        self._model = model
        self._is_ordered = Rule.ORDER in rules
        self._is_eager = Rule.EAGER_READS in rules
        self._uses_dominance = Rule.DOMINANCE in rules
        self._is_ranked = Rule.RELEVANCE in rules
        self._matcher = Matcher(model, is_memoised=Rule.MEMOISATION in rules)
        self._lattice = Lattice(problem.chains, self._matcher, is_ordered=self._is_ordered)
        self._guesses_writes = self._is_ordered and self._lattice.is_history
        if self._guesses_writes:
            _prioritise_writes(self._lattice.vertices)
        self._hidden = HiddenSteps(
            model, problem, self._matcher, self._lattice, is_ranked=self._is_ranked
        )
        # Which steps a lost tail may have depends on the identity of their actors.
        self._is_symmetric = Rule.SYMMETRY in rules and not problem.truncated
        self._orbits = VisitedOrbits(model, self._lattice)
        self._merged: list[tuple[_Node | None, Cut, Vertex | None, Match]] = []
        """The steps into orbits that are only provisionally visited."""
        self._postponed: list[tuple[int, int, _Node]] = []
        """A heap of the nodes whose optional calls were put off while the search was stalled."""
        self._serials = count()
        self._stalls_at = 0
        """The search is stalled once it has doubled its nodes since it last got farther."""
        self._stacks: list[_Stack] = []
        self._queue: deque[_Stack] = deque()
        self._farthest: _Node | None = None
        self._farthest_progress: tuple[tuple[float, ...], int] = ((), -1)
        self._farthest_enabled = -1
        self._status = SearchStatus.LIMIT
        self._work = self._run()
        self.visited = 0

    @property
    def explained(self) -> int:
        """The number of mandatory events in the farthest trace."""
        return 0 if self._farthest is None else self._farthest.cut.size

    @property
    def stack_height(self) -> int:
        """The number of nodes whose successors are still being tried."""
        return sum(len(stack.frames) for stack in self._stacks)

    def advance(self) -> bool:
        """Do a small amount of work; return whether more remains.

        Raises: `ObservationError`.
        """
        for _ in self._work:
            return self._status is not SearchStatus.FOUND
        return False

    def _run(self) -> Iterator[None]:
        matcher = self._matcher
        while True:
            matcher.is_refuted = False
            yield from self._take_turns()
            if self._status is SearchStatus.FOUND:
                return
            yield from self._check_reads()
            if not matcher.is_refuted:
                break
        # The log is rejected only if no step was left out; otherwise the status stays `LIMIT`.
        if matcher.error is not None:
            self._status = SearchStatus.BOUND
        elif not self._hidden.has_excluded_tail:
            self._status = SearchStatus.EXHAUSTED

    def result(self, limit: str | None) -> SearchResult:
        """Return the result so far.  `limit` says why the search was abandoned, if it was."""
        status, node = self._status, self._farthest
        details = {
            SearchStatus.BOUND: self._matcher.error,
            SearchStatus.LIMIT: limit or _TAIL_DETAIL,
        }
        ready = [] if node is None else node.cut.ready
        blocked = sorted(ready, key=lambda vertex: (vertex.deadline, vertex.event.rank))
        moves: list[Move] = []
        while node is not None:
            pattern, (action, arguments, choices, _) = node.match
            event = None if node.vertex is None else node.vertex.event
            taken = None if action == OBSERVED else action
            moves.append(Move(event, taken, arguments, choices, pattern))
            node = node.parent
        events = tuple(vertex.event for vertex in blocked)
        return SearchResult(status, tuple(moves[::-1]), events, self.visited, details.get(status))

    def _take_turns(self) -> Iterator[None]:
        """Run the oldest stack, the farthest one and the next in a queue, in rotation."""
        stacks, queue = self._stacks, self._queue
        for store in (stacks, queue, self._merged, self._postponed, self._orbits):
            store.clear()
        self._add_stack(self._initial_nodes(), 0)
        turn = 0
        while stacks and self._status is not SearchStatus.FOUND and not self._matcher.is_refuted:
            turn = (turn + 1) % 3
            if turn:
                stack = stacks[0] if turn == 1 else max(stacks, key=attrgetter("level"))
            else:
                while not queue[0].frames:
                    queue.popleft()
                stack = queue[0]
                queue.rotate(-1)
            self._run_slice(stack)
            if not stack.frames:
                stacks.remove(stack)
            yield

    def _add_stack(self, frame: _Frame, level: int) -> None:
        stack = _Stack([frame], level)
        self._stacks.append(stack)
        self._queue.append(stack)

    def _run_slice(self, stack: _Stack) -> None:
        frames = stack.frames
        for _ in range(_SLICE):
            item = next(frames[-1], None)
            if item is None:
                frames.pop()
                if not frames:
                    break
            elif not isinstance(item, _Signal):
                stack.level = item.cut.size
                if stack.level == self._lattice.size:
                    self._farthest, self._status = item, SearchStatus.FOUND
                    break
                frames.append(self._expand(item))
            elif item is _Signal.DETACH and len(frames) > 1:
                self._add_stack(frames.pop(), stack.level)
                break

    def _check_reads(self) -> Iterator[None]:
        """Match each event that was taken as a read wherever it could have been taken instead."""
        cuts = self._lattice.cuts.values()
        pairs = ((read, state) for cut in cuts for read in cut.floating for state in cut.visited)
        for checked, (vertex, state) in enumerate(pairs, 1):
            if self._matcher.is_refuted:
                return
            self._matcher.matches(vertex.query, state)
            if checked % _SLICE == 0:
                yield

    def _initial_nodes(self) -> _Frame:
        cut = self._lattice.restart()
        for transition in self._matcher.without_errors(self._model.initial_transitions()):
            yield self._visit(None, cut, None, (0, transition)) or _Signal.TICK

    def _expand(self, node: _Node) -> _Frame:
        is_committed = yield from self._event_steps(node)
        if is_committed:
            return
        if self._hidden.are_possible(node.cut):
            yield from self._search_unlogged(node)
        elif node.cut.optional:
            if self._uses_dominance and self.visited > self._stalls_at:
                if not self._postponed:
                    self._add_stack(self._resume_postponed(), 0)
                heappush(self._postponed, (node.used.bit_count(), next(self._serials), node))
            else:
                yield from self._search_unlogged(node)

    def _resume_postponed(self) -> _Frame:
        """Try optional calls where the fewest are used, so that few nodes are dominated later."""
        while self._postponed:
            *_, node = heappop(self._postponed)
            sets = node.cut.visited[node.state]
            if not any(used & node.used == used != node.used for used in sets):
                yield from self._unlogged_steps(node, has_hidden=False)
            yield _Signal.TICK

    def _event_steps(self, node: _Node) -> Generator[_Node, None, bool]:
        """Yield the new nodes after one event; return whether that was a read taken at once."""
        cut, state = node.cut, node.state
        matches, advance = self._matcher.matches, self._lattice.advance
        read = self._find_read(cut, state) if self._is_eager else None
        if read is not None:
            vertex, match = read
            if child := self._visit(node, advance(cut, vertex, is_read=True), vertex, match):
                yield child
            return True
        for vertex in self._overwritten_first(cut, state) if self._guesses_writes else cut.ready:
            steps = matches(vertex.query, state)
            if len(steps) > 1 and self._is_ordered:
                steps = sorted(steps, key=lambda match: match[1].target == state)
            for match in steps:
                if child := self._visit(node, advance(cut, vertex, is_read=False), vertex, match):
                    yield child
        return False

    def _overwritten_first(self, cut: Cut, state: ModelState) -> list[Vertex]:
        """Return the ready calls, led by an unread write that the most urgent call erases."""
        matches = self._matcher.matches
        urgent = next((call for call in cut.ready if matches(call.query, state)), None)
        if urgent is None:
            return []
        _, erasing = matches(urgent.query, state)[0]
        for write in cut.ready:
            if write.is_unread and write is not urgent:
                for _, written in matches(write.query, state):
                    later = matches(urgent.query, written.target)
                    if any(step.target == erasing.target for _, step in later):
                        return [write, *(call for call in cut.ready if call is not write)]
        return cut.ready

    def _find_read(self, cut: Cut, state: ModelState) -> tuple[Vertex, Match] | None:
        """Return a ready event that matches and is not known to write, and assume it never does."""
        for vertex in cut.ready:
            alternatives = vertex.query.alternatives
            for alternative in alternatives:
                if alternative.effect.has_written:
                    break
            else:
                steps = self._matcher.matches(vertex.query, state)
                # Matching may just have found that it writes.
                if steps and not any(option.effect.has_written for option in alternatives):
                    for alternative in alternatives:
                        alternative.effect.is_assumed_read_only = True
                    return vertex, steps[0]
        return None

    def _search_unlogged(self, root: _Node) -> _Frame:
        """Yield the new nodes after unlogged steps and one event, fewest discrepancies first."""
        has_hidden = self._hidden.are_possible(root.cut)
        discrepancy_cost = _DISCREPANCY_COST if has_hidden and self._is_ranked else 0
        heap = [(0, 0, root)]
        generated = expanded = 0
        while heap:
            cost, _, node = heappop(heap)
            cost += 1
            for child in self._unlogged_steps(node, has_hidden=has_hidden):
                if has_hidden:
                    self._prefer_if_enabled(child)
                    yield _Signal.TICK
                if not (yield from self._event_steps(child)):
                    generated += 1
                    heappush(heap, (cost, generated, child))
                    cost += discrepancy_cost
            expanded += 1
            is_over_quota = has_hidden and expanded >= _HIDDEN_QUOTA
            yield _Signal.DETACH if is_over_quota else _Signal.TICK

    def _unlogged_steps(self, node: _Node, *, has_hidden: bool) -> Iterator[_Node]:
        cut, state = node.cut, node.state
        kinds: set[int] = set()
        for vertex in cut.optional:
            if vertex.bit & node.used or (self._uses_dominance and vertex.kind in kinds):
                continue
            kinds.add(vertex.kind)
            for match in self._matcher.matches(vertex.query, state):
                if child := self._visit(node, cut, vertex, match):
                    yield child
        if has_hidden:
            for transition in self._hidden.successors(cut, state):
                if child := self._visit(node, cut, None, (0, transition)):
                    yield child

    def _visit(
        self, parent: _Node | None, cut: Cut, vertex: Vertex | None, match: Match
    ) -> _Node | None:
        """Return the node after a step, unless it or one that subsumes it has been visited."""
        state = match[1].target
        used = (0 if parent is None else parent.used) | (0 if vertex is None else vertex.bit)
        earlier = cut.visited.get(state, ())
        for other in earlier:
            # A node that has used fewer optional calls can do all that this one can.
            if other == used or (self._uses_dominance and other & used == other):
                return None
        if self._is_symmetric and cut.visited and not self._orbits.add(cut, state, used):
            if self._orbits.is_provisional:
                self._merged.append((parent, cut, vertex, match))
            return None
        node = _Node(cut, state, used, parent, vertex, match)
        if not cut.visited:
            self._enter_new_cut(node)
        cut.visited[state] = (*earlier, used)
        self.visited += 1
        return node

    def _enter_new_cut(self, node: _Node) -> None:
        progress = self._lattice.progress(node.cut)
        if progress > self._farthest_progress:
            self._farthest, self._farthest_progress, self._farthest_enabled = node, progress, -1
            self._stalls_at = 2 * self.visited
        if node.vertex is not None and self._orbits.pass_event(node.vertex):
            merged = tuple(self._merged)
            self._merged.clear()
            self._add_stack((self._visit(*step) or _Signal.TICK for step in merged), 0)

    def _prefer_if_enabled(self, node: _Node) -> None:
        """At the farthest cut, keep the state in which most events fail only by a logged value."""
        farthest = self._farthest
        if farthest is None or farthest.cut is not node.cut:
            return
        if self._farthest_enabled < 0:
            self._farthest_enabled = self._count_enabled(farthest)
        enabled = self._count_enabled(node)
        if enabled > self._farthest_enabled:
            self._farthest, self._farthest_enabled = node, enabled

    def _count_enabled(self, node: _Node) -> int:
        return sum(self._matcher.is_enabled(vertex.query, node.state) for vertex in node.cut.ready)


class HiddenSteps:
    """Enumerates the steps without an event: of hidden actions, or in a truncated file's tail."""

    def __init__(
        self, model: Model, problem: Problem, matcher: Matcher, lattice: Lattice, *, is_ranked: bool
    ) -> None:
        """With `is_ranked`, the steps that concern a ready event come first."""
        self._model = model
        self._problem = problem
        self._matcher = matcher
        self._lengths = lattice.lengths
        self._is_ranked = is_ranked
        actions = range(len(model.signature.actions))
        self._logged_actions = [action for action in actions if action not in problem.hidden]
        self.has_excluded_tail = False
        """Whether a step was left out of a tail because its actor has a complete file."""

    def are_possible(self, cut: Cut) -> bool:
        """Return whether any action may occur without an event at this cut."""
        return bool(self._problem.hidden) or self._is_in_tail(cut)

    def successors(self, cut: Cut, state: ModelState) -> list[Transition]:
        """Return the unlogged transitions that change the state."""
        transitions = self._matcher.unlogged(self._problem.hidden, state)
        if self._is_in_tail(cut):
            tail = self._matcher.unlogged(self._logged_actions, state)
            kept = [step for step in tail if self._model.actor(step) not in self._complete_actors]
            self.has_excluded_tail |= len(kept) < len(tail)
            transitions += kept
        if self._is_ranked and len(transitions) > 1:
            wanted = [_values(vertex.event) for vertex in cut.ready]
            transitions.sort(key=lambda step: -self._relevance(step, wanted))
        return transitions

    def _is_in_tail(self, cut: Cut) -> bool:
        return any(cut.counts[chain] == self._lengths[chain] for chain in self._problem.truncated)

    def _relevance(self, transition: Transition, wanted: list[set[Hashable]]) -> float:
        """Return the weight of the values shared with a ready event; rare values weigh more."""
        values = dict.fromkeys(leaves((transition.arguments, transition.choices)))
        return max(
            (sum(1 / self._frequency[v] for v in values if v in logged) for logged in wanted),
            default=0,
        )

    @cached_property
    def _frequency(self) -> Counter[Hashable]:
        return Counter(
            v for chain in self._problem.chains for event in chain for v in _values(event)
        )

    @cached_property
    def _complete_actors(self) -> set[object]:
        """The actors that have steps in complete files and none in truncated ones."""
        complete: set[object] = set()
        truncated: set[object] = {None, ANY}
        for number, chain in enumerate(self._problem.chains):
            actors = truncated if number in self._problem.truncated else complete
            for action, arguments, *_ in (pattern for event in chain for pattern in event.patterns):
                if action is not None:
                    actors.add(self._actor(action, arguments))
        return complete - truncated

    def _actor(self, action: int, arguments: tuple[object, ...]) -> object:
        try:
            return self._model.actor(Transition(action, arguments, (), None))
        except (AttributeError, TypeError):  # The actor is part of an argument that is `ANY`.
            return None


def _values(event: LogEvent) -> set[Hashable]:
    logged = [
        (pattern.arguments, pattern.choices or (), [seen.value for seen in pattern.observations])
        for pattern in event.patterns
    ]
    return set(leaves(logged))


# --- Guess the order of concurrent writes from the results that contain their values.
#
# Compare the inference of version orders in Kingsbury and Alvaro, "Elle: inferring isolation
# anomalies from experimental observations", VLDB 2020.  Here the guess only says what to try first,
# so it assumes nothing about the object.


def _prioritise_writes(calls: Sequence[Vertex]) -> None:
    """Set the `priority` and `is_unread` of each call that has an argument unique to it.

    Such a write is due before the first result that has its value, and before the writes whose
    values come later in that result.
    """
    written = {call: _written_values(call) for call in calls}
    frequency = Counter(value for values in written.values() for value in values)
    if 1 not in frequency.values():
        return
    results = {call: _result_values(call) for call in calls if call.deadline}
    readers = sorted((call for call in results if results[call]), key=attrgetter("deadline"))
    deadlines = [reader.deadline for reader in readers]
    seen_by: defaultdict[Vertex, list[tuple[tuple[int, int], Vertex]]] = defaultdict(list)
    for write in results:
        value = next((value for value in written[write] if frequency[value] == 1), None)
        if value is None:
            continue
        start = bisect_left(deadlines, (write.event.rank, float("inf")))
        for reader in readers[start : start + _WINDOW]:
            position = _position(value, results[reader])
            if position is not None:
                seen_by[reader].append((position, write))
                break
        else:
            write.is_unread = True
    for reader, writes in seen_by.items():
        deadline = reader.deadline
        for distance, (_, write) in enumerate(sorted(writes, key=itemgetter(0), reverse=True), 1):
            deadline = min(deadline, write.deadline)
            write.priority = *deadline, -distance


def _written_values(call: Vertex) -> list[Hashable]:
    return list(dict.fromkeys(leaves([pattern.arguments for pattern in call.event.patterns])))


def _result_values(call: Vertex) -> list[Hashable]:
    logged = [
        (pattern.choices, [seen.value for seen in pattern.observations])
        for pattern in call.event.patterns
    ]
    return [leaf for leaf in leaves(logged) if leaf is not None]


def _position(value: Hashable, result: list[Hashable]) -> tuple[int, int] | None:
    """Return the index of the item that is or contains `value`, and the offset within it."""
    if value in result:
        return result.index(value), 0
    if isinstance(value, str):
        for index, item in enumerate(result):
            if isinstance(item, str) and value in item:
                return index, item.index(value)
    return None
