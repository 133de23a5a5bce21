"""Clustered Quartz scheduler (https://github.com/quartz-scheduler/quartz/issues/107).

A node reads a due trigger, then claims it with a compare-and-set on its state.
Another node can claim, fire and release it in between: an ABA problem that runs
the job twice. The fix is to acquire triggers under the database lock.
"""

import dataclasses
from collections import Counter
from dataclasses import dataclass, field
from typing import Optional

from modelcheck import Spec, Steps, Symmetric, action, invariant, process, require
from modelcheck.components import Lock

POLLS = 2
END_TIME = 1


class Scheduler(Symmetric, size=2):
    pass


class TriggerState:
    WAITING = "WAITING"
    ACQUIRED = "ACQUIRED"
    COMPLETE = "COMPLETE"


@dataclass
class Trigger:
    key: str
    next_fire_time: Optional[int] = 0
    interval: int = 1
    state: str = TriggerState.WAITING

    def is_due(self, now: int) -> bool:
        return self.next_fire_time is not None and self.next_fire_time <= now

    def advance(self) -> None:
        self.next_fire_time += self.interval
        if self.next_fire_time > END_TIME:
            self.next_fire_time = None
            self.state = TriggerState.COMPLETE
        else:
            self.state = TriggerState.WAITING


@dataclass(frozen=True)
class Firing:
    key: str
    scheduled_time: int


@dataclass
class JobStore:
    """The shared tables. Each method is one SQL statement."""

    triggers: dict[str, Trigger]
    fired: dict[Scheduler, Firing] = field(default_factory=dict)

    def select_due(self, now: int) -> list[Trigger]:
        """Return copies of the due rows, earliest first."""
        rows = [
            dataclasses.replace(row)
            for row in self.triggers.values()
            if row.state == TriggerState.WAITING and row.is_due(now)
        ]
        rows.sort(key=lambda row: (row.next_fire_time, row.key))
        return rows

    def update_state(self, key: str, *, expected: str, new: str) -> int:
        """Return the number of rows updated."""
        row = self.triggers.get(key)
        if row is None or row.state != expected:
            return 0
        row.state = new
        return 1

    def save(self, trigger: Trigger) -> None:
        self.triggers[trigger.key] = dataclasses.replace(trigger)

    def insert_fired(self, owner: Scheduler, trigger: Trigger) -> None:
        self.fired[owner] = Firing(trigger.key, trigger.next_fire_time)

    def delete_fired(self, owner: Scheduler) -> None:
        self.fired.pop(owner, None)


class TriggerAcquisition(Spec):
    ACQUIRE_WITHIN_LOCK = False

    store: JobStore = JobStore({"report": Trigger("report")})
    trigger_access: Lock = Lock()
    executions: Counter[Firing] = Counter()
    now: int = 0

    def in_lock(self, callback, *args):
        with (yield from self.trigger_access.acquire()):
            return (yield from callback(*args))

    def acquire_next(self, me: Scheduler):
        for trigger in self.store.select_due(self.now):
            yield "claim trigger"
            updated = self.store.update_state(
                trigger.key,
                expected=TriggerState.WAITING,
                new=TriggerState.ACQUIRED,
            )
            if updated:
                self.store.insert_fired(me, trigger)
                return trigger
        return None

    def fire(self, trigger: Trigger):
        if self.store.triggers[trigger.key].state != TriggerState.ACQUIRED:
            return None
        firing = Firing(trigger.key, trigger.next_fire_time)
        trigger.advance()
        yield "store trigger"
        self.store.save(trigger)
        return firing

    @process(Scheduler, fair="weak")
    def scheduler_thread(self, me: Scheduler) -> Steps:
        for _ in range(POLLS):
            yield "poll"
            if self.ACQUIRE_WITHIN_LOCK:
                trigger = yield from self.in_lock(self.acquire_next, me)
            else:
                trigger = yield from self.acquire_next(me)
            if trigger is None:
                continue
            yield "fire"
            firing = yield from self.in_lock(self.fire, trigger)
            if firing:
                yield "run job"
                self.executions[firing] += 1
            self.store.delete_fired(me)

    @action(by="clock")
    def tick(self) -> None:
        require(self.now < END_TIME)
        self.now += 1

    @invariant
    def fires_at_most_once(self) -> bool:
        return max(self.executions.values(), default=0) <= 1

    @invariant
    def never_fires_early(self) -> bool:
        return all(firing.scheduled_time <= self.now for firing in self.executions)


class TriggerAcquisitionFixed(TriggerAcquisition):
    ACQUIRE_WITHIN_LOCK = True
