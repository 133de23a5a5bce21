"""The base class of the judges of broadcast and consensus, with Kahn's topological sort.

`broadcast.py` and `consensus.py` decide each guarantee of a `Run` (see `run.py`) in one form:

    violation(witnesses) or self.holds(comparisons, reason)

The left side looks for a counterexample, and is `None` if there is none.  It alone must be complete
for a pass to be sound.  The right side only says how much the pass is worth: if the run has no
comparison that could have failed, the guarantee holds trivially, which `--strict` rejects.  For
`agreement` in consensus, a witness is two different decisions, and a comparison is an instance in
which two correct processes decide.

A guarantee that demands an event uses `judge_missing` in place of `violation`, since a log that
stops early does not prove that the event never happens.

`tests/differential/conformance/test_log_guarantees.py` compares both judges with naive definitions.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import Final, NamedTuple

from modelcheck.conformance.classify.run import (
    Event,
    Group,
    Judgement,
    Process,
    Run,
    Witness,
    all_events,
    inputs_of,
    outputs_of,
)

_MAX_WITNESSES: Final = 10
"""A run may lose millions of messages.  All are counted, but only this many are described."""
_IMPLICATIONS: Final = (
    ("fifo_order", "fifo_with_gaps"),
    ("causal_order", "fifo_order"),
    ("total_order", "pairwise_total_order"),
    ("uniform_total_order", "pairwise_total_order"),
    ("global_order", "pairwise_total_order"),
    ("uniform_agreement", "agreement"),
    ("at_least_once", "validity"),
)
"""Pairs of a guarantee and one that it implies.

`with_implications` makes a single pass, so list "B implies C" before "A implies B".  A judge that
returns the first guarantee of a pair must also return the second.
"""


def with_implications(verdicts: Mapping[str, Judgement]) -> dict[str, Judgement]:
    """Return the verdicts, in which a guarantee shares the violation of any that it implies.

    The definitions alone do not ensure that.  If a process delivers 2 before 1 and is not a
    destination of 1, only `fifo_with_gaps` compares the two, and `fifo_order` would hold.

    The judges do not call this.  `split_judge.py` does, once it has combined the parts of a log.
    """
    closed = dict(verdicts)
    for stronger, weaker in _IMPLICATIONS:
        is_open = stronger in closed and closed[stronger].verdict != "violated"
        if is_open and closed[weaker].verdict == "violated":
            closed[stronger] = closed[weaker]._replace(excused=closed[stronger].excused)
    return closed


class Wording:
    """Writes the sentences of witnesses.  No verdict depends on this class."""

    def __init__(self, run: Run, *, input_verb: str, output_verb: str, output_noun: str) -> None:
        """For consensus, the three words are "proposed", "decided" and "decision"."""
        self._run = run
        self._input_verb = input_verb
        self._output_verb = output_verb
        self.output_noun = output_noun

    def name(self, receiver: Hashable) -> str:
        """Return the name of a process or a consumer group."""
        if isinstance(receiver, Group):
            return f"group {receiver.name}"
        return self._run.process_text(receiver)

    def value(self, event: Event) -> str:
        """Describe the value of an event, as in "1 in instance 7"."""
        text = self._run.value_text
        instance = "" if event.instance is None else f" in instance {text(event.instance)}"
        return f"{text(event.value)}{instance}"

    def did(self, event: Event) -> str:
        """Describe an event, as in "a decided 1 in instance 7"."""
        who = self._run.process_text(event.process)
        verb = self._output_verb if event.is_output else self._input_verb
        return f"{who} {verb} {self.value(event)}"

    def contrast(self, one: Event, other: Event) -> str:
        """Describe two events that conflict, as in "a decided 1, but b decided 2"."""
        return f"{self.did(one)}, but {self.did(other)}"

    def in_order(self, pairs: Iterable[tuple[Event, Event]]) -> Witness:
        """Describe pairs of events of one process each, as in "a delivered 1 before 2"."""
        clauses: list[str] = []
        events: list[Event] = []
        for first, second in pairs:
            verb = "" if second.is_output else f"it {self._input_verb} "
            clauses.append(f"{self.did(first)} before {verb}{self.value(second)}")
            events += (first, second)
        return Witness(", and ".join(clauses), tuple(events))

    def unanswered(self, event: Event, processes: Iterable[Process], output: str) -> str:
        """Say who owes an output, as in "a proposed 1, but b and 2 more have not decided".

        `processes` must not be empty.  `output` is the text that follows "not".
        """
        first, *others = sorted(map(self.name, processes))
        who = f"{first} and {len(others):,} more have" if others else f"{first} has"
        return f"{self.did(event)}, but {who} not {output}"


class UnjustifiedOutputs(NamedTuple):
    """The two ways in which an output can lack a cause."""

    orphans: list[Event]
    """One output for each value that has no input at all."""
    cycle: Witness | None
    """A cycle in happened-before: each output has an input, but only after an output of the cycle.

    The shortest is a process that delivers 1 and only then broadcasts it.
    """


class Judge:
    """What broadcast and consensus share: inputs, and outputs that must follow them."""

    key: Callable[[Event], Hashable] = attrgetter("instance", "value")
    """What an output has in common with its input.  Broadcast overrides it with the value alone."""

    def __init__(self, run: Run, wording: Wording) -> None:
        self.run = run
        self.wording = wording
        self.crashed = frozenset(run.crashed)
        self.outputs = {process: outputs_of(events) for process, events in run.sequences.items()}
        self.inputs = {process: inputs_of(events) for process, events in run.sequences.items()}
        self.has_relay = any(
            self.inputs[process] and self.outputs[process] for process in run.sequences
        )
        """Whether some process has inputs and outputs.  If not, no input depends on an output."""
        # A declared sender is outside the group, unless an output shows that it is a member.
        excused = self.crashed.union(name for name in run.senders if not self.outputs.get(name))
        self.correct = dict.fromkeys(process for process in run.sequences if process not in excused)
        """The processes that owe outputs, as an ordered set, so that witnesses are reproducible."""

    def holds(self, comparisons: Iterable[object], reason: str) -> Judgement:
        """Judge an unbroken guarantee: without a comparison, it is trivial for `reason`.

        `comparisons` has a true item for each one that could have broken the guarantee; it is read
        only up to the first.  A uniform or causal guarantee lists only the comparisons that it adds
        to its plain form, so `uniform_agreement` is trivial in a run without a crash.
        """
        if not any(self.outputs.values()):
            return Judgement("vacuous", reason=f"no {self.wording.output_noun} is logged")
        return Judgement("holds", reason=None if any(comparisons) else reason)

    def if_crashed(self, reason: str) -> str:
        """Return why a uniform guarantee is trivial: `reason`, unless nothing crashed at all."""
        return reason if self.crashed else "no process fails"

    def judge_missing(
        self, events: Sequence[Event], explain: Callable[[Event], str]
    ) -> Judgement | None:
        """Judge `events`, each of which demands an event that the run lacks.

        Return `None` if there are none.  `explain` gives the sentence of an event's witness.
        """
        if not events:
            return None
        witnesses = tuple(Witness(explain(event), (event,)) for event in events[:_MAX_WITNESSES])
        return Judgement(
            "violated" if self.run.is_complete else "outstanding", witnesses, len(events)
        )

    def repeated(
        self, key: Callable[[Event], Hashable], processes: Iterable[Process]
    ) -> Iterator[tuple[Event, Event]]:
        """Yield each two successive outputs of one process that have the same `key`."""
        for process in processes:
            previous: dict[Hashable, Event] = {}
            for event in self.outputs[process]:
                if key(event) in previous:
                    yield previous[key(event)], event
                previous[key(event)] = event

    def unjustified_outputs(self) -> UnjustifiedOutputs:
        """Find the outputs that no input can have caused."""
        key_of = self.key
        # One input justifies an output, however many processes propose that value.
        inputs_needed = dict.fromkeys(map(key_of, all_events(self.inputs)), 1)
        orphans: dict[Hashable, Event] = {}
        for event in all_events(self.outputs):
            if (key := key_of(event)) not in inputs_needed:
                orphans.setdefault(key, event)
        cycle = None
        if self.has_relay:
            cycle = self._find_cycle(self.run.sequences, inputs_needed, counts_outputs=False)
        return UnjustifiedOutputs(list(orphans.values()), cycle)

    def output_order_cycle(self, orders: Mapping[Process, Sequence[Event]]) -> Witness | None:
        """Return a cycle in the union of the `orders`, if there is one.

        Requires: each order has only outputs, and no `key` twice.
        """
        output_counts = Counter(map(self.key, all_events(orders)))
        return self._find_cycle(orders, output_counts, counts_outputs=True)

    def _find_cycle(
        self,
        sequences: Mapping[Process, Sequence[Event]],
        counts: Mapping[Hashable, int],
        *,
        counts_outputs: bool,
    ) -> Witness | None:
        """Return a cycle of events that wait for each other, by Kahn's topological sort.

        The sort replays all processes.  `counts` says how many events of each `key` must be
        reached before any process may pass an event of that key.

        - Without `counts_outputs`, inputs are counted, so an output waits for its input.
        - With it, outputs are counted, so the receivers of a message meet there, as at a barrier.

        If `a` delivers 1, 2 and `b` delivers 2, 1, both counts start at 2.  Then `a` blocks at 1
        and `b` at 2, each before the event that the other waits for, and that is the cycle.

        Each counted event needs a count, which must not exceed the counted events of its key, or a
        process would block without a cycle.

        The cost is linear, and the cycle visits no process twice.
        """
        pending = dict(counts)
        cursors = {process: iter(events) for process, events in sequences.items()}
        blocked: dict[Process, Event] = {}
        waiting: defaultdict[Hashable, list[Process]] = defaultdict(list)
        ready, key_of = list(sequences), self.key
        while ready:
            process = ready.pop()
            blocked.pop(process, None)
            for event in cursors[process]:
                key = key_of(event)
                if event.is_output == counts_outputs:
                    pending[key] -= 1
                if pending.get(key, 0) > 0:
                    blocked[process] = event
                    waiting[key].append(process)
                    break
                if key in waiting:
                    ready += waiting.pop(key)
        if not blocked:
            return None
        # The cursors now hold the events that were never reached.
        awaited = {
            key_of(event): event
            for events in cursors.values()
            for event in events
            if event.is_output == counts_outputs and key_of(event) in waiting
        }
        start = next(process for process in sequences if process in blocked)
        loop = _wait_for_cycle(start, lambda process: awaited[key_of(blocked[process])])
        return self.wording.in_order((blocked[event.process], event) for event in reversed(loop))


def _wait_for_cycle(start: Process, awaited_by: Callable[[Process], Event]) -> list[Event]:
    """Follow the wait-for graph from a blocked process, and return the awaited events on a cycle.

    Each blocked process waits for an event that was never reached.  The process of that event is
    therefore blocked too, so the path must eventually return to a process that it has visited.
    """
    path: dict[Process, Event] = {}
    process = start
    while process not in path:
        path[process] = awaited_by(process)
        process = path[process].process
    loop_start = list(path).index(process)
    return list(path.values())[loop_start:]


def violation(witnesses: Iterable[Witness | None]) -> Judgement | None:
    """Return the violation that the first witness shows; later ones are not computed."""
    witness = next(filter(None, witnesses), None)
    return None if witness is None else Judgement("violated", (witness,))
