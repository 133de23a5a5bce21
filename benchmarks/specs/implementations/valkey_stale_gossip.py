"""Role changes on the Valkey cluster bus during a manual failover (valkey-io/valkey#1777).

Two nodes share an inbound and an outbound link, so packets can be reordered. A packet that a
replica sent before its promotion can reach the old primary after the failover. The receiver
detects the stale config epoch but still records the sender's primary, which creates a replication
cycle. The fix stops processing a packet as soon as it is found to be stale.
"""

from dataclasses import dataclass

from modelcheck import Spec, action, final, invariant, require

NODE_PRIMARY = 1 << 0
NODE_REPLICA = 1 << 1

PING, PONG, AUTH_REQUEST, AUTH_ACK = "ping", "pong", "auth-request", "auth-ack"

NUM_SLOTS = 2
MAX_PINGS = 2
# name: (primary, config epoch, slot bitmap)
TOPOLOGY = {"A": (None, 1, 0b01), "B": ("A", 0, 0b00), "C": (None, 2, 0b10)}


@dataclass(frozen=True)
class Packet:
    type: str
    sender: str
    replicaof: str | None
    current_epoch: int
    config_epoch: int
    slots: int


class ClusterNode:
    """One entry in a server's table of known nodes."""

    def __init__(self, name, replicaof, config_epoch, slots):
        self.name = name
        self.flags = NODE_REPLICA if replicaof else NODE_PRIMARY
        self.replicaof = replicaof
        self.config_epoch = config_epoch
        self.slots = slots

    def promote(self):
        self.flags = self.flags & ~NODE_REPLICA | NODE_PRIMARY
        self.replicaof = None

    def demote(self):
        self.flags = self.flags & ~NODE_PRIMARY | NODE_REPLICA
        self.slots = 0


class Server:
    def __init__(self, name):
        self.name = name
        self.nodes = {other: ClusterNode(other, *row) for other, row in TOPOLOGY.items()}
        self.current_epoch = max(node.config_epoch for node in self.nodes.values())
        self.last_vote_epoch = 0
        self.auth_epoch = 0
        self.auth_count = 0

    @property
    def myself(self):
        return self.nodes[self.name]

    def header(self, type):
        replicaof = self.myself.replicaof
        primary = self.nodes[replicaof or self.name]
        return Packet(
            type, self.name, replicaof, self.current_epoch, primary.config_epoch, primary.slots
        )

    def broadcast(self, type, send):
        for name in self.nodes:
            if name != self.name:
                send(name, self.header(type))

    def start_failover(self, send):
        self.current_epoch += 1
        self.auth_epoch = self.current_epoch
        self.broadcast(AUTH_REQUEST, send)

    def process_packet(self, packet, send, drop_stale):
        self.current_epoch = max(self.current_epoch, packet.current_epoch)
        if packet.type in (PING, PONG):
            if packet.type == PING:
                send(packet.sender, self.header(PONG))
            self.update_role(packet, drop_stale)
        elif packet.type == AUTH_REQUEST:
            if self.myself.slots and self.last_vote_epoch < packet.current_epoch:
                self.last_vote_epoch = packet.current_epoch
                send(packet.sender, self.header(AUTH_ACK))
        elif packet.type == AUTH_ACK and self.myself.flags & NODE_REPLICA:
            self.auth_count += 1
            size = len([node for node in self.nodes.values() if node.slots])
            if self.auth_count > size // 2:
                self.replace_primary(send)

    def replace_primary(self, send):
        me = self.myself
        old = self.nodes[me.replicaof]
        me.promote()
        me.slots, old.slots = old.slots, 0
        me.config_epoch = self.auth_epoch
        self.broadcast(PONG, send)

    def update_role(self, packet, drop_stale):
        sender = self.nodes[packet.sender]
        if packet.replicaof is None:
            sender.promote()
            sender.config_epoch = max(sender.config_epoch, packet.config_epoch)
            self.update_slots(sender, packet)
            return
        if sender.flags & NODE_PRIMARY:
            if sender.config_epoch > packet.config_epoch:
                if drop_stale:
                    return
            else:
                successor = self.nodes[packet.replicaof]
                successor.promote()
                successor.slots |= sender.slots
                successor.config_epoch = packet.config_epoch
                sender.demote()
        sender.replicaof = packet.replicaof

    def update_slots(self, sender, packet):
        for slot in range(NUM_SLOTS):
            bit = 1 << slot
            if not packet.slots & bit:
                continue
            owner = next(node for node in self.nodes.values() if node.slots & bit)
            if owner is sender or owner.config_epoch >= packet.config_epoch:
                continue
            owner.slots &= ~bit
            sender.slots |= bit
            if owner is self.myself and not owner.slots:
                owner.demote()
                owner.replicaof = sender.name


class StaleGossip(Spec):
    DROP_STALE = False

    servers = {name: Server(name) for name in TOPOLOGY}
    bus = set()
    pings = 0

    def send(self, to, packet):
        self.bus.add((to, packet))

    @action
    def ping(self, source, to):
        require(source in TOPOLOGY)
        require(to in TOPOLOGY)
        require(source != to and self.pings < MAX_PINGS)
        self.pings += 1
        self.send(to, self.servers[source].header(PING))

    @action
    def manual_failover(self):
        replica = self.servers["B"]
        require(not replica.auth_epoch)
        replica.start_failover(self.send)

    @action
    def deliver(self, to, packet):
        require((to, packet) in self.bus)
        self.bus.discard((to, packet))
        self.servers[to].process_packet(packet, self.send, self.DROP_STALE)

    @invariant
    def own_primary_is_not_a_replica(self):
        for server in self.servers.values():
            primary = server.myself.replicaof
            if primary and server.nodes[primary].replicaof is not None:
                return False
        return True

    @final
    def idle(self):
        return len(self.bus) == 0


class StaleGossipFixed(StaleGossip):
    DROP_STALE = True
