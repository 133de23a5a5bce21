"""Raft reads after failover (https://github.com/adjoint-io/raft/pull/54).

A new leader has every committed entry, but its commit index may lag. It must
commit a no-op in its own term before it answers a read. Elections are atomic here.
"""

from collections import namedtuple

from modelcheck import Spec, action, final, invariant, require

N = 3
MAJORITY = N // 2 + 1

Entry = namedtuple("Entry", "term value")
Append = namedtuple("Append", "src dst term entries commit")
Appended = namedtuple("Appended", "src dst term index")


class NotReady(Exception):
    pass


class Server:
    def __init__(self, ident):
        self.ident = ident
        self.alive = True
        self.term = 1
        self.log = []
        self.commit_index = 0
        self.match_index = {}
        self.register = None

    def log_position(self):
        return (self.log[-1].term if self.log else 0, len(self.log))

    def become_leader(self, term):
        self.term = term
        self.match_index = {}
        return []

    def propose(self, value):
        self.log.append(Entry(self.term, value))
        self.match_index[self.ident] = len(self.log)
        return self.replicate()

    def replicate(self):
        messages = []
        for peer in range(N):
            if peer == self.ident:
                continue
            messages.append(Append(self.ident, peer, self.term, tuple(self.log), self.commit_index))
        return messages

    def receive(self, msg):
        if msg.term < self.term:
            return []
        self.term = msg.term
        if isinstance(msg, Append):
            return self._on_append(msg)
        return self._on_appended(msg)

    def _on_append(self, msg):
        for index, entry in enumerate(msg.entries):
            if index < len(self.log) and self.log[index].term != entry.term:
                del self.log[index:]
            if index == len(self.log):
                self.log.append(entry)
        self._apply(min(msg.commit, len(msg.entries)))
        if msg.commit == len(msg.entries):
            return []
        return [Appended(self.ident, msg.src, self.term, len(msg.entries))]

    def _on_appended(self, msg):
        self.match_index[msg.src] = max(msg.index, self.match_index.get(msg.src, 0))
        indexes = sorted((self.match_index.get(peer, 0) for peer in range(N)), reverse=True)
        index = indexes[MAJORITY - 1]
        if index > self.commit_index and self.log[index - 1].term == self.term:
            self._apply(index)
            return self.replicate()
        return []

    def _apply(self, index):
        while self.commit_index < index:
            _, value = self.log[self.commit_index]
            if value is not None:
                self.register = value
            self.commit_index += 1

    def read(self):
        return self.register


class NoOpServer(Server):
    def become_leader(self, term):
        return super().become_leader(term) + self.propose(None)

    def read(self):
        if not any(entry.term == self.term for entry in self.log[: self.commit_index]):
            raise NotReady(f"no commit in term {self.term}")
        return super().read()


class Reads(Spec):
    servers: list[Server] = [Server(ident) for ident in range(N)]
    network: set[Append | Appended] = set()
    leader: int | None = 0
    acknowledged: bool = False
    results: list[str | None] = []

    def send(self, messages):
        self.network |= {msg for msg in messages if self.servers[msg.dst].alive}

    @action
    def write(self):
        require(self.leader == 0 and not self.servers[0].log)
        self.send(self.servers[0].propose("x"))

    @action
    def deliver(self, msg: Append | Appended):
        require(msg in self.network)
        self.network.discard(msg)
        self.send(self.servers[msg.dst].receive(msg))
        if self.servers[0].register == "x":
            self.acknowledged = True

    @action
    def crash_leader(self):
        require(self.leader == 0)
        self.servers[0].alive = False
        self.servers[0].match_index.clear()
        self.leader = None
        self.network.clear()

    @action
    def elect(self, ident: int):
        require(ident in range(N))
        candidate = self.servers[ident]
        require(self.leader is None and candidate.alive)
        voters = [
            s for s in self.servers if s.alive and s.log_position() <= candidate.log_position()
        ]
        require(len(voters) >= MAJORITY)
        term = candidate.term + 1
        for voter in voters:
            voter.term = term
        self.leader = ident
        self.send(candidate.become_leader(term))

    @action
    def read(self):
        require(self.acknowledged and self.leader is not None and not self.results)
        try:
            self.results.append(self.servers[self.leader].read())
        except NotReady:
            pass  # The client retries later.

    @invariant
    def read_your_write(self):
        return None not in self.results

    @final
    def idle(self):
        return self.leader is not None and not self.network


class ReadsFixed(Reads):
    servers: list[Server] = [NoOpServer(ident) for ident in range(N)]
