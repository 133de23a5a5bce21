from dataclasses import dataclass, field

from modelcheck import Spec, action, final, invariant, require

DOCTORS = ["alice", "bob", "cho"]


@dataclass
class Txn:
    start: int
    snapshot: dict[str, bool]
    writes: dict[str, bool] = field(default_factory=dict)
    decided: bool = False


class OnCall(Spec):
    """Snapshot isolation lets every doctor go off call."""

    table: dict[str, bool] = {d: True for d in DOCTORS}
    history: list[frozenset[str]] = []
    active: dict[str, Txn] = {}
    finished: set[str] = set()

    @action(by="doctor")
    def begin(self, doctor: str):
        require(doctor in DOCTORS)
        require(doctor not in self.active.keys() | self.finished)
        self.active[doctor] = Txn(start=len(self.history), snapshot=self.table.copy())

    @action(by="doctor")
    def go_off_call(self, doctor: str):
        require(doctor in self.active)
        txn = self.active[doctor]
        require(not txn.decided)
        txn.decided = True
        if sum(txn.snapshot.values()) >= 2:
            txn.writes[doctor] = False

    @action(by="doctor")
    def commit(self, doctor: str):
        require(doctor in self.active and self.active[doctor].decided)
        txn = self.active.pop(doctor)
        self.finished.add(doctor)
        for keys in self.history[txn.start:]:
            if keys & txn.writes.keys():
                break
        else:
            self.table = {**self.table, **txn.writes}
            self.history.append(frozenset(txn.writes))

    @invariant
    def somebody_on_call(self):
        return any(self.table.values())

    @final
    def everyone_tried(self):
        return len(self.finished) == len(DOCTORS)
