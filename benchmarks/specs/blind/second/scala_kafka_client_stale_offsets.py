"""scala-kafka-client: after a rebalance, a consumer seeks back to an old cached offset.

Report: cakesolutions/scala-kafka-client#157.

Bug: a consumer caches its positions when its partitions are revoked, so that it can continue
without interruption if it gets them back. The cache can outlive that rebalance. A consumer that
has had no partitions for a while, and then gets its old one again, seeks to where it once was,
and replays records that another member has since consumed and committed.

Fix: use cached positions only in the rebalance that saved them. Here every revocation, even of
no partitions, replaces the cache. That is our reading of the report, not the project's patch.

`KeepCachedOffsets` has the bug and `ReplaceCachedOffsets` has the fix.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from modelcheck import Spec, action, final, invariant, oneof, require


class TopicPartition(NamedTuple):
    topic: str
    partition: int


HOSTS = ("app-1", "app-2", "app-3")
PARTITIONS = tuple(TopicPartition("orders", number) for number in range(2))
LOG_END_OFFSET = 2
MAX_RESTARTS = 2


class GroupState(Enum):
    PREPARING_REBALANCE = auto()
    COMPLETING_REBALANCE = auto()
    STABLE = auto()


@dataclass
class GroupCoordinator:
    """The broker's side of the eager rebalance protocol."""

    state: GroupState = GroupState.PREPARING_REBALANCE
    joined: set[str] = field(default_factory=set)
    unsynced: dict[str, list[TopicPartition]] = field(default_factory=dict)
    committed: dict[TopicPartition, int] = field(default_factory=dict)

    def prepare_rebalance(self) -> None:
        self.state = GroupState.PREPARING_REBALANCE
        self.joined.clear()

    def assign_round_robin(self) -> None:
        members = sorted(self.joined)
        self.unsynced = {member: [] for member in members}
        for index, partition in enumerate(PARTITIONS):
            self.unsynced[members[index % len(members)]].append(partition)
        self.state = GroupState.COMPLETING_REBALANCE

    def sync(self, member: str) -> list[TopicPartition]:
        assignment = self.unsynced.pop(member)
        if not self.unsynced:
            self.state = GroupState.STABLE
        return assignment


@dataclass
class ConsumerActor:
    positions: dict[TopicPartition, int] = field(default_factory=dict)
    cached_offsets: dict[TopicPartition, int] = field(default_factory=dict)


class KeepCachedOffsets(Spec):
    group: GroupCoordinator = GroupCoordinator()
    consumers: dict[str, ConsumerActor] = {host: ConsumerActor() for host in HOSTS}
    restarts: int = 0

    def on_partitions_revoked(self, consumer: ConsumerActor) -> None:
        if consumer.positions:
            consumer.cached_offsets = dict(consumer.positions)

    def on_partitions_assigned(self, consumer: ConsumerActor) -> None:
        if all(partition in consumer.positions for partition in consumer.cached_offsets):
            consumer.positions.update(consumer.cached_offsets)

    @action(by="consumer")
    def join_group(self) -> None:
        require(self.group.state is GroupState.PREPARING_REBALANCE)
        host = oneof(sorted(self.consumers))
        require(host not in self.group.joined)
        consumer = self.consumers[host]
        self.on_partitions_revoked(consumer)
        consumer.positions = {}
        self.group.joined.add(host)
        if self.group.joined == set(self.consumers):
            self.group.assign_round_robin()

    @action(by="consumer")
    def sync_group(self) -> None:
        require(self.group.state is GroupState.COMPLETING_REBALANCE)
        host = oneof(sorted(self.group.unsynced))
        consumer = self.consumers[host]
        consumer.positions = {
            partition: self.group.committed.get(partition, 0) for partition in self.group.sync(host)
        }
        self.on_partitions_assigned(consumer)

    @action(by="consumer")
    def poll(self) -> None:
        consumer = self.consumers[oneof(sorted(self.consumers))]
        readable = [tp for tp, offset in consumer.positions.items() if offset < LOG_END_OFFSET]
        require(len(readable) > 0)
        consumer.positions[oneof(readable)] += 1

    @action(by="consumer")
    def commit(self) -> None:
        require(self.group.state is not GroupState.COMPLETING_REBALANCE)
        consumer = self.consumers[oneof(sorted(self.consumers))]
        require(
            any(
                offset != self.group.committed.get(partition, 0)
                for partition, offset in consumer.positions.items()
            )
        )
        self.group.committed.update(consumer.positions)

    @action(by="operator")
    def stop_host(self) -> None:
        """Begin the next step of a rolling restart."""
        require(self.group.state is GroupState.STABLE and self.restarts < MAX_RESTARTS)
        require(len(self.consumers) == len(HOSTS))
        self.restarts += 1
        del self.consumers[oneof(HOSTS)]
        self.group.prepare_rebalance()

    @action(by="operator")
    def start_host(self) -> None:
        require(self.group.state is GroupState.STABLE)
        host = oneof(HOSTS)
        require(host not in self.consumers)
        self.consumers[host] = ConsumerActor()
        self.group.prepare_rebalance()

    @invariant
    def committed_records_are_not_replayed(self) -> bool:
        return all(
            offset >= self.group.committed.get(partition, 0)
            for consumer in self.consumers.values()
            for partition, offset in consumer.positions.items()
        )

    @invariant
    def each_partition_has_at_most_one_owner(self) -> bool:
        return all(
            sum(partition in consumer.positions for consumer in self.consumers.values()) <= 1
            for partition in PARTITIONS
        )

    @final
    def topic_is_consumed(self) -> bool:
        return all(self.group.committed.get(tp) == LOG_END_OFFSET for tp in PARTITIONS)


class ReplaceCachedOffsets(KeepCachedOffsets):
    def on_partitions_revoked(self, consumer: ConsumerActor) -> None:
        consumer.cached_offsets = dict(consumer.positions)
