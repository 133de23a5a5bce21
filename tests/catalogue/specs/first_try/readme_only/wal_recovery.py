"""Write-ahead log. The commit is acknowledged before fsync."""
from modelcheck import Spec, action, final, invariant, oneof, require

TXNS = [
    [("x", 1), ("y", 1)],
    [("x", 2)],
    [("y", 3), ("x", 3)],
]


def replay(records):
    db, pending = {}, []
    for rec in records:
        if rec[0] == "set":
            pending.append(rec[1:])
        elif rec[0] == "commit":
            db.update(pending)
            pending.clear()
        else:
            raise ValueError(f"unknown record {rec!r}")
    return db


class Wal(Spec):
    log: list[tuple] = []
    synced: int = 0
    txn: int = 0
    op: int = 0
    memory: dict[str, int] = {}
    crashed: bool = False

    @action
    def append(self):
        require(not self.crashed and self.txn < len(TXNS))
        try:
            key, value = TXNS[self.txn][self.op]
        except IndexError:
            self.log.append(("commit", self.txn))
            self.memory.update(TXNS[self.txn])
            self.txn, self.op = self.txn + 1, 0
        else:
            self.log.append(("set", key, value))
            self.op += 1

    @action
    def fsync(self):
        require(not self.crashed)
        self.synced = len(self.log)

    @action
    def crash(self):
        require(not self.crashed)
        keep = oneof(range(self.synced, len(self.log) + 1))
        del self.log[keep:]
        self.crashed = True

    @invariant
    def durable(self):
        return replay(self.log) == self.memory

    @final
    def stopped(self):
        return self.crashed
