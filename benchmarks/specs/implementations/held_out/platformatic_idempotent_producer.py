"""Idempotent Kafka producer (https://github.com/platformatic/kafka/issues/326).

Concurrent sends all succeed with one offset, and only one record is stored.
We model the cause as a sequence number that advances on the response, which makes
the broker deduplicate distinct batches. Our fix allows one batch in flight.
"""

import enum
from collections import deque
from dataclasses import dataclass, field
from typing import Deque, Dict, List, NamedTuple, Optional

from modelcheck import Spec, action, final, invariant, leads_to, require, temporal

RECORDS = ["created", "paid", "shipped"]
DEDUP_WINDOW = 5


class ErrorCode(enum.IntEnum):
    NONE = 0
    OUT_OF_ORDER_SEQUENCE = 45


class ProduceRequest(NamedTuple):
    correlation_id: int
    sequence: int
    record: str


class ProduceResponse(NamedTuple):
    correlation_id: int
    offset: Optional[int] = None
    error: ErrorCode = ErrorCode.NONE


class BatchMetadata(NamedTuple):
    sequence: int
    offset: int


@dataclass
class Connection:
    requests: Deque[ProduceRequest] = field(default_factory=deque)
    responses: Deque[ProduceResponse] = field(default_factory=deque)

    @property
    def is_idle(self) -> bool:
        return not (self.requests or self.responses)


@dataclass
class Broker:
    log: List[str] = field(default_factory=list)
    recent: Deque[BatchMetadata] = field(default_factory=lambda: deque(maxlen=DEDUP_WINDOW))

    def produce(self, request: ProduceRequest) -> ProduceResponse:
        """Append the record unless its sequence number is a duplicate or leaves a gap."""
        response = ProduceResponse(request.correlation_id)
        duplicate = next(
            (batch for batch in self.recent if batch.sequence == request.sequence), None
        )
        if duplicate is not None:
            return response._replace(offset=duplicate.offset)
        expected = self.recent[-1].sequence + 1 if self.recent else 0
        if request.sequence != expected:
            return response._replace(error=ErrorCode.OUT_OF_ORDER_SEQUENCE)
        offset = len(self.log)
        self.log.append(request.record)
        self.recent.append(BatchMetadata(request.sequence, offset))
        return response._replace(offset=offset)


@dataclass
class Producer:
    max_in_flight: int
    sequence: int = 0
    correlation_id: int = 0
    backlog: Deque[str] = field(default_factory=deque)
    in_flight: Dict[int, ProduceRequest] = field(default_factory=dict)
    offsets: Dict[str, int] = field(default_factory=dict)
    errors: Dict[str, ErrorCode] = field(default_factory=dict)

    def send(self, record: str, connection: Connection) -> None:
        self.backlog.append(record)
        self._flush(connection)

    def _flush(self, connection: Connection) -> None:
        while self.backlog and len(self.in_flight) < self.max_in_flight:
            self.correlation_id += 1
            request = ProduceRequest(self.correlation_id, self.sequence, self.backlog.popleft())
            self.in_flight[request.correlation_id] = request
            connection.requests.append(request)

    def on_readable(self, connection: Connection) -> None:
        correlation_id, offset, error = connection.responses.popleft()
        request = self.in_flight.pop(correlation_id)
        if error:
            self.errors[request.record] = error
        else:
            assert offset is not None
            self.offsets[request.record] = offset
            self.sequence += 1
        self._flush(connection)

    def on_reconnect(self, connection: Connection) -> None:
        """Resend unanswered requests in their original order."""
        connection.requests.extend(self.in_flight.values())


class IdempotentProducer(Spec):
    MAX_DISCONNECTS = 2

    producer: Producer = Producer(max_in_flight=5)
    broker: Broker = Broker()
    connection: Connection = Connection()
    submitted: int = 0
    disconnects: int = 0

    @action(by="application", fair="weak")
    def submit(self) -> None:
        require(self.submitted < len(RECORDS))
        self.producer.send(RECORDS[self.submitted], self.connection)
        self.submitted += 1

    @action(by="broker", fair="weak")
    def serve(self) -> None:
        require(self.connection.requests)
        request = self.connection.requests.popleft()
        self.connection.responses.append(self.broker.produce(request))

    @action(by="producer", fair="weak")
    def poll(self) -> None:
        require(self.connection.responses)
        self.producer.on_readable(self.connection)

    @action(by="network")
    def disconnect(self) -> None:
        require(self.disconnects < self.MAX_DISCONNECTS and not self.connection.is_idle)
        self.disconnects += 1
        self.connection = Connection()
        self.producer.on_reconnect(self.connection)

    def all_resolved(self) -> bool:
        return self.producer.offsets.keys() | self.producer.errors.keys() == set(RECORDS)

    @invariant
    def acknowledged_records_are_stored(self) -> bool:
        return all(
            self.broker.log[offset] == record for record, offset in self.producer.offsets.items()
        )

    @invariant
    def log_is_in_send_order(self) -> bool:
        return self.broker.log == sorted(set(self.broker.log), key=RECORDS.index)

    @temporal
    def sends_resolve(self):
        return leads_to(lambda: self.submitted > 0, self.all_resolved)

    @final
    def finished(self) -> bool:
        return self.all_resolved()


class IdempotentProducerFixed(IdempotentProducer):
    producer: Producer = Producer(max_in_flight=1)
