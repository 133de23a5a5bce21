import heapq

from modelcheck import Spec, action, final, invariant, oneof, require

JOBS = ["backup", "email", "report"]
MAX_ATTEMPTS = 2


class Scheduler(Spec):
    """Jobs wait in a heap ordered by due time, and are retried with backoff."""

    clock: int = 0
    heap: list[tuple[int, str, int]] = []
    submitted: set[str] = set()
    running: tuple[str, int] | None = None
    outcome: dict[str, str] = {}

    @action
    def submit(self, job: str):
        require(job in JOBS and job not in self.submitted)
        self.submitted.add(job)
        heapq.heappush(self.heap, (self.clock + oneof([0, 1]), job, 1))

    @action
    def dispatch(self):
        require(self.running is None and len(self.heap) > 0)
        due, job, attempt = heapq.heappop(self.heap)
        self.clock = max(self.clock, due)
        self.running = (job, attempt)

    @action
    def finish(self, ok: bool):
        require(self.running is not None)
        job, attempt = self.running
        self.running = None
        if ok:
            self.outcome[job] = "ok"
        elif attempt < MAX_ATTEMPTS:
            heapq.heappush(self.heap, (self.clock + 2 ** (attempt - 1), job, attempt + 1))
        else:
            self.outcome[job] = "dead"

    @invariant
    def each_job_in_one_place(self):
        places = [job for _, job, _ in self.heap] + list(self.outcome)
        if self.running:
            places.append(self.running[0])
        return sorted(places) == sorted(self.submitted)

    @final
    def drained(self):
        return len(self.outcome) == len(JOBS)
