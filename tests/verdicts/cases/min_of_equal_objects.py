"""`min(d.values())` of equal mutable objects returns the one that was inserted first.

`spare_is_last` is violated: join("spare"), join("main"), assign() gives the job to the spare.
"""

from dataclasses import dataclass

from modelcheck.lang import Spec, action, final, init, invariant, require


@dataclass(order=True)
class Worker:
    load: int = 0


class Balancer(Spec):
    workers: dict[str, Worker]

    @init
    def start(self) -> None:
        self.workers = {}

    @action
    def join(self, name: str) -> None:
        require(name in ("main", "spare") and name not in self.workers)
        self.workers[name] = Worker()

    @action
    def assign(self) -> None:
        require(len(self.workers) == 2)
        worker = min(self.workers.values())
        require(worker.load < 2)
        worker.load += 1

    @invariant
    def spare_is_last(self) -> bool:
        return len(self.workers) < 2 or self.workers["spare"].load <= self.workers["main"].load

    @final
    def done(self) -> bool:
        return True


if __name__ == "__main__":
    s = Balancer()
    s.start(), s.join("spare"), s.join("main"), s.assign()
    print("spare_is_last:", s.spare_is_last())
