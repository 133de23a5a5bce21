"""MQTT QoS 2 session resumption in the Paho Go client (eclipse-paho/paho.mqtt.golang#788).

The client stores each outbound packet under its message ID and replays the store on reconnect.
The broker holds a message from PUBLISH until PUBREL, then forwards it and forgets the ID.

Bug: the PUBREL is sent without being stored. If PUBCOMP is lost, the client replays the PUBLISH
and the broker forwards the message a second time.
Fix: the PUBREL replaces the PUBLISH in the store before it is sent.
"""

from collections import Counter
from dataclasses import dataclass, replace

from modelcheck import Spec, action, final, invariant, require

PAYLOADS = ["open", "measure", "report", "close"]
MAX_MESSAGE_ID = 2
MAX_DISCONNECTS = 2


@dataclass(frozen=True)
class Packet:
    pass


@dataclass(frozen=True)
class Connect(Packet):
    clean_session: bool = False


@dataclass(frozen=True)
class Connack(Packet):
    session_present: bool


@dataclass(frozen=True)
class Publish(Packet):
    mid: int
    payload: str
    dup: bool = False


@dataclass(frozen=True)
class Pubrec(Packet):
    mid: int


@dataclass(frozen=True)
class Pubrel(Packet):
    mid: int


@dataclass(frozen=True)
class Pubcomp(Packet):
    mid: int


class Endpoint:
    def __init__(self) -> None:
        self.outbox: list[Packet] = []

    def send(self, packet: Packet) -> None:
        self.outbox.append(packet)

    def receive(self, packet: Packet) -> None:
        handler = getattr(self, f"on_{type(packet).__name__.lower()}")
        handler(packet)

    def connection_lost(self) -> None:
        self.outbox.clear()


class Client(Endpoint):
    def __init__(self, persist_pubrel: bool = False) -> None:
        super().__init__()
        self.persist_pubrel = persist_pubrel
        self.status = "disconnected"
        self.store: dict[int, Packet] = {}
        self.tokens: dict[int, str] = {}
        self.completed: set[str] = set()

    def free_id(self) -> int | None:
        return next((i for i in range(1, MAX_MESSAGE_ID + 1) if i not in self.tokens), None)

    def connect(self) -> None:
        self.status = "connecting"
        self.send(Connect())

    def publish(self, payload: str) -> None:
        mid = self.free_id()
        assert mid is not None, "no message ID is available"
        self.tokens[mid] = payload
        self.store[mid] = packet = Publish(mid, payload)
        if self.status == "connected":
            self.send(packet)

    def on_connack(self, packet: Connack) -> None:
        self.status = "connected"
        for stored in self.store.values():
            self.send(replace(stored, dup=True) if isinstance(stored, Publish) else stored)

    def on_pubrec(self, packet: Pubrec) -> None:
        release = Pubrel(packet.mid)
        if self.persist_pubrel:
            self.store[packet.mid] = release
        self.send(release)

    def on_pubcomp(self, packet: Pubcomp) -> None:
        del self.store[packet.mid]
        self.completed.add(self.tokens.pop(packet.mid))

    def connection_lost(self) -> None:
        super().connection_lost()
        self.status = "disconnected"


class Broker(Endpoint):
    def __init__(self) -> None:
        super().__init__()
        self.has_session = False
        self.awaiting_release: dict[int, str] = {}
        self.forwarded: list[str] = []

    def on_connect(self, packet: Connect) -> None:
        if packet.clean_session:
            self.awaiting_release.clear()
        self.send(Connack(self.has_session and not packet.clean_session))
        self.has_session = True

    def on_publish(self, packet: Publish) -> None:
        self.awaiting_release.setdefault(packet.mid, packet.payload)
        self.send(Pubrec(packet.mid))

    def on_pubrel(self, packet: Pubrel) -> None:
        payload = self.awaiting_release.pop(packet.mid, None)
        if payload is not None:
            self.forwarded.append(payload)
        self.send(Pubcomp(packet.mid))


class Qos2Resume(Spec):
    client: Client = Client()
    broker: Broker = Broker()
    published: int = 0
    disconnects: int = 0

    @action(by="client")
    def connect(self) -> None:
        require(self.client.status == "disconnected")
        self.client.connect()

    @action(by="client")
    def publish(self) -> None:
        require(self.published < len(PAYLOADS) and self.client.free_id() is not None)
        self.client.publish(PAYLOADS[self.published])
        self.published += 1

    def transfer(self, source: Endpoint, target: Endpoint) -> None:
        require(len(source.outbox) > 0)
        target.receive(source.outbox.pop(0))

    @action(by="broker")
    def broker_read(self) -> None:
        self.transfer(self.client, self.broker)

    @action(by="client")
    def client_read(self) -> None:
        self.transfer(self.broker, self.client)

    @action(by="network")
    def disconnect(self) -> None:
        require(self.client.status != "disconnected" and self.disconnects < MAX_DISCONNECTS)
        self.disconnects += 1
        for endpoint in (self.client, self.broker):
            endpoint.connection_lost()

    @invariant
    def at_most_once(self) -> bool:
        return all(count == 1 for count in Counter(self.broker.forwarded).values())

    @invariant
    def completed_is_forwarded(self) -> bool:
        return self.client.completed.issubset(self.broker.forwarded)

    @final
    def all_completed(self) -> bool:
        return self.client.completed == set(PAYLOADS)


class Qos2ResumeFixed(Qos2Resume):
    client: Client = Client(persist_pubrel=True)
