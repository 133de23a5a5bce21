"""The guarantees of consensus: Cachin, Guerraoui and Rodrigues, modules 5.1 and 5.2."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final, Generic, Literal, TypeAlias, TypeVar

from modelcheck.guarantees.history import History, never_fails
from modelcheck.lang import (
    Elements,
    Formula,
    Ghost,
    always,
    cover,
    eventually,
    fail,
    implies,
    invariant,
    old,
    temporal,
)

P = TypeVar("P")
V = TypeVar("V")
C = TypeVar("C")

ConsensusGuarantee: TypeAlias = Literal[
    "validity", "integrity", "agreement", "uniform_agreement", "termination"
]

_NEEDED_BY: Final[dict[str, tuple[ConsensusGuarantee, ...]]] = {
    "proposed": ("validity",),
    "deciders": ("integrity", "termination"),
    "decided": ("agreement", "uniform_agreement"),
    "unproposed_at": ("validity",),
    "repeated_at": ("integrity",),
}


class ConsensusHistory(History, Generic[P, V]):
    """Records `propose` and `decide` events, and claims the guarantees in `promises`.

    Values must be immutable. A field exists only if a promise needs it.

    The cover `some_decision` fails a spec that never decides.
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
        promises: Collection[ConsensusGuarantee] | tuple[ConsensusGuarantee, ...] = (),
        is_correct: Callable[[P], bool] = never_fails,
        recovers: bool = False,  # noqa: FBT002  # a component has no keyword-only arguments
    ) -> None:
        """Start with no events; `is_correct(p)` returns whether `p` has not failed so far.

        With `recovers`, it returns whether `p` is up, and `p` is correct if it eventually stays up.
        """
        self.processes = processes
        self.promises = promises
        self.is_correct = is_correct
        self.recovers = recovers
        if self.has_claim("validity"):
            self.proposed = set()
            self.unproposed_at = set()
        if self.has_field("deciders"):
            self.deciders = set()
        else:
            self.has_decision = False
        if self.has_field("decided"):
            self.decided = {p: set() for p in processes}
        if self.has_claim("integrity"):
            self.repeated_at = set()

    def has_claim(self, name: str) -> bool:
        """Claim the promised guarantees, and cover a decision, without which they are vacuous."""
        if name == "recovers":  # asked here so that the compiler drops the branch
            return self.has_option(name)
        is_added = self.is_added_by_subclass(name, ConsensusHistory)
        return is_added or name == "some_decision" or self.is_promised(name)

    def has_field(self, name: str) -> bool:
        """Store only what the promised guarantees need."""
        if name == "has_decision":
            return not self.has_field("deciders")
        return name not in _NEEDED_BY or any(map(self.has_claim, _NEEDED_BY[name]))

    def propose(self, process: P, value: V) -> None:
        """Record that `process` proposes `value`."""
        if process not in self.processes:
            fail("the proposer is not one of the history's processes")
        if self.has_claim("validity"):
            self.proposed.add(value)

    def submit(self, client: C, value: V) -> None:  # traces show the client
        """Record that `client`, which need not be one of `processes`, proposes `value`."""
        if self.has_claim("validity"):
            self.proposed.add(value)

    def decide(self, process: P, value: V) -> None:
        """Record that `process` decides `value`."""
        if process not in self.processes:
            fail("the process that decides is not one of the history's processes")
        if self.has_claim("validity") and value not in self.proposed:
            self.unproposed_at.add(process)
        if self.has_claim("integrity") and process in self.deciders:
            self.repeated_at.add(process)
        if self.has_field("deciders"):
            self.deciders.add(process)
        else:
            self.has_decision = True
        if self.has_field("decided"):
            self.decided[process].add(value)

    # The vocabulary for lemmas.  The guarantees do not call it, since a subclass may override it.

    def was_proposed(self, value: V) -> bool:
        """Return whether `value` was proposed or submitted.

        Needs `validity`.
        """
        if not self.has_field("proposed"):
            fail("`was_proposed` needs the promise `validity`")
        return value in self.proposed

    def has_decided(self, process: P) -> bool:
        """Return whether `process` has decided.

        Needs any promise but `validity`.
        """
        if self.has_field("deciders"):
            return process in self.deciders
        if not self.has_field("decided"):
            fail("`has_decided` needs a promise about decisions, such as `integrity`")
        return any(True for _ in self.decided[process])

    def has_decided_value(self, process: P, value: V) -> bool:
        """Return whether `process` has decided `value`.

        Needs `agreement` or `uniform_agreement`.
        """
        if not self.has_field("decided"):
            fail("`has_decided_value` needs the promise `agreement` or `uniform_agreement`")
        return value in self.decided[process]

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
        if self.has_claim("recovers"):
            return implies(
                eventually(always(lambda: self.is_correct(process))),
                eventually(lambda: process in self.deciders),
            )
        return implies(
            always(lambda: self.is_correct(process)), eventually(lambda: process in self.deciders)
        )

    @cover
    def some_decision(self) -> bool:
        """Some process decides."""
        if self.has_field("deciders"):
            return len(self.deciders) > 0
        return self.has_decision

    # No promise names these covers: `runner/history_covers.py` says what each of them shows.

    @cover
    def two_values(self) -> bool:
        """Two values are proposed, or the proposals do not account for the decisions."""
        return len(self.proposed) > 1 or len(self.unproposed_at) > 0

    @cover
    def two_deciders(self) -> bool:
        """Two processes decide."""
        return len(self.deciders) > 1

    @cover
    def two_correct_deciders(self) -> bool:
        """Two processes that have not failed have decided."""
        return sum(1 for p in self.processes if p in self.deciders and self.is_correct(p)) > 1

    @cover
    def some_correct(self) -> bool:
        """Some process has not failed."""
        return any(self.is_correct(p) for p in self.processes)

    @cover
    def some_failure(self) -> bool:
        """Some process fails."""
        return not all(self.is_correct(p) for p in self.processes)

    @cover
    def some_recovery(self) -> bool:
        """Some process that had failed is correct again."""
        return any(self.is_correct(p) and not old(self).is_correct(p) for p in self.processes)
