"""Decide the guarantees of broadcast on each process's own sequence of events.

No interleaving is searched for.  FIFO and causal order use vector clocks, and the total orders a
topological sort.  The cost is at most proportional to events times processes.

Algorithm: vector clocks, and a topological sort of the delivery orders.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from itertools import accumulate, chain, filterfalse, islice, repeat
from operator import attrgetter
from typing import Any, TypeAlias

from modelcheck.conformance.classify.judge import Judge, Wording, violation
from modelcheck.conformance.classify.run import (
    Destinations,
    Event,
    Judgement,
    Process,
    Run,
    Witness,
    values_of,
)

_Addresses: TypeAlias = Mapping[Hashable, Destinations]
_Fate: TypeAlias = tuple[Destinations, tuple[Process, ...]]
"""The destinations of a message, and the processes that deliver it."""
_Chain: TypeAlias = "tuple[Event, Event, Any] | None"
"""A linked list of causes, each with the later broadcast of the same process."""


class RepeatedBroadcastError(Exception):
    """A message has two senders or topics, so its deliveries cannot be attributed."""

    def __init__(self, first: Event, second: Event) -> None:
        """Keep both broadcasts."""
        super().__init__(first, second)
        self.first, self.second = first, second


def judge_broadcast(run: Run) -> dict[str, Judgement]:
    """Return the verdict on each guarantee.  Raises: `RepeatedBroadcastError`."""
    return _Broadcast(run).judge()


class _Broadcast(Judge):
    key = attrgetter("value")

    def __init__(self, run: Run) -> None:
        self.broadcasts: dict[Hashable, Event] = {}
        sequences = {
            process: [event for event in events if event.is_output or self.add_broadcast(event)]
            for process, events in run.sequences.items()
        }
        wording = Wording(
            run, input_verb="broadcast", output_verb="delivered", output_noun="delivery"
        )
        super().__init__(replace(run, sequences=sequences), wording)
        self.receivers: dict[Hashable, dict[Process, Event]] = {}
        """The first delivery of each message by each process."""
        self.firsts: dict[Process, list[Event]] = {process: [] for process in run.sequences}
        for process, events in self.outputs.items():
            for event in events:
                if (receivers := self.receivers.get(event.value)) is None:
                    self.receivers[event.value] = {process: event}
                elif process not in receivers:
                    receivers[process] = event
                else:
                    continue
                self.firsts[process].append(event)
        self.shared = [receivers for receivers in self.receivers.values() if len(receivers) > 1]
        """The deliveries of the messages that several processes have: none in a sound queue."""
        self.destinations = {m: run.route(it.to, it.topic) for m, it in self.broadcasts.items()}
        """`None` is the whole group; an unlogged multicast has only its known destinations."""
        if run.skips_sender:
            self.leave_out_senders()
        is_multicast = any(event.to is not None for event in self.broadcasts.values())
        for message in filterfalse(self.broadcasts.__contains__, self.receivers):
            receivers = self.receivers[message]
            topic = next(iter(receivers.values())).topic
            to = frozenset[Process]() if is_multicast else run.route(None, topic)
            self.destinations[message] = None if to is None else to.union(receivers)
        self._owing: dict[Destinations, set[Hashable]] = {}
        self.fates: defaultdict[_Fate, list[Hashable]] = defaultdict(list)
        """The messages by fate.  There are usually few fates, so each is judged only once."""
        for message, to in self.destinations.items():
            self.fates[to, tuple(self.receivers.get(message, ()))].append(message)
        unmet = (messages for fate, messages in self.fates.items() if self.missing_among(*fate))
        self.lost = {*chain.from_iterable(unmet)}
        self.is_causality_compared = False
        """Set by `overtaken` once it checks an order that FIFO order does not demand."""
        self.unsent = (
            None if self.broadcasts else Judgement("vacuous", reason="no broadcast is logged")
        )
        """The verdict on an unbroken guarantee that needs broadcasts, if the run has none."""
        self.expected_without_gaps = self.expected(allows_gaps=False)

    def add_broadcast(self, event: Event) -> bool:
        """Record a broadcast.  Return false for a retry, which can only add destinations."""
        if (first := self.broadcasts.get(event.value)) is None:
            self.broadcasts[event.value] = event
        elif (first.process, first.topic) != (event.process, event.topic):
            raise RepeatedBroadcastError(first, event)
        elif first.to is not None:
            to = None if event.to is None else first.to | event.to
            self.broadcasts[event.value] = replace(first, to=to)
        return first is None

    def leave_out_senders(self) -> None:
        """Make multicasts to the others, which stay in the causal past of later messages."""
        group = frozenset(p for p, own in self.outputs.items() if own or p not in self.run.senders)
        without = cache(frozenset[Process].difference)
        for sender, sent in self.inputs.items():
            if not any(sender in self.receivers.get(event.value, ()) for event in sent):
                for event in sent:
                    to = self.destinations[event.value]
                    self.destinations[event.value] = without(group if to is None else to, (sender,))

    def judge(self) -> dict[str, Judgement]:
        """Return the verdicts, in the order of the report."""
        creation = self.creation()
        each_delivery = self.holds(self.receivers.values(), "")
        return {
            "no_creation": creation or each_delivery,
            "no_duplication": violation(self.duplicates()) or each_delivery,
            **self.judge_validity(),
            **self.judge_agreement(),
            **self.judge_sender_orders(has_creation=creation is not None),
            **self.judge_total_orders(),
        }

    def judge_validity(self) -> dict[str, Judgement]:
        def validity(owed: Sequence[Event]) -> Judgement:
            return (
                self.undelivered(owed)
                or self.unsent
                or self.holds(map(self.owed_by, owed), "no correct process sends to a correct one")
            )

        sent = [event for event in self.broadcasts.values() if event.process not in self.crashed]
        verdicts = {"validity": validity(sent)}
        if (accepted := self.run.accepted) is not None:
            of_crashed = [it for it in self.broadcasts.values() if it.process in self.crashed]
            owed = [event for event in of_crashed if event.value in accepted]
            excused = self.lost.intersection(values_of(of_crashed)).difference(accepted)
            verdicts["at_least_once"] = validity(sent + owed)._replace(excused=len(excused))
        return verdicts

    def judge_agreement(self) -> dict[str, Judgement]:
        everyone = self.run.sequences
        alive = {process for process in everyone if self.receiver(process) in self.owing(None)}
        lost = [*filter(self.lost.__contains__, self.receivers)] if self.lost else []
        typical = [messages[0] for (_, takers), messages in self.fates.items() if takers]
        other_receivers = (
            self.owed_by(event) - {self.receiver(event.process)}
            for event in self.deliveries(typical, alive)
        )
        return {
            "agreement": self.undelivered(self.deliveries(lost, alive))
            or self.holds(other_receivers, "no delivered message has two correct receivers"),
            "uniform_agreement": self.undelivered(self.deliveries(lost, everyone))
            or self.holds(
                map(self.owed_by, self.deliveries(typical, self.crashed - alive)),
                self.if_crashed("no crashed receiver delivers what a correct one owes"),
            ),
        }

    def judge_sender_orders(self, *, has_creation: bool) -> dict[str, Judgement]:
        # Each order implies the next, so look for a weaker violation only after a stronger one.
        everyone = self.run.sequences
        causal = self.gapless(self.overtaken if self.has_relay else partial(self.skipped, everyone))
        fifo = causal and self.gapless(partial(self.skipped, self.correct))
        # The exception is a delivery at a wrong destination, which FIFO order does not rank.
        reordering = violation(self.reordered()) if fifo or has_creation else None
        in_series = self.unsent or self.holds(
            self.successive(), "no correct process delivers two messages of one sender"
        )
        in_causal_order = self.unsent or self.holds(
            [self.is_causality_compared], "no delivery has to wait for another sender's message"
        )
        return {
            "fifo_with_gaps": reordering or in_series,
            "fifo_order": fifo or in_series,
            "causal_order": causal or in_causal_order,
        }

    def judge_total_orders(self) -> dict[str, Judgement]:
        # An acyclic order implies the pairwise one, so look for inversions only after a cycle.
        everyone, correct = self.run.sequences, self.correct
        cycle = self.order_cycle(correct)
        pairwise = cycle and violation(self.inversions(correct))
        uniform = pairwise
        if not pairwise and self.crashed and self.order_cycle(everyone):
            uniform = violation(self.inversions(everyone))
        ordered = self.holds(
            self.shared_pairs(correct, correct),
            "no two correct processes deliver the same two messages",
        )
        return {
            "pairwise_total_order": pairwise or ordered,
            "total_order": self.gapless(self.divergences) or ordered,
            "uniform_total_order": uniform
            or self.holds(
                self.shared_pairs(self.crashed, everyone),
                self.if_crashed("no crashed process delivers the same two messages as another"),
            ),
            "global_order": pairwise or violation([cycle]) or ordered,
        }

    def gapless(self, search: Callable[[_Addresses], Iterator[Witness]]) -> Judgement | None:
        """Judge an order that a skipped message breaks, by a `search` for its witnesses."""
        broken = violation(search(self.expected_without_gaps))
        if not broken or not self.run.groups or self.run.is_complete:
            return broken
        # Another member may yet log the message that is missing.
        certain = violation(search(self.expected_with_gaps))
        return certain or broken._replace(verdict="outstanding")

    @cached_property
    def expected_with_gaps(self) -> _Addresses:
        return self.expected(allows_gaps=True)

    def receiver(self, process: Process) -> Hashable:
        return self.run.groups.get(process, process)

    def owing(self, to: Destinations) -> set[Hashable]:
        """Return the correct processes among `to`; a group is correct if any member is."""
        # Caching the bound method would make a cycle, and the garbage collector may be paused.
        if to not in self._owing:
            alive: Iterable[Process] = self.correct
            if to is not None:
                alive = (
                    p for p in to if p not in self.crashed or self.receiver(p) in self.owing(None)
                )
            self._owing[to] = {*map(self.receiver, alive)}
        return self._owing[to]

    def owed_by(self, event: Event) -> set[Hashable]:
        return self.owing(self.destinations[event.value])

    def deliveries(self, messages: Iterable[Hashable], by: Collection[Process]) -> Iterator[Event]:
        """Yield one delivery of each of the messages that any process of `by` delivers."""
        for message in messages:
            receivers = self.receivers[message]
            yield from islice((it for process, it in receivers.items() if process in by), 1)

    def expected(self, *, allows_gaps: bool) -> _Addresses:
        """Return who must not skip each message: a member may skip what another one took."""
        groups, sizes = self.run.groups, Counter(self.run.groups.values())
        if not groups:
            return self.destinations

        addresses: dict[Hashable, Destinations] = {}
        for (to, takers), messages in self.fates.items():
            served = {groups[process] for process in takers if process in groups}
            served.update(group for group in sizes if allows_gaps and sizes[group] > 1)
            processes = self.run.sequences if to is None else to
            kept = frozenset(it for it in processes if it in takers or groups.get(it) not in served)
            addresses.update(zip(messages, repeat(kept)))
        return addresses

    def duplicates(self) -> Iterator[Witness]:
        repeaters = (it for it in self.outputs if len(self.outputs[it]) > len(self.firsts[it]))
        for first, second in self.repeated(self.key, repeaters):
            yield Witness(f"{self.wording.did(first)} twice", (first, second))
        for receivers in self.shared if self.run.groups else ():
            taken: dict[Hashable, Event] = {}
            for process, event in receivers.items():
                if (first := taken.setdefault(group := self.receiver(process), event)) is not event:
                    text = f"{self.wording.name(group)} delivered {self.wording.value(event)} twice"
                    yield Witness(text, (first, event))

    def successive(self) -> Iterator[tuple[Event, Event]]:
        """Yield each correct process's consecutive first deliveries from one sender."""
        for process in self.correct:
            latest: dict[Process, Event] = {}
            for event in self.firsts[process]:
                if sent := self.broadcasts.get(event.value):
                    if sent.process in latest:
                        yield latest[sent.process], event
                    latest[sent.process] = event

    def reordered(self) -> Iterator[Witness]:
        sent = self.broadcasts
        ranks = {message: rank for rank, message in enumerate(sent)}
        for first, second in self.successive():
            if ranks[first.value] > ranks[second.value]:
                yield self.overtaking(first, (sent[second.value], sent[first.value], None))

    def creation(self) -> Judgement | None:
        has_orphans = len(self.destinations) > len(self.broadcasts)
        has_strays = any(to is not None and not to.issuperset(takers) for to, takers in self.fates)
        if not (has_orphans or has_strays or self.has_relay):
            return None
        unjustified = self.unjustified_outputs()
        strays = (
            Witness(f"{self.wording.did(event)}, but is not among its destinations", (sent, event))
            for sent in self.broadcasts.values()
            if (to := self.destinations[sent.value]) is not None
            for process, event in self.receivers.get(sent.value, {}).items()
            if process not in to
        )
        return (
            violation([unjustified.cycle])
            or violation(strays)
            or self.judge_missing(
                unjustified.orphans,
                lambda event: f"{self.wording.did(event)}, but no broadcast of it is logged",
            )
        )

    def missing(self, message: Hashable) -> set[Hashable]:
        return self.missing_among(self.destinations[message], self.receivers.get(message, ()))

    def missing_among(self, to: Destinations, takers: Collection[Process]) -> set[Hashable]:
        return self.owing(to).difference(map(self.run.groups.get, takers, takers))

    def undelivered(self, events: Iterable[Event]) -> Judgement | None:
        """Judge whether every correct destination has delivered the messages of `events`."""
        lost = [event for event in events if event.value in self.lost] if self.lost else []
        return self.judge_missing(
            lost,
            lambda event: self.wording.unanswered(event, self.missing(event.value), "delivered it"),
        )

    def skipped(self, receivers: Iterable[Process], destinations: _Addresses) -> Iterator[Witness]:
        """Yield a delivery that precedes that of an earlier message of the same sender.

        Messages are numbered so that each sender's are a range.  A receiver has a flag for each one
        that it still owes, and a delivery must find none set in its range before it.  If p sends 0,
        1 and 2, the flags 1 0 1 are those of a receiver that has skipped 0.  No flag is set below
        `clock`, so each is scanned once.
        """
        sent = [*chain.from_iterable(self.inputs.values())]
        numbers = {event.value: number for number, event in enumerate(sent)}
        sizes = map(len, self.inputs.values())
        starts = dict(zip(self.inputs, accumulate(sizes, initial=0), strict=False))
        addressed: defaultdict[Destinations, list[int]] = defaultdict(list)
        for message, number in numbers.items():
            addressed[destinations[message]].append(number)
        for receiver in filter(self.firsts.get, receivers):
            owed = bytearray(len(sent))
            for to in addressed:
                for number in addressed[to] if to is None or receiver in to else ():
                    owed[number] = 1
            clock: dict[Process, int] = {}
            for delivery in self.firsts[receiver]:
                if (number := numbers.get(delivery.value)) is None:
                    continue
                owed[number] = 0
                sender = sent[number].process
                if number > (start := clock.get(sender, starts[sender])):
                    clock[sender] = number
                    if (gap := owed.find(1, start, number)) >= 0:
                        effect = self.broadcasts[delivery.value]
                        yield self.overtaking(delivery, (sent[gap], effect, None))
                        return

    def overtaken(self, destinations: _Addresses) -> Iterator[Witness]:
        """Yield a delivery that precedes that of a message in its past.

        The past of a message is what its sender did before the broadcast, transitively.  If no
        sender delivers anything, `skipped` covers that.
        """
        pasts = self.run.sequences
        messages = {process: values_of(events) for process, events in pasts.items()}
        places = {
            event.value: (process, index)
            for process, events in pasts.items()
            for index, event in enumerate(events if self.inputs[process] else ())
            if not event.is_output
        }
        is_for_everyone = all(to is None for to in destinations.values())
        cleared: list[Hashable] = []
        for receiver, deliveries in self.firsts.items():
            # Under a total order, most receivers repeat a sequence that another has passed with.
            order = values_of(deliveries)
            if is_for_everyone and self.is_causality_compared and order == cleared[: len(order)]:
                continue
            cleared = order
            # The receiver's vector clock: it has all that it needs of these prefixes of `messages`.
            clock: dict[Process, int] = {}
            settled: set[Hashable] = set()
            for delivery in deliveries:
                settled.add(delivery.value)
                stack: list[tuple[Hashable, _Chain]] = [(delivery.value, None)]
                while stack:
                    message, links = stack.pop()
                    sender, end = places.get(message, (None, 0))
                    if end <= (start := clock.get(sender, 0)):
                        continue
                    clock[sender] = end
                    if not self.is_causality_compared:
                        self.is_causality_compared = self.awaits(delivery, pasts[sender][start:end])
                    if settled.issuperset(messages[sender][start:end]):
                        continue
                    effect = self.broadcasts[message]
                    for cause in pasts[sender][start:end]:
                        if cause.value in settled:
                            continue
                        if (to := destinations[cause.value]) is None or receiver in to:
                            yield self.overtaking(delivery, (cause, effect, links))
                            return
                        # Its past may still concern the receiver; `clock` covers that of an input.
                        if cause.is_output:
                            settled.add(cause.value)
                            stack.append((cause.value, (cause, effect, links)))

    def awaits(self, delivery: Event, causes: Iterable[Event]) -> bool:
        """Return whether only causal order puts the delivery after that of one of the causes."""
        receiver, sender = delivery.process, self.broadcasts[delivery.value].process
        return any(
            receiver in self.receivers.get(cause.value, ())
            and not (cause.is_output and cause.process == receiver)
            and ((sent := self.broadcasts.get(cause.value)) is None or sent.process != sender)
            for cause in causes
        )

    def overtaking(self, delivery: Event, link: tuple[Event, Event, _Chain]) -> Witness:
        skipped = link[0]
        pairs: list[tuple[Event, Event]] = []
        rest: _Chain = link
        while rest is not None:
            cause, effect, rest = rest
            pairs.append((cause, effect))
        order, events = self.wording.in_order(pairs)
        late = self.receivers.get(skipped.value, {}).get(delivery.process)
        relation = "before" if late else "without"
        text = f"{order}, but {self.wording.did(delivery)} {relation} {self.wording.value(skipped)}"
        return Witness(text, (*events, delivery, late) if late else (*events, delivery))

    def order_cycle(self, processes: Collection[Process]) -> Witness | None:
        """Return a cycle in the union of the delivery orders."""
        orders = {process: self.firsts[process] for process in processes}
        if not self.shared or _are_prefixes(orders.values()):
            return None
        return self.output_order_cycle(orders)

    def inversions(self, processes: Collection[Process]) -> Iterator[Witness]:
        """Yield two messages that two processes deliver in opposite orders."""
        ranks = {
            process: {event.value: rank for rank, event in enumerate(self.firsts[process])}
            for process in processes
        }
        for process in processes:
            del ranks[process]
            latest: dict[Process, Event] = {}
            for event in self.firsts[process]:
                receivers = self.receivers[event.value]
                for other in filter(ranks.__contains__, receivers):
                    previous = latest.get(other, event)
                    if ranks[other][previous.value] > ranks[other][event.value]:
                        opposite = (receivers[other], self.receivers[previous.value][other])
                        yield self.wording.in_order([(previous, event), opposite])
                    latest[other] = event

    def divergences(self, addresses: _Addresses) -> Iterator[Witness]:
        """Yield where two correct processes differ, among the messages addressed to both."""
        sequences = {process: self.first_two(process) for process in self.correct}
        pairs: Iterable[tuple[list[Event], list[Event]]]
        if is_multicast := any(to is not None for to in addresses.values()):
            if all(
                to is not None and len(self.correct.keys() & to) <= 1
                for to in {*addresses.values()}
            ):
                return  # As in a queue, no message is addressed to two correct processes.
            common: defaultdict[tuple[Process, Process], list[Event]] = defaultdict(list)
            for process, events in sequences.items():
                for event in events:
                    destinations = addresses[event.value]
                    if destinations is None or process in destinations:
                        for other in self.correct if destinations is None else destinations:
                            if other != process:
                                common[process, other].append(event)
            # Sort, since the order of a set of destinations must not select the witness.
            pairs = (
                (common[pair], common.get((pair[1], pair[0]), []))
                for pair in sorted(common, key=repr)
            )
        else:  # Prefixes of one sequence are prefixes of each other.
            longest = max(sequences.values(), key=len, default=[])
            pairs = ((longest, events) for events in sequences.values())
        for ours, theirs in pairs:
            for position, (one, other) in enumerate(zip(ours, theirs, strict=False), 1):
                if one.value != other.value:
                    scope = " of the messages addressed to both" if is_multicast else ""
                    contrast = self.wording.contrast(one, other)
                    text = f"at position {position:,}{scope}, {contrast}"
                    yield Witness(text, (one, other))

    def shared_pairs(self, ours: Iterable[Process], theirs: Collection[Process]) -> Iterator[bool]:
        """Yield for each delivery of `ours` whether one of `theirs` has it and an earlier one."""
        for process in ours if self.shared else ():
            met: set[Process] = set()
            if len(self.firsts.get(process, ())) > 1:
                for event in self.firsts[process]:
                    others = {other for other in self.receivers[event.value] if other in theirs}
                    yield not met.isdisjoint(others)
                    met |= others - {process}

    def first_two(self, process: Process) -> list[Event]:
        """Return the deliveries that `total_order` compares: at most two of each message."""
        if len(self.outputs[process]) == len(self.firsts[process]):
            return self.firsts[process]
        counts: defaultdict[Hashable, int] = defaultdict(int)
        kept: list[Event] = []
        for event in self.outputs[process]:
            if counts[event.value] <= 1:
                kept.append(event)
            counts[event.value] += 1
        return kept


def _are_prefixes(orders: Collection[Sequence[Event]]) -> bool:
    """Return whether the messages of each order begin the longest, which then sorts them all."""
    longest = values_of(max(orders, key=len, default=()))
    return all(values_of(order) == longest[: len(order)] for order in orders)
