"""Two-phase commit with a liveness claim: every resource manager learns of a commit.

Source: J. Gray and L. Lamport, "Consensus on transaction commit", ACM TODS 31(1), 2006, whose TLA+
module TwoPhase this follows.

Assumptions: messages are never lost and may be received repeatedly; receiving the commit decision
is weakly fair.
"""

from __future__ import annotations

from enum import Enum
from typing import NamedTuple

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    init,
    invariant,
    leads_to,
    require,
    temporal,
)


class ResourceManager(Symmetric, size=8):
    """A participant in the transaction."""


class Participant(Enum):
    """The state of a resource manager."""

    WORKING = "working"
    PREPARED = "prepared"
    COMMITTED = "committed"
    ABORTED = "aborted"


class Coordinator(Enum):
    """The state of the transaction manager."""

    INIT = "init"
    COMMITTED = "committed"
    ABORTED = "aborted"


class Decision(Enum):
    """The transaction manager's message to everyone."""

    COMMIT = "commit"
    ABORT = "abort"


class Prepared(NamedTuple):
    """A resource manager's message to the transaction manager."""

    sender: ResourceManager


class Decided(Spec):
    """A commit eventually reaches every resource manager."""

    rm: dict[ResourceManager, Participant]
    tm: Coordinator
    prepared: set[ResourceManager]
    messages: set[Prepared | Decision]

    @init
    def start(self) -> None:
        """All resource managers are working, and no message has been sent."""
        self.rm = {r: Participant.WORKING for r in ResourceManager}
        self.tm = Coordinator.INIT
        self.prepared = set()
        self.messages = set()

    @action
    def tm_receive_prepared(self, r: ResourceManager) -> None:
        """The transaction manager learns that `r` has prepared."""
        require(self.tm == Coordinator.INIT and Prepared(r) in self.messages)
        self.prepared.add(r)

    @action
    def tm_commit(self) -> None:
        """The transaction manager commits: everyone has prepared."""
        require(self.tm == Coordinator.INIT and len(self.prepared) == len(ResourceManager))
        self.tm = Coordinator.COMMITTED
        self.messages.add(Decision.COMMIT)

    @action
    def tm_abort(self) -> None:
        """The transaction manager aborts unilaterally."""
        require(self.tm == Coordinator.INIT)
        self.tm = Coordinator.ABORTED
        self.messages.add(Decision.ABORT)

    @action
    def rm_prepare(self, r: ResourceManager) -> None:
        """A resource manager prepares, and notifies the transaction manager."""
        require(self.rm[r] == Participant.WORKING)
        self.rm[r] = Participant.PREPARED
        self.messages.add(Prepared(r))

    @action
    def rm_choose_to_abort(self, r: ResourceManager) -> None:
        """A resource manager that has not prepared aborts unilaterally, without a message."""
        require(self.rm[r] == Participant.WORKING)
        self.rm[r] = Participant.ABORTED

    @action(fair="weak")
    def rm_receive_commit(self, r: ResourceManager) -> None:
        """A resource manager receives the decision to commit."""
        require(Decision.COMMIT in self.messages)
        self.rm[r] = Participant.COMMITTED

    @action
    def rm_receive_abort(self, r: ResourceManager) -> None:
        """A resource manager receives the decision to abort."""
        require(Decision.ABORT in self.messages)
        self.rm[r] = Participant.ABORTED

    @invariant
    def tc_consistent(self, a: ResourceManager, b: ResourceManager) -> bool:
        """No resource manager has committed while another has aborted."""
        return not (self.rm[a] == Participant.COMMITTED and self.rm[b] == Participant.ABORTED)

    @temporal
    def committed_everywhere(self, r: ResourceManager) -> Formula:
        """If the transaction commits, every resource manager eventually does."""
        return leads_to(
            lambda: self.tm == Coordinator.COMMITTED, lambda: self.rm[r] == Participant.COMMITTED
        )
