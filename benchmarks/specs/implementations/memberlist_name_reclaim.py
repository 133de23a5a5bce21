"""SWIM gossip in memberlist when a node returns at a new address (hashicorp/memberlist#213).

A node that leaves gracefully is recorded as dead, like one that failed. Its name stays bound to
its old address, so its replacement is rejected as a name conflict. The fix records a separate
left state when a node announces its own death, and lets a new address reclaim such a name.

Probes can raise a false suspicion, which is refuted before it expires. The replacement starts
after the gossip about the departure has ended.
"""

import logging
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import ClassVar, Literal

from modelcheck import Spec, action, final, invariant, require

log = logging.getLogger(__name__)

ADDRESSES = {"server-1": "10.0.0.1", "server-2": "10.0.0.2", "client": "10.0.0.3"}
REPLACED = "client"
NEW_ADDRESS = "10.0.0.4"

Status = Literal["alive", "suspect", "dead", "left"]


@dataclass(frozen=True, kw_only=True)
class Gossip:
    node: str
    incarnation: int


@dataclass(frozen=True, kw_only=True)
class Alive(Gossip):
    address: str


@dataclass(frozen=True, kw_only=True)
class Suspect(Gossip):
    pass


@dataclass(frozen=True, kw_only=True)
class Dead(Gossip):
    reporter: str


@dataclass(frozen=True)
class Member:
    address: str
    incarnation: int = 1
    status: Status = "alive"


@dataclass(frozen=True)
class Config:
    track_left: bool = False


class NameConflict(Exception):
    pass


@dataclass
class Memberlist:
    """A node's membership table. Handlers yield the messages to gossip."""

    name: str
    config: Config
    members: dict[str, Member] = field(default_factory=dict)

    @classmethod
    def create(cls, name: str, config: Config, addresses: dict[str, str]) -> "Memberlist":
        return cls(name, config, {node: Member(address) for node, address in addresses.items()})

    def update(self, msg: Gossip, status: Status) -> None:
        member = self.members[msg.node]
        self.members[msg.node] = replace(member, incarnation=msg.incarnation, status=status)

    def announce(self, incarnation: int) -> Alive:
        address = self.members[self.name].address
        msg = Alive(node=self.name, incarnation=incarnation, address=address)
        self.update(msg, "alive")
        return msg

    def leave(self) -> Iterator[Gossip]:
        incarnation = self.members[self.name].incarnation
        yield from self.on_dead(Dead(node=self.name, incarnation=incarnation, reporter=self.name))

    def on_alive(self, msg: Alive) -> Iterator[Gossip]:
        if msg.node == self.name:
            return
        known = self.members[msg.node]
        if known.address != msg.address:
            if known.status != "left":
                raise NameConflict(f"{msg.node} is already at {known.address}")
        elif msg.incarnation <= known.incarnation:
            return
        self.members[msg.node] = Member(msg.address, msg.incarnation)
        yield msg

    def on_suspect(self, msg: Suspect) -> Iterator[Gossip]:
        known = self.members[msg.node]
        if msg.incarnation < known.incarnation or known.status != "alive":
            return
        if msg.node == self.name:
            yield self.announce(msg.incarnation + 1)
        else:
            self.update(msg, "suspect")
            yield msg

    def on_dead(self, msg: Dead) -> Iterator[Gossip]:
        known = self.members[msg.node]
        if msg.incarnation < known.incarnation or known.status in {"dead", "left"}:
            return
        is_graceful = self.config.track_left and msg.reporter == msg.node
        self.update(msg, "left" if is_graceful else "dead")
        yield msg

    HANDLERS: ClassVar = {Alive: on_alive, Suspect: on_suspect, Dead: on_dead}

    def handle(self, msg: Gossip) -> Iterator[Gossip]:
        try:
            yield from self.HANDLERS[type(msg)](self, msg)
        except NameConflict as error:
            log.debug("%s: name conflict: %s", self.name, error)


class NameReclaim(Spec):
    CONFIG = Config()

    def __init__(self) -> None:
        self.agents: dict[str, Memberlist] = {
            name: Memberlist.create(name, self.CONFIG, ADDRESSES) for name in ADDRESSES
        }
        self.packets: Counter[tuple[str, Gossip]] = Counter()
        self.failed_probes: int = 0
        self.replaced: bool = False

    def gossip(self, sender: str, messages) -> None:
        for msg in messages:
            for peer in self.agents:
                if peer != sender:
                    self.packets[peer, msg] += 1

    @action
    def probe_timeout(self, name: str) -> None:
        require(name in self.agents)
        require(name != REPLACED and self.failed_probes < 1)
        self.failed_probes += 1
        agent = self.agents[name]
        suspicion = Suspect(node=REPLACED, incarnation=agent.members[REPLACED].incarnation)
        self.gossip(name, agent.handle(suspicion))

    @action
    def leave(self) -> None:
        require(REPLACED in self.agents and not self.replaced)
        self.gossip(REPLACED, self.agents.pop(REPLACED).leave())

    @action
    def start_replacement(self) -> None:
        require(REPLACED not in self.agents and not self.packets)
        agent = Memberlist.create(REPLACED, self.CONFIG, ADDRESSES | {REPLACED: NEW_ADDRESS})
        self.agents[REPLACED] = agent
        self.replaced = True
        self.gossip(REPLACED, [agent.announce(1)])

    @action
    def receive(self, name: str, msg: Gossip) -> None:
        require((name, msg) in self.packets)
        self.packets -= Counter([(name, msg)])
        if agent := self.agents.get(name):
            self.gossip(name, agent.handle(msg))

    @invariant
    def replacement_is_admitted(self) -> bool:
        if self.packets or not self.replaced:
            return True
        views = [agent.members[REPLACED] for agent in self.agents.values()]
        return {(view.address, view.status) for view in views} == {(NEW_ADDRESS, "alive")}

    @final
    def settled(self) -> bool:
        return self.replaced and not self.packets


class NameReclaimFixed(NameReclaim):
    CONFIG = Config(track_left=True)
