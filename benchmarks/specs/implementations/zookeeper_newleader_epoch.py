"""The synchronization phase of ZooKeeper's Zab (ZOOKEEPER-4643, apache/zookeeper#2028).

On NEWLEADER, a follower writes currentEpoch before it logs the transactions that it has received.
If it crashes in between, the higher epoch wins it the next election with an incomplete log, and
its followers truncate committed transactions. The fix writes the log first and the epoch second.

Election and discovery are one atomic step, which selects a quorum of two servers.
"""

from dataclasses import dataclass, field

from modelcheck import Spec, Steps, action, final, invariant, oneof, process, require

SIDS = (0, 1, 2)
MAX_EPOCH = 3
MAX_WRITES = 1


@dataclass(frozen=True, order=True)
class Zxid:
    epoch: int
    counter: int


@dataclass(frozen=True)
class Trunc:
    zxid: Zxid


@dataclass(frozen=True)
class Proposal:
    zxid: Zxid


@dataclass(frozen=True)
class NewLeader:
    epoch: int


Packet = Trunc | Proposal | NewLeader
ZERO = Zxid(0, 0)


class Shutdown(Exception):
    """The learner has crashed or lost its leader."""


@dataclass
class Disk:
    accepted_epoch: int = 0
    current_epoch: int = 0
    txn_log: list[Zxid] = field(default_factory=list)

    @property
    def last_zxid(self) -> Zxid:
        return self.txn_log[-1] if self.txn_log else ZERO

    def truncate(self, zxid: Zxid) -> None:
        while self.last_zxid > zxid:
            self.txn_log.pop()


@dataclass
class QuorumPeer:
    sid: int
    disk: Disk = field(default_factory=Disk)
    inbox: list[Packet] = field(default_factory=list)
    not_logged: list[Zxid] = field(default_factory=list)

    def vote(self) -> tuple[int, Zxid, int]:
        return self.disk.current_epoch, self.disk.last_zxid, self.sid

    def sync_packets(self, learner_zxid: Zxid):
        """Yield the packets that bring a learner up to date."""
        common = max((z for z in self.disk.txn_log if z <= learner_zxid), default=ZERO)
        if common != learner_zxid:
            yield Trunc(common)
        for zxid in self.disk.txn_log:
            if zxid > common:
                yield Proposal(zxid)
        yield NewLeader(self.disk.accepted_epoch)

    def next_zxid(self) -> Zxid:
        last, epoch = self.disk.last_zxid, self.disk.current_epoch
        return Zxid(epoch, last.counter + 1 if last.epoch == epoch else 1)

    def flush(self) -> None:
        self.disk.txn_log += self.not_logged
        self.not_logged = []

    def restart(self) -> None:
        self.inbox.clear()
        self.not_logged.clear()


@dataclass
class Quorum:
    leader: int
    follower: int
    established: bool = False


class NewLeaderSync(Spec):
    peers: list[QuorumPeer] = [QuorumPeer(sid) for sid in SIDS]
    quorum: Quorum | None = None
    committed: list[Zxid] = []

    @action
    def elect(self) -> None:
        require(self.quorum is None)
        require(all(self.learner[sid].at("read packet") for sid in SIDS))
        absent = oneof(SIDS)
        voters = [peer for peer in self.peers if peer.sid != absent]
        follower, leader = sorted(voters, key=QuorumPeer.vote)
        epoch = max(peer.disk.accepted_epoch for peer in voters) + 1
        require(epoch <= MAX_EPOCH)
        for peer in voters:
            peer.disk.accepted_epoch = epoch
        leader.disk.current_epoch = epoch
        follower.inbox.extend(leader.sync_packets(follower.disk.last_zxid))
        self.quorum = Quorum(leader.sid, follower.sid)

    def persist(self, peer: QuorumPeer, epoch: int) -> Steps:
        peer.disk.current_epoch = epoch
        yield "write log"
        peer.flush()

    @process(SIDS)
    def learner(self, sid: int) -> Steps:
        peer = self.peers[sid]
        while True:
            try:
                yield "read packet"
                require(len(peer.inbox) > 0)
                match peer.inbox.pop(0):
                    case Trunc(zxid):
                        peer.disk.truncate(zxid)
                    case Proposal(zxid):
                        peer.not_logged.append(zxid)
                    case NewLeader(epoch):
                        yield from self.persist(peer, epoch)
                        yield "acknowledge"
                        self.quorum.established = True
            except Shutdown:
                pass

    @action
    def write(self) -> None:
        require(self.quorum is not None and self.quorum.established)
        require(len(self.committed) < MAX_WRITES)
        zxid = self.peers[self.quorum.leader].next_zxid()
        for sid in (self.quorum.leader, self.quorum.follower):
            self.peers[sid].disk.txn_log.append(zxid)
        self.committed.append(zxid)

    @action
    def crash_follower(self) -> None:
        require(self.quorum is not None)
        sid = self.quorum.follower
        self.quorum = None
        self.peers[sid].restart()
        self.learner[sid].throw(Shutdown)

    @invariant
    def leader_has_committed_transactions(self) -> bool:
        if self.quorum is None or not self.quorum.established:
            return True
        log = self.peers[self.quorum.leader].disk.txn_log
        return log[: len(self.committed)] == self.committed

    @final
    def epochs_exhausted(self) -> bool:
        return any(peer.disk.accepted_epoch == MAX_EPOCH for peer in self.peers)


class NewLeaderSyncFixed(NewLeaderSync):
    def persist(self, peer: QuorumPeer, epoch: int) -> Steps:
        peer.flush()
        yield "write epoch"
        peer.disk.current_epoch = epoch
