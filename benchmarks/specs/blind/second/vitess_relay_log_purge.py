"""Vitess: repairing a replica discards acknowledged transactions, and a failover loses them.

Report: vitessio/vitess#21092, with the fix proposed in vitessio/vitess#21094.

Bug: a semi-sync replica acknowledges a transaction once it is in the relay log. When the
replica's applier stops, VTOrc repairs it by setting the replication source again, and MySQL
empties the relay log on that command. If the primary fails before the replica has fetched the
transactions again, the emergency reparent sees nothing left to apply and promotes a replica that
lacks them.

Fix: change the source only if its settings differ. Otherwise just restart replication, which
keeps the relay log.

`AlwaysChangeSource` has the bug and `ChangeSourceOnlyIfDifferent` has the fix.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field

from modelcheck import Spec, Steps, Symmetric, action, final, invariant, oneof, process, require

OLD_PRIMARY = "zone1-100"
REPLICAS = ("zone1-101", "zone1-102")
HEARTBEAT_S = 4
MAX_TRANSACTIONS = 2
MAX_APPLIER_ERRORS = 2
MAX_REPARENT_ATTEMPTS = 2


class VTOrc(Symmetric, size=1): ...


class RelayLogTimeout(Exception):
    """A candidate did not apply its relay log in time."""


@dataclass(frozen=True)
class ReplicationSource:
    host: str
    heartbeat_s: int = HEARTBEAT_S


@dataclass
class Mysqld:
    source: ReplicationSource | None = None
    executed: set[int] = field(default_factory=set)
    relay_log: list[int] = field(default_factory=list)
    io_running: bool = True
    sql_running: bool = True

    @property
    def received(self) -> set[int]:
        return self.executed.union(self.relay_log)

    def stop_replica(self) -> None:
        self.io_running = self.sql_running = False

    def start_replica(self) -> None:
        self.io_running = self.sql_running = True

    def change_replication_source(self, source: ReplicationSource | None) -> None:
        self.source = source
        self.relay_log.clear()


class AlwaysChangeSource(Spec):
    tablets: dict[str, Mysqld] = {
        OLD_PRIMARY: Mysqld(),
        **{alias: Mysqld(ReplicationSource(OLD_PRIMARY)) for alias in REPLICAS},
    }
    primary: str = OLD_PRIMARY
    old_primary_is_up: bool = True
    shard_lock: str | None = None
    acknowledged: set[int] = set()
    applier_errors: int = 0

    def needs_source_change(self, mysqld: Mysqld, source: ReplicationSource) -> bool:
        return mysqld.source is None or mysqld.source.host != source.host or source.heartbeat_s != 0

    def set_replication_source(self, alias: str, source: ReplicationSource) -> None:
        mysqld = self.tablets[alias]
        mysqld.stop_replica()
        if self.needs_source_change(mysqld, source):
            mysqld.change_replication_source(source)
        mysqld.start_replica()

    @action(by="client")
    def write(self) -> None:
        binlog = self.tablets[OLD_PRIMARY].executed
        require(self.old_primary_is_up and len(binlog) < MAX_TRANSACTIONS)
        binlog.add(len(binlog) + 1)

    @action(by="replica")
    def fetch_and_acknowledge(self) -> None:
        mysqld = self.tablets[oneof(REPLICAS)]
        require(mysqld.io_running and mysqld.source is not None)
        require(self.old_primary_is_up or mysqld.source.host != OLD_PRIMARY)
        missing = self.tablets[mysqld.source.host].executed - mysqld.received
        require(len(missing) > 0)
        gtid = min(missing)
        mysqld.relay_log.append(gtid)
        self.acknowledged.add(gtid)  # one acknowledgement lets the primary answer the client

    @action(by="replica")
    def apply(self) -> None:
        mysqld = self.tablets[oneof(REPLICAS)]
        require(mysqld.sql_running and len(mysqld.relay_log) > 0)
        if self.applier_errors < MAX_APPLIER_ERRORS and oneof([False, True]):
            self.applier_errors += 1
            mysqld.sql_running = False
        else:
            mysqld.executed.add(mysqld.relay_log.pop(0))

    @action(by="primary")
    def fail(self) -> None:
        require(self.old_primary_is_up)
        self.old_primary_is_up = False

    @action(by="vtorc")
    def fix_replica(self) -> None:
        alias = oneof(REPLICAS)
        mysqld = self.tablets[alias]
        require(self.shard_lock is None and alias != self.primary)
        require(not (mysqld.io_running and mysqld.sql_running))
        self.set_replication_source(alias, ReplicationSource(self.primary))

    def wait_for_relay_logs(self) -> Steps:
        for alias in REPLICAS:
            yield "wait_for_position"
            if self.tablets[alias].relay_log:
                raise RelayLogTimeout(alias)

    def emergency_reparent(self) -> Steps:
        for alias in REPLICAS:
            yield "stop_io_thread"
            self.tablets[alias].io_running = False
        yield from self.wait_for_relay_logs()
        winner = max(REPLICAS, key=lambda alias: len(self.tablets[alias].executed))
        yield "promote"
        self.tablets[winner].stop_replica()
        self.tablets[winner].change_replication_source(None)
        self.primary = winner
        for alias in REPLICAS:
            if alias != winner:
                yield "repoint"
                self.set_replication_source(alias, ReplicationSource(winner))

    @process(VTOrc)
    def recover_dead_primary(self, me: VTOrc) -> Steps:
        for _ in range(MAX_REPARENT_ATTEMPTS):
            yield "lock_shard"
            require(not self.old_primary_is_up and self.shard_lock is None)
            self.shard_lock = "EmergencyReparentShard"
            try:
                yield from self.emergency_reparent()
                return
            except RelayLogTimeout:
                continue
            finally:
                self.shard_lock = None

    @invariant
    def primary_has_all_acknowledged_transactions(self) -> bool:
        return self.acknowledged <= self.tablets[self.primary].executed

    @final
    def recovery_is_over(self) -> bool:
        return not self.old_primary_is_up and self.shard_lock is None


class ChangeSourceOnlyIfDifferent(AlwaysChangeSource):
    def needs_source_change(self, mysqld: Mysqld, source: ReplicationSource) -> bool:
        return mysqld.source != source
