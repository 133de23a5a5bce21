"""Semi-synchronous replication and failover in Vitess.

Report: https://github.com/vitessio/vitess/issues/21092

VTOrc repairs a stopped replica by resetting its source, which discards the relay
log. That log may be the only replicated copy of an acknowledged transaction.
The fix follows the proposal in issue 21147: first find a copy on another replica.
"""

import logging
from dataclasses import dataclass, field
from enum import Flag, auto
from operator import attrgetter

from modelcheck import Spec, action, final, invariant, require

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class ShardConfig:
    replicas: tuple[str, ...] = ("zone1-101", "zone1-102")
    transactions: int = 2
    applier_errors: int = 1


CONFIG = ShardConfig()


class Threads(Flag):
    IO = auto()
    SQL = auto()


@dataclass(frozen=True, order=True)
class BinlogEvent:
    gtid: int


@dataclass(frozen=True)
class Ack:
    gtid: int


@dataclass
class Primary:
    binlog: list[BinlogEvent] = field(default_factory=list)
    committed: int = 0
    reachable: bool = True

    def write(self):
        self.binlog += [BinlogEvent(len(self.binlog) + 1)]

    def dump(self, after):
        for event in self.binlog:
            if event.gtid > after:
                yield event

    def on_ack(self, ack):
        self.committed = max(self.committed, ack.gtid)


@dataclass
class Tablet:
    alias: str
    threads: Threads = Threads.IO | Threads.SQL
    relay_log: list[BinlogEvent] = field(default_factory=list)
    executed: int = 0

    @property
    def retrieved(self):
        return max((event.gtid for event in self.relay_log), default=self.executed)

    def on_event(self, event):
        self.relay_log.append(event)
        return Ack(event.gtid)

    def apply_next(self):
        event, *self.relay_log = self.relay_log
        assert event.gtid == self.executed + 1, f"gap on {self.alias}"
        self.executed = event.gtid

    def stop(self, threads):
        self.threads &= ~threads

    def change_source(self):
        log.debug("%s discards %d events", self.alias, len(self.relay_log))
        self.relay_log = []
        self.threads = Threads.IO | Threads.SQL


class Reparent(Spec):
    primary: Primary = Primary()
    tablets: dict[str, Tablet] = {alias: Tablet(alias) for alias in CONFIG.replicas}
    errors: int = 0
    shard_locked: bool = False
    promoted: str | None = None

    def repair(self, tablet):
        tablet.change_source()

    @action(by="client")
    def write(self):
        require(self.primary.reachable and len(self.primary.binlog) < CONFIG.transactions)
        self.primary.write()

    @action
    def fetch(self, alias: str):
        require(alias in self.tablets)
        tablet = self.tablets[alias]
        require(self.primary.reachable and Threads.IO in tablet.threads)
        event = next(self.primary.dump(after=tablet.retrieved), None)
        require(event is not None)
        self.primary.on_ack(tablet.on_event(event))

    @action
    def apply(self, alias: str, fails: bool):
        require(alias in self.tablets)
        tablet = self.tablets[alias]
        require(Threads.SQL in tablet.threads and tablet.relay_log)
        if fails:
            require(self.errors < CONFIG.applier_errors)
            self.errors += 1
            tablet.stop(Threads.SQL)
        else:
            tablet.apply_next()

    @action
    def primary_fails(self):
        require(self.primary.reachable)
        self.primary.reachable = False

    @action(by="vtorc")
    def fix_replica(self, alias: str):
        require(alias in CONFIG.replicas)
        require(not self.shard_locked and Threads.SQL not in self.tablets[alias].threads)
        self.repair(self.tablets[alias])

    @action(by="vtorc")
    def begin_reparent(self):
        require(not (self.primary.reachable or self.shard_locked or self.promoted))
        self.shard_locked = True
        for tablet in self.tablets.values():
            tablet.stop(Threads.IO)

    @action(by="vtorc")
    def finish_reparent(self):
        require(self.shard_locked)
        self.shard_locked = False
        for tablet in self.tablets.values():
            if tablet.executed < tablet.retrieved:
                log.info("timed out waiting for %s", tablet.alias)
                break
        else:
            self.promoted = max(self.tablets.values(), key=attrgetter("executed")).alias

    @invariant
    def no_acknowledged_write_lost(self):
        if not self.promoted:
            return True
        return self.tablets[self.promoted].executed >= self.primary.committed

    @final
    def recovered(self):
        return self.promoted is not None


class ReparentFixed(Reparent):
    def repair(self, tablet):
        others = (other for other in self.tablets.values() if other is not tablet)
        if any(other.retrieved >= tablet.retrieved for other in others):
            super().repair(tablet)
        else:
            tablet.threads |= Threads.SQL
