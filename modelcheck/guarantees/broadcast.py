"""The guarantees of broadcast: Cachin, Guerraoui and Rodrigues, modules 3.1-3.9, 6.1, 6.2."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any, Final, Generic, Literal, TypeAlias, TypeVar

from modelcheck.guarantees.history import History, missing_is_quiet, never_fails
from modelcheck.lang import (
    Elements,
    Formula,
    Ghost,
    all_of,
    always,
    cover,
    eventually,
    fail,
    implies,
    invariant,
    old,
    temporal,
    the,
)

P = TypeVar("P")
M = TypeVar("M")
C = TypeVar("C")

BroadcastGuarantee: TypeAlias = Literal[
    "no_creation",
    "no_duplication",
    "validity",
    "agreement",
    "uniform_agreement",
    "fifo_order",
    "fifo_with_gaps",
    "causal_order",
    "pairwise_total_order",
    "total_order",
    "uniform_total_order",
    "global_order",
]
BroadcastPromise: TypeAlias = Literal[
    BroadcastGuarantee, "validity_when_quiet", "agreement_when_quiet"
]
"""The guarantees, and those that need `is_quiet`."""

_NEEDED_BY: Final[dict[str, tuple[BroadcastPromise, ...]]] = {
    "sent": ("validity", "fifo_order", "fifo_with_gaps", "causal_order", "validity_when_quiet"),
    "delivered": (
        "no_duplication",
        "validity",
        "agreement",
        "uniform_agreement",
        "fifo_order",
        "fifo_with_gaps",
        "causal_order",
        "validity_when_quiet",
        "agreement_when_quiet",
    ),
    "log": (
        "fifo_with_gaps",
        "pairwise_total_order",
        "total_order",
        "uniform_total_order",
        "global_order",
    ),
    "sent_before": ("fifo_order", "fifo_with_gaps"),
    "causes": ("causal_order",),
    "created_at": ("no_creation",),
    "duplicated_at": ("no_duplication",),
    "fifo_violated_at": ("fifo_order",),
    "causality_violated_at": ("causal_order",),
}
_STANDS_IN_FOR: Final = {"messages": "sent", "has_delivery": "delivered"}
_REPLACE_LOG: Final[dict[str, tuple[BroadcastPromise, ...]]] = {
    "log": (),
    "delivered": _NEEDED_BY["delivered"] + _NEEDED_BY["log"],
    "delivery_pairs": _NEEDED_BY["log"],
    "duplicated_at": ("no_duplication", "total_order"),
    "redelivery_pairs": ("total_order",),
}
"""What overrides `_NEEDED_BY` if the order is a relation."""


class BroadcastHistory(History, Generic[P, M]):
    """Records `broadcast` and `deliver` events, and claims the guarantees in `promises`.

    Messages must be immutable and distinct: broadcasting an equal message twice is an evaluation
    error.  A field exists only if a promise needs it.

    A message *may have caused* another if the sender of the second had broadcast or delivered it
    before, or if a chain of such messages leads from the first to the second.

    `validity` is that of best-effort broadcast.  Reliable broadcast asks only the sender to
    deliver, which is equivalent given `agreement`.  `validity` and `validity_when_quiet` also cover
    what a client submits.

    `pairwise_total_order` is the book's total order, and `total_order` is stronger.  `total_order`
    implies `global_order`, so `mc classify` checks `global_order` only for multicast.  If a message
    is delivered repeatedly, `total_order` looks at its first two deliveries, and the other orders
    at the first.

    The cover `some_delivery` fails a spec that never delivers.  `validity` and the FIFO and causal
    orders add `some_broadcast`.  For those orders, the delivered message must have been broadcast.

    `mc check` keeps each process's deliveries in the list `log`.  `mc prove` replaces it by an
    equivalent relation with `--for-all` over sorts, with `--find`, and if the spec calls
    `has_delivered`, `has_duplicate` or `delivered_before`.  JSON reports and certificates show that
    as the parameter `History.order=relation`.  In a counterexample to induction,
    `delivery_pairs[p]` has `(a, b)` if `p` delivered `a` before `b`, and `redelivery_pairs` orders
    second deliveries.  A violation is replayed on the list before it is reported.

    A spec keeps the list, and can be proved only at a fixed size, if it reads or redeclares `log`,
    or if its code depends on the form.  The same goes for a subclass that overrides anything but
    `__init__`, an event, a claim, a method for lemmas, `has_claim`, `is_promised`, or `has_field`
    for its own fields.
    """

    processes: Elements[P]
    is_correct: Callable[[P], bool]

    sent: Ghost[dict[P, set[M]]]
    submitted: Ghost[dict[M, Any]]
    """The sender of each message that came from outside the group."""
    messages: Ghost[set[M]]
    """What was broadcast, if the senders do not matter."""
    delivered: Ghost[dict[P, set[M]]]
    has_delivery: Ghost[bool]
    log: Ghost[dict[P, list[M]]]
    """The deliveries in order, with at most two of one message so that it stays finite."""
    delivery_pairs: Ghost[dict[P, set[tuple[M, M]]]]
    """In place of `log`: `(a, b)` if the first delivery of `a` precedes that of `b`."""
    redelivery_pairs: Ghost[dict[P, set[tuple[M, bool, M]]]]
    """`(a, is_second, b)` if the first or second delivery of `a` precedes the second of `b`."""
    sent_before: Ghost[dict[M, frozenset[M]]]
    """What the sender of each message had broadcast before it."""
    causes: Ghost[dict[M, frozenset[M]]]
    """What the sender of each message had broadcast or delivered before it."""
    # An order is checked at each event, since one step may deliver several messages.
    created_at: Ghost[set[P]]
    duplicated_at: Ghost[set[P]]
    fifo_violated_at: Ghost[set[P]]
    causality_violated_at: Ghost[set[P]]

    def __init__(
        self,
        processes: Elements[P],
        promises: Collection[BroadcastPromise] | tuple[BroadcastPromise, ...] = (),
        is_correct: Callable[[P], bool] = never_fails,
        recovers: bool = False,  # noqa: FBT002  # a component has no keyword-only arguments
        open_group: bool = False,  # noqa: FBT002
        is_quiet: Callable[[], bool] = missing_is_quiet,
    ) -> None:
        """Start with no events; `is_correct(p)` returns whether `p` has not failed so far.

        With `recovers`, it returns whether `p` is up, and `p` is correct if it eventually stays up.
        With `open_group`, clients outside `processes` may `submit` messages.
        `is_quiet()` returns whether nothing is in transit or waits to be delivered.
        """
        self.processes = processes
        self.promises = promises
        self.is_correct = is_correct
        self.recovers = recovers
        self.open_group = open_group
        self._is_quiet_argument = is_quiet  # An older subclass may have its own `is_quiet`.
        if self.has_field("submitted"):
            self.submitted = {}
        if self.has_field("sent"):
            self.sent = {p: set() for p in processes}
        else:
            self.messages = set()
        if self.has_field("delivered"):
            self.delivered = {p: set() for p in processes}
        else:
            self.has_delivery = False
        if self.has_field("log"):
            self.log = {p: [] for p in processes}
        if self.has_field("delivery_pairs"):
            self.delivery_pairs = {p: set() for p in processes}
        if self.has_field("redelivery_pairs"):
            self.redelivery_pairs = {p: set() for p in processes}
        if self.has_claim("no_creation"):
            self.created_at = set()
        if self.has_claim("no_duplication") or self.has_field("redelivery_pairs"):
            self.duplicated_at = set()
        if self.has_field("sent_before"):
            self.sent_before = {}
        if self.has_claim("fifo_order"):
            self.fifo_violated_at = set()
        if self.has_claim("causal_order"):
            self.causes = {}
            self.causality_violated_at = set()

    def has_claim(self, name: str) -> bool:
        """Claim the promised guarantees, and cover the events without which they are vacuous."""
        if name == "some_broadcast":
            return self.has_field("sent")
        if name in {"recovers", "open_group"}:  # asked here so that the compiler drops the branch
            return self.has_option(name)
        is_added = self.is_added_by_subclass(name, BroadcastHistory)
        if name == "global_order":  # It tells little about a broadcast, so it must be promised.
            return is_added or name in self.promises
        return is_added or name == "some_delivery" or self.is_promised(name)

    def has_field(self, name: str) -> bool:
        """Store only what the promised guarantees need."""
        if name == "submitted":
            return self.has_option("open_group") and self.has_field("sent")
        if name in _STANDS_IN_FOR:
            return not self.has_field(_STANDS_IN_FOR[name])
        if (
            name in _REPLACE_LOG
            and self.may_use_relation()
            and not self.is_added_by_subclass("global_order", BroadcastHistory)  # may read `log`
        ):
            return any(map(self.has_claim, _REPLACE_LOG[name]))
        if name in {"delivery_pairs", "redelivery_pairs"}:
            return False
        return name not in _NEEDED_BY or any(map(self.has_claim, _NEEDED_BY[name]))

    def broadcast(self, process: P, message: M) -> None:
        """Record that `process` broadcasts `message`, which nobody has broadcast before."""
        if process not in self.processes:
            fail("the sender is not one of the history's processes")
        if self._was_broadcast(message):
            fail("this message was already broadcast: give each message its own identity")
        if self.has_field("sent_before"):
            self.sent_before[message] = frozenset(self.sent[process])
        if self.has_claim("causal_order"):
            self.causes[message] = frozenset(self.sent[process] | self.delivered[process])
        if self.has_claim("fifo_order") or self.has_claim("causal_order"):
            for other in self.processes:
                if message in self.delivered[other]:  # before it was broadcast
                    self._check_order(other, message)
        if self.has_field("sent"):
            self.sent[process].add(message)
        else:
            self.messages.add(message)

    def submit(self, client: C, message: M) -> None:
        """Record that `client`, which is outside the group and never fails, sends `message`."""
        if not self.has_claim("open_group"):
            fail("a sender outside the group needs `open_group=True`")
        if self._was_broadcast(message):
            fail("this message was already broadcast: give each message its own identity")
        if self.has_claim("fifo_order") or self.has_claim("causal_order"):
            earlier = self._submitted_by(client)
            if self.has_claim("fifo_order"):
                self.sent_before[message] = earlier
            if self.has_claim("causal_order"):
                self.causes[message] = earlier
            for other in self.processes:
                if message in self.delivered[other]:
                    self._check_order(other, message)
        if self.has_claim("fifo_with_gaps") and not self.has_claim("fifo_order"):
            self.sent_before[message] = self._submitted_by(client)
        if self.has_field("submitted"):
            self.submitted[message] = client
        elif self.has_field("messages"):
            self.messages.add(message)

    def deliver(self, process: P, message: M) -> None:
        """Record that `process` delivers `message` to its application."""
        if process not in self.processes:
            fail("the receiver is not one of the history's processes")
        if self.has_claim("no_creation") and not self._was_broadcast(message):
            self.created_at.add(process)
        if self.has_claim("no_duplication") and message in self.delivered[process]:
            self.duplicated_at.add(process)
        if self.has_field("delivery_pairs"):
            self._record_delivery_pairs(process, message)
        if self.has_field("delivered"):
            self.delivered[process].add(message)
        else:
            self.has_delivery = True
        if self.has_claim("total_order") and not self.has_field("delivery_pairs"):
            if self.log[process].count(message) <= 1:
                self.log[process].append(message)
        elif self.has_field("log") and message not in self.log[process]:
            self.log[process].append(message)
        if self.has_claim("fifo_order") or self.has_claim("causal_order"):
            self._check_order(process, message)

    # The vocabulary for lemmas.  The guarantees do not call it, since a subclass may override it.

    def was_broadcast(self, message: M) -> bool:
        """Return whether `message` was broadcast or submitted."""
        return self._was_broadcast(message)

    def was_broadcast_by(self, process: P, message: M) -> bool:
        """Return whether `process` has broadcast `message`.

        Needs a FIFO order, `causal_order`, `validity` or `validity_when_quiet`.
        """
        if not self.has_field("sent"):
            fail("senders are not recorded: promise `fifo_order`, `causal_order` or `validity`")
        return message in self.sent[process]

    def sender(self, message: M) -> P:
        """Return the process that has broadcast `message`; it is an error if none has.

        Needs a FIFO order, `causal_order`, `validity` or `validity_when_quiet`.
        """
        if not self.has_field("sent"):
            fail("senders are not recorded: promise `fifo_order`, `causal_order` or `validity`")
        return the({p for p in self.processes if message in self.sent[p]})

    def broadcast_before(self, first: M, second: M) -> bool:
        """Return whether one sender has broadcast `first` and then `second`.

        Needs `fifo_order` or `fifo_with_gaps`.
        """
        if not self.has_field("sent_before"):
            fail("`broadcast_before` needs the promise `fifo_order`")
        return second in self.sent_before and first in self.sent_before[second]

    def may_have_caused(self, first: M, second: M) -> bool:
        """Return whether the sender of `second` had broadcast or delivered `first` before.

        Needs `causal_order`.  It includes chains of messages as long as that holds, and in
        multicast always.
        """
        if not self.has_field("causes"):
            fail("`may_have_caused` needs the promise `causal_order`")
        return second in self.causes and first in self.causes[second]

    def has_delivered(self, process: P, message: M) -> bool:
        """Return whether `process` has delivered `message`.

        Needs any promise but `no_creation`.
        """
        if self.has_field("delivered"):
            return message in self.delivered[process]
        if not self.has_field("log"):
            fail("`has_delivered` needs a promise about deliveries, such as `no_duplication`")
        return message in self.log[process]

    def has_duplicate(self, process: P) -> bool:
        """Return whether `process` has delivered some message twice.

        Needs `no_duplication` or `total_order`.
        """
        if self.has_field("duplicated_at"):
            return process in self.duplicated_at
        if not self.has_claim("total_order"):
            fail("`has_duplicate` needs the promise `no_duplication` or `total_order`")
        return any(self.log[process].count(m) > 1 for m in self.log[process])

    def delivered_before(self, process: P, first: M, second: M) -> bool:
        """Return whether `process` has delivered both messages, and `first` earlier.

        Needs a total order, `global_order` or `fifo_with_gaps`.
        """
        if self.has_field("delivery_pairs"):
            return self._is_delivery_pair(process, first, second)
        if not self.has_field("log"):
            fail(
                "`delivered_before` needs a promise of total order, such as `pairwise_total_order`"
            )
        has_both = first in self.log[process] and second in self.log[process]
        return has_both and self._delivered_before(process, first, second)

    # The order as a relation.  An induction starts from arbitrary pairs, so those of undelivered
    # messages are never read, and those of redeliveries only after a duplicate: no lemma need
    # exclude them.

    def _record_delivery_pairs(self, process: P, message: M) -> None:
        if message not in self.delivered[process]:
            self.delivery_pairs[process] = {
                (a, b) for a, b in self.delivery_pairs[process] if message not in {a, b}
            } | {(a, message) for a in self.delivered[process]}
        elif self.has_field("redelivery_pairs"):
            self.redelivery_pairs[process] |= {
                (a, is_second, message)
                for a in self.delivered[process]
                for is_second in (False, True)
                if self._precedes_redelivery(process, a, is_second, message)
            }
            self.duplicated_at.add(process)

    def _is_delivery_pair(self, process: P, first: M, second: M) -> bool:
        has_both = first in self.delivered[process] and second in self.delivered[process]
        return has_both and first != second and (first, second) in self.delivery_pairs[process]

    def _has_redelivered(self, process: P, message: M) -> bool:
        return (message, False, message) in self.redelivery_pairs[process]

    def _precedes_redelivery(self, process: P, earlier: M, is_second: bool, message: M) -> bool:
        """Return whether a delivery precedes the second of `message`, which may be yet to come."""
        if self._has_redelivered(process, message):
            return (earlier, is_second, message) in self.redelivery_pairs[process]
        return not is_second or self._has_redelivered(process, earlier)

    def is_common_message(self, process: P, other: P, message: M) -> bool:
        """Return whether `total_order` compares the processes' deliveries of `message`."""
        return True

    def _has_crossed_pair(self, process: P, other: P) -> bool:
        return any(
            self._is_delivery_pair(process, a, b) and self._is_delivery_pair(other, b, a)
            for a in self.delivered[process]
            for b in self.delivered[process]
        )

    def _have_common_prefix(self, process: P, other: P) -> bool:
        """Return whether one process's sequence of deliveries is a prefix of the other's."""
        return self._keeps_order(process, other) and self._keeps_order(other, process)

    def _keeps_order(self, process: P, other: P) -> bool:
        """Return whether no delivery of `other` overtakes one of `process`."""
        return not any(
            (self._is_ahead(process, a, b) and self._is_ahead(other, b, a))
            or self._redelivery_overtakes(process, other, a, b)
            for a in self.delivered[process]
            for b in self.delivered[other]
            if self.is_common_message(process, other, a)
            and self.is_common_message(process, other, b)
        )

    def _is_ahead(self, process: P, delivered: M, message: M) -> bool:
        is_missing = message not in self.delivered[process]
        return is_missing or self._is_delivery_pair(process, delivered, message)

    def _redelivery_overtakes(self, process: P, other: P, a: M, b: M) -> bool:
        return (
            other in self.duplicated_at
            and self._has_redelivered(other, b)
            and any(
                self._precedes_redelivery(process, a, is_second, b)
                and (a, is_second, b) not in self.redelivery_pairs[other]
                for is_second in (False, True)
            )
        )

    def _check_order(self, process: P, message: M) -> None:
        """Note whether `process`, which has delivered `message`, lacks one of its predecessors."""
        if (
            self.has_claim("fifo_order")
            and message in self.sent_before
            and not self.sent_before[message] <= self.delivered[process]
        ):
            self.fifo_violated_at.add(process)
        # Direct causes suffice: the process was checked in the same way for each of them.
        if (
            self.has_claim("causal_order")
            and message in self.causes
            and not self.causes[message] <= self.delivered[process]
        ):
            self.causality_violated_at.add(process)

    def _delivered_before(self, process: P, first: M, second: M) -> bool:
        return self.log[process].index(first) < self.log[process].index(second)

    def _are_crossed(self, process: P, other: P) -> bool:
        """Return whether the processes have delivered two messages in opposite orders."""
        return any(
            self._delivered_before(process, m1, m2) and self._delivered_before(other, m2, m1)
            for m1 in self.log[process]
            for m2 in self.log[process]
            if m1 in self.log[other] and m2 in self.log[other]
        )

    def _submitted_by(self, client: C) -> frozenset[M]:
        if self.has_field("submitted"):
            return frozenset(m for m in self.submitted if self.submitted[m] == client)
        return frozenset()

    def _was_broadcast(self, message: M) -> bool:
        if self.has_field("submitted") and message in self.submitted:
            return True
        if self.has_field("sent"):
            return any(message in self.sent[p] for p in self.processes)
        return message in self.messages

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
        if (
            self.has_claim("recovers")
            or self.has_claim("open_group")
            or self.has_claim("two_from_one_sender")
        ):
            return self._validity(sender, process)
        return implies(
            always(lambda: self.is_correct(sender) and self.is_correct(process)),
            always(eventually(lambda: self.sent[sender] <= self.delivered[process])),
        )

    @temporal
    def agreement(self, process: P, other: P) -> Formula:
        """Every correct process eventually delivers what a correct process delivers."""
        if self.has_claim("recovers") or self.has_claim("two_from_one_sender"):
            return self._agreement(process, other)
        return implies(
            always(lambda: self.is_correct(process) and self.is_correct(other)),
            always(eventually(lambda: self.delivered[process] <= self.delivered[other])),
        )

    @temporal
    def uniform_agreement(self, process: P, other: P) -> Formula:
        """Every correct process eventually delivers what any process delivers."""
        if self.has_claim("recovers"):
            return self._uniform_agreement(process, other)
        return implies(
            always(lambda: self.is_correct(other)),
            always(eventually(lambda: self.delivered[process] <= self.delivered[other])),
        )

    # The general forms of the three.  Those above stay, because stores keep a digest of their IR.
    # Beside the optional covers they get a redundant premise, that there is a message to deliver,
    # so that the vacuity check sees when no fair behaviour has one.

    def _validity(self, sender: P, process: P) -> Formula:
        # A sender that crashes may lose its message even if it recovers (module 3.6).
        if self.has_claim("two_from_one_sender"):
            return implies(
                self._is_good(process),
                all_of(
                    implies(
                        all_of(
                            always(lambda: self.is_correct(sender)),
                            eventually(lambda: self._has_message_of(sender)),
                        ),
                        always(eventually(lambda: self._has_all(process, self.sent[sender]))),
                    ),
                    always(eventually(lambda: self._has_submitted(process))),
                ),
            )
        return implies(
            self._is_good(process),
            all_of(
                implies(
                    always(lambda: self.is_correct(sender)),
                    always(eventually(lambda: self._has_all(process, self.sent[sender]))),
                ),
                always(eventually(lambda: self._has_submitted(process))),
            ),
        )

    def _has_message_of(self, sender: P) -> bool:
        if self.has_field("submitted") and len(self.submitted) > 0:
            return True
        return len(self.sent[sender]) > 0

    def _agreement(self, process: P, other: P) -> Formula:
        if self.has_claim("two_from_one_sender"):
            return implies(
                all_of(
                    self._is_good(process), eventually(lambda: len(self.delivered[process]) > 0)
                ),
                self._uniform_agreement(process, other),
            )
        return implies(self._is_good(process), self._uniform_agreement(process, other))

    def _uniform_agreement(self, process: P, other: P) -> Formula:
        return implies(
            self._is_good(other),
            always(eventually(lambda: self._has_all(other, self.delivered[process]))),
        )

    def _is_good(self, process: P) -> Formula:
        """Return the formula that `process` is correct in the whole behaviour."""
        if self.has_claim("recovers"):
            return eventually(always(lambda: self.is_correct(process)))
        return always(lambda: self.is_correct(process))

    def _has_all(self, process: P, messages: Collection[M]) -> bool:
        """Return whether `process` has delivered those of `messages` that it must."""
        return all(m in self.delivered[process] for m in messages)

    def _has_submitted(self, process: P) -> bool:
        if self.has_field("submitted"):
            return self._has_all(process, set(self.submitted))
        return True

    @invariant
    def fifo_order(self, process: P) -> bool:
        """A correct process delivers a message only after the earlier ones of its sender."""
        return not self.is_correct(process) or process not in self.fifo_violated_at

    @invariant
    def fifo_with_gaps(self, process: P) -> bool:
        """A correct process delivers each sender's messages in order, but may skip some."""
        return not self.is_correct(process) or not any(
            self._has_overtaken(process, later, earlier)
            for later in self.delivered[process]
            for earlier in self.delivered[process]
            if later in self.sent_before and earlier in self.sent_before[later]
        )

    def _has_overtaken(self, process: P, later: M, earlier: M) -> bool:
        if self.has_field("delivery_pairs"):
            return self._is_delivery_pair(process, later, earlier)
        return self._delivered_before(process, later, earlier)

    @invariant
    def causal_order(self, process: P) -> bool:
        """A process delivers a message only after all that may have caused it."""
        return process not in self.causality_violated_at

    @invariant
    def pairwise_total_order(self, process: P, other: P) -> bool:
        """Correct processes that deliver the same two messages do so in the same order."""
        if not (self.is_correct(process) and self.is_correct(other)):
            return True
        if self.has_field("delivery_pairs"):
            return not self._has_crossed_pair(process, other)
        return not any(
            self._delivered_before(process, m1, m2) and self._delivered_before(other, m2, m1)
            for m1 in self.log[process]
            for m2 in self.log[process]
            if m1 in self.log[other] and m2 in self.log[other]
        )

    @invariant
    def total_order(self, process: P, other: P) -> bool:
        """Of the deliveries of two correct processes, one sequence is a prefix of the other."""
        if not (self.is_correct(process) and self.is_correct(other)):
            return True
        if self.has_field("delivery_pairs"):
            return self._have_common_prefix(process, other)
        first, second = self.log[process], self.log[other]
        return first[: len(second)] == second[: len(first)]

    @invariant
    def uniform_total_order(self, process: P, other: P) -> bool:
        """Any processes that deliver the same two messages do so in the same order."""
        if self.has_field("delivery_pairs"):
            return not self._has_crossed_pair(process, other)
        return not self._are_crossed(process, other)

    @invariant
    def global_order(self) -> bool:
        """The correct processes' orders of delivery together have no cycle."""
        if self.has_field("delivery_pairs"):
            left = {m for p in self.processes if self.is_correct(p) for m in self.delivered[p]}
        else:
            left = {m for p in self.processes if self.is_correct(p) for m in self.log[p]}
        # Each round drops the messages that follow no other, so only a cycle leaves any.
        for _ in range(len(left)):
            left = {m for m in left if any(self._precedes(earlier, m) for earlier in left)}
        return len(left) == 0

    def _precedes(self, first: M, second: M) -> bool:
        if self.has_field("delivery_pairs"):
            return any(
                self._is_delivery_pair(p, first, second)
                for p in self.processes
                if self.is_correct(p)
            )
        return any(
            self._delivered_before(p, first, second)
            for p in self.processes
            if self.is_correct(p) and first in self.log[p] and second in self.log[p]
        )

    @invariant
    def validity_when_quiet(self, sender: P, process: P) -> bool:
        """When all is quiet, every correct process has delivered what a correct one broadcast."""
        if not (self._is_quiet_argument() and self.is_correct(process)):
            return True
        has_all = not self.is_correct(sender) or self._has_all(process, self.sent[sender])
        return has_all and self._has_submitted(process)

    @invariant
    def agreement_when_quiet(self, process: P, other: P) -> bool:
        """When all is quiet, every correct process has delivered what a correct one delivered."""
        is_bound = self._is_quiet_argument() and self.is_correct(process) and self.is_correct(other)
        return not is_bound or self._has_all(other, self.delivered[process])

    @cover
    def some_broadcast(self) -> bool:
        """Some process broadcasts a message."""
        if self.has_field("submitted") and len(self.submitted) > 0:
            return True
        return any(len(self.sent[p]) > 0 for p in self.processes)

    @cover
    def some_delivery(self) -> bool:
        """Some process delivers a message; for FIFO or causal order, one that was broadcast."""
        if self.has_field("sent_before") or self.has_claim("causal_order"):
            return any(self._was_broadcast(m) for p in self.processes for m in self.delivered[p])
        if self.has_field("delivered"):
            return any(len(self.delivered[p]) > 0 for p in self.processes)
        return self.has_delivery

    # No promise names these covers: `runner/history_covers.py` says what each of them shows.

    @cover
    def two_broadcasts(self) -> bool:
        """Some process broadcasts two messages."""
        if self.has_field("submitted") and any(
            len(self._submitted_by(client)) > 1 for client in self.submitted.values()
        ):
            return True
        return any(len(self.sent[p]) > 1 for p in self.processes)

    @cover
    def two_deliveries(self) -> bool:
        """Some process delivers two messages."""
        return any(len(self.delivered[p]) > 1 for p in self.processes)

    @cover
    def two_from_one_sender(self) -> bool:
        """Some correct process delivers two messages of one sender."""
        return any(
            len(self.sent_before[m] & self.delivered[p]) > 0
            for p in self.processes
            for m in self.delivered[p]
            if self.is_correct(p) and m in self.sent_before
        )

    @cover
    def some_reply(self) -> bool:
        """Some process broadcasts after it has delivered the message of another."""
        return any(not self.causes[m] <= self.sent[p] for p in self.processes for m in self.sent[p])

    @cover
    def two_receivers(self) -> bool:
        """Two correct processes deliver the same two messages."""
        return any(
            p != q and len(self.delivered[p] & self.delivered[q]) > 1
            for p in self.processes
            for q in self.processes
            if self.is_correct(p) and self.is_correct(q)
        )

    @cover
    def two_orders(self) -> bool:
        """Two processes each deliver two messages."""
        return sum(1 for p in self.processes if len(self.delivered[p]) > 1) > 1

    @cover
    def some_correct(self) -> bool:
        """Some process has not failed."""
        return any(self.is_correct(p) for p in self.processes)

    @cover
    def some_failure(self) -> bool:
        """Some process fails."""
        return not all(self.is_correct(p) for p in self.processes)

    @cover
    def correct_broadcast(self) -> bool:
        """Some process that has not failed has broadcast a message."""
        if self.has_field("submitted") and len(self.submitted) > 0:
            return True
        return any(self.is_correct(p) and len(self.sent[p]) > 0 for p in self.processes)

    @cover
    def beyond_fifo(self) -> bool:
        """There are two senders, or some process does not follow the order of the only one."""
        senders = sum(1 for p in self.processes if len(self.sent[p]) > 0)
        if self.has_field("submitted"):
            senders += len(set(self.submitted.values()))
        return senders > 1 or len(self.fifo_violated_at | self.duplicated_at | self.created_at) > 0

    @cover
    def some_recovery(self) -> bool:
        """Some process that had failed is correct again."""
        return any(self.is_correct(p) and not old(self).is_correct(p) for p in self.processes)

    @cover
    def some_restart(self) -> bool:
        """Some process is up again, in a history with `recovers`."""
        return any(self.is_correct(p) and not old(self).is_correct(p) for p in self.processes)
