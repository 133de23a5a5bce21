from dataclasses import dataclass, field
from typing import Literal

from modelcheck import Spec, action, final, invariant, require

SERVERS = (0, 1, 2)
MAX_TERM = 1


@dataclass
class Server:
    role: Literal["follower", "candidate", "leader"] = "follower"
    term: int = 0
    voted_for: int | None = None
    votes: set[int] = field(default_factory=set)


@dataclass(frozen=True)
class RequestVote:
    term: int
    src: int
    dst: int


@dataclass(frozen=True)
class Granted:
    term: int
    src: int
    dst: int


Message = RequestVote | Granted


class Election(Spec):
    servers: list[Server] = [Server() for _ in SERVERS]
    net: set[Message] = set()
    reboots: int = 0

    @action(by="i")
    def campaign(self, i: int):
        require(i in SERVERS and self.servers[i].term < MAX_TERM)
        term = self.servers[i].term + 1
        self.servers[i] = Server("candidate", term, i, {i})
        self.net |= {RequestVote(term, i, j) for j in SERVERS if j != i}

    @action
    def deliver(self, m: Message):
        require(m in self.net)
        self.net.remove(m)
        s = self.servers[m.dst]
        if m.term > s.term:
            s.role, s.term, s.voted_for = "follower", m.term, None
        match m:
            case RequestVote(term=t, src=c) if t == s.term and s.voted_for in (None, c):
                s.voted_for = c
                self.net.add(Granted(t, m.dst, c))
            case Granted(t, voter, _) if t == s.term and s.role == "candidate":
                s.votes.add(voter)
                if 2 * len(s.votes) > len(SERVERS):
                    s.role = "leader"

    @action(by="i")
    def reboot(self, i: int):
        require(i in SERVERS and self.reboots == 0)
        self.reboots += 1
        self.servers[i] = Server(term=self.servers[i].term)  # forgets its vote

    @invariant
    def one_leader_per_term(self):
        terms = [s.term for s in self.servers if s.role == "leader"]
        return len(terms) == len(set(terms))

    @final
    def quiet(self):
        return not self.net
