"""Links, crashes and a history of broadcasts; `history.agreement` is violated."""

from modelcheck import Spec, Symmetric, action, final, init, require
from modelcheck.components import CrashFaults, PerfectLinks
from modelcheck.guarantees import BroadcastHistory


class Process(Symmetric, size=3): ...


class Message(Symmetric, size=1): ...


class BestEffort(Spec):
    sent: set[Message]
    links: PerfectLinks[Process, Message]
    faults: CrashFaults[Process]
    history: BroadcastHistory[Process, Message]

    @init
    def start(self) -> None:
        self.sent = set()
        self.links = PerfectLinks(Process, deliver=self.arrived)
        self.faults = CrashFaults(1, stop=self.links.lose_some)
        self.history = BroadcastHistory(
            Process,
            promises=("no_duplication", "validity", "agreement"),
            is_correct=self.faults.is_up,
        )

    @action
    def broadcast(self, p: Process, m: Message) -> None:
        require(m not in self.sent and self.faults.is_up(p))
        self.sent.add(m)
        self.history.broadcast(p, m)
        self.links.send_to_all(p, m)

    def arrived(self, p: Process, q: Process, m: Message) -> None:
        require(self.faults.is_up(p))
        self.history.deliver(p, m)

    @final
    def quiet(self) -> bool:
        return self.links.pending() <= self.faults.crashed
