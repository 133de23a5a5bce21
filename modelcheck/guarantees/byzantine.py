"""The guarantees of Byzantine broadcast: Cachin, Guerraoui and Rodrigues, modules 3.11 and 3.12."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final, Generic, Literal, TypeAlias, TypeVar

from modelcheck.guarantees.history import History, missing_is_quiet, never_fails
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
    old,
    temporal,
)

P = TypeVar("P")
M = TypeVar("M")

ByzantineGuarantee: TypeAlias = Literal[
    "validity", "no_duplication", "integrity", "consistency", "totality"
]
ByzantinePromise: TypeAlias = Literal[
    ByzantineGuarantee, "validity_when_quiet", "totality_when_quiet"
]
"""The guarantees, and those that need `is_quiet`."""

_NEEDED_BY: Final[dict[str, tuple[ByzantinePromise, ...]]] = {
    "sent": ("validity", "integrity", "validity_when_quiet"),
    "delivered": (
        "validity",
        "no_duplication",
        "consistency",
        "totality",
        "validity_when_quiet",
        "totality_when_quiet",
    ),
    "duplicated_at": ("no_duplication",),
    "forged": ("integrity",),
}


def _is_loyal() -> bool:
    return True


class ByzantineBroadcastHistory(History, Generic[P, M]):
    """Records `broadcast` and `deliver` events in which a delivery names its claimed sender.

    A sender has one broadcast for each integer `instance`, so messages may repeat.  A faulty
    process need not record its events, and no guarantee binds it.

    A model may leave its one sender out of `processes`.  The sender is then `None`, and
    `is_outsider_correct()` says whether it is correct.

    In a proof for all sizes, `consistency` reads the field `conflicting_pairs`, which has the
    processes that disagree.
    """

    processes: Elements[P]
    is_correct: Callable[[P], bool]
    is_outsider_correct: Callable[[], bool]

    sent: Ghost[set[tuple[P | None, int, M]]]
    """The sender, instance and message of each broadcast."""
    delivered: Ghost[dict[P, set[tuple[P | None, int, M]]]]
    has_delivery: Ghost[bool]
    duplicated_at: Ghost[set[P]]
    forged: Ghost[set[tuple[P, P | None]]]
    """Who has delivered, in the name of which sender, a message that it had not broadcast."""
    conflicting_pairs: Ghost[set[tuple[P, P]]]
    """In proofs, who has delivered another message than who: an induction then binds only two."""

    def __init__(
        self,
        processes: Elements[P],
        promises: Collection[ByzantinePromise] | tuple[ByzantinePromise, ...] = (),
        is_correct: Callable[[P], bool] = never_fails,
        is_outsider_correct: Callable[[], bool] = _is_loyal,
        is_quiet: Callable[[], bool] = missing_is_quiet,
    ) -> None:
        """Start with no events; `is_outsider_correct()` is `is_correct` for the sender `None`.

        `is_quiet()` returns whether nothing is in transit or waits to be delivered.
        """
        self.processes = processes
        self.promises = promises
        self.is_correct = is_correct
        self.is_outsider_correct = is_outsider_correct
        self._is_quiet_argument = is_quiet  # An older subclass may have its own `is_quiet`.
        if self.has_field("sent"):
            self.sent = set()
        if self.has_field("delivered"):
            self.delivered = {p: set() for p in processes}
        else:
            self.has_delivery = False
        if self.has_claim("no_duplication"):
            self.duplicated_at = set()
        if self.has_claim("integrity"):
            self.forged = set()
        if self.has_field("conflicting_pairs"):
            self.conflicting_pairs = set()

    def has_claim(self, name: str) -> bool:
        """Claim the promised guarantees, and cover a delivery, without which they are vacuous."""
        is_added = self.is_added_by_subclass(name, ByzantineBroadcastHistory)
        return is_added or name == "some_delivery" or self.is_promised(name)

    def has_field(self, name: str) -> bool:
        """Store only what the promised guarantees need."""
        if name == "has_delivery":
            return not self.has_field("delivered")
        if name == "conflicting_pairs":
            return self.may_use_relation() and self.has_claim("consistency")
        return name not in _NEEDED_BY or any(map(self.has_claim, _NEEDED_BY[name]))

    def broadcast(self, sender: P | None, message: M, instance: int = 0) -> None:
        """Record that `sender` broadcasts `message`."""
        if sender is not None and sender not in self.processes:
            fail("the sender is not one of the history's processes")
        if self.has_field("sent"):
            self.sent.add((sender, instance, message))

    def deliver(self, process: P, message: M, sender: P | None, instance: int = 0) -> None:
        """Record that `process` delivers `message` as what `sender` has broadcast."""
        if process not in self.processes:
            fail("the receiver is not one of the history's processes")
        if sender is not None and sender not in self.processes:
            fail("the sender is not one of the history's processes")
        if self.has_claim("integrity") and (sender, instance, message) not in self.sent:
            self.forged.add((process, sender))
        if self.has_claim("no_duplication") and self._has_delivered(process, sender, instance):
            self.duplicated_at.add(process)
        if self.has_field("conflicting_pairs"):
            self.conflicting_pairs |= {
                (process, other)
                for other in self.processes
                for s, i, m in self.delivered[other]
                if s == sender and i == instance and m != message
            }
        if self.has_field("delivered"):
            self.delivered[process].add((sender, instance, message))
        else:
            self.has_delivery = True

    # The vocabulary for lemmas.  The guarantees do not call it, since a subclass may override it.

    def was_broadcast(self, sender: P | None, message: M, instance: int = 0) -> bool:
        """Return whether `sender` has broadcast `message` in this instance.

        Needs `integrity`, `validity` or `validity_when_quiet`.
        """
        if not self.has_field("sent"):
            fail("`was_broadcast` needs the promise `integrity` or `validity`")
        return (sender, instance, message) in self.sent

    def has_delivered(
        self, process: P, message: M, sender: P | None, instance: int | None = None
    ) -> bool:
        """Return whether `process` has delivered `message`, by default in any instance.

        Needs any promise but `integrity`.
        """
        if not self.has_field("delivered"):
            fail("`has_delivered` needs a promise about deliveries, such as `consistency`")
        return any(
            s == sender and m == message and (instance is None or i == instance)
            for s, i, m in self.delivered[process]
        )

    def _has_delivered(self, process: P, sender: P | None, instance: int) -> bool:
        return any(s == sender and i == instance for s, i, _ in self.delivered[process])

    def _is_sender_correct(self, sender: P | None) -> bool:
        return self.is_outsider_correct() if sender is None else self.is_correct(sender)

    def _has_all_of(self, process: P, sender: P | None) -> bool:
        return all((s, i, m) in self.delivered[process] for s, i, m in self.sent if s == sender)

    def _has_caught_up(self, other: P, process: P) -> bool:
        return all(self._has_delivered(other, s, i) for s, i, _ in self.delivered[process])

    @temporal
    def validity(self, sender: P | None, process: P) -> Formula:
        """Every correct process eventually delivers what a correct sender broadcasts."""
        return implies(
            always(lambda: self._is_sender_correct(sender) and self.is_correct(process)),
            always(eventually(lambda: self._has_all_of(process, sender))),
        )

    @invariant
    def no_duplication(self, process: P) -> bool:
        """A correct process delivers at most one message for each sender and instance."""
        return not self.is_correct(process) or process not in self.duplicated_at

    @invariant
    def integrity(self, sender: P | None, process: P) -> bool:
        """What a correct process delivers from a correct sender was broadcast by it."""
        is_bound = self._is_sender_correct(sender) and self.is_correct(process)
        return not is_bound or (process, sender) not in self.forged

    @invariant
    def consistency(self, process: P, other: P) -> bool:
        """No two correct processes deliver different messages for a sender and instance."""
        if process == other or not (self.is_correct(process) and self.is_correct(other)):
            return True
        if self.has_field("conflicting_pairs"):
            pairs = self.conflicting_pairs
            return (process, other) not in pairs and (other, process) not in pairs
        return all(
            m1 == m2
            for s1, i1, m1 in self.delivered[process]
            for s2, i2, m2 in self.delivered[other]
            if s1 == s2 and i1 == i2
        )

    @temporal
    def totality(self, process: P, other: P) -> Formula:
        """If a correct process delivers for a sender and instance, every correct process does."""
        return implies(
            always(lambda: self.is_correct(process) and self.is_correct(other)),
            always(eventually(lambda: self._has_caught_up(other, process))),
        )

    @invariant
    def validity_when_quiet(self, sender: P | None, process: P) -> bool:
        """When all is quiet, correct processes have delivered what a correct sender broadcast."""
        is_bound = (
            self._is_quiet_argument()
            and self._is_sender_correct(sender)
            and self.is_correct(process)
        )
        return not is_bound or self._has_all_of(process, sender)

    @invariant
    def totality_when_quiet(self, process: P, other: P) -> bool:
        """When all is quiet, all correct processes have delivered for the same broadcasts."""
        is_bound = self._is_quiet_argument() and self.is_correct(process) and self.is_correct(other)
        return not is_bound or self._has_caught_up(other, process)

    @cover
    def some_delivery(self) -> bool:
        """Some process delivers a message."""
        if self.has_field("delivered"):
            return any(len(self.delivered[p]) > 0 for p in self.processes)
        return self.has_delivery

    # No promise names these covers: `runner/history_covers.py` says what each of them shows.

    @cover
    def some_correct(self) -> bool:
        """Some process has not failed."""
        return any(self.is_correct(p) for p in self.processes)

    @cover
    def some_failure(self) -> bool:
        """Some process, or the sender outside them, is faulty."""
        return not (self.is_outsider_correct() and all(self.is_correct(p) for p in self.processes))

    @cover
    def correct_broadcast(self) -> bool:
        """Some correct sender has broadcast a message."""
        return any(self._is_sender_correct(sender) for sender, _, _ in self.sent)

    @cover
    def some_recovery(self) -> bool:
        """Some process that was faulty, or the sender outside them, is correct again."""
        if self.is_outsider_correct() and not old(self).is_outsider_correct():
            return True
        return any(self.is_correct(p) and not old(self).is_correct(p) for p in self.processes)
