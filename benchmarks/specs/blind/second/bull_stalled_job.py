"""Bull (job queue on Redis): the stalled job scan runs a finished job again.

Report: OptimalBits/bull#356, fixed by OptimalBits/bull#359.

Bug: the scan reads the active list, loads each job, and then takes the job's lock unless the job
is in the completed set. These are separate round trips. If the job's worker finishes it and the
application removes it in the meantime, the job is neither completed nor locked, so the scan takes
it and runs the handler a second time.

Fix: look at the active list and the locks in one Redis script, so that only a job that is active
at that moment can count as stalled.

`ScanInClient` has the bug and `ScanInScript` has the fix. In both, a worker fetches and locks a
new job in one step, which leaves out a separate race (#258). Only dead workers lose their locks.

This spec was written by a model from the README alone.
"""

from collections import Counter
from dataclasses import dataclass, field

from modelcheck import Spec, Steps, Symmetric, action, final, invariant, oneof, process, require

JOBS = 2
ROUNDS = 2
MAX_CRASHES = 1


class Worker(Symmetric, size=2): ...


@dataclass(frozen=True)
class Job:
    id: int
    remove_on_complete: bool


@dataclass
class Redis:
    """The keys of one queue. Each method is one command or script, and so is atomic."""

    last_id: int = 0
    hashes: dict[int, Job] = field(default_factory=dict)
    wait: list[int] = field(default_factory=list)
    active: list[int] = field(default_factory=list)
    completed: set[int] = field(default_factory=set)
    locks: dict[int, Worker] = field(default_factory=dict)

    def add_job(self, remove_on_complete: bool) -> None:
        self.last_id += 1
        self.hashes[self.last_id] = Job(self.last_id, remove_on_complete)
        self.wait.insert(0, self.last_id)

    def take_lock(self, job_id: int, token: Worker) -> bool:
        if job_id in self.locks:
            return False
        self.locks[job_id] = token
        return True

    def release_lock(self, job_id: int, token: Worker) -> None:
        if self.locks.get(job_id) == token:
            del self.locks[job_id]

    def move_to_active(self, token: Worker) -> Job | None:
        if not self.wait:
            return None
        job_id = self.wait.pop()
        self.active.insert(0, job_id)
        self.take_lock(job_id, token)
        return self.hashes[job_id]

    def move_to_completed(self, job_id: int) -> None:
        if job_id in self.hashes:
            self.active = [other for other in self.active if other != job_id]
            self.completed.add(job_id)

    def remove(self, job_id: int) -> None:
        self.hashes.pop(job_id, None)
        self.locks.pop(job_id, None)
        self.completed.discard(job_id)

    def lock_unless_completed(self, job_id: int, token: Worker) -> bool:
        return job_id not in self.completed and self.take_lock(job_id, token)

    def requeue_stalled_jobs(self) -> None:
        stalled = [job_id for job_id in self.active if job_id not in self.locks]
        for job_id in stalled:
            self.active.remove(job_id)
            self.wait.append(job_id)


class ScanInClient(Spec):
    redis: Redis = Redis()
    dead: set[Worker] = set()
    stopped: set[Worker] = set()
    handled: Counter[int] = Counter()  # how often the handler of each job ran to its end

    @action(by="producer")
    def add(self) -> None:
        require(self.redis.last_id < JOBS)
        self.redis.add_job(remove_on_complete=oneof([False, True]))

    @action(by="redis")
    def expire_lock(self) -> None:
        expired = [job_id for job_id, token in self.redis.locks.items() if token in self.dead]
        require(len(expired) > 0)
        del self.redis.locks[oneof(expired)]

    def process_job(self, me: Worker, job: Job) -> Steps:
        yield "handler"
        if len(self.dead) < MAX_CRASHES and oneof([False, True]):
            self.dead.add(me)
            return
        self.handled[job.id] += 1
        yield "move_to_completed"
        self.redis.move_to_completed(job.id)
        yield "clean_up"
        if job.remove_on_complete:
            self.redis.remove(job.id)
        else:
            self.redis.release_lock(job.id, me)

    def process_stalled_jobs(self, me: Worker) -> Steps:
        yield "lrange"
        for job_id in list(self.redis.active):
            yield "load_job"
            job = self.redis.hashes.get(job_id)
            if job is None:
                continue
            yield "lock_stalled_job"
            if self.redis.lock_unless_completed(job_id, me):
                yield from self.process_job(me, job)
                if me in self.dead:
                    return

    @process(Worker)
    def work(self, me: Worker) -> Steps:
        for _ in range(ROUNDS):
            yield from self.process_stalled_jobs(me)
            if me in self.dead:
                break
            yield "get_next_job"
            if (job := self.redis.move_to_active(me)) is not None:
                yield from self.process_job(me, job)
            if me in self.dead:
                break
        self.stopped.add(me)

    @invariant
    def no_job_is_handled_twice(self) -> bool:
        return all(count <= 1 for count in self.handled.values())

    @invariant
    def no_job_is_lost(self) -> bool:
        pending = {*self.redis.wait, *self.redis.active}
        return all(
            job_id in pending or self.handled[job_id] > 0
            for job_id in range(1, self.redis.last_id + 1)
        )

    @final
    def all_workers_stopped(self) -> bool:
        return all(worker in self.stopped for worker in Worker)


class ScanInScript(ScanInClient):
    def process_stalled_jobs(self, me: Worker) -> Steps:
        yield "stalled_jobs_script"
        self.redis.requeue_stalled_jobs()
