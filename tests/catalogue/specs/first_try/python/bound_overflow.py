"""A clock that exceeds its declared bound."""
from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import Spec, Symmetric, action, init


class Worker(Symmetric, size=2): ...


class Clock(Spec):
    now: Annotated[int, Interval(ge=0, le=3)]
    seen: set[Worker]

    @init
    def start(self) -> None:
        self.now = 0
        self.seen = set()

    @action
    def tick(self, w: Worker) -> None:
        self.now += 1
        self.seen.add(w)
