"""RMQTT (MQTT broker in Rust): a retransmitted QoS 2 message reaches the subscriber twice.

Report: rmqtt/rmqtt#458, which fixes rmqtt/rmqtt#456. This is the first of its two bugs.

Bug: the broker forwards every QoS 2 PUBLISH that arrives. A client that loses its connection
before PUBREC sends the packet again on resuming its session, and the broker forwards that copy
too, although the packet identifier is still waiting for its PUBREL.

Fix: look the identifier up in the session's inbound in-flight set. If it is there, answer with
PUBREC and forward nothing.

`ForwardEveryPublish` has the bug and `ForwardOncePerPacketId` has the fix.

This spec was written by a model from the README alone.
"""

from collections import OrderedDict, deque
from dataclasses import dataclass, field, replace

from modelcheck import Spec, action, final, invariant, require

PAYLOADS = (b"open", b"measure", b"close")
PACKET_IDS = range(1, 3)  # fewer than the payloads, so that one is used again
MAX_DISCONNECTS = 2


@dataclass(frozen=True)
class Publish:
    packet_id: int
    payload: bytes
    dup: bool = False


@dataclass(frozen=True)
class PubRec:
    packet_id: int


@dataclass(frozen=True)
class PubRel:
    packet_id: int


@dataclass(frozen=True)
class PubComp:
    packet_id: int


Packet = Publish | PubRec | PubRel | PubComp


@dataclass
class Connection:
    """A TCP connection: ordered in each direction, and all unread data is lost on a break."""

    to_broker: deque[Packet] = field(default_factory=deque)
    to_client: deque[Packet] = field(default_factory=deque)


@dataclass
class Publisher:
    """A conforming client with a persistent session."""

    backlog: list[bytes] = field(default_factory=lambda: list(PAYLOADS))
    unacknowledged: OrderedDict[int, Publish | PubRel] = field(default_factory=OrderedDict)

    def free_packet_id(self) -> int | None:
        return next((i for i in PACKET_IDS if i not in self.unacknowledged), None)

    def publish_next(self) -> Publish:
        packet = Publish(self.free_packet_id(), self.backlog.pop(0))
        self.unacknowledged[packet.packet_id] = packet
        return packet

    def handle(self, packet: Packet) -> Packet | None:
        match packet:
            case PubRec(packet_id):
                self.unacknowledged[packet_id] = PubRel(packet_id)
                return PubRel(packet_id)
            case PubComp(packet_id):
                del self.unacknowledged[packet_id]
        return None

    def retransmissions(self) -> list[Packet]:
        return [
            replace(packet, dup=True) if isinstance(packet, Publish) else packet
            for packet in self.unacknowledged.values()
        ]


@dataclass
class Session:
    """The broker's state for the publisher, which outlives a connection."""

    in_inflight: set[int] = field(default_factory=set)
    duplicates_seen: int = 0


class ForwardEveryPublish(Spec):
    publisher: Publisher = Publisher()
    session: Session = Session()
    connection: Connection | None = Connection()
    deliver_queue: deque[bytes] = deque()
    received: list[bytes] = []
    disconnects: int = 0

    def on_publish(self, packet: Publish) -> None:
        self.deliver_queue.append(packet.payload)
        self.session.in_inflight.add(packet.packet_id)

    @action(by="publisher")
    def publish(self) -> None:
        require(self.connection is not None and len(self.publisher.backlog) > 0)
        require(self.publisher.free_packet_id() is not None)
        self.connection.to_broker.append(self.publisher.publish_next())

    @action(by="publisher")
    def client_read(self) -> None:
        require(self.connection is not None and len(self.connection.to_client) > 0)
        reply = self.publisher.handle(self.connection.to_client.popleft())
        if reply is not None:
            self.connection.to_broker.append(reply)

    @action(by="broker")
    def broker_read(self) -> None:
        require(self.connection is not None and len(self.connection.to_broker) > 0)
        match self.connection.to_broker.popleft():
            case Publish() as packet:
                self.on_publish(packet)
                self.connection.to_client.append(PubRec(packet.packet_id))
            case PubRel(packet_id):
                self.session.in_inflight.discard(packet_id)
                self.connection.to_client.append(PubComp(packet_id))
            case unexpected:
                raise ValueError(f"unexpected packet from a publisher: {unexpected}")

    @action(by="broker")
    def deliver_to_subscriber(self) -> None:
        require(len(self.deliver_queue) > 0)
        self.received.append(self.deliver_queue.popleft())

    @action(by="network")
    def disconnect(self) -> None:
        require(self.connection is not None and self.disconnects < MAX_DISCONNECTS)
        self.disconnects += 1
        self.connection = None

    @action(by="publisher")
    def resume_session(self) -> None:
        require(self.connection is None)
        self.connection = Connection(to_broker=deque(self.publisher.retransmissions()))

    @invariant
    def delivered_once_and_in_order(self) -> bool:
        return tuple(self.received) == PAYLOADS[: len(self.received)]

    @invariant
    def broker_tracks_only_open_exchanges(self) -> bool:
        return self.session.in_inflight.issubset(self.publisher.unacknowledged)

    @final
    def everything_was_delivered(self) -> bool:
        return set(self.received) == set(PAYLOADS) and not self.publisher.unacknowledged


class ForwardOncePerPacketId(ForwardEveryPublish):
    def on_publish(self, packet: Publish) -> None:
        if packet.packet_id in self.session.in_inflight:
            self.session.duplicates_seen += 1
            return
        super().on_publish(packet)
