"""ISIS total-order multicast: receivers propose priorities, and the sender picks the largest.

Every message is multicast to a group of receivers, which must all deliver in the same order
although the network reorders messages. A receiver puts a message in its hold-back queue and
proposes a priority higher than any it has seen. The sender collects the proposals and announces the
largest as the agreed priority. A receiver delivers a message once its priority is agreed and it is
at the head of the queue.

Source: K. Birman and T. Joseph, "Reliable communication in the presence of failures", ACM
TOCS 5(1), 1987 (the protocol ABCAST).

Assumptions: links are perfect and may reorder; no process crashes (a crashed receiver would block
the senders); each sender is outside the group and sends one message.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final, NamedTuple, TypeAlias

from annotated_types import Interval, MaxLen
from orders import are_comparable, are_in_order

from modelcheck.guarantees import BroadcastHistory
from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    Symmetric,
    action,
    cover,
    final,
    init,
    invariant,
    leads_to,
    require,
    temporal,
    the,
    variant,
)

BASE: Final[int] = 0
"""The largest number that every receiver has proposed before the first message."""


class Message(Symmetric, size=2):
    """A message, which also identifies its sender."""


class Receiver(Ordered, size=2):
    """A group member.  Its identifier breaks ties, so members are not interchangeable."""


Number: TypeAlias = Annotated[int, Interval(ge=0, le=BASE + len(Message) * len(Receiver))]
"""Each proposal adds at most one to an earlier number; there is one per message and receiver."""


class Phase(Enum):
    """The progress of a message's sender."""

    IDLE = "idle"
    ASKED = "asked"
    AGREED = "agreed"


class Priority(NamedTuple):
    """A position in the total order, compared by number and then by proposer."""

    number: Number
    proposer: Receiver


class Request(NamedTuple):
    """The message in transit to a receiver, which must propose a priority."""

    message: Message
    receiver: Receiver


class Proposal(NamedTuple):
    """A proposed priority in transit to the sender."""

    message: Message
    priority: Priority


class Agreement(NamedTuple):
    """The agreed priority in transit to a receiver."""

    message: Message
    receiver: Receiver
    priority: Priority


class Entry(NamedTuple):
    """An entry of a hold-back queue."""

    priority: Priority
    agreed: bool


class Isis(Spec):
    """Every receiver delivers the same messages in the same order."""

    phase: dict[Message, Phase]
    proposals: dict[Message, set[Priority]]
    network: set[Request | Proposal | Agreement]
    largest_proposed: dict[Receiver, Number]
    largest_agreed: dict[Receiver, Number]
    queue: dict[Receiver, dict[Message, Entry]]
    log: dict[Receiver, Annotated[list[Message], MaxLen(len(Message) + 1)]]
    # A default, so that a subclass can replace it and still call `start`.
    history: BroadcastHistory[Receiver, Message] = BroadcastHistory(Receiver, open_group=True)

    @init
    def start(self) -> None:
        """No message has been sent; the receivers have previously proposed up to `BASE`."""
        self.phase = {m: Phase.IDLE for m in Message}
        self.proposals = {m: set() for m in Message}
        self.network = set()
        self.largest_proposed = {r: BASE for r in Receiver}
        self.largest_agreed = {r: 0 for r in Receiver}
        self.queue = {r: {} for r in Receiver}
        self.log = {r: [] for r in Receiver}

    @action
    def multicast(self, m: Message) -> None:
        """A sender multicasts its message to every receiver."""
        require(self.phase[m] == Phase.IDLE)
        self.phase[m] = Phase.ASKED
        self.history.submit(m, m)
        self.network |= {Request(m, r) for r in Receiver}

    @action(fair="weak")
    def propose(self, r: Receiver, m: Message) -> None:
        """A receiver queues the message and proposes a priority above any it has seen."""
        require(Request(m, r) in self.network)
        self.network.remove(Request(m, r))
        number = max(self.largest_proposed[r], self.largest_agreed[r]) + 1
        self.largest_proposed[r] = number
        self.queue[r][m] = Entry(Priority(number, r), agreed=False)
        self.network.add(Proposal(m, Priority(number, r)))

    @action(fair="weak")
    def collect(self, m: Message, answer: Proposal) -> None:
        """The sender receives a proposal, and picks the largest once it has all of them."""
        require(answer in self.network and answer.message == m)
        self.network.remove(answer)
        self.proposals[m].add(answer.priority)
        if len(self.proposals[m]) == len(Receiver):
            self.agree(m, max(self.proposals[m]))

    @action(fair="weak")
    def learn(self, r: Receiver, news: Agreement) -> None:
        """A receiver records the agreed priority, and delivers every deliverable message."""
        require(news in self.network and news.receiver == r)
        self.network.remove(news)
        self.largest_agreed[r] = max(self.largest_agreed[r], news.priority.number)
        self.queue[r][news.message] = Entry(news.priority, agreed=True)
        self.drain(r)

    def agree(self, m: Message, priority: Priority) -> None:
        """Announce the agreed priority to every receiver, and discard the proposals."""
        self.phase[m] = Phase.AGREED
        self.proposals[m] = set()
        self.network |= {Agreement(m, r, priority) for r in Receiver}

    def drain(self, r: Receiver) -> None:
        """Deliver the head of the queue while its priority is agreed."""
        for _ in range(len(Message)):
            if len(self.queue[r]) == 0:
                break
            head = the(m for m in self.queue[r] if self.comes_first(r, m))
            if not self.queue[r][head].agreed:
                break
            self.deliver(r, head)

    def deliver(self, r: Receiver, m: Message) -> None:
        """Deliver the message to the application."""
        del self.queue[r][m]
        self.log[r].append(m)
        self.history.deliver(r, m)

    def comes_first(self, r: Receiver, m: Message) -> bool:
        """Whether `m` is at the head of the hold-back queue of `r`."""
        return all(self.precedes(r, m, other) for other in self.queue[r] if other != m)

    def precedes(self, r: Receiver, first: Message, second: Message) -> bool:
        """Whether `first` comes before `second` in the queue of `r`."""
        return self.queue[r][first].priority < self.queue[r][second].priority

    def delivered_in_order(self, r: Receiver, first: Message, second: Message) -> bool:
        """Whether `r` has delivered both messages, `first` before `second`."""
        return are_in_order(self.log[r], first, second)

    @final
    def quiet(self) -> bool:
        """No message is in flight, so a state without successors is not a deadlock."""
        return len(self.network) == 0

    @invariant
    def total_order(self, a: Receiver, b: Receiver) -> bool:
        """One receiver's deliveries are a prefix of the other's."""
        return are_comparable(self.log[a], self.log[b])

    @invariant
    def pairwise_total_order(
        self, a: Receiver, b: Receiver, first: Message, second: Message
    ) -> bool:
        """Two receivers that have delivered the same two messages did so in the same order."""
        return not (
            self.delivered_in_order(a, first, second) and self.delivered_in_order(b, second, first)
        )

    @invariant
    def no_duplication(self, r: Receiver, m: Message) -> bool:
        """No receiver delivers a message twice."""
        return self.log[r].count(m) <= 1

    @invariant
    def all_delivered_when_quiet(self, r: Receiver, m: Message) -> bool:
        """At quiescence, every receiver has delivered every multicast message."""
        return not self.quiet() or self.phase[m] == Phase.IDLE or m in self.log[r]

    @temporal
    def delivery(self, r: Receiver, m: Message) -> Formula:
        """Every multicast message is eventually delivered by every receiver."""
        return leads_to(lambda: self.phase[m] != Phase.IDLE, lambda: m in self.log[r])

    @cover
    def done(self) -> bool:
        """Every receiver has delivered every message."""
        return all(len(self.log[r]) == len(Message) for r in Receiver)

    @cover
    def held_back_final(self, r: Receiver, m: Message) -> bool:
        """A message with an agreed priority waits behind one with a tentative priority."""
        return (
            m in self.queue[r]
            and self.queue[r][m].agreed
            and any(not other.agreed for other in self.queue[r].values())
        )

    @cover
    def second_message_first(self, first: Message, second: Message) -> bool:
        """Every receiver delivers `second` before `first`, for some pair of messages."""
        return all(self.delivered_in_order(r, second, first) for r in Receiver)

    @cover
    def worked_example_agreed(self, first: Message, second: Message) -> bool:
        """Two messages both get the agreed number `BASE` + 2, so the proposers break the tie.

        With `BASE` = 1 this is the example from the lecture notes, in which the agreed priorities
        are (3, P4) and (3, P3).
        """
        last = Priority(BASE + 2, max(Receiver))
        earlier = Priority(BASE + 2, min(Receiver))
        return all(
            Agreement(first, r, last) in self.network
            and Agreement(second, r, earlier) in self.network
            for r in Receiver
        )

    def priorities(self, r: Receiver, m: Message) -> set[Priority]:
        """Return the priority of `m` in the queue of `r`, and any agreed one in transit to `r`."""
        return {entry.priority for held, entry in self.queue[r].items() if held == m} | {
            news.priority
            for news in self.network
            if isinstance(news, Agreement) and news.message == m and news.receiver == r
        }

    @invariant(lemma=True)
    def each_copy_is_somewhere(self, r: Receiver, m: Message) -> bool:
        """Each copy of a multicast message is exactly one of: in transit, queued, delivered."""
        is_asked, is_held = Request(m, r) in self.network, m in self.queue[r]
        places = (1 if is_asked else 0) + (1 if is_held else 0) + self.log[r].count(m)
        return (
            places == (0 if self.phase[m] == Phase.IDLE else 1)
            and (self.phase[m] == Phase.AGREED or m not in self.log[r])
            and (self.phase[m] == Phase.ASKED or not is_asked)
        )

    @invariant(lemma=True)
    def each_receiver_proposes(self, r: Receiver, m: Message, number: Number) -> bool:
        """Before agreement, a queued priority is the one proposal of that receiver for it."""
        own = Priority(number, r)
        answers = (1 if Proposal(m, own) in self.network else 0) + (
            1 if own in self.proposals[m] else 0
        )
        is_open = self.phase[m] == Phase.ASKED and m in self.queue[r]
        return (
            answers == (1 if is_open and self.queue[r][m].priority == own else 0)
            and (not is_open or self.queue[r][m].priority.proposer == r)
            and len(self.proposals[m]) < len(Receiver)
        )

    @invariant(lemma=True)
    def one_agreed_priority(self, r: Receiver, other: Receiver, m: Message) -> bool:
        """Each receiver gets a message's agreed priority once, and it is the same for all."""
        news = {
            news.priority
            for news in self.network
            if isinstance(news, Agreement) and news.message == m and news.receiver == r
        }
        if m not in self.queue[r]:
            return len(news) == 0
        held = self.queue[r][m]
        if self.phase[m] != Phase.AGREED:
            return len(news) == 0 and not held.agreed
        return (
            len(news) == (0 if held.agreed else 1)
            and all(held.priority <= priority for priority in news)
            and (
                m not in self.queue[other]
                or max(self.priorities(r, m)) == max(self.priorities(other, m))
            )
        )

    @invariant(lemma=True)
    def priorities_differ(
        self, r: Receiver, other: Receiver, first: Message, second: Message
    ) -> bool:
        """Messages have distinct priorities, none above its proposer's `largest_proposed`."""
        mine = self.priorities(r, first)
        return all(
            priority.number <= self.largest_proposed[priority.proposer] for priority in mine
        ) and (first == second or len(mine & self.priorities(other, second)) == 0)

    @invariant(lemma=True)
    def delivered_by_priority(
        self, r: Receiver, other: Receiver, first: Message, second: Message
    ) -> bool:
        """By agreed priority, messages that `r` has delivered precede those it has not."""
        if first == second or first not in self.log[r] or first not in self.queue[other]:
            return True
        agreed = max(self.priorities(other, first))
        return (
            agreed.number <= self.largest_agreed[r]
            and (second not in self.queue[r] or agreed < self.queue[r][second].priority)
            and (
                not self.delivered_in_order(r, first, second)
                or second not in self.queue[other]
                or agreed < max(self.priorities(other, second))
            )
        )

    @invariant(lemma=True)
    def numbers_are_few(self, r: Receiver) -> bool:
        """No number exceeds `BASE` plus the number of proposals made."""
        made = sum(len(self.queue[s]) + len(self.log[s]) for s in Receiver)
        return max(self.largest_proposed[r], self.largest_agreed[r]) <= BASE + made

    @invariant(lemma=True)
    def first_is_still_open(self, r: Receiver, m: Message) -> bool:
        """A queued agreed message is not at the head, and `largest_agreed` covers its number."""
        return (
            m not in self.queue[r]
            or not self.queue[r][m].agreed
            or (
                self.queue[r][m].priority.number <= self.largest_agreed[r]
                and not self.comes_first(r, m)
            )
        )

    @invariant(lemma=True)
    def recorded_only_if_sent(self, m: Message) -> bool:
        """The history has no broadcast that is still to come, so it records none twice."""
        return not self.history.was_broadcast(m) or self.phase[m] != Phase.IDLE


@variant(breaks=("total_order", "pairwise_total_order"))
class WithoutTieBreak(Isis):
    """Agree on a number without a proposer: ties are broken by local arrival order.

    The proposer of an agreed priority is always the least receiver, so it breaks no tie.
    """

    arrival: dict[Receiver, dict[Message, Annotated[int, Interval(ge=0, le=len(Message))]]]

    @init
    def start(self) -> None:
        """The protocol's initial state, with no arrivals."""
        super().start()
        self.arrival = {r: {} for r in Receiver}

    @action(fair="weak")
    def propose(self, r: Receiver, m: Message) -> None:
        """Propose, and record the message's position in the arrival order."""
        super().propose(r, m)
        self.arrival[r][m] = len(self.queue[r]) - 1 + len(self.log[r])

    def agree(self, m: Message, priority: Priority) -> None:
        """Announce only the number."""
        super().agree(m, Priority(priority.number, min(Receiver)))

    def deliver(self, r: Receiver, m: Message) -> None:
        """Deliver, and discard the arrival position."""
        super().deliver(r, m)
        del self.arrival[r][m]

    def precedes(self, r: Receiver, first: Message, second: Message) -> bool:
        """Compare by number, then by local arrival."""
        number, other = self.queue[r][first].priority.number, self.queue[r][second].priority.number
        return number < other or (
            number == other and self.arrival[r][first] < self.arrival[r][second]
        )


@variant(breaks=("total_order", "pairwise_total_order"))
class WithoutHoldingBack(Isis):
    """Deliver a message as soon as its priority is agreed, ignoring the hold-back queue."""

    @action(fair="weak")
    def learn(self, r: Receiver, news: Agreement) -> None:
        """Deliver immediately."""
        require(news in self.network and news.receiver == r)
        self.network.remove(news)
        self.largest_agreed[r] = max(self.largest_agreed[r], news.priority.number)
        self.deliver(r, news.message)


@variant(breaks=("total_order", "pairwise_total_order"))
class WithoutLearningNumbers(Isis):
    """Propose only above one's own proposals, ignoring agreed numbers."""

    @action(fair="weak")
    def learn(self, r: Receiver, news: Agreement) -> None:
        """Do not update `largest_agreed`."""
        require(news in self.network and news.receiver == r)
        self.network.remove(news)
        self.queue[r][news.message] = Entry(news.priority, agreed=True)
        self.drain(r)


@variant(breaks=("total_order", "pairwise_total_order"))
class FirstProposalWins(Isis):
    """Agree on the first proposal received, and ignore the others."""

    @action(fair="weak")
    def collect(self, m: Message, answer: Proposal) -> None:
        """Agree immediately, and discard later proposals."""
        require(answer in self.network and answer.message == m)
        self.network.remove(answer)
        if self.phase[m] == Phase.ASKED:
            self.agree(m, answer.priority)

    @action(fair="weak")
    def learn(self, r: Receiver, news: Agreement) -> None:
        """Delay an agreement until its message has arrived."""
        require(news in self.network and news.message in self.queue[r])
        super().learn(r, news)
