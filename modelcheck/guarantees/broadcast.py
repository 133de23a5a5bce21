"""The guarantees of broadcast: Cachin, Guerraoui and Rodrigues, modules 3.1-3.3, 3.8, 3.9, 6.1."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Generic, Literal, TypeAlias, TypeVar

from modelcheck.guarantees.history import History, never_fails
from modelcheck.lang import (
    Elements,
    Formula,
    Ghost,
    always,
    cover,
    eventually,
    fail,
    implies,
    invariant,
    temporal,
)

P = TypeVar("P")
M = TypeVar("M")

BroadcastGuarantee: TypeAlias = Literal[
    "no_creation",
    "no_duplication",
    "validity",
    "agreement",
    "uniform_agreement",
    "fifo_order",
    "causal_order",
    "pairwise_total_order",
    "total_order",
]


class BroadcastHistory(History, Generic[P, M]):
    """Records `broadcast` and `deliver` events, and claims the guarantees in `promises`.

    Messages must be immutable and distinct. A field stays empty unless a promise needs it.
    """

    processes: Elements[P]
    is_correct: Callable[[P], bool]

    sent: Ghost[dict[P, set[M]]]
    has_delivery: Ghost[bool]
    delivered: Ghost[dict[P, set[M]]]
    log: Ghost[dict[P, list[M]]]
    """The deliveries in order, with at most two of one message so that it stays finite."""
    sent_before: Ghost[dict[M, frozenset[M]]]
    """What the sender of each message had broadcast before it."""
    delivered_before: Ghost[dict[M, frozenset[M]]]
    """What the sender of each message had delivered before it."""
    # An order is checked at each event, since one step may deliver several messages.
    created_at: Ghost[set[P]]
    duplicated_at: Ghost[set[P]]
    fifo_violated_at: Ghost[set[P]]
    causality_violated_at: Ghost[set[P]]

    def __init__(
        self,
        processes: Elements[P],
        promises: Collection[BroadcastGuarantee] = (),
        is_correct: Callable[[P], bool] = never_fails,
    ) -> None:
        """Start with no events; `is_correct(p)` returns whether `p` has not failed so far."""
        self.processes = processes
        self.promises = promises
        self.is_correct = is_correct
        self.sent = {p: set() for p in processes}
        self.has_delivery = False
        self.delivered = {p: set() for p in processes}
        self.log = {p: [] for p in processes}
        self.sent_before = {}
        self.delivered_before = {}
        self.created_at = set()
        self.duplicated_at = set()
        self.fifo_violated_at = set()
        self.causality_violated_at = set()

    def has_claim(self, name: str) -> bool:
        """Claim the promised guarantees, and cover the events without which they are vacuous."""
        if name == "some_broadcast":
            return self.is_promised("validity") or self._orders_by_sender()
        return name == "some_delivery" or self.is_promised(name)

    def broadcast(self, process: P, message: M) -> None:
        """Record that `process` broadcasts `message`, which nobody has broadcast before."""
        if self._was_broadcast(message):
            fail("this message was already broadcast: give each message its own identity")
        if self._orders_by_sender():
            self.sent_before[message] = frozenset(self.sent[process])
        if self.is_promised("causal_order"):
            self.delivered_before[message] = frozenset(self.delivered[process])
        self.sent[process].add(message)

    def deliver(self, process: P, message: M) -> None:
        """Record that `process` delivers `message` to its application."""
        self.has_delivery = True
        if self.is_promised("no_creation") and not self._was_broadcast(message):
            self.created_at.add(process)
        if self.is_promised("no_duplication") and message in self.delivered[process]:
            self.duplicated_at.add(process)
        if message in self.sent_before and not self.sent_before[message] <= self.delivered[process]:
            if self.is_promised("fifo_order"):
                self.fifo_violated_at.add(process)
            if self.is_promised("causal_order"):
                self.causality_violated_at.add(process)
        # Direct causes suffice: the process was checked in the same way when it delivered those.
        if (
            message in self.delivered_before
            and not self.delivered_before[message] <= self.delivered[process]
        ):
            self.causality_violated_at.add(process)
        if self._needs_delivered():
            self.delivered[process].add(message)
        if self._needs_log() and self.log[process].count(message) <= 1:
            self.log[process].append(message)

    def _was_broadcast(self, message: M) -> bool:
        return any(message in self.sent[p] for p in self.processes)

    def _orders_by_sender(self) -> bool:
        return self.is_promised("fifo_order") or self.is_promised("causal_order")

    def _needs_log(self) -> bool:
        return self.is_promised("pairwise_total_order") or self.is_promised("total_order")

    def _needs_delivered(self) -> bool:
        return (
            self.is_promised("no_duplication")
            or self.is_promised("validity")
            or self.is_promised("agreement")
            or self.is_promised("uniform_agreement")
            or self._orders_by_sender()
        )

    @invariant
    def no_creation(self, process: P) -> bool:
        """A process delivers only messages that were broadcast."""
        return process not in self.created_at

    @invariant
    def no_duplication(self, process: P) -> bool:
        """A process delivers a message at most once."""
        return process not in self.duplicated_at

    # A message type need not be enumerable, so "each message is eventually delivered" is stated of
    # whole sets. That is equivalent in a finite model, where the sets only grow.

    @temporal
    def validity(self, sender: P, process: P) -> Formula:
        """Every correct process eventually delivers what a correct process broadcasts."""
        return implies(
            always(lambda: self.is_correct(sender) and self.is_correct(process)),
            always(eventually(lambda: self.sent[sender] <= self.delivered[process])),
        )

    @temporal
    def agreement(self, process: P, other: P) -> Formula:
        """Every correct process eventually delivers what a correct process delivers."""
        return implies(
            always(lambda: self.is_correct(process) and self.is_correct(other)),
            always(eventually(lambda: self.delivered[process] <= self.delivered[other])),
        )

    @temporal
    def uniform_agreement(self, process: P, other: P) -> Formula:
        """Every correct process eventually delivers what any process delivers."""
        return implies(
            always(lambda: self.is_correct(other)),
            always(eventually(lambda: self.delivered[process] <= self.delivered[other])),
        )

    @invariant
    def fifo_order(self, process: P) -> bool:
        """A correct process delivers a message only after the earlier ones of its sender."""
        return not self.is_correct(process) or process not in self.fifo_violated_at

    @invariant
    def causal_order(self, process: P) -> bool:
        """A process delivers a message only after all that may have caused it."""
        return process not in self.causality_violated_at

    @invariant
    def pairwise_total_order(self, process: P, other: P) -> bool:
        """Correct processes that deliver the same two messages do so in the same order."""
        if not (self.is_correct(process) and self.is_correct(other)):
            return True
        first, second = self.log[process], self.log[other]
        return not any(
            first.index(a) < first.index(b) and second.index(a) > second.index(b)
            for a in first
            for b in first
            if a in second and b in second
        )

    @invariant
    def total_order(self, process: P, other: P) -> bool:
        """Of the deliveries of two correct processes, one sequence is a prefix of the other."""
        if not (self.is_correct(process) and self.is_correct(other)):
            return True
        first, second = self.log[process], self.log[other]
        return first[: len(second)] == second[: len(first)]

    @cover
    def some_broadcast(self) -> bool:
        """Some process broadcasts a message."""
        return any(len(self.sent[p]) > 0 for p in self.processes)

    @cover
    def some_delivery(self) -> bool:
        """Some process delivers a message."""
        return self.has_delivery

    # No promise names these covers: they tell `mc classify` which guarantees hold trivially.

    @cover
    def two_broadcasts(self) -> bool:
        """Some process broadcasts two messages."""
        return any(len(self.sent[p]) > 1 for p in self.processes)

    @cover
    def two_deliveries(self) -> bool:
        """Some process delivers two messages."""
        return any(len(self.delivered[p]) > 1 for p in self.processes)

    @cover
    def some_failure(self) -> bool:
        """Some process fails."""
        return not all(self.is_correct(p) for p in self.processes)
