from __future__ import annotations

from typing import NamedTuple

from modelcheck.lang import Spec, Symmetric, action, init


class Process(Symmetric, size=2):
    """Processes."""


class Vote(NamedTuple):
    """One process's vote for another."""

    voter: Process
    choice: Process = next(iter(Process))


class Election(Spec):
    """Processes vote for the chair."""

    cast: set[Vote]

    @init
    def start(self) -> None:
        self.cast = set()

    @action
    def vote(self, p: Process) -> None:
        self.cast.add(Vote(p))  # error: MC185
