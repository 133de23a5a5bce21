"""Bracha's broadcast with handwritten claims in place of promises: a frozen copy."""

from __future__ import annotations

from enum import Enum
from typing import Final

from modelcheck.guarantees import ByzantineBroadcastHistory
from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    assume,
    cover,
    final,
    init,
    invariant,
    leads_to,
    oneof,
    require,
    temporal,
    variant,
)

N: Final[int] = 4
"""The number of processes, including faulty ones."""

T: Final[int] = 1
"""The number of faulty processes that the protocol is configured to tolerate."""

F: Final[int] = 1
"""The actual number of faulty processes."""


class Value(Enum):
    """A value that can be broadcast."""

    ZERO = 0
    ONE = 1


class Process(Symmetric, size=N - F):
    """A correct process."""


class BrachaBroadcast(Spec):
    """Either all correct processes deliver the same value, or none delivers."""

    sender_is_correct: bool
    echoed: dict[Process, Value]
    ready: dict[Process, Value]
    delivered: dict[Process, Value]
    # The sender is `None`, since it is not one of the modelled processes.
    history: ByzantineBroadcastHistory[Process, Value]

    @init
    def start(self) -> None:
        """The sender is correct or, if F > 0, may be faulty."""
        self.sender_is_correct = oneof((True, False))
        require(self.sender_is_correct or F > 0)
        self.echoed = {}
        self.ready = {}
        self.delivered = {}
        self.history = ByzantineBroadcastHistory(
            Process, is_outsider_correct=lambda: self.sender_is_correct
        )
        if self.sender_is_correct:
            self.history.broadcast(None, Value.ONE)

    @action(fair="weak")
    def echo(self, p: Process) -> None:
        """A process receives the value of a correct sender and echoes it."""
        require(self.sender_is_correct and p not in self.echoed)
        self.echoed[p] = Value.ONE

    @action(fault=True, hears="a traitor")
    def echo_faulty_sender(self, p: Process, value: Value) -> None:
        """A process receives an arbitrary value from a faulty sender and echoes it."""
        require(not self.sender_is_correct and p not in self.echoed)
        self.echoed[p] = value

    @action(fair="weak")
    def get_ready(self, p: Process, value: Value) -> None:
        """A process sends READY after reaching a threshold with correct processes alone."""
        require(p not in self.ready and self.is_vouched_for(value, helpers=0))
        self.ready[p] = value

    @action(fault=True, hears="a traitor")
    def get_ready_with_faulty_help(self, p: Process, value: Value) -> None:
        """A process sends READY after reaching a threshold only with faulty processes."""
        require(p not in self.ready and not self.is_vouched_for(value, helpers=0))
        require(self.is_vouched_for(value, helpers=F))
        self.ready[p] = value

    @action(fair="weak")
    def deliver(self, p: Process, value: Value) -> None:
        """A process delivers a value for which enough correct processes have sent READY."""
        require(p not in self.delivered and self.is_settled(value, helpers=0))
        self.delivered[p] = value
        self.history.deliver(p, value, None)

    @action(fault=True, hears="a traitor")
    def deliver_with_faulty_help(self, p: Process, value: Value) -> None:
        """A process delivers after reaching the threshold only with faulty processes."""
        require(p not in self.delivered and not self.is_settled(value, helpers=0))
        require(self.is_settled(value, helpers=F))
        self.delivered[p] = value
        self.history.deliver(p, value, None)

    def is_vouched_for(self, value: Value, helpers: int) -> bool:
        """Whether a process may send READY for `value`, given `helpers` faulty messages."""
        return (
            self.echoes(value) + helpers >= self.echo_threshold()
            or self.ready_for(value) + helpers >= self.amplification_threshold()
        )

    def is_settled(self, value: Value, helpers: int) -> bool:
        """Whether a process may deliver `value`, given `helpers` faulty READY messages."""
        return self.ready_for(value) + helpers >= self.delivery_threshold()

    def echo_threshold(self) -> int:
        """The echo quorum: any two quorums intersect in a correct process.

        That is, more than (N + T) / 2.
        """
        return (N + T) // 2 + 1

    def amplification_threshold(self) -> int:
        """Enough READY messages to include one from a correct process."""
        return T + 1

    def delivery_threshold(self) -> int:
        """Enough READY messages to include T + 1 from correct processes."""
        return 2 * T + 1

    def echoes(self, value: Value) -> int:
        """Return the number of correct processes that have echoed `value`."""
        return sum(1 for p in Process if self.echoed.get(p) == value)

    def ready_for(self, value: Value) -> int:
        """Return the number of correct processes that have sent READY for `value`."""
        return sum(1 for p in Process if self.ready.get(p) == value)

    @assume
    def enough_processes(self) -> bool:
        """The resilience condition: fewer than a third of the processes may be faulty."""
        return N > 3 * T

    @assume
    def no_more_faults_than_tolerated(self) -> bool:
        """There are no more faulty processes than the protocol tolerates."""
        return F <= T

    @final
    def quiet(self) -> bool:
        """Quiescence: no action is enabled without messages from faulty processes."""
        echo_is_due = self.sender_is_correct and len(self.echoed) < len(Process)
        ready_is_due = len(self.ready) < len(Process) and any(
            self.is_vouched_for(value, helpers=0) for value in Value
        )
        delivery_is_due = len(self.delivered) < len(Process) and any(
            self.is_settled(value, helpers=0) for value in Value
        )
        return not echo_is_due and not ready_is_due and not delivery_is_due

    @invariant
    def agreement(self, p: Process, q: Process) -> bool:
        """No two correct processes deliver different values."""
        return (
            p not in self.delivered
            or q not in self.delivered
            or self.delivered[p] == self.delivered[q]
        )

    @invariant
    def totality_when_quiet(self, p: Process, q: Process) -> bool:
        """At quiescence, if one correct process has delivered, all have."""
        return not self.quiet() or p not in self.delivered or q in self.delivered

    @invariant
    def validity_when_quiet(self, p: Process) -> bool:
        """At quiescence, every correct process has delivered a correct sender's value."""
        return not self.quiet() or not self.sender_is_correct or self.delivered.get(p) == Value.ONE

    @invariant
    def integrity(self, p: Process) -> bool:
        """If the sender is correct, only its value is delivered."""
        return not self.sender_is_correct or self.delivered.get(p) != Value.ZERO

    @temporal
    def totality(self, p: Process, q: Process) -> Formula:
        """If one correct process delivers, every other eventually does."""
        return leads_to(lambda: p in self.delivered, lambda: q in self.delivered)

    @temporal
    def validity(self, p: Process) -> Formula:
        """Every correct process eventually delivers a correct sender's value."""
        return leads_to(lambda: self.sender_is_correct, lambda: self.delivered.get(p) == Value.ONE)

    @cover
    def all_deliver_from_faulty_sender(self) -> bool:
        """Every correct process delivers, although the sender is faulty."""
        return not self.sender_is_correct and len(self.delivered) == len(Process)

    @cover
    def amplified(self, p: Process) -> bool:
        """A process that echoed ZERO sends READY for ONE."""
        return self.echoed.get(p) == Value.ZERO and self.ready.get(p) == Value.ONE


@variant(breaks=("totality_when_quiet", "totality"))
class EchoesOfTwo(BrachaBroadcast):
    """Send READY after two echoes: processes can send READY for different values."""

    def echo_threshold(self) -> int:
        """Too low: both values can reach it."""
        return 2


@variant(breaks=("totality_when_quiet", "validity_when_quiet", "integrity", "totality", "validity"))
class AmplificationOfOne(BrachaBroadcast):
    """Send READY after a single READY message: a faulty process can forge a value."""

    def amplification_threshold(self) -> int:
        """Too low: one faulty process can reach it."""
        return 1


@variant(breaks=("totality_when_quiet", "totality"))
class DeliveryOfTwo(BrachaBroadcast):
    """Deliver after two READY messages: with a faulty one, only some processes deliver."""

    def delivery_threshold(self) -> int:
        """Too low: it may include only one correct process."""
        return 2


@variant(
    breaks=("totality_when_quiet", "validity_when_quiet", "totality", "validity"),
    parameters={"N": 3},
)
class ThreeProcesses(BrachaBroadcast):
    """One fault among three, N = 3 T: the correct processes cannot make progress alone.

    Agreement still holds, since it needs only F <= T.
    """
