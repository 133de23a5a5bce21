"""Lazy reliable broadcast: relay a message only once its sender is known to have crashed.

The sender broadcasts one message.  If it crashes in the middle, only some copies arrive; a failure
detector tells the others, and whoever has delivered the message, or still delivers it, relays it.
As long as the sender is up nobody relays anything.

Source: C. Cachin, R. Guerraoui and L. Rodrigues, "Introduction to Reliable and Secure
Distributed Programming", Springer 2011, algorithm 3.2 (fail-stop).

Assumptions: up to `F` processes crash and stay down; links are perfect between processes that
stay up, and may reorder; of the copies that a process sent before its crash any may be lost.  The
failure detector is perfect: it tells every process that stays up of a crash (completeness), and
tells of no crash that has not happened (accuracy).  Only its word on the sender matters, and only
that is modelled; how to build one is `perfect_failure_detector.py`.  The agreement is not uniform.

The lecture notes "only rebroadcast if there is a crash".  There are two moments to do so, and both
are needed: on being told of it, what is delivered already (`WithoutRelayOnDetection`), and on
delivery, after having been told (`WithoutLateRelay`).  The two properties of the detector buy
different things: completeness agreement (`IncompleteDetector`), accuracy only the laziness
(`InaccurateDetector`).
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final

from annotated_types import Interval
from promises import agree, has_delivered

from modelcheck.components import CrashFaults, FailureDetector, PerfectLinks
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


class LazyReliableBroadcast(Spec):
    """All processes that stay up deliver the message, or none of them."""

    broadcasted: bool
    deliveries: dict[Process, Annotated[int, Interval(ge=0, le=2)]]
    relayed: set[Process]
    links: PerfectLinks[Process, Message]
    faults: CrashFaults[Process]
    detector: FailureDetector[Process]

    @init
    def start(self) -> None:
        """No process has crashed, and no message has been sent."""
        self.broadcasted = False
        self.deliveries = {p: 0 for p in Process}
        self.relayed = set()
        self.links = PerfectLinks(Process, deliver=self.receive)
        self.faults = CrashFaults(F, stop=self.links.lose_some)
        self.detector = FailureDetector(Process, has_crashed=self.seems_down, suspect=self.learn)

    @action
    def broadcast(self) -> None:
        """The sender sends the message to every process, including itself."""
        require(not self.broadcasted and self.faults.is_up(SENDER))
        self.broadcasted = True
        self.links.send_to_all(SENDER, Message.M)

    def receive(self, p: Process, source: Process, m: Message) -> None:  # any copy
        """A process delivers the first copy that it gets; if the sender has crashed, it relays."""
        require(self.faults.is_up(p))
        if not self.delivered(p):
            self.deliver(p)
            if self.detector.suspects(p, SENDER):
                self.relay_late(p)

    def learn(self, p: Process, q: Process) -> None:  # it is the sender
        """A process that is told of the crash of the sender relays what it has delivered."""
        require(self.faults.is_up(p))
        if self.delivered(p) and p not in self.relayed:
            self.relay_on_detection(p)

    def seems_down(self, p: Process) -> bool:
        """Whether the detector takes a process to be down: only the sender matters."""
        return p == SENDER and self.faults.has_crashed(p)

    def relay_late(self, p: Process) -> None:
        """Relay what is delivered after the detection."""
        self.relay(p)

    def relay_on_detection(self, p: Process) -> None:
        """Relay what was delivered before the detection."""
        self.relay(p)

    def relay(self, p: Process) -> None:
        """Pass the message on to everyone."""
        self.links.send_to_all(p, Message.M)
        self.relayed.add(p)

    def deliver(self, p: Process) -> None:
        """Hand the message over to the application; twice or more often counts as twice."""
        self.deliveries[p] = min(2, self.deliveries[p] + 1)

    def delivered(self, p: Process) -> bool:
        """Whether `p` has delivered the message."""
        return self.deliveries[p] > 0

    @assume
    def somebody_stays_up(self) -> bool:
        """At least one process is correct."""
        return len(Process) > F

    @final
    def quiet(self) -> bool:
        """No copy is on its way to a process that is up, and all know if the sender crashed."""
        return self.is_network_quiet() and (
            self.faults.is_up(SENDER)
            or all(self.detector.suspects(p, SENDER) for p in Process if self.faults.is_up(p))
        )

    def is_network_quiet(self) -> bool:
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
    def relay_only_after_crash(self) -> bool:
        """Nobody relays while the sender is up: the broadcast is lazy."""
        return len(self.relayed) == 0 or SENDER in self.faults.crashed

    @invariant(lemma=True)
    def nothing_before_the_broadcast(self, p: Process, q: Process) -> bool:
        """Nothing is delivered or on its way before the sender has broadcast."""
        return self.broadcasted or not (self.delivered(p) or Message.M in self.links.net[p][q])

    @invariant(lemma=True)
    def sent_to_all(self, p: Process, q: Process) -> bool:
        """What the sender or who relays has sent is delivered or on its way, unless it crashes."""
        return (
            not (p in self.relayed or (p == SENDER and self.broadcasted))
            or p in self.faults.crashed
            or self.delivered(q)
            or Message.M in self.links.net[p][q]
        )

    @invariant(lemma=True)
    def relayed_after_detection(self, p: Process) -> bool:
        """Of those that have delivered, all who know of the crash of the sender have relayed."""
        return (
            p in self.relayed or not self.delivered(p) or not self.detector.suspects(p, SENDER)
        ) and (p not in self.relayed or self.delivered(p))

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
    def relay_happens(self) -> bool:
        """A process relays."""
        return len(self.relayed) > 0

    @cover
    def late_relay(self, p: Process) -> bool:
        """A process relays in the step in which it delivers: it was told before."""
        return (
            p in self.relayed
            and p not in old(self).relayed
            and old(self).detector.suspects(p, SENDER)
        )

    @cover
    def relay_at_detection(self, p: Process) -> bool:
        """A process relays in the step in which it is told: it had delivered before."""
        return (
            p in self.relayed
            and p not in old(self).relayed
            and not old(self).detector.suspects(p, SENDER)
        )


@variant(breaks="relay_only_after_crash")
class InaccurateDetector(LazyReliableBroadcast):
    """The detector may be wrong about the sender: copies are wasted, but agreement holds."""

    def seems_down(self, p: Process) -> bool:
        """Suspect the sender, up or not."""
        return p == SENDER


class UnfairDetector(FailureDetector[Process]):
    """A detector that need not tell anybody."""

    @action
    def detect(self, observer: Process, other: Process) -> None:
        """A process learns that another one has crashed, or never does."""
        super().detect(observer, other)


@variant(breaks=("agreement_when_quiet", "agreement"))
class IncompleteDetector(LazyReliableBroadcast):
    """The detector need not tell anybody: what was delivered is not relayed."""

    @init
    def start(self) -> None:
        """Begin with a detector that is not fair."""
        self.broadcasted = False
        self.deliveries = {p: 0 for p in Process}
        self.relayed = set()
        self.links = PerfectLinks(Process, deliver=self.receive)
        self.faults = CrashFaults(F, stop=self.links.lose_some)
        self.detector = UnfairDetector(Process, has_crashed=self.seems_down, suspect=self.learn)

    @final
    def quiet(self) -> bool:
        """No copy is on its way to a process that is up; some may never be told of the crash."""
        return self.is_network_quiet()


@variant(breaks=("agreement_when_quiet", "agreement"))
class WithoutLateRelay(LazyReliableBroadcast):
    """Relay at the detection only: what is delivered later is not relayed."""

    def relay_late(self, p: Process) -> None:
        """Keep the message to oneself."""


@variant(breaks=("agreement_when_quiet", "agreement"))
class WithoutRelayOnDetection(LazyReliableBroadcast):
    """Relay after the detection only: what was delivered before is not relayed."""

    def relay_on_detection(self, p: Process) -> None:
        """Keep the message to oneself."""
