"""OCA queue_job for Odoo: one job runs in two workers at once (OCA/queue#131).

The job runner marks a job as enqueued and asks an HTTP worker to run it. If that request times
out, the runner puts the job back to pending and later asks again, although the first request
may still be served. A worker checked the job's state and marked it as started in two separate
steps, so two workers could both pass the check.

The fix locks the job's row, checks the state under that lock, and keeps the lock until the
change to started is committed.

The database is reduced to committed rows and row locks.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass

from modelcheck import Spec, Steps, Symmetric, action, invariant, oneof, process, require

PENDING = "pending"
ENQUEUED = "enqueued"
STARTED = "started"
DONE = "done"
FAILED = "failed"

CHANNEL_CAPACITY = 2
MAX_TIMEOUTS = 2
MAX_TRIES = 2


class JobId(Symmetric, size=2): ...


class Worker(Symmetric, size=2): ...


@dataclass
class JobRow:
    state: str = PENDING
    tries: int = 0
    locked_by: Worker | None = None


class JobQueue(Spec):
    rows: dict[JobId, JobRow] = {job: JobRow() for job in JobId}
    requests: dict[JobId, int] = {job: 0 for job in JobId}  # HTTP requests not yet accepted
    timeouts: int = 0
    performing: dict[Worker, JobId | None] = {worker: None for worker in Worker}
    successes: dict[JobId, int] = {job: 0 for job in JobId}

    def jobs_in_channel(self) -> int:
        return len([row for row in self.rows.values() if row.state in (ENQUEUED, STARTED)])

    def update_state(self, job: JobId, state: str, worker: Worker | None = None) -> None:
        """Update the row and commit. Wait if another transaction has locked it."""
        row = self.rows[job]
        require(row.locked_by is None or row.locked_by == worker)
        row.state = state
        row.locked_by = None

    def check_enqueued(self, job: JobId, worker: Worker) -> bool:
        """Select the row for update, and keep the lock if the job is enqueued."""
        row = self.rows[job]
        require(row.locked_by is None)
        if row.state != ENQUEUED:
            return False
        row.locked_by = worker
        return True

    @action(by="job runner")
    def dispatch(self, job: JobId) -> None:
        require(self.rows[job].state == PENDING)
        require(self.jobs_in_channel() < CHANNEL_CAPACITY)
        self.update_state(job, ENQUEUED)
        self.requests[job] += 1

    @action(by="job runner")
    def request_times_out(self, job: JobId) -> None:
        require(self.timeouts < MAX_TIMEOUTS and self.rows[job].state == ENQUEUED)
        self.timeouts += 1
        self.update_state(job, PENDING)

    @process(Worker)
    def serve(self, me: Worker) -> Steps:
        while True:
            yield "accept"
            job = oneof(JobId)
            require(self.requests[job] > 0)
            self.requests[job] -= 1

            yield "check_state"
            if not self.check_enqueued(job, me):
                continue

            yield "set_started"
            self.update_state(job, STARTED, me)
            self.rows[job].tries += 1
            self.performing[me] = job

            yield "perform"
            self.performing[me] = None
            if oneof(["ok", "retryable_error"]) == "ok":
                self.successes[job] += 1
                self.update_state(job, DONE, me)
            elif self.rows[job].tries < MAX_TRIES:
                self.update_state(job, PENDING, me)
            else:
                self.update_state(job, FAILED, me)

    @invariant
    def no_parallel_runs(self) -> bool:
        running = [job for job in self.performing.values() if job is not None]
        return len(running) == len(set(running))

    @invariant
    def jobs_succeed_at_most_once(self) -> bool:
        return all(count <= 1 for count in self.successes.values())

    @invariant
    def done_jobs_have_succeeded(self) -> bool:
        return all(self.successes[job] > 0 for job, row in self.rows.items() if row.state == DONE)

    @invariant
    def started_jobs_have_a_worker(self) -> bool:
        return all(
            job in self.performing.values()
            for job, row in self.rows.items()
            if row.state == STARTED
        )

    @invariant
    def only_enqueued_rows_are_locked(self) -> bool:
        return all(row.locked_by is None or row.state == ENQUEUED for row in self.rows.values())


class CheckWithoutRowLock(JobQueue):
    """The reported bug. It should violate no_parallel_runs and jobs_succeed_at_most_once.

    1. The runner dispatches a job, the request times out, and the runner dispatches it again.
    2. Two workers accept one request each.
    3. Both see that the job is enqueued, and then both start it.
    """

    def check_enqueued(self, job: JobId, worker: Worker) -> bool:
        return self.rows[job].state == ENQUEUED


# The same race lets a slow worker start a job that another worker has already finished, which
# is why the variant also breaks the rule that a job succeeds at most once.
