"""A write through a saved local reaches its object, even after that has been replaced.

There are 35 states. `every_run_is_recorded` is violated in 3 steps, and `runs_once` in 4.
"""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass
class Job:
    runs: int = 0


class Jobs(Spec):
    jobs: dict[str, Job] = {"a": Job()}
    total: int = 0

    @process(range(2))
    def worker(self, w: int) -> Steps:
        yield "take"
        job = self.jobs["a"]
        yield "run"
        job.runs += 1
        self.total += 1

    @process
    def reload(self) -> Steps:
        yield "copy"
        self.jobs["a"] = Job(self.jobs["a"].runs)

    @invariant
    def every_run_is_recorded(self) -> bool:
        return self.jobs["a"].runs == self.total

    @invariant
    def runs_once(self) -> bool:
        return self.jobs["a"].runs <= 1
