"""Collection literals with `*` unpacking, and enum members compared by identity."""

from __future__ import annotations

from enum import Enum
from typing import Annotated

from annotated_types import MaxLen

from modelcheck.lang import Ordered, Spec, action, init, invariant, require


class Line(Ordered, size=2):
    """A log line."""


class Mode(Enum):
    """Whether a log takes lines."""

    OPEN = "open"
    CLOSED = "closed"


class Log(Spec):
    """A log that is copied in every step."""

    log: Annotated[list[Line], MaxLen(5)]
    seen: set[Line]
    at: dict[Line, bool]
    mode: Mode
    before: Mode | None

    @init
    def start(self) -> None:
        self.log = []
        self.seen = {*Line}
        self.at = {**{line: False for line in Line}}
        self.mode = Mode.OPEN
        self.before = None

    @action
    def write(self, line: Line) -> None:
        require(self.mode is Mode.OPEN and len(self.log) < 3)
        self.log = [line, *self.log, *self.log[:1], line]
        self.seen = {*self.seen, *self.log} - {line}
        self.at = {**self.at, line: True}

    @action
    def switch(self) -> None:
        self.before = self.mode
        self.mode = Mode.CLOSED if self.mode is not Mode.CLOSED else Mode.OPEN

    @invariant
    def copies_are_equal(self) -> bool:
        return [*self.log] == self.log and {**self.at} == self.at and {*self.seen} == self.seen

    @invariant
    def it_switches(self) -> bool:
        return self.before is not self.mode

    @invariant
    def keys_are_sets(self) -> bool:
        everything = frozenset(Line)
        return (
            self.at.keys() == everything
            and self.at.keys() >= self.seen
            and (everything - self.at.keys()) | (self.at.keys() & self.seen) == self.seen
        )
