"""Deferrable tasks in Airflow: the scheduler, an executor, a pool and the triggerer.

Bug (apache/airflow#66374, apache/airflow#67287): a worker that defers its task exits with success.
If the trigger fires before the scheduler reads that event, the scheduler sees an active task
whose worker has ended, and fails it.
Fix (in this model): number the resumptions of a task, and ignore events of earlier ones.
"""

import logging
from dataclasses import dataclass
from enum import StrEnum, auto
from operator import attrgetter
from typing import NamedTuple

from modelcheck import Spec, action, final, invariant, require

log = logging.getLogger(__name__)

POOL_SLOTS = 2
MAX_KILLS = 1


class State(StrEnum):
    SCHEDULED = auto()
    QUEUED = auto()
    RUNNING = auto()
    DEFERRED = auto()
    SUCCESS = auto()
    FAILED = auto()
    UPSTREAM_FAILED = auto()


OCCUPYING = frozenset({State.QUEUED, State.RUNNING})
FAILED_STATES = frozenset({State.FAILED, State.UPSTREAM_FAILED})
FINISHED = FAILED_STATES | {State.SUCCESS}


class TaskDeferred(Exception):
    def __init__(self, *, method_name):
        super().__init__()
        self.method_name = method_name


class Operator:
    def __init__(self, upstream=(), priority=1):
        self.upstream = upstream
        self.priority = priority

    def execute(self):
        pass


class DeferrableSensor(Operator):
    def execute(self):
        raise TaskDeferred(method_name="execute_complete")

    def execute_complete(self):
        pass


DAG = {
    "wait_for_file": DeferrableSensor(priority=3),
    "wait_for_table": DeferrableSensor(priority=2),
    "load": Operator(upstream=("wait_for_file", "wait_for_table")),
}


class Workload(NamedTuple):
    task_id: str
    resumption: int


@dataclass
class TaskInstance:
    task_id: str
    state: State | None = None
    next_method: str | None = None
    resumption: int = 0

    @property
    def task(self):
        return DAG[self.task_id]

    def run(self):
        method = getattr(self.task, self.next_method or "execute")
        try:
            method()
        except TaskDeferred as deferral:
            self.state, self.next_method = State.DEFERRED, deferral.method_name
        else:
            self.state, self.next_method = State.SUCCESS, None


class Executor:
    def __init__(self):
        self.queued = []
        self.running = set()
        self.event_buffer = {}

    def report(self, workload, state):
        self.running.remove(workload)
        self.event_buffer[workload] = state

    def drain_events(self):
        events, self.event_buffer = self.event_buffer, {}
        return events


class DeferredTask(Spec):
    tis: dict[str, TaskInstance] = {task_id: TaskInstance(task_id) for task_id in DAG}
    executor: Executor = Executor()
    killed: set[str] = set()

    def select(self, *states):
        return [ti for ti in self.tis.values() if ti.state in states]

    def is_stale(self, workload, ti):
        return False

    @action(by="scheduler")
    def schedule_dag_run(self):
        for ti in self.select(None):
            upstream = {self.tis[task_id].state for task_id in ti.task.upstream}
            if upstream & FAILED_STATES:
                ti.state = State.UPSTREAM_FAILED
            elif upstream <= {State.SUCCESS}:
                ti.state = State.SCHEDULED

    @action(by="scheduler")
    def enqueue(self):
        open_slots = POOL_SLOTS - len(self.select(*OCCUPYING))
        ready = self.select(State.SCHEDULED)
        require(ready and open_slots > 0)
        ready.sort(key=attrgetter("task.priority"), reverse=True)
        for ti in ready[:open_slots]:
            ti.state = State.QUEUED
            self.executor.queued.append(Workload(ti.task_id, ti.resumption))

    @action(by="scheduler")
    def process_executor_events(self):
        require(self.executor.event_buffer)
        for workload, outcome in self.executor.drain_events().items():
            ti = self.tis[workload.task_id]
            if self.is_stale(workload, ti):
                continue
            if ti.state in OCCUPYING or ti.state == State.SCHEDULED:
                log.info("%s is %s, but its worker reported %s", ti.task_id, ti.state, outcome)
                ti.state = State.FAILED

    @action(by="worker")
    def start_task(self):
        require(self.executor.queued)
        workload = self.executor.queued.pop(0)
        ti = self.tis[workload.task_id]
        if ti.state == State.QUEUED:
            ti.state = State.RUNNING
            self.executor.running.add(workload)

    @action(by="worker")
    def run_task(self, workload: Workload):
        require(workload in self.executor.running)
        self.tis[workload.task_id].run()
        self.executor.report(workload, State.SUCCESS)

    @action
    def kill_worker(self, workload: Workload):
        require(workload in self.executor.running)
        require(len(self.killed) < MAX_KILLS)
        self.killed.add(workload.task_id)
        self.executor.report(workload, State.FAILED)

    @action(by="triggerer")
    def fire_trigger(self, task_id: str):
        require(task_id in DAG)
        ti = self.tis[task_id]
        require(ti.state == State.DEFERRED)
        ti.state = State.SCHEDULED
        ti.resumption += 1

    @invariant
    def only_killed_tasks_fail(self):
        return self.killed.issuperset(ti.task_id for ti in self.select(State.FAILED))

    @final
    def dag_run_finished(self):
        return all(ti.state in FINISHED for ti in self.tis.values())


class DeferredTaskFixed(DeferredTask):
    def is_stale(self, workload, ti):
        return workload.resumption < ti.resumption
