"""Job dependencies in RQ, on Redis transactions with WATCH.

Bug (rq/rq#739): a worker enqueues a job's dependents before the transaction that marks the job
finished. A dependent that is registered in between stays deferred forever.
Fix (rq/rq#742): watch the set of dependents, do both in one transaction, and retry on conflict.
"""

from collections import defaultdict
from enum import Enum

from modelcheck import Spec, Steps, final, invariant, process, require

PARENT = "extract"
CHILDREN = ["report", "archive"]
WORKERS = ["worker-1"]
QUEUE_KEY = "rq:queue:default"


class JobStatus(str, Enum):
    QUEUED = "queued"
    DEFERRED = "deferred"
    STARTED = "started"
    FINISHED = "finished"


class WatchError(Exception):
    """A watched key changed before EXEC."""


class Redis:
    def __init__(self) -> None:
        self.strings: dict[str, JobStatus] = {}
        self.sets: dict[str, set[str]] = {}
        self.lists: dict[str, list[str]] = {}
        self.versions: dict[str, int] = defaultdict(int)

    def get(self, key: str) -> JobStatus | None:
        return self.strings.get(key)

    def put(self, key: str, value: JobStatus) -> None:
        self.strings[key] = value
        self.versions[key] += 1

    def sadd(self, key: str, member: str) -> None:
        self.sets.setdefault(key, set()).add(member)
        self.versions[key] += 1

    def srem(self, key: str, member: str) -> None:
        self.sets[key].discard(member)
        if not self.sets[key]:
            del self.sets[key]
        self.versions[key] += 1

    def smembers(self, key: str) -> list[str]:
        return sorted(self.sets.get(key, ()))

    def rpush(self, key: str, value: str) -> None:
        self.lists.setdefault(key, []).append(value)

    def lpop(self, key: str) -> str | None:
        items = self.lists.get(key)
        return items.pop(0) if items else None


class Pipeline:
    """Commands that are buffered by the client and applied atomically."""

    def __init__(self) -> None:
        self.watched: dict[str, int] = {}
        self.commands: list[tuple] = []

    def watch(self, redis: Redis, key: str) -> None:
        self.watched[key] = redis.versions.get(key, 0)

    def add(self, command: str, *args: str) -> None:
        self.commands.append((command, args))

    def execute(self, redis: Redis) -> None:
        for key, version in self.watched.items():
            if redis.versions.get(key, 0) != version:
                raise WatchError(key)
        for command, args in self.commands:
            getattr(redis, command)(*args)


class Job:
    def __init__(self, job_id: str) -> None:
        self.id = job_id

    @property
    def key(self) -> str:
        return f"rq:job:{self.id}"

    @property
    def dependents_key(self) -> str:
        return f"{self.key}:dependents"

    def enqueue(self, pipe: Pipeline) -> None:
        pipe.add("put", self.key, JobStatus.QUEUED)
        pipe.add("rpush", QUEUE_KEY, self.id)


def redis_with(job: Job) -> Redis:
    redis, pipe = Redis(), Pipeline()
    job.enqueue(pipe)
    pipe.execute(redis)
    return redis


class JobDependencies(Spec):
    redis: Redis = redis_with(Job(PARENT))
    performed: list[str] = []

    @process(CHILDREN, fair="weak")
    def enqueue_call(self, job_id: str) -> Steps:
        job, parent = Job(job_id), Job(PARENT)
        while True:
            pipe = Pipeline()
            pipe.watch(self.redis, parent.key)
            yield "read parent status"
            if self.redis.get(parent.key) == JobStatus.FINISHED:
                job.enqueue(pipe)
            else:
                pipe.add("put", job.key, JobStatus.DEFERRED)
                pipe.add("sadd", parent.dependents_key, job.id)
            yield "exec"
            try:
                pipe.execute(self.redis)
                break
            except WatchError:
                yield "retry"

    @process(WORKERS, fair="weak")
    def work(self, name: str) -> Steps:
        while True:
            job_id = self.redis.lpop(QUEUE_KEY)
            require(job_id is not None)
            job = Job(job_id)
            self.redis.put(job.key, JobStatus.STARTED)
            yield "perform"
            self.performed.append(job.id)
            yield from self.handle_success(job)
            yield "dequeue"

    def handle_success(self, job: Job) -> Steps:
        while dependents := self.redis.smembers(job.dependents_key):
            self.redis.srem(job.dependents_key, dependents[0])
            pipe = Pipeline()
            Job(dependents[0]).enqueue(pipe)
            yield "enqueue dependent"
            pipe.execute(self.redis)
        yield "mark finished"
        self.redis.put(job.key, JobStatus.FINISHED)

    @invariant
    def no_stranded_dependent(self) -> bool:
        if self.redis.get(Job(PARENT).key) != JobStatus.FINISHED:
            return True
        return JobStatus.DEFERRED not in self.redis.strings.values()

    @invariant
    def parent_runs_first(self) -> bool:
        return self.performed[:1] in ([], [PARENT])

    @final
    def all_performed_once(self) -> bool:
        return sorted(self.performed) == sorted([PARENT, *CHILDREN])


class JobDependenciesFixed(JobDependencies):
    def handle_success(self, job: Job) -> Steps:
        while True:
            pipe = Pipeline()
            pipe.watch(self.redis, job.dependents_key)
            yield "read dependents"
            for dependent in map(Job, self.redis.smembers(job.dependents_key)):
                pipe.add("srem", job.dependents_key, dependent.id)
                dependent.enqueue(pipe)
            pipe.add("put", job.key, JobStatus.FINISHED)
            yield "mark finished"
            try:
                pipe.execute(self.redis)
            except WatchError:
                continue
            else:
                return
