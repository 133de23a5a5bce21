"""Pulsar broker-side deduplication under storage failures (apache/pulsar#5218).

Producers pipeline numbered messages and resend the pending ones after a reconnect.

Bug: the broker compares a sequence ID with the highest one that it pushed to storage. If that
write fails, the retry is acknowledged as a duplicate although nothing was stored.
Fix (apache/pulsar#5243): report an error while the first write is still pending, and reset the
pushed sequence IDs to the persisted ones after a failure.
"""

from collections import deque, namedtuple

from modelcheck import Spec, action, final, invariant, require

WORKLOAD = {"orders": 2, "audit": 1}
MAX_FAULTS = 2

Send = namedtuple("Send", "producer sequence_id")
Reply = namedtuple("Reply", "sequence_id error", defaults=[None])


class DuplicateStatusUnknown(Exception):
    pass


class Deduplication:
    def __init__(self):
        self.pushed = {}
        self.persisted = {}

    def is_duplicate(self, message):
        if message.sequence_id <= self.pushed.get(message.producer, -1):
            return True
        self.pushed[message.producer] = message.sequence_id
        return False

    def record_persisted(self, message):
        self.persisted[message.producer] = message.sequence_id

    def on_write_failure(self):
        pass


class CheckedDeduplication(Deduplication):
    def is_duplicate(self, message):
        duplicate = super().is_duplicate(message)
        if duplicate and message.sequence_id > self.persisted.get(message.producer, -1):
            raise DuplicateStatusUnknown(message.sequence_id)
        return duplicate

    def on_write_failure(self):
        self.pushed = dict(self.persisted)


class Connection:
    def __init__(self):
        self.requests = deque()
        self.replies = deque()


class Topic:
    def __init__(self, deduplication):
        self.deduplication = deduplication
        self.pending_writes = deque()
        self.ledger = []

    def publish(self, message, connection):
        try:
            if self.deduplication.is_duplicate(message):
                connection.replies.append(Reply(message.sequence_id))
            else:
                self.pending_writes.append(message)
        except DuplicateStatusUnknown:
            connection.replies.append(Reply(message.sequence_id, error="PersistenceError"))

    def add_complete(self):
        message = self.pending_writes.popleft()
        self.ledger.append(message)
        self.deduplication.record_persisted(message)
        return message

    def add_failed(self):
        # A failed write also fails every write queued behind it.
        self.pending_writes.clear()
        self.deduplication.on_write_failure()


class Producer:
    def __init__(self, name):
        self.name = name
        self.next_sequence_id = 0
        self.pending = deque()
        self.completed = []
        self.connection = None

    def connect(self):
        self.connection = Connection()
        self.connection.requests.extend(self.pending)

    def send_async(self):
        message = Send(self.name, self.next_sequence_id)
        self.next_sequence_id += 1
        self.pending.append(message)
        if self.connection:
            self.connection.requests.append(message)

    def on_reply(self, reply):
        if not self.pending:
            return
        expected = self.pending[0].sequence_id
        if reply.error or reply.sequence_id > expected:
            self.connection = None
        elif reply.sequence_id == expected:
            self.completed.append(self.pending.popleft())


class PulsarDedup(Spec):
    topic: Topic = Topic(Deduplication())
    producers: dict[str, Producer] = {name: Producer(name) for name in WORKLOAD}
    faults: int = 0

    @action
    def connect(self, name: str):
        require(name in WORKLOAD)
        require(self.producers[name].connection is None)
        self.producers[name].connect()

    @action
    def send(self, name: str):
        require(name in WORKLOAD)
        producer = self.producers[name]
        require(producer.next_sequence_id < WORKLOAD[name])
        producer.send_async()

    @action
    def broker_read(self, name: str):
        require(name in WORKLOAD)
        connection = self.producers[name].connection
        require(connection and connection.requests)
        self.topic.publish(connection.requests.popleft(), connection)

    @action
    def producer_read(self, name: str):
        require(name in WORKLOAD)
        producer = self.producers[name]
        require(producer.connection and producer.connection.replies)
        producer.on_reply(producer.connection.replies.popleft())

    @action
    def write_succeeds(self):
        require(self.topic.pending_writes)
        name, sequence_id = self.topic.add_complete()
        if connection := self.producers[name].connection:
            connection.replies.append(Reply(sequence_id))

    @action
    def write_fails(self):
        require(self.topic.pending_writes and self.faults < MAX_FAULTS)
        self.faults += 1
        self.topic.add_failed()
        for producer in self.producers.values():
            producer.connection = None

    @action
    def disconnect(self, name: str):
        require(name in WORKLOAD)
        require(self.producers[name].connection and self.faults < MAX_FAULTS)
        self.faults += 1
        self.producers[name].connection = None

    @invariant
    def acknowledged_is_stored(self):
        return all(m in self.topic.ledger for p in self.producers.values() for m in p.completed)

    @invariant
    def stored_once(self):
        return len(set(self.topic.ledger)) == len(self.topic.ledger)

    @final
    def flushed(self):
        return not any(producer.pending for producer in self.producers.values())


class PulsarDedupFixed(PulsarDedup):
    topic: Topic = Topic(CheckedDeduplication())
