"""Two instances hold a reference to one job.

`runs_once` is violated after 4 steps; with a copy of the job it would hold.
"""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass
class Job:
    runs: int = 0


class Jobs(Spec):
    jobs: dict[str, Job] = {"a": Job()}

    @process(range(2))
    def worker(self, i: int) -> Steps:
        yield "take"
        job = self.jobs["a"]
        yield "run"
        job.runs += 1

    @invariant
    def runs_once(self):
        return self.jobs["a"].runs <= 1
