"""The guarantees of consensus: Cachin, Guerraoui and Rodrigues, modules 5.1 and 5.2."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Generic, Literal, TypeAlias, TypeVar

from modelcheck.guarantees.history import History, never_fails
from modelcheck.lang import (
    Elements,
    Formula,
    Ghost,
    always,
    cover,
    eventually,
    implies,
    invariant,
    temporal,
)

P = TypeVar("P")
V = TypeVar("V")

ConsensusGuarantee: TypeAlias = Literal[
    "validity", "integrity", "agreement", "uniform_agreement", "termination"
]


class ConsensusHistory(History, Generic[P, V]):
    """Records `propose` and `decide` events, and claims the guarantees in `promises`.

    Values must be immutable. A field stays empty unless a promise needs it.
    """

    processes: Elements[P]
    is_correct: Callable[[P], bool]

    proposed: Ghost[set[V]]
    has_decision: Ghost[bool]
    deciders: Ghost[set[P]]
    decided: Ghost[dict[P, set[V]]]
    unproposed_at: Ghost[set[P]]
    repeated_at: Ghost[set[P]]

    def __init__(
        self,
        processes: Elements[P],
        promises: Collection[ConsensusGuarantee] = (),
        is_correct: Callable[[P], bool] = never_fails,
    ) -> None:
        """Start with no events; `is_correct(p)` returns whether `p` has not failed so far."""
        self.processes = processes
        self.promises = promises
        self.is_correct = is_correct
        self.proposed = set()
        self.has_decision = False
        self.deciders = set()
        self.decided = {p: set() for p in processes}
        self.unproposed_at = set()
        self.repeated_at = set()

    def has_claim(self, name: str) -> bool:
        """Claim the promised guarantees, and cover a decision, without which they are vacuous."""
        return name == "some_decision" or self.is_promised(name)

    def propose(self, process: P, value: V) -> None:  # reports name the proposer
        """Record that `process` proposes `value`."""
        if self.is_promised("validity"):
            self.proposed.add(value)

    def decide(self, process: P, value: V) -> None:
        """Record that `process` decides `value`."""
        self.has_decision = True
        if self.is_promised("validity") and value not in self.proposed:
            self.unproposed_at.add(process)
        if self.is_promised("integrity") and process in self.deciders:
            self.repeated_at.add(process)
        if self.is_promised("integrity") or self.is_promised("termination"):
            self.deciders.add(process)
        if self.is_promised("agreement") or self.is_promised("uniform_agreement"):
            self.decided[process].add(value)

    def _agree(self, process: P, other: P) -> bool:
        return process == other or all(
            a == b for a in self.decided[process] for b in self.decided[other]
        )

    @invariant
    def validity(self, process: P) -> bool:
        """A process decides only a value that was proposed."""
        return process not in self.unproposed_at

    @invariant
    def integrity(self, process: P) -> bool:
        """A process decides at most once."""
        return process not in self.repeated_at

    @invariant
    def agreement(self, process: P, other: P) -> bool:
        """No two correct processes decide differently."""
        return not (self.is_correct(process) and self.is_correct(other)) or self._agree(
            process, other
        )

    @invariant
    def uniform_agreement(self, process: P, other: P) -> bool:
        """No two processes decide differently."""
        return self._agree(process, other)

    @temporal
    def termination(self, process: P) -> Formula:
        """Every correct process eventually decides."""
        return implies(
            always(lambda: self.is_correct(process)), eventually(lambda: process in self.deciders)
        )

    @cover
    def some_decision(self) -> bool:
        """Some process decides."""
        return self.has_decision

    # No promise names this cover: it tells `mc classify` which guarantees hold trivially.

    @cover
    def some_failure(self) -> bool:
        """Some process fails."""
        return not all(self.is_correct(p) for p in self.processes)
