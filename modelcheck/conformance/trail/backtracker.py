"""Backtracking search that splits cases on the order of racing events and on their outcomes.

A run that is stuck refutes the conjunction of its decisions, so the last untried one is reversed,
as in DPLL.  The rest of this header argues that no trace is missed.

An *attempt* runs an event with all its patterns, arguments and choices.  Its result is a function
of the locations that it reads.  A location is a field, a key of a set or dict, or a whole list.
Every write also counts as a read.  `len` and iteration read the presence of every key.

Take a run in which no due event has a step.  It defines *happens-before*, the transitive closure of
three kinds of edge:

- The order of the log.
- From the last writer of a location to an event that reads it, if each older value that the event
  could see blocks it.  A *probe* shows that: an attempt with that value restored, whose other reads
  are of locations with a last writer that already happens before the event.
- Between any other two events of which one writes what the other reads.  This is a *decision*.

The blocked events count as readers, and the reads of a probe count as reads of its event.  If an
event has several steps, taking the first is a decision too.

Lemma: every trace that respects the decisions consists of steps of this run, and is closed under
happens-before.  By induction, let that be true of a prefix, and let `e` come next.  The prefix has
no successor of `e`, so no later write to anything that `e` or its probes read.  It has the
predecessors that the log and the decisions demand.  If it lacked one that a probe added, take the
first: `e` would read the values of that probe, and be blocked.  So `e` reads what it read in the
run, and takes the same step.  In particular, it is none of the blocked events, and no such trace is
complete.

The stuck run thus refutes the conjunction of its decisions.  A complete trace has every event, so
it has `a` before `b` or `b` before `a`, and it takes a given step or not.  Reversing the decisions
one by one, last first, therefore covers all complete traces.  Passing a message is no decision,
since the receipt is blocked without the message: two runs reject a faulty ISIS log.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from heapq import heappop, heappush
from typing import NamedTuple, TypeAlias

from modelcheck.conformance.search.matching import ObservationError
from modelcheck.conformance.search.problem import Move
from modelcheck.conformance.trail.journal import Journal, Location, Scan, Write, undo
from modelcheck.conformance.trail.stepper import Stepper, TrailStep
from modelcheck.logs.events import Chains, LogEvent, matches
from modelcheck.tier_runtime.structure import PyObject


@dataclass(slots=True)
class _Decision:
    """An assumption about `event`, which is in force as the last item of its list of them.

    It is an edge from the event `racing`, or else whether the event takes a certain move.
    """

    event: LogEvent
    place: tuple[int, int]
    """The event's chain and its number there."""
    racing: LogEvent | None
    intact: int
    """The length of a prefix of the current run that has none of the events concerned."""
    is_reversed: bool = False


class Backtracker:
    """Searches every order and outcome of the events, from the stepper's current state."""

    def __init__(self, stepper: Stepper, chains: Chains) -> None:
        self._stepper = stepper
        self._chains = chains
        self._cut = [0] * len(chains)
        self._races = RaceDetector(len(chains), stepper.journal)
        self._decisions: list[_Decision] = []
        self._edges: defaultdict[LogEvent, list[tuple[int, int]]] = defaultdict(list)
        self._choices: defaultdict[LogEvent, list[tuple[Move, bool]]] = defaultdict(list)
        self.moves: list[Move] = []
        """The current run."""
        self.farthest: list[Move] = []
        """The longest run that has ended."""
        self._shared = 0
        """The length of a common prefix of both."""

    def extend(self) -> bool:
        """Run until no event can take a step; return whether all events are explained."""
        schedule = Schedule(self._chains, self._cut, self._edges)
        while (chain := schedule.pop()) is not None:
            event = schedule.head(chain)
            outcomes = self._outcomes(event)
            if not outcomes:
                schedule.block(chain, self._stepper.journal)
                continue
            self._order_reads(event, chain)
            move, redo = outcomes[0]
            if len(outcomes) > 1:
                self._choices[event].append((move, True))
                self._decisions.append(_Decision(event, self._place(chain), None, len(self.moves)))
            # `outcomes` has undone each step, so undoing that applies it.
            writes = undo(redo)
            self._assume(self._races.finish(event, chain, writes), event, chain)
            self.moves.append(move)
            schedule.advance(chain, writes)
        if len(self.moves) > len(self.farthest):
            self.farthest[self._shared :] = self.moves[self._shared :]
            self._shared = len(self.moves)
        # A blocked event races too: it might have had a step before some write.
        for chain in reversed(schedule.due()):
            self._outcomes(schedule.head(chain))
            self._order_reads(schedule.head(chain), chain)
        return schedule.is_complete

    def backtrack(self) -> bool:
        """Reverse the last decision that has not been reversed; return whether there is one."""
        intact = len(self.moves)
        while self._decisions:
            last = self._decisions.pop()
            intact = min(intact, last.intact)
            if last.racing is None:
                move, _ = self._choices[last.event].pop()
                if last.is_reversed:
                    continue
                self._choices[last.event].append((move, False))
                reverse = _Decision(last.event, last.place, None, intact, is_reversed=True)
            else:
                place = self._edges[last.event].pop()
                if last.is_reversed:
                    continue
                self._edges[last.racing].append(last.place)
                reverse = _Decision(last.racing, place, last.event, intact, is_reversed=True)
            self._decisions.append(reverse)
            while len(self.moves) > intact:
                self._cut[self._races.undo_last().chain] -= 1
                self.moves.pop()
            self._shared = min(self._shared, intact)
            return True
        return False

    def _outcomes(self, event: LogEvent) -> list[TrailStep]:
        outcomes = self._stepper.outcomes(event)
        for move, is_taken in self._choices.get(event, ()):
            outcomes = [outcome for outcome in outcomes if (outcome[0] == move) == is_taken]
            if is_taken:
                return outcomes[:1]
        return outcomes

    def _order_reads(self, event: LogEvent, chain: int) -> None:
        stepper = self._stepper

        def is_blocked() -> bool:
            # The state is a mixture that may be unreachable, so its errors are not reported.
            errors, error = stepper.errors, stepper.error
            try:
                return not self._outcomes(event) and stepper.errors == errors
            except ObservationError:
                return False
            finally:
                stepper.error = error

        self._races.begin(chain, (*event.after, *self._edges.get(event, ())))
        self._assume(self._races.order_reads(is_blocked), event, chain)

    def _assume(self, races: Iterable[RunEvent], event: LogEvent, chain: int) -> None:
        for step in races:
            self._edges[event].append((step.chain, step.number))
            self._decisions.append(_Decision(event, self._place(chain), step.event, step.position))

    def _place(self, chain: int) -> tuple[int, int]:
        return chain, self._cut[chain] + 1


# --- Race detection by vector clocks, as in dynamic partial-order reduction.
#
# Flanagan and Godefroid, "Dynamic partial-order reduction for model checking software", POPL 2005.
# A write also happens before a read if every older value blocks the reader: see the header.


class RunEvent(NamedTuple):
    """An event of the current run: the `number`th of its chain, at `position` from 0 in the run."""

    event: LogEvent
    chain: int
    number: int
    position: int
    clock: list[int]
    """How many events of each chain happen before it."""
    writes: list[Write]
    entries: list[list[PyObject]]
    """The lists of the access history that it has appended to."""


_ByChain: TypeAlias = defaultdict[int, defaultdict[int, list[tuple[RunEvent, object]]]]
"""For a container and a chain, the steps with the key or the pattern that they access."""


class RaceDetector:
    """The access history of a run, in which all conflicting steps are ordered.

    To add an event: `begin`, `order_reads` in the state before it, then `finish` if it has a step.
    Both return the racing steps, which are assumed from then on to happen before the event.
    """

    def __init__(self, chain_count: int, journal: Journal) -> None:
        self.steps: list[RunEvent] = []
        self._journal = journal
        self._by_chain: list[list[RunEvent]] = [[] for _ in range(chain_count)]
        self._writers: defaultdict[Location, list[tuple[RunEvent, Write]]] = defaultdict(list)
        self._readers: defaultdict[Location, list[RunEvent]] = defaultdict(list)
        self._key_changes: _ByChain = defaultdict(lambda: defaultdict(list))
        self._scanners: _ByChain = defaultdict(lambda: defaultdict(list))
        self._clock: list[int] = []
        self._reads: set[Location] = set()
        self._scans: list[Scan] = []

    def begin(self, chain: int, predecessors: Iterable[tuple[int, int]]) -> None:
        """Start on the next event of a chain, whose reads are in the journal."""
        self._clock = [0] * len(self._by_chain)
        for other, number in ((chain, len(self._by_chain[chain])), *predecessors):
            if number > self._clock[other]:
                self._join(self._by_chain[other][number - 1])
        self._reads = set(self._journal.reads)
        self._scans = _distinct(self._journal.scans)

    def order_reads(self, is_blocked: Callable[[], bool]) -> list[RunEvent]:
        """Order the event after the writes that it reads.  `is_blocked` attempts it again."""
        races: list[RunEvent] = []
        while unsettled := self._unsettled(self._reads, self._scans):
            latest_first = sorted(unsettled, key=lambda read: -self._last_writer(read).position)
            needed = next((read for read in latest_first if self._needs(read, is_blocked)), None)
            writer = self._last_writer(needed or latest_first[0])
            if needed is None:
                races.append(writer)
            self._join(writer)
        return races

    def finish(self, event: LogEvent, chain: int, writes: list[Write]) -> list[RunEvent]:
        """Order the event after the reads that it overwrites, and append it to the run."""
        races: list[RunEvent] = []
        for reader in sorted(self._overwritten(writes), key=lambda step: -step.position):
            if not self._precedes(reader):
                races.append(reader)
                self._join(reader)
        number = self._clock[chain] = len(self._by_chain[chain]) + 1
        entries: list[list[PyObject]] = [self.steps, self._by_chain[chain]]
        step = RunEvent(event, chain, number, len(self.steps), self._clock, writes, entries)
        entries += map(self._readers.__getitem__, self._reads)
        for entry in entries:
            entry.append(step)
        others: list[tuple[list[PyObject], object]] = [
            (self._scanners[container][chain], pattern) for container, pattern in self._scans
        ]
        for write in writes:
            node, key, _, changes_keys = write
            others.append((self._writers[node.id, key], write))
            if changes_keys:
                others.append((self._key_changes[node.id][chain], key))
        for accesses, detail in others:
            accesses.append((step, detail))
            entries.append(accesses)
        return races

    def undo_last(self) -> RunEvent:
        """Take the last step back, in the state too, and return it."""
        step = self.steps[-1]
        undo(step.writes)
        for entry in step.entries:
            entry.pop()
        return step

    def _precedes(self, step: RunEvent) -> bool:
        return step.number <= self._clock[step.chain]

    def _join(self, step: RunEvent) -> None:
        self._clock = list(map(max, self._clock, step.clock))

    def _last_writer(self, location: Location) -> RunEvent:
        return self._writers[location][-1][0]

    def _unsettled(self, reads: Iterable[Location], scans: Iterable[Scan]) -> set[Location]:
        """Return the locations read whose last write is not known to precede the event."""
        found = {
            location
            for location in reads
            if (writers := self._writers.get(location)) and not self._precedes(writers[-1][0])
        }
        for container, pattern in scans:
            changes = self._concurrent(self._key_changes, container)
            found.update((container, key) for _, key in changes if matches(pattern, key))
        return found

    def _needs(self, location: Location, is_blocked: Callable[[], bool]) -> bool:
        """Return whether each older value that the event could read is enough to block it."""
        redo: list[Write] = []
        reads: set[Location] = set()
        scans: list[Scan] = []
        is_needed = True
        for writer, write in reversed(self._writers[location]):
            if self._precedes(writer) or not is_needed:
                break
            redo += undo([write])
            is_needed = is_blocked()
            reads.update(self._journal.reads)
            scans += _distinct(self._journal.scans)
        undo(redo)
        if not is_needed or self._unsettled(reads, scans) - {location}:
            return False
        self._reads |= reads  # a later write to one of these could unblock the event
        self._scans += scans
        return True

    def _overwritten(self, writes: Sequence[Write]) -> Iterator[RunEvent]:
        """Yield the unordered steps that read what `writes` change."""
        for node, key, _, changes_keys in writes:
            writers = self._writers.get((node.id, key))
            since = writers[-1][0].position if writers else -1
            for reader in reversed(self._readers[node.id, key]):
                if reader.position <= since:
                    break
                if not self._precedes(reader):
                    yield reader
            if changes_keys:
                scanners = self._concurrent(self._scanners, node.id)
                yield from (step for step, pattern in scanners if matches(pattern, key))

    def _concurrent(self, history: _ByChain, container: int) -> Iterator[tuple[RunEvent, object]]:
        if container not in history:
            return
        for accesses in history[container].values():
            for access in reversed(accesses):
                if self._precedes(access[0]):
                    break
                yield access


def _distinct(scans: Iterable[Scan]) -> list[Scan]:
    """Drop repeated scans; a pattern need not be hashable."""
    return list({(scan[0], id(scan[1])): scan for scan in scans}.values())


# --- A ready queue of the next events of a log, in which blocked events watch what they read.


class Schedule:
    """Offers the chains whose next event is due, by rank.  `cut` counts their past events."""

    def __init__(
        self,
        chains: Chains,
        cut: list[int],
        assumed: Mapping[LogEvent, Sequence[tuple[int, int]]],
    ) -> None:
        """Start at `cut`, which it updates.  `assumed` extends the `after` of some events."""
        self._chains = chains
        self.cut = cut
        self._assumed = assumed
        self._ready: list[tuple[float, int]] = []
        self._waiting: dict[tuple[int, int], list[int]] = {}
        self.blocked: set[int] = set()
        """The chains whose next event is due, but has no step in the current state."""
        self._watchers: defaultdict[object, set[int]] = defaultdict(set)
        self._polling: list[int] = []
        """The blocked chains whose reads are unknown, which any write wakes."""
        for chain in range(len(chains)):
            self._enqueue(chain)

    @property
    def is_complete(self) -> bool:
        """Whether every event is past."""
        return self.cut == [len(chain) for chain in self._chains]

    def head(self, chain: int) -> LogEvent:
        return self._chains[chain][self.cut[chain]]

    def pop(self) -> int | None:
        """Remove and return the ready chain of least rank, to be blocked or advanced."""
        return heappop(self._ready)[1] if self._ready else None

    def due(self) -> list[int]:
        """Return the ready and the blocked chains, by rank."""
        blocked = ((self.head(chain).rank, chain) for chain in self.blocked)
        return [chain for _, chain in sorted((*self._ready, *blocked))]

    def block(self, chain: int, journal: Journal) -> None:
        """Hold a chain back until something that the journal has read changes."""
        self.blocked.add(chain)
        if not journal.has_all_reads:
            self._polling.append(chain)
            return
        for location in journal.reads:
            self._watchers[location].add(chain)
        for container, _ in journal.scans:
            self._watchers[container].add(chain)

    def advance(self, chain: int, writes: Sequence[Write]) -> None:
        """Note that the next event of a chain took a step with these writes."""
        self.cut[chain] += 1
        self.blocked.discard(chain)
        self._enqueue(chain)
        if self._waiting:
            for waiting in self._waiting.pop((chain, self.cut[chain]), ()):
                self._enqueue(waiting)
        if not self.blocked:
            self._watchers.clear()
        elif writes:
            woken = self._polling
            self._polling = []
            if self._watchers:
                for node, key, _, _ in writes:
                    woken += self._watchers.pop((node.id, key), ())
                    woken += self._watchers.pop(node.id, ())
            for sleeper in woken:
                if sleeper in self.blocked:
                    self.blocked.remove(sleeper)
                    heappush(self._ready, (self.head(sleeper).rank, sleeper))

    def _enqueue(self, chain: int) -> None:
        events, cut = self._chains[chain], self.cut
        if cut[chain] == len(events):
            return
        event = events[cut[chain]]
        edges = (*event.after, *self._assumed[event]) if event in self._assumed else event.after
        for edge in edges:
            if cut[edge[0]] < edge[1]:
                self._waiting.setdefault(edge, []).append(chain)
                return
        heappush(self._ready, (event.rank, chain))
