"""The MQTT QoS 2 handshake in Paho's Go client, where a reconnect publishes a message twice.

Source: https://github.com/eclipse-paho/paho.mqtt.golang/issues/788

The client answers PUBREC with PUBREL but leaves PUBLISH in its session store. If the connection
drops before PUBCOMP arrives, it resends PUBLISH to a broker that has already freed the packet ID.
The fix modelled here stores PUBREL in its place. The broker forwards a message on PUBREL.
"""

import dataclasses
from collections import Counter
from dataclasses import dataclass, field
from enum import IntEnum

from modelcheck import Spec, action, final, invariant, leads_to, require, temporal

MESSAGES = 4
MAX_IN_FLIGHT = 2
MAX_DISCONNECTS = 2


class Kind(IntEnum):
    CONNECT = 1
    CONNACK = 2
    PUBLISH = 3
    PUBREC = 5
    PUBREL = 6
    PUBCOMP = 7


@dataclass(frozen=True)
class Packet:
    kind: Kind
    packet_id: int = 0
    payload: int | None = None
    dup: bool = False

    def reply(self, kind: Kind) -> "Packet":
        return Packet(kind, self.packet_id)


@dataclass
class Store:
    """Unacknowledged packets, in the order in which they were first sent."""

    packets: list[Packet] = field(default_factory=list)

    def __len__(self) -> int:
        return len(self.packets)

    def __contains__(self, packet_id: int) -> bool:
        return any(packet.packet_id == packet_id for packet in self.packets)

    def put(self, packet: Packet) -> None:
        for position, stored in enumerate(self.packets):
            if stored.packet_id == packet.packet_id:
                self.packets[position] = packet
                break
        else:
            self.packets.append(packet)

    def delete(self, packet_id: int) -> None:
        self.packets = [packet for packet in self.packets if packet.packet_id != packet_id]


@dataclass
class Client:
    store: Store = field(default_factory=Store)
    is_connected: bool = False

    def publish(self, payload: int) -> Packet:
        packet_id = next(i for i in range(1, MAX_IN_FLIGHT + 1) if i not in self.store)
        packet = Packet(Kind.PUBLISH, packet_id, payload)
        self.store.put(packet)
        return packet

    def handle(self, packet: Packet, persist_pubrel: bool) -> list[Packet]:
        outgoing = []
        if packet.kind == Kind.CONNACK:
            self.is_connected = True
            for stored in self.store.packets:
                outgoing.append(dataclasses.replace(stored, dup=stored.kind == Kind.PUBLISH))
        elif packet.kind == Kind.PUBREC:
            release = packet.reply(Kind.PUBREL)
            if persist_pubrel:
                self.store.put(release)
            outgoing.append(release)
        elif packet.kind == Kind.PUBCOMP:
            self.store.delete(packet.packet_id)
        return outgoing


@dataclass
class Broker:
    unreleased: dict[int, int] = field(default_factory=dict)
    forwarded: Counter[int] = field(default_factory=Counter)

    def handle(self, packet: Packet) -> Packet:
        match packet.kind:
            case Kind.CONNECT:
                return Packet(Kind.CONNACK)
            case Kind.PUBLISH:
                assert packet.payload is not None
                self.unreleased.setdefault(packet.packet_id, packet.payload)
                return packet.reply(Kind.PUBREC)
            case Kind.PUBREL:
                if packet.packet_id in self.unreleased:
                    self.forwarded[self.unreleased.pop(packet.packet_id)] += 1
                return packet.reply(Kind.PUBCOMP)
        raise ValueError(f"a publisher cannot send {packet.kind.name}")


@dataclass
class Socket:
    to_broker: list[Packet] = field(default_factory=list)
    to_client: list[Packet] = field(default_factory=list)


class X(Spec):
    """The store keeps PUBLISH until PUBCOMP arrives."""

    PERSIST_PUBREL = False

    client: Client = Client()
    broker: Broker = Broker()
    socket: Socket | None = None
    published: int = 0
    disconnects: int = 0

    @action(fair="weak")
    def connect(self) -> None:
        require(self.socket is None)
        self.socket = Socket(to_broker=[Packet(Kind.CONNECT)])

    @action
    def disconnect(self) -> None:
        require(self.socket is not None and self.disconnects < MAX_DISCONNECTS)
        self.disconnects += 1
        self.socket = None
        self.client.is_connected = False

    @action
    def publish(self) -> None:
        require(self.client.is_connected and self.published < MESSAGES)
        require(len(self.client.store) < MAX_IN_FLIGHT)
        self.socket.to_broker.append(self.client.publish(self.published))
        self.published += 1

    @action(fair="weak")
    def broker_receive(self) -> None:
        require(self.socket is not None and len(self.socket.to_broker) > 0)
        self.socket.to_client.append(self.broker.handle(self.socket.to_broker.pop(0)))

    @action(fair="weak")
    def client_receive(self) -> None:
        require(self.socket is not None and len(self.socket.to_client) > 0)
        packet = self.socket.to_client.pop(0)
        self.socket.to_broker.extend(self.client.handle(packet, self.PERSIST_PUBREL))

    @invariant
    def at_most_once(self) -> bool:
        return all(count <= 1 for count in self.broker.forwarded.values())

    @temporal
    def at_least_once(self):
        return leads_to(
            lambda: self.published == MESSAGES, lambda: len(self.broker.forwarded) == MESSAGES
        )

    @final
    def all_acknowledged(self) -> bool:
        return self.published == MESSAGES and not self.client.store


class XFixed(X):
    """PUBREL replaces PUBLISH in the store."""

    PERSIST_PUBREL = True
