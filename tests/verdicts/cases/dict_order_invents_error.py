"""`any` over a dict would raise in key order, but does not in the order of insertion.

There is no evaluation error: the leader, 2, is inserted first and has an entry, so CPython never
reads the empty log.  A state does not keep that order, so the spec is rejected (MC409).
"""

from modelcheck.lang import Spec, action, init, invariant


class Replicas(Spec):
    logs: dict[int, list[int]]
    committed: bool

    @init
    def start(self) -> None:
        self.logs = {2: [7], 1: []}
        self.committed = False

    @action
    def commit(self) -> None:
        self.committed = any(log[-1] == 7 for log in self.logs.values())

    @invariant
    def durable(self) -> bool:
        return not self.committed or len(self.logs[2]) > 0


if __name__ == "__main__":
    s = Replicas()
    s.start(), s.commit()
    print("no exception; committed =", s.committed)
