"""A key is mutated inside a dict, which still stores it under its old hash.

In CPython, retry(), finish() leaves the job in the dict.  A copy of the dict would find it again, so
the spec is rejected (MC407).
"""

from dataclasses import dataclass

from modelcheck.lang import Spec, action, final, init, invariant, require


@dataclass(unsafe_hash=True)
class Job:
    id: int
    tries: int = 0


class Scheduler(Spec):
    @init
    def start(self) -> None:
        self.running = {Job(1): "worker"}
        self.finished = False

    @action
    def retry(self) -> None:
        for job in self.running:
            require(job.tries == 0)
            job.tries += 1

    @action
    def finish(self) -> None:
        for job in list(self.running):
            self.running.pop(job, None)
        self.finished = True

    @invariant
    def released(self) -> bool:
        return not self.finished or not self.running

    @final
    def done(self) -> bool:
        return True


if __name__ == "__main__":
    s = Scheduler()
    s.start(), s.retry(), s.finish()
    print("released:", s.released())
