"""The guarantees of multicast: Défago, Schiper and Urbán, ACM Computing Surveys 36(4), 2004."""

from __future__ import annotations

from collections.abc import Collection

from modelcheck.guarantees.broadcast import BroadcastHistory, C, M, P
from modelcheck.lang import Formula, Ghost, fail, invariant, temporal


class MulticastHistory(BroadcastHistory[P, M]):
    """A `BroadcastHistory` whose messages can have destinations, which alone must deliver them.

    It has the promises of broadcast, relative to the destinations (Défago, Schiper and Urbán, ACM
    Computing Surveys 36(4), 2004).  `destinations` is a collection, such as `{p, q}`.

    - Only a destination may deliver a message (`no_creation`), and only a correct destination must.
    - FIFO and causal order bind a process to the earlier messages that are for it.  A chain of
      causes may pass through messages for others.
    - The pairwise orders do not imply `global_order`: three processes can each deliver two of three
      messages in a cycle.
    """

    destinations: Ghost[dict[M, frozenset[P]]] = {}  # noqa: RUF012  # copied for each instance
    """A message that has none here is for every process."""

    def has_claim(self, name: str) -> bool:
        """Claim the promised guarantees, and cover the events without which they are vacuous."""
        return super().has_claim(name) or (name == "global_order" and self.is_promised(name))

    def has_field(self, name: str) -> bool:
        """Store only what the promised guarantees need."""
        if name == "destinations":
            return any(map(self.has_field, ("delivered", "log", "created_at")))
        return super().has_field(name)

    def multicast(self, process: P, message: M, destinations: Collection[P]) -> None:
        """Record that `process` sends `message` to `destinations`, which need not include it."""
        self._address(message, destinations)
        self.broadcast(process, message)

    def submit_to(self, client: C, message: M, destinations: Collection[P]) -> None:
        """Record that `client`, which is outside the group, sends `message` to `destinations`."""
        self._address(message, destinations)
        self.submit(client, message)

    def broadcast(self, process: P, message: M) -> None:
        """Record that `process` sends `message` to every process."""
        super().broadcast(process, message)
        if self.has_claim("causal_order"):
            self._add_indirect_causes(message)

    def submit(self, client: C, message: M) -> None:
        """Record that `client`, which is outside the group, sends `message` to every process."""
        super().submit(client, message)
        if self.has_claim("causal_order"):
            self._add_indirect_causes(message)

    def deliver(self, process: P, message: M) -> None:
        """Record that `process` delivers `message` to its application."""
        super().deliver(process, message)
        if self.has_claim("no_creation") and not self._is_for(process, message):
            self.created_at.add(process)

    def _address(self, message: M, destinations: Collection[P]) -> None:
        members = frozenset(destinations)  # An iterator can be read only once.
        if any(p not in self.processes for p in members):
            fail("a destination is not one of the history's processes")
        if self.has_field("destinations"):
            self.destinations[message] = members

    def _is_for(self, process: P, message: M) -> bool:
        return message not in self.destinations or process in self.destinations[message]

    def is_common_message(self, process: P, other: P, message: M) -> bool:
        return self._is_for(process, message) and self._is_for(other, message)

    def _add_indirect_causes(self, message: M) -> None:
        """Keep `causes` transitive: a chain may pass through messages for other processes."""
        direct = self.causes[message]
        past = direct | {m for cause in direct if cause in self.causes for m in self.causes[cause]}
        # Other messages have this one as a cause only if it was delivered before it was sent.
        self.causes = {
            m: causes | past if m == message or message in causes else causes
            for m, causes in self.causes.items()
        }
        for p in self.processes:
            for m in self.delivered[p]:
                self._check_order(p, m)

    def _check_order(self, process: P, message: M) -> None:
        if (
            self.has_claim("fifo_order")
            and message in self.sent_before
            and not self._has_all(process, self.sent_before[message])
        ):
            self.fifo_violated_at.add(process)
        if (
            self.has_claim("causal_order")
            and message in self.causes
            and not self._has_all(process, self.causes[message])
        ):
            self.causality_violated_at.add(process)

    def _has_all(self, process: P, messages: Collection[M]) -> bool:
        return all(m in self.delivered[process] or not self._is_for(process, m) for m in messages)

    @temporal
    def validity(self, sender: P, process: P) -> Formula:
        """Every correct destination eventually delivers what a correct process sends."""
        return self._validity(sender, process)

    @temporal
    def agreement(self, process: P, other: P) -> Formula:
        """Every correct destination eventually delivers what a correct process delivers."""
        return self._agreement(process, other)

    @temporal
    def uniform_agreement(self, process: P, other: P) -> Formula:
        """Every correct destination eventually delivers what any process delivers."""
        return self._uniform_agreement(process, other)

    @invariant
    def total_order(self, process: P, other: P) -> bool:
        """Of two correct processes' deliveries of messages for both, one is a prefix."""
        if not (self.is_correct(process) and self.is_correct(other)):
            return True
        if self.has_field("delivery_pairs"):
            return self._have_common_prefix(process, other)
        first = [
            m for m in self.log[process] if self._is_for(process, m) and self._is_for(other, m)
        ]
        second = [m for m in self.log[other] if self._is_for(process, m) and self._is_for(other, m)]
        return first[: len(second)] == second[: len(first)]
