"""Delivery tags across RabbitMQ connection recovery (rabbitmq/rabbitmq-java-client#395).

The broker numbers deliveries from 1 on each channel. The client adds an offset so that tags keep
increasing after recovery, subtracts it from acknowledgements, and drops the stale ones.

Bug: the last tag of the old channel translates to 0. With `multiple` set, 0 acknowledges every
outstanding delivery, including those that the consumer has not processed.
Fix: send tag 0 only if the application itself passed 0.
"""

from dataclasses import dataclass

from modelcheck import Spec, action, final, invariant, require

MESSAGES = 4
PREFETCH = 2
MAX_RECOVERIES = 2


class Basic:
    @dataclass(frozen=True)
    class Deliver:
        delivery_tag: int
        body: str

    @dataclass(frozen=True)
    class Ack:
        delivery_tag: int
        multiple: bool


class PreconditionFailed(Exception):
    pass


class Socket:
    def __init__(self):
        self.to_broker = []
        self.to_client = []

    def reset(self):
        self.to_broker, self.to_client = [], []


class Broker:
    def __init__(self, bodies):
        self.ready = list(bodies)
        self.unacked = {}
        self.next_tag = 1
        self.settled = set()

    @property
    def can_deliver(self):
        return bool(self.ready) and len(self.unacked) < PREFETCH

    def deliver(self, socket):
        body, *self.ready = self.ready
        self.unacked[self.next_tag] = body
        socket.to_client.append(Basic.Deliver(self.next_tag, body))
        self.next_tag += 1

    def handle_ack(self, ack):
        if ack.multiple and ack.delivery_tag == 0:
            tags = list(self.unacked)
        elif ack.delivery_tag not in self.unacked:
            raise PreconditionFailed("unknown delivery tag %d" % ack.delivery_tag)
        elif ack.multiple:
            tags = [tag for tag in self.unacked if tag <= ack.delivery_tag]
        else:
            tags = [ack.delivery_tag]
        for tag in tags:
            self.settled.add(self.unacked.pop(tag))

    def channel_down(self):
        self.ready[:0] = [body for _, body in sorted(self.unacked.items())]
        self.unacked = {}
        self.next_tag = 1


class RecoveryAwareChannel:
    def __init__(self, offset=0):
        self.offset = offset
        self.max_seen_tag = 0

    def reopen(self):
        return type(self)(self.offset + self.max_seen_tag)

    def read(self, socket, on_delivery):
        method = socket.to_client.pop(0)
        self.max_seen_tag = max(self.max_seen_tag, method.delivery_tag)
        on_delivery(method.delivery_tag + self.offset, method.body)

    def basic_ack(self, socket, tag, *, multiple=False):
        wire_tag = tag - self.offset
        if wire_tag >= (0 if multiple else 1):
            socket.to_broker.append(Basic.Ack(wire_tag, multiple))


class StrictChannel(RecoveryAwareChannel):
    def basic_ack(self, socket, tag, *, multiple=False):
        if multiple and tag == 0:
            socket.to_broker.append(Basic.Ack(0, True))
        elif tag > self.offset:
            super().basic_ack(socket, tag, multiple=multiple)


class BatchingConsumer:
    """Process deliveries in order and acknowledge each batch by its last tag."""

    def __init__(self):
        self.work = []
        self.processed = set()
        self.last_tag = None

    def handle_delivery(self, tag, body):
        self.work.append((tag, body))

    def process_next(self):
        self.last_tag, body = self.work.pop(0)
        self.processed.add(body)

    def flush(self, channel, socket):
        channel.basic_ack(socket, self.last_tag, multiple=True)
        self.last_tag = None


class RecoveryAck(Spec):
    def __init__(self):
        self.socket = Socket()
        self.broker = Broker([f"job-{i}" for i in range(MESSAGES)])
        self.channel = self.open_channel()
        self.consumer = BatchingConsumer()
        self.recoveries = 0
        self.channel_error = None

    def open_channel(self):
        return RecoveryAwareChannel()

    @action
    def broker_deliver(self):
        require(self.broker.can_deliver)
        self.broker.deliver(self.socket)

    @action
    def broker_read(self):
        require(self.socket.to_broker)
        try:
            self.broker.handle_ack(self.socket.to_broker.pop(0))
        except PreconditionFailed as error:
            self.channel_error = str(error)

    @action
    def client_read(self):
        require(self.socket.to_client)
        self.channel.read(self.socket, self.consumer.handle_delivery)

    @action
    def consume(self):
        require(self.consumer.work)
        self.consumer.process_next()

    @action
    def acknowledge(self):
        require(self.consumer.last_tag is not None)
        self.consumer.flush(self.channel, self.socket)

    @action
    def recover(self):
        require(self.recoveries < MAX_RECOVERIES)
        self.recoveries += 1
        self.socket.reset()
        self.broker.channel_down()
        self.channel = self.channel.reopen()

    @invariant
    def settled_only_after_processing(self):
        return self.broker.settled <= self.consumer.processed

    @invariant
    def no_channel_error(self):
        return self.channel_error is None

    @final
    def drained(self):
        return len(self.broker.settled) == MESSAGES


class RecoveryAckFixed(RecoveryAck):
    def open_channel(self):
        return StrictChannel()
