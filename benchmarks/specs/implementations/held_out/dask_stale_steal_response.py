"""Work stealing in Dask's scheduler, where a response is matched to the wrong request.

Sources: https://github.com/dask/distributed/issues/5370
         https://github.com/dask/distributed/pull/5379

Steals are tracked by task key. If a task is rescheduled and stolen again, the answer to the first
request settles the second. The second victim's answer is then ignored although it has dropped the
task, which never runs. The fix matches responses by stimulus ID. Messages are dictionaries on FIFO
streams, and releasing a task aborts its execution.
"""

from dataclasses import dataclass
from typing import Any

from modelcheck import Spec, action, final, invariant, require

WORKERS = ("alice", "bob")
TASKS = ("load",)
MAX_STEALS = 3
MAX_RESCHEDULES = 2

Message = dict[str, Any]
Outbox = list[tuple[str, Message]]


@dataclass(frozen=True)
class Steal:
    thief: str
    stimulus_id: int


class Worker:
    def __init__(self):
        self.tasks: dict[str, str] = {}

    def handle(self, message: Message) -> list[Message]:
        handlers = {
            "compute": self.on_compute,
            "release": self.on_release,
            "steal": self.on_steal,
        }
        return handlers[message["op"]](message)

    def on_compute(self, message):
        self.tasks.setdefault(message["key"], "ready")
        return []

    def on_release(self, message):
        self.tasks.pop(message["key"], None)
        return []

    def on_steal(self, message):
        state = self.tasks.get(message["key"])
        if state == "ready":
            del self.tasks[message["key"]]
        return [{**message, "op": "steal-response", "state": state}]

    def advance(self, key: str) -> list[Message]:
        if self.tasks[key] == "ready":
            self.tasks[key] = "executing"
            return []
        del self.tasks[key]
        return [{"op": "finished", "key": key}]


class Scheduler:
    def __init__(self, checks_stimulus: bool):
        self.checks_stimulus = checks_stimulus
        self.processing_on: dict[str, str] = {}
        self.in_flight: dict[str, Steal] = {}
        self.finished: set[str] = set()
        self.steals = 0

    def assign(self, key: str, worker: str) -> Outbox:
        self.processing_on[key] = worker
        return [(worker, {"op": "compute", "key": key})]

    def release(self, key: str) -> Outbox:
        self.in_flight.pop(key, None)
        return [(self.processing_on.pop(key), {"op": "release", "key": key})]

    def request_steal(self, key: str, thief: str) -> Outbox:
        self.steals += 1
        self.in_flight[key] = Steal(thief, self.steals)
        return [(self.processing_on[key], {"op": "steal", "key": key, "id": self.steals})]

    def confirm_steal(self, key: str, state: str | None, stimulus_id: int) -> Outbox:
        try:
            steal = self.in_flight[key]
        except KeyError:
            return []
        if self.checks_stimulus and steal.stimulus_id != stimulus_id:
            return []
        del self.in_flight[key]
        return self.assign(key, steal.thief) if state == "ready" else []

    def handle(self, worker: str, message: Message) -> Outbox:
        key = message["key"]
        if message["op"] == "steal-response":
            return self.confirm_steal(key, message["state"], message["id"])
        if self.processing_on.get(key) != worker:
            return []
        self.finished.add(key)
        return self.release(key)


class X(Spec):
    """Any response for a key settles its current steal."""

    scheduler: Scheduler = Scheduler(checks_stimulus=False)
    workers: dict[str, Worker] = {name: Worker() for name in WORKERS}
    to_worker: dict[str, list[Message]] = {name: [] for name in WORKERS}
    to_scheduler: dict[str, list[Message]] = {name: [] for name in WORKERS}
    unsubmitted: list[str] = list(TASKS)
    reschedules: int = 0

    def send_all(self, outbox: Outbox):
        for worker, message in outbox:
            self.to_worker[worker].append(message)

    @action
    def submit(self):
        require(len(self.unsubmitted) > 0)
        self.send_all(self.scheduler.assign(self.unsubmitted.pop(), WORKERS[0]))

    @action
    def balance(self, key: str, thief: str):
        require(key in self.scheduler.processing_on and thief in WORKERS)
        require(key not in self.scheduler.in_flight and self.scheduler.steals < MAX_STEALS)
        require(self.scheduler.processing_on[key] != thief)
        self.send_all(self.scheduler.request_steal(key, thief))

    @action
    def reschedule(self, key: str, worker: str):
        require(key in self.scheduler.in_flight and worker in WORKERS)
        require(self.scheduler.processing_on[key] != worker)
        require(self.reschedules < MAX_RESCHEDULES)
        self.reschedules += 1
        self.send_all(self.scheduler.release(key) + self.scheduler.assign(key, worker))

    @action
    def worker_receive(self, name: str):
        require(name in WORKERS and len(self.to_worker[name]) > 0)
        self.to_scheduler[name] += self.workers[name].handle(self.to_worker[name].pop(0))

    @action
    def execute(self, name: str, key: str):
        require(name in WORKERS)
        require(key in self.workers[name].tasks)
        self.to_scheduler[name] += self.workers[name].advance(key)

    @action
    def scheduler_receive(self, name: str):
        require(name in WORKERS and len(self.to_scheduler[name]) > 0)
        self.send_all(self.scheduler.handle(name, self.to_scheduler[name].pop(0)))

    @invariant
    def no_task_is_lost(self):
        if any(self.to_worker.values()) or any(self.to_scheduler.values()):
            return True
        assignments = self.scheduler.processing_on.items()
        return all(key in self.workers[name].tasks for key, name in assignments)

    @final
    def all_finished(self):
        return self.scheduler.finished == set(TASKS)


class XFixed(X):
    """A response must carry the stimulus ID of the current steal."""

    scheduler: Scheduler = Scheduler(checks_stimulus=True)
