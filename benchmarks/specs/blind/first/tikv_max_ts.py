"""TiKV: async commit changes a snapshot after a leader transfer (tikv/tikv#8468).

With async commit, the stores choose the commit timestamp. Each store remembers the largest
timestamp that it has served a read at, and a prewrite picks a larger one. Only a region's leader
sees its reads. After a transfer, the new leader can therefore pick a timestamp that is not above
an earlier read, and the write appears in a snapshot that was already read without it.

In the fix, a new leader gets a fresh timestamp from the placement driver (PD) and raises its
maximum to that. Prewrites wait until this is done; the report leaves that check to a follow-up.

Each key is a region of its own. Raft is assumed to work, so the replicas share their data.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field, replace

from modelcheck import Spec, Steps, Symmetric, action, invariant, oneof, process, require

KEYS = ("a", "b")
STORES = 2
MAX_TRANSFERS = 2


class Reader(Symmetric, size=1): ...


class Writer(Symmetric, size=1): ...


@dataclass(frozen=True)
class Lock:
    start_ts: int
    min_commit_ts: int


@dataclass(frozen=True)
class SyncTask:
    key: str
    store: int
    term: int
    timestamp: int | None = None  # set when PD has answered


@dataclass
class Region:
    leader: int = 0
    term: int = 1
    max_ts_synced: bool = True
    lock: Lock | None = None
    commits: list[int] = field(default_factory=list)


class AsyncCommit(Spec):
    tso: int = 0
    max_ts: list[int] = [0] * STORES
    regions: dict[str, Region] = {key: Region() for key in KEYS}
    sync_tasks: set[SyncTask] = set()
    transfers: int = 0
    observations: set[tuple[int, str, int]] = set()  # read timestamp, key, version seen

    def next_timestamp(self) -> int:
        self.tso += 1
        return self.tso

    def on_became_leader(self, key: str) -> None:
        region = self.regions[key]
        region.max_ts_synced = False
        self.sync_tasks.add(SyncTask(key, region.leader, region.term))

    def get(self, key: str, read_ts: int) -> None:
        region = self.regions[key]
        require(region.lock is None or region.lock.min_commit_ts > read_ts)
        self.max_ts[region.leader] = max(self.max_ts[region.leader], read_ts)
        version = max((ts for ts in region.commits if ts <= read_ts), default=0)
        self.observations.add((read_ts, key, version))

    def prewrite(self, key: str, start_ts: int) -> int:
        region = self.regions[key]
        require(region.max_ts_synced and region.lock is None)
        min_commit_ts = max(self.max_ts[region.leader], start_ts) + 1
        region.lock = Lock(start_ts, min_commit_ts)
        return min_commit_ts

    @process(Reader)
    def read_twice(self, me: Reader) -> Steps:
        read_ts = self.next_timestamp()
        for key in KEYS * 2:
            yield "get"
            self.get(key, read_ts)

    @process(Writer)
    def write_all_keys(self, me: Writer) -> Steps:
        start_ts = self.next_timestamp()
        commit_ts = 0
        for key in KEYS:
            yield "prewrite"
            commit_ts = max(commit_ts, self.prewrite(key, start_ts))
        for key in KEYS:
            yield "commit"
            self.regions[key].commits.append(commit_ts)
            self.regions[key].lock = None

    @action(by="pd")
    def transfer_leader(self) -> None:
        require(self.transfers < MAX_TRANSFERS)
        self.transfers += 1
        key = oneof(KEYS)
        region = self.regions[key]
        region.leader = (region.leader + 1) % STORES
        region.term += 1
        self.on_became_leader(key)

    @action(by="pd worker")
    def advance_sync_task(self) -> None:
        require(len(self.sync_tasks) > 0)
        task = oneof(self.sync_tasks)
        self.sync_tasks.remove(task)
        if task.timestamp is None:
            self.sync_tasks.add(replace(task, timestamp=self.next_timestamp()))
            return
        self.max_ts[task.store] = max(self.max_ts[task.store], task.timestamp)
        # A task from an earlier term says nothing about the reads that came after it.
        if self.regions[task.key].term == task.term:
            self.regions[task.key].max_ts_synced = True

    @invariant
    def reads_are_repeatable(self) -> bool:
        reads = {(read_ts, key) for read_ts, key, _ in self.observations}
        return len(reads) == len(self.observations)

    @invariant
    def snapshots_see_all_of_the_write_or_none(self) -> bool:
        return all(
            version == other_version
            for read_ts, _, version in self.observations
            for other_ts, _, other_version in self.observations
            if read_ts == other_ts
        )

    @invariant
    def max_ts_comes_from_pd(self) -> bool:
        return max(self.max_ts) <= self.tso


class NoSyncAfterTransfer(AsyncCommit):
    """The reported bug.

    It should violate reads_are_repeatable and snapshots_see_all_of_the_write_or_none.
    """

    def on_became_leader(self, key: str) -> None:
        pass
