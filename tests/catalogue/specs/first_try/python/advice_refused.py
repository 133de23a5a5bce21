"""Assigns to a field of a frozen dataclass, which raises."""
from dataclasses import dataclass
from enum import Enum

from modelcheck.lang import Spec, action, init


class Name(Enum):
    A = 1
    B = 2


@dataclass(frozen=True)
class Message:
    clock: tuple[int, ...]


@dataclass(frozen=True)
class Job:
    done: bool


class Jobs(Spec):
    network: set[Message]
    jobs: dict[Name, Job]
    held: Name | None

    @init
    def start(self) -> None:
        self.network = set()
        self.jobs = {n: Job(False) for n in Name}
        self.held = None

    @action
    def finish(self, n: Name) -> None:
        job = self.jobs[n]
        job.done = True

    @action
    def take(self) -> None:
        self.held = next((n for n, j in self.jobs.items() if not j.done), None)
