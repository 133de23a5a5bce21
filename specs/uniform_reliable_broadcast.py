"""Uniform reliable broadcast: deliver a message once a majority is known to have it.

Everyone relays the first copy that it gets, and a copy is also an acknowledgement: its source has
the message.  A process delivers when a majority has acknowledged.  At least one of these stays
up, so what anybody delivers, even one that crashes right after, everybody who stays up delivers.

Source: C. Cachin, R. Guerraoui and L. Rodrigues, "Introduction to Reliable and Secure
Distributed Programming", Springer 2011, algorithm 3.5, "Majority-Ack" (fail-silent).

Assumptions: up to `F` processes crash and stay down, less than half of them all; links are perfect
between processes that stay up, and may reorder; of the copies that a process sent before its crash
any may be lost.

The lecture notes stop at reliable broadcast, which promises nothing about what a process delivers
before it crashes: `DeliverAtOnce` is that one.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final

from annotated_types import Interval
from promises import agree, agree_uniformly, has_delivered

from modelcheck.components import CrashFaults, PerfectLinks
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
    old,
    one,
    require,
    step_invariant,
    temporal,
    variant,
)

F: Final[int] = 1
"""The maximum number of crashes."""


class Process(Symmetric, size=3):
    """A process; those other than the sender are interchangeable."""


SENDER: Final = one(Process)
"""The process that broadcasts."""


class Message(Enum):
    """The broadcast message."""

    M = "m"


class UniformReliableBroadcast(Spec):
    """If anybody delivers the message, all processes that stay up do."""

    broadcasted: bool
    acknowledged: dict[Process, set[Process]]
    deliveries: dict[Process, Annotated[int, Interval(ge=0, le=2)]]
    links: PerfectLinks[Process, Message]
    faults: CrashFaults[Process]

    @init
    def start(self) -> None:
        """No process has crashed, and no message has been sent."""
        self.broadcasted = False
        self.acknowledged = {p: set() for p in Process}
        self.deliveries = {p: 0 for p in Process}
        self.links = PerfectLinks(Process, deliver=self.receive)
        self.faults = CrashFaults(F, stop=self.links.lose_some)

    @action
    def broadcast(self) -> None:
        """The sender sends the message to every process, including itself."""
        require(not self.broadcasted and self.faults.is_up(SENDER))
        self.broadcasted = True
        self.links.send_to_all(SENDER, Message.M)

    def receive(self, p: Process, source: Process, m: Message) -> None:
        """A process relays the first copy that it gets, and delivers once it may.

        The sender does not relay: its broadcast has been its relay.
        """
        require(self.faults.is_up(p))
        if len(self.acknowledged[p]) == 0 and p != SENDER:
            self.links.send_to_all(p, m)
        self.acknowledged[p].add(source)
        if self.may_deliver(p) and not self.delivered(p):
            self.deliver(p)

    def deliver(self, p: Process) -> None:
        """Hand the message over to the application; twice or more often counts as twice."""
        self.deliveries[p] = min(2, self.deliveries[p] + 1)

    def may_deliver(self, p: Process) -> bool:
        """Whether `p` knows of a majority that has the message."""
        return 2 * len(self.acknowledged[p]) > len(Process)

    def delivered(self, p: Process) -> bool:
        """Whether `p` has delivered the message."""
        return self.deliveries[p] > 0

    @assume
    def majority_stays_up(self) -> bool:
        """More than half of the processes do not crash."""
        return len(Process) > 2 * F

    @final
    def quiet(self) -> bool:
        """Quiescence: no message is in transit to a correct process."""
        return self.links.pending() <= self.faults.crashed

    def is_over(self) -> bool:
        """Whether the message was broadcast and the system is quiescent."""
        return self.quiet() and self.broadcasted

    @invariant
    def no_duplication(self, p: Process) -> bool:
        """No process delivers the message twice."""
        return self.deliveries[p] <= 1

    @invariant
    def no_creation(self, p: Process) -> bool:
        """A message is delivered only if it was broadcast."""
        return not self.delivered(p) or self.broadcasted

    @invariant
    def validity_when_quiet(self) -> bool:
        """In the end, a sender that broadcast and stays up has delivered its own message."""
        return not self.is_over() or has_delivered(self.deliveries, self.faults.crashed, SENDER)

    @invariant
    def agreement_when_quiet(self, p: Process, q: Process) -> bool:
        """At quiescence, either all correct processes have delivered or none has."""
        return not self.quiet() or agree(self.deliveries, self.faults.crashed, p, q)

    @invariant
    def uniform_agreement_when_quiet(self, p: Process, q: Process) -> bool:
        """In the end, if a process has delivered, crashed or not, all that are up have as well."""
        return not self.quiet() or agree_uniformly(self.deliveries, self.faults.crashed, p, q)

    def has_relayed(self, p: Process) -> bool:
        """Whether `p` has sent the message to everybody; that of the sender is its broadcast."""
        return self.broadcasted if p == SENDER else len(self.acknowledged[p]) > 0

    @invariant(lemma=True)
    def few_crash(self) -> bool:
        """No more processes crash than may."""
        return len(self.faults.crashed) <= F

    @invariant(lemma=True)
    def copies_come_from_relays(self, p: Process, q: Process) -> bool:
        """What is received or on its way was sent, and nothing is before the broadcast."""
        return self.has_relayed(p) or (
            p not in self.acknowledged[q] and Message.M not in self.links.net[p][q]
        )

    @invariant(lemma=True)
    def no_relay_is_lost(self, p: Process, q: Process) -> bool:
        """What a process that is up has relayed is received by everybody, or on its way."""
        return (
            not self.has_relayed(p)
            or p in self.faults.crashed
            or p in self.acknowledged[q]
            or Message.M in self.links.net[p][q]
        )

    @invariant(lemma=True)
    def delivered_with_a_majority(self, p: Process) -> bool:
        """A process has delivered as soon as it may, and nobody relays before the sender."""
        return self.delivered(p) == self.may_deliver(p) and (
            self.broadcasted or len(self.acknowledged[p]) == 0
        )

    @step_invariant
    def silent_after_a_crash(self, p: Process) -> bool:
        """A crashed process neither delivers nor sends."""
        return p not in old(self).faults.crashed or (
            self.deliveries[p] == old(self).deliveries[p]
            and all(self.links.net[p][q] <= old(self).links.net[p][q] for q in Process)
        )

    @temporal
    def validity(self) -> Formula:
        """A sender that broadcasts delivers its own message in the end, unless it crashes."""
        return leads_to(
            lambda: self.broadcasted,
            lambda: has_delivered(self.deliveries, self.faults.crashed, SENDER),
        )

    @temporal
    def agreement(self, p: Process, q: Process) -> Formula:
        """If one process delivers, every other eventually does, unless either crashes."""
        return leads_to(
            lambda: self.delivered(p),
            lambda: agree(self.deliveries, self.faults.crashed, p, q),
        )

    @temporal
    def uniform_agreement(self, p: Process, q: Process) -> Formula:
        """If a process delivers, crashed or not, any other one does in the end, or crashes."""
        return leads_to(
            lambda: self.delivered(p),
            lambda: has_delivered(self.deliveries, self.faults.crashed, q),
        )

    @cover
    def all_deliver(self) -> bool:
        """Every process delivers."""
        return all(self.delivered(p) for p in Process)

    @cover
    def sender_crashed_midway(self, p: Process) -> bool:
        """The sender crashes after broadcasting, and another process still delivers."""
        return (
            self.is_over() and SENDER in self.faults.crashed and p != SENDER and self.delivered(p)
        )

    @cover
    def delivered_by_nobody_after_broadcast(self) -> bool:
        """The message is broadcast but never delivered."""
        return self.is_over() and not any(self.delivered(p) for p in Process)

    @cover
    def crashed_deliverer(self, p: Process) -> bool:
        """A process delivers, and crashes."""
        return p in self.faults.crashed and self.delivered(p)


@variant(breaks=("uniform_agreement_when_quiet", "uniform_agreement"))
class DeliverAtOnce(UniformReliableBroadcast):
    """Deliver the first copy: this is eager reliable broadcast, whose agreement is not uniform."""

    def may_deliver(self, p: Process) -> bool:
        """Ask for one acknowledgement only, which every copy is."""
        return len(self.acknowledged[p]) >= 1


@variant(
    breaks=(
        "validity_when_quiet",
        "uniform_agreement_when_quiet",
        "validity",
        "uniform_agreement",
    ),
    parameters={"F": 2},
)
class WithoutCorrectMajority(UniformReliableBroadcast):
    """Let so many crash that those who stay up may wait for a majority in vain."""
