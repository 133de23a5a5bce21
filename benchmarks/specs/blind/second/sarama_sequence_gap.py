"""Sarama (Kafka client in Go): a failed message leaves a gap in the sequence numbers.

Report: IBM/sarama#1661.

Bug: the idempotent producer numbers the messages of each partition. If a message runs out of
retries while the broker is down, its number has been spent but the broker never saw it. When the
broker returns, it rejects the next message as out of order.

Fix: each message keeps the epoch under which it was numbered. When a numbered message fails for
good, the producer moves to a new epoch and numbers every partition from zero again.

`KeepEpoch` has the bug and `BumpEpochOnFailure` has the fix. Each partition has at most one
message in flight.

This spec was written by a model from the README alone.
"""

from collections import defaultdict, deque
from dataclasses import dataclass, field
from enum import Enum

from modelcheck import Spec, action, final, invariant, oneof, require

PARTITIONS = (0, 1)
MESSAGES = 3
RETRY_MAX = 1
MAX_FAULTS = 2


class KError(Enum):
    NETWORK = -1
    NONE = 0
    OUT_OF_ORDER_SEQUENCE = 45
    DUPLICATE_SEQUENCE = 46
    INVALID_PRODUCER_EPOCH = 47


@dataclass
class ProducerMessage:
    value: int
    partition: int
    retries: int = 0
    sequence: int | None = None
    epoch: int | None = None


class TransactionManager:
    def __init__(self) -> None:
        self.epoch = 0
        self.sequence_numbers: dict[int, int] = defaultdict(int)

    def stamp(self, message: ProducerMessage) -> None:
        message.epoch = self.epoch
        message.sequence = self.sequence_numbers[message.partition]
        self.sequence_numbers[message.partition] += 1

    def bump_epoch(self) -> None:
        self.epoch += 1
        self.sequence_numbers.clear()


@dataclass
class PartitionProducer:
    input: deque[ProducerMessage] = field(default_factory=deque)
    current: ProducerMessage | None = None
    response: KError | None = None


@dataclass
class PartitionLog:
    """The broker's log for one partition, with its record of our producer."""

    records: list[int] = field(default_factory=list)
    epoch: int = 0
    last_sequence: int = -1

    def append(self, message: ProducerMessage) -> KError:
        if message.epoch < self.epoch:
            return KError.INVALID_PRODUCER_EPOCH
        expected = 0 if message.epoch > self.epoch else self.last_sequence + 1
        if message.sequence < expected:
            return KError.DUPLICATE_SEQUENCE
        if message.sequence > expected:
            return KError.OUT_OF_ORDER_SEQUENCE
        self.epoch, self.last_sequence = message.epoch, message.sequence
        self.records.append(message.value)
        return KError.NONE


class KeepEpoch(Spec):
    txnmgr: TransactionManager = TransactionManager()
    producers: dict[int, PartitionProducer] = {p: PartitionProducer() for p in PARTITIONS}
    logs: dict[int, PartitionLog] = {p: PartitionLog() for p in PARTITIONS}
    broker_is_up: bool = True
    faults: int = 0
    produced: int = 0
    successes: set[int] = set()
    errors: dict[int, KError] = {}

    def return_error(self, message: ProducerMessage, error: KError) -> None:
        self.errors[message.value] = error

    @action(by="application")
    def produce(self) -> None:
        require(self.produced < MESSAGES)
        partition = oneof(PARTITIONS)
        self.producers[partition].input.append(ProducerMessage(self.produced, partition))
        self.produced += 1

    @action(by="producer")
    def dispatch(self) -> None:
        producer = self.producers[oneof(PARTITIONS)]
        require(producer.current is None and len(producer.input) > 0)
        producer.current = producer.input.popleft()
        self.txnmgr.stamp(producer.current)

    @action(by="broker")
    def handle_produce_request(self) -> None:
        partition = oneof(PARTITIONS)
        producer = self.producers[partition]
        require(producer.current is not None and producer.response is None)
        if self.broker_is_up:
            producer.response = self.logs[partition].append(producer.current)
        else:
            producer.response = KError.NETWORK

    @action(by="producer")
    def handle_response(self) -> None:
        producer = self.producers[oneof(PARTITIONS)]
        require(producer.response is not None)
        message, error = producer.current, producer.response
        producer.response = None
        if error is KError.NETWORK and message.retries < RETRY_MAX:
            message.retries += 1
            return
        producer.current = None
        if error in (KError.NONE, KError.DUPLICATE_SEQUENCE):
            self.successes.add(message.value)
        else:
            self.return_error(message, error)

    @action(by="broker")
    def go_down(self) -> None:
        require(self.broker_is_up and self.faults < MAX_FAULTS)
        self.faults += 1
        self.broker_is_up = False
        # Responses that were on their way are lost with the connection.
        for producer in self.producers.values():
            if producer.response is not None:
                producer.response = KError.NETWORK

    @action(by="broker")
    def come_back(self) -> None:
        require(not self.broker_is_up)
        self.broker_is_up = True

    @invariant
    def never_out_of_sequence(self) -> bool:
        return KError.OUT_OF_ORDER_SEQUENCE not in self.errors.values()

    @invariant
    def logs_are_ordered_without_duplicates(self) -> bool:
        return all(log.records == sorted(set(log.records)) for log in self.logs.values())

    @invariant
    def successes_are_stored(self) -> bool:
        return self.successes <= {value for log in self.logs.values() for value in log.records}

    @final
    def every_message_has_an_outcome(self) -> bool:
        return len(self.successes) + len(self.errors) == MESSAGES


class BumpEpochOnFailure(KeepEpoch):
    def return_error(self, message: ProducerMessage, error: KError) -> None:
        if message.sequence is not None:
            self.txnmgr.bump_epoch()
        super().return_error(message, error)
