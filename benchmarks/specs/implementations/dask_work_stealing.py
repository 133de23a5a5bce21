"""Work stealing in Dask distributed, with an ordered stream to and from each worker.

Bug (dask/distributed#5370): a task is rescheduled and stolen again while a steal request is in
flight. The old response settles the new request, and the new response is dropped, so the
scheduler waits for a worker that has given the task up.
Fix (dask/distributed#5379): match responses to requests by a stimulus ID.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import ClassVar, Literal

from modelcheck import Spec, Symmetric, action, final, invariant, require

KEYS = ("x",)
MAX_STEALS = 2
MAX_RELEASES = 1

WorkerTaskState = Literal["ready", "executing", "memory"]


class Address(Symmetric, size=3): ...


@dataclass(frozen=True, slots=True)
class Message:
    key: str


@dataclass(frozen=True, slots=True)
class ComputeTask(Message): ...


@dataclass(frozen=True, slots=True)
class FreeKey(Message): ...


@dataclass(frozen=True, slots=True)
class TaskFinished(Message): ...


@dataclass(frozen=True, slots=True)
class StealRequest(Message):
    stimulus_id: int


@dataclass(frozen=True, slots=True)
class StealResponse(Message):
    stimulus_id: int
    state: WorkerTaskState | None


@dataclass
class TaskState:
    key: str
    state: Literal["released", "processing", "memory"] = "released"
    processing_on: Address | None = None


@dataclass(kw_only=True)
class InFlight:
    victim: Address
    thief: Address
    stimulus_id: int


class Worker:
    def __init__(self) -> None:
        self.tasks: dict[str, WorkerTaskState] = {}
        self.stream: deque[Message] = deque()

    def handle(self, message: Message) -> None:
        match message:
            case ComputeTask(key):
                self.tasks.setdefault(key, "ready")
            case FreeKey(key):
                self.tasks.pop(key, None)
            case StealRequest(key, stimulus_id):
                state = self.tasks.get(key)
                self.stream.append(StealResponse(key, stimulus_id, state))
                if state == "ready":
                    del self.tasks[key]
            case _:
                raise TypeError(f"unexpected message {message!r}")

    def advance(self, key: str) -> None:
        if self.tasks[key] == "ready":
            self.tasks[key] = "executing"
        else:
            self.tasks[key] = "memory"
            self.stream.append(TaskFinished(key))


class Scheduler:
    def __init__(self) -> None:
        self.tasks = {key: TaskState(key) for key in KEYS}
        self.streams: dict[Address, deque[Message]] = {a: deque() for a in Address}
        self.in_flight: dict[str, InFlight] = {}
        self.steal_count = 0

    def assign(self, ts: TaskState, worker: Address) -> None:
        ts.state, ts.processing_on = "processing", worker
        self.streams[worker].append(ComputeTask(ts.key))

    def leave_processing(self, ts: TaskState, state: Literal["released", "memory"]) -> None:
        if state == "released":
            self.streams[ts.processing_on].append(FreeKey(ts.key))
        ts.state, ts.processing_on = state, None
        self.in_flight.pop(ts.key, None)

    def request_move(self, ts: TaskState, thief: Address) -> None:
        self.steal_count += 1
        move = InFlight(victim=ts.processing_on, thief=thief, stimulus_id=self.steal_count)
        self.in_flight[ts.key] = move
        self.streams[move.victim].append(StealRequest(ts.key, move.stimulus_id))

    def handle(self, sender: Address, message: Message, *, check_id: bool) -> None:
        ts = self.tasks[message.key]
        match message:
            case TaskFinished() if ts.processing_on == sender:
                self.leave_processing(ts, "memory")
            case StealResponse(stimulus_id=stimulus_id, state=state):
                move = self.in_flight.get(ts.key)
                if move is None or (check_id and move.stimulus_id != stimulus_id):
                    return
                del self.in_flight[ts.key]
                if state == "ready":
                    self.assign(ts, move.thief)
                elif state is None:
                    self.leave_processing(ts, "released")


class WorkStealing(Spec):
    CHECK_STIMULUS_ID: ClassVar[bool] = False

    scheduler: Scheduler = Scheduler()
    workers: dict[Address, Worker] = {address: Worker() for address in Address}
    releases: int = 0

    @action
    def schedule(self, key: str, worker: Address) -> None:
        require(key in KEYS)
        ts = self.scheduler.tasks[key]
        require(ts.state == "released")
        self.scheduler.assign(ts, worker)

    @action
    def release(self, key: str) -> None:
        require(key in KEYS and self.releases < MAX_RELEASES)
        ts = self.scheduler.tasks[key]
        require(ts.state == "processing")
        self.releases += 1
        self.scheduler.leave_processing(ts, "released")

    @action
    def balance(self, key: str, thief: Address) -> None:
        require(key in KEYS and key not in self.scheduler.in_flight)
        require(self.scheduler.steal_count < MAX_STEALS)
        ts = self.scheduler.tasks[key]
        require(ts.processing_on not in (None, thief))
        self.scheduler.request_move(ts, thief)

    @action
    def worker_receives(self, address: Address) -> None:
        stream = self.scheduler.streams[address]
        require(len(stream) > 0)
        self.workers[address].handle(stream.popleft())

    @action
    def scheduler_receives(self, address: Address) -> None:
        stream = self.workers[address].stream
        require(len(stream) > 0)
        self.scheduler.handle(address, stream.popleft(), check_id=self.CHECK_STIMULUS_ID)

    @action
    def execute(self, address: Address, key: str) -> None:
        require(key in KEYS)
        require(self.workers[address].tasks.get(key) in {"ready", "executing"})
        self.workers[address].advance(key)

    @invariant
    def worker_knows_its_tasks(self, address: Address) -> bool:
        worker = self.workers[address]
        if worker.stream or self.scheduler.streams[address]:
            return True
        assigned = {k for k, ts in self.scheduler.tasks.items() if ts.processing_on == address}
        return assigned <= worker.tasks.keys()

    @final
    def computed(self) -> bool:
        return all(ts.state == "memory" for ts in self.scheduler.tasks.values())


class WorkStealingFixed(WorkStealing):
    CHECK_STIMULUS_ID: ClassVar[bool] = True
