"""A trip-booking saga as a Temporal workflow, with activity timeouts and retries.

Bug (temporalio/temporal-compensating-transactions#4, there with other activities): a compensation
is registered only after its activity succeeds. An activity that takes effect but times out is
never undone.
Fix: register the compensation first. Services remember a cancellation, so that they reject an
attempt that arrives after it.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass, field, replace

from modelcheck import Spec, Steps, action, invariant, leads_to, process, require, temporal

TRIPS = ("trip-1", "trip-2")
CAPACITY = {"hotel": 2, "flight": 1}
MAX_TIMEOUTS = 2


@dataclass(frozen=True)
class Ok:
    pass


@dataclass(frozen=True)
class Err:
    reason: str


Result = Ok | Err


@dataclass
class Service:
    capacity: int
    bookings: set[str] = field(default_factory=set)
    tombstones: set[str] = field(default_factory=set)

    def __contains__(self, trip: str) -> bool:
        return trip in self.bookings


@dataclass(frozen=True)
class Activity(ABC):
    trip: str
    service: str
    attempt: int = 1

    maximum_attempts = float("inf")

    @abstractmethod
    def apply(self, service: Service) -> Result:
        """Call the service. The call must be idempotent."""


class Book(Activity):
    maximum_attempts = 2

    def apply(self, service: Service) -> Result:
        if self.trip in service.tombstones:
            return Err("cancelled")
        if self.trip not in service and len(service.bookings) >= service.capacity:
            return Err("sold out")
        service.bookings.add(self.trip)
        return Ok()


class Cancel(Activity):
    def apply(self, service: Service) -> Result:
        service.bookings.discard(self.trip)
        service.tombstones.add(self.trip)
        return Ok()


@dataclass
class Server:
    """The current attempt of each workflow, and all attempts that workers have yet to run."""

    pending: dict[str, Activity] = field(default_factory=dict)
    dispatched: set[Activity] = field(default_factory=set)
    results: dict[str, Result] = field(default_factory=dict)

    def schedule(self, activity: Activity) -> None:
        self.pending[activity.trip] = activity
        self.dispatched.add(activity)

    def complete(self, activity: Activity, result: Result) -> None:
        if self.pending.get(activity.trip) == activity:
            del self.pending[activity.trip]
            self.results[activity.trip] = result

    def time_out(self, trip: str) -> None:
        activity = self.pending[trip]
        if activity.attempt < activity.maximum_attempts:
            self.schedule(replace(activity, attempt=activity.attempt + 1))
        else:
            self.complete(activity, Err("timeout"))


class BookingSaga(Spec):
    server: Server = Server()
    services: dict[str, Service] = {name: Service(n) for name, n in CAPACITY.items()}
    outcomes: dict[str, Result] = {}
    timeouts: int = 0

    def execute_activity(self, activity: Activity):
        self.server.schedule(activity)
        yield "await activity"
        require(activity.trip in self.server.results)
        return self.server.results.pop(activity.trip)

    def run_step(self, forward: Activity, undo: Activity, compensations: list[Activity]):
        result = yield from self.execute_activity(forward)
        if isinstance(result, Ok):
            compensations.append(undo)
        return result

    @process(TRIPS, fair="weak")
    def workflow(self, trip: str) -> Steps:
        compensations: list[Activity] = []
        for name in CAPACITY:
            result = yield from self.run_step(Book(trip, name), Cancel(trip, name), compensations)
            if isinstance(result, Err):
                for undo in reversed(compensations):
                    yield from self.execute_activity(undo)
                break
        self.outcomes[trip] = result

    @action(by="worker", fair="weak")
    def run_activity(self, activity: Activity) -> None:
        require(activity in self.server.dispatched)
        self.server.dispatched.remove(activity)
        self.server.complete(activity, activity.apply(self.services[activity.service]))

    @action(by="server")
    def start_to_close_timeout(self, trip: str) -> None:
        require(trip in self.server.pending)
        require(self.timeouts < MAX_TIMEOUTS)
        self.timeouts += 1
        self.server.time_out(trip)

    @invariant
    def all_or_nothing(self) -> bool:
        for trip, outcome in self.outcomes.items():
            booked = [trip in service for service in self.services.values()]
            if not all(booked) if isinstance(outcome, Ok) else any(booked):
                return False
        return True

    @invariant
    def never_overbooked(self) -> bool:
        return all(len(s.bookings) <= s.capacity for s in self.services.values())

    @temporal
    def workflows_close(self):
        return leads_to(lambda: not self.outcomes, lambda: set(self.outcomes) == set(TRIPS))


class BookingSagaFixed(BookingSaga):
    def run_step(self, forward: Activity, undo: Activity, compensations: list[Activity]):
        compensations.append(undo)
        return (yield from self.execute_activity(forward))
