"""`job` is still the old `Job` when the result is stored, so `has_ticket` fails in step 3."""

from dataclasses import dataclass

from modelcheck import Spec, action, final, invariant, require

JOBS = 4


@dataclass
class Job:
    ticket: int = 0


class S(Spec):
    current: Job = Job()
    served: int = 0

    def rotate(self) -> int:
        self.current = Job()
        return self.served

    @action
    def serve(self):
        require(self.served < JOBS)
        self.served += 1
        job = self.current
        if self.served == 3:
            job.ticket = self.rotate()
        else:
            job.ticket = self.served

    @final
    def done(self):
        return self.served >= JOBS

    @invariant
    def has_ticket(self):
        return self.current.ticket == self.served
