"""Whether `any` raises depends on the insertion order of a dict; in key order it never does.

The spec is rejected (MC409).  In CPython, join(2), join(1), append(1), commit() raises IndexError,
because `any` reads the empty log of node 2 first.
"""

from modelcheck.lang import Spec, action, final, init, invariant, require


class Replicas(Spec):
    logs: dict[int, list[int]]
    committed: bool

    @init
    def start(self) -> None:
        self.logs = {}
        self.committed = False

    @action
    def join(self, n: int) -> None:
        require(n in (1, 2) and n not in self.logs)
        self.logs[n] = []

    @action
    def append(self, n: int) -> None:
        require(n in self.logs and not self.logs[n])
        self.logs[n].append(7)

    @action
    def commit(self) -> None:
        require(len(self.logs.get(1, [])) > 0)
        self.committed = any(log[-1] == 7 for log in self.logs.values())

    @invariant
    def durable(self) -> bool:
        return not self.committed or len(self.logs[1]) > 0

    @final
    def done(self) -> bool:
        return True


if __name__ == "__main__":
    s = Replicas()
    s.start(), s.join(2), s.join(1), s.append(1), s.commit()
