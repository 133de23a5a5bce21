"""librdkafka: a leftover stored offset rewinds the group (confluentinc/librdkafka#2948).

The application stores an offset after it handles a message, and a timer commits what is stored.
Losing the partition clears the stored offset, but the application may still be busy with a
message and store its offset afterwards. If the partition comes back to this consumer later, the
timer commits that old offset over the progress that other consumers made in between.

The fix (pull request 3774) rejects a store for a partition that is not assigned, and clears the
stored offset at each assignment.

There is one partition. We assume that the application finishes a message before the partition
has both left and returned.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from modelcheck import Spec, Symmetric, action, invariant, require

LOG_END = 3
MAX_GENERATION = 3
MAX_IN_FLIGHT = 2


class Member(Symmetric, size=2): ...


class OffsetCommit(NamedTuple):
    generation: int
    offset: int


@dataclass
class Consumer:
    assigned: bool = False
    generation: int = 0
    position: int | None = None  # unknown until the committed offset is fetched
    stored: int | None = None
    handling: int | None = None  # the offset of the message that the application holds
    requests: list[OffsetCommit] = field(default_factory=list)


class ConsumerGroup(Spec):
    consumers: dict[Member, Consumer] = {member: Consumer() for member in Member}

    # The group coordinator.
    generation: int = 0
    owner: Member | None = None
    rebalancing: bool = True
    committed: int = 0

    # History, for the invariants.
    highest_committed: int = 0
    handled: set[int] = set()

    def store_offset(self, consumer: Consumer, offset: int) -> None:
        if consumer.assigned:
            consumer.stored = offset

    def reset_for_assignment(self, consumer: Consumer) -> None:
        consumer.position = None
        consumer.stored = None

    @action(by="coordinator")
    def start_rebalance(self) -> None:
        require(not self.rebalancing and self.generation < MAX_GENERATION)
        self.rebalancing = True

    @action(by="coordinator")
    def finish_rebalance(self, member: Member) -> None:
        require(self.rebalancing)
        require(not any(consumer.assigned for consumer in self.consumers.values()))
        self.generation += 1
        self.owner = member
        self.rebalancing = False

    @action(by="coordinator")
    def handle_commit(self, member: Member) -> None:
        requests = self.consumers[member].requests
        require(len(requests) > 0)
        request = requests.pop(0)
        if request.generation != self.generation:
            return  # ILLEGAL_GENERATION
        self.committed = request.offset
        self.highest_committed = max(self.highest_committed, request.offset)

    @action(by="main thread")
    def assign(self, member: Member) -> None:
        consumer = self.consumers[member]
        require(self.owner == member and not self.rebalancing)
        require(not consumer.assigned and consumer.handling is None)
        consumer.assigned = True
        consumer.generation = self.generation
        self.reset_for_assignment(consumer)

    @action(by="main thread")
    def revoke(self, member: Member) -> None:
        consumer = self.consumers[member]
        require(self.rebalancing and consumer.assigned)
        consumer.assigned = False
        consumer.position = None
        consumer.stored = None

    @action(by="main thread")
    def fetch_committed_offset(self, member: Member) -> None:
        consumer = self.consumers[member]
        require(consumer.assigned and consumer.position is None)
        consumer.position = self.committed

    @action(by="main thread")
    def auto_commit(self, member: Member) -> None:
        consumer = self.consumers[member]
        require(consumer.assigned and consumer.stored is not None)
        request = OffsetCommit(consumer.generation, consumer.stored)
        require(request not in consumer.requests and len(consumer.requests) < MAX_IN_FLIGHT)
        consumer.requests.append(request)

    @action(by="application")
    def poll(self, member: Member) -> None:
        consumer = self.consumers[member]
        require(consumer.handling is None)
        require(consumer.position is not None and consumer.position < LOG_END)
        consumer.handling = consumer.position
        consumer.position += 1

    @action(by="application")
    def finish_message(self, member: Member) -> None:
        consumer = self.consumers[member]
        require(consumer.handling is not None)
        self.handled.add(consumer.handling)
        self.store_offset(consumer, consumer.handling + 1)
        consumer.handling = None

    @invariant
    def committed_offset_never_rewinds(self) -> bool:
        return self.committed == self.highest_committed

    @invariant
    def no_message_is_skipped(self) -> bool:
        return all(offset in self.handled for offset in range(self.committed))

    @invariant
    def at_most_one_assignee(self) -> bool:
        return sum(consumer.assigned for consumer in self.consumers.values()) <= 1


class StoreAfterRevoke(ConsumerGroup):
    """The reported bug. It should violate committed_offset_never_rewinds."""

    def store_offset(self, consumer: Consumer, offset: int) -> None:
        consumer.stored = offset

    def reset_for_assignment(self, consumer: Consumer) -> None:
        consumer.position = None
