"""Components and a history whose guarantee is inductive."""

from modelcheck import Spec, Symmetric, action, final, init, invariant, require
from modelcheck.components import PerfectLinks
from modelcheck.guarantees import BroadcastHistory


class Process(Symmetric, size=2): ...


class Message(Symmetric, size=1): ...


class Relay(Spec):
    sent: set[Message]
    links: PerfectLinks[Process, Message]
    history: BroadcastHistory[Process, Message]

    @init
    def start(self) -> None:
        self.sent = set()
        self.links = PerfectLinks(Process, deliver=self.arrived)
        self.history = BroadcastHistory(Process, promises=("no_creation",))

    @action
    def broadcast(self, p: Process, m: Message) -> None:
        require(m not in self.sent)
        self.sent.add(m)
        self.history.broadcast(p, m)
        self.links.send_to_all(p, m)

    def arrived(self, p: Process, q: Process, m: Message) -> None:
        self.history.deliver(p, m)

    @invariant(lemma=True)
    def only_sent_messages_travel(self, p: Process, q: Process, m: Message) -> bool:
        return m not in self.links.net[p][q] or m in self.sent

    @final
    def quiet(self) -> bool:
        return len(self.links.pending()) == 0
