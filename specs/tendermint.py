"""Tendermint: Byzantine consensus in rounds, with locks and a rotating proposer.

In each round, the proposer suggests a value and the processes prevote on it. A quorum of prevotes
for a value is a "polka". A process that sees the polka in time locks the value and precommits it,
and a quorum of precommits decides it. A locked process rejects other values, unless they come with
a polka that is at least as recent as its lock. A proposer suggests the value of the latest polka
that it has seen, its "valid value", so that eventually nobody rejects.

Source: E. Buchman, J. Kwon and Z. Milosevic, "The latest gossip on BFT consensus",
arXiv:1807.04938, Algorithm 1, for one height.

Assumptions: `F` of `N` processes are Byzantine, and all have the same voting power. The network is
asynchronous until it stabilises, which it does at the start of some round. After that, gossip
brings whatever one correct process has received to all others before their timeouts expire. Faulty
processes can still time their own messages so that only some processes receive them in time.

Abstractions: only correct processes are modelled. Faulty ones add up to `F` votes for any value,
separately for each receiver, and take the last `F` turns as proposer. Every value is valid.

There is one round number. A process only votes in its current round and never returns to an earlier
one, so the steps of an execution can be sorted by round. A process that lags or skips a round takes
no step in it.

Votes for nil are not stored: they only start timeouts, and a round may time out at any moment
unless synchrony forbids it. The precommits of a round are the locks taken in it. Of past polkas,
only the latest for each value is kept, and only while it can override a lock.

A proposal and its prevotes are one step, in which every process prevotes if its lock allows it.
Losing a proposal has the same effect as losing the prevotes that follow it.

Decisions are stored without the process that made them. A process decides in the round of the
precommits and continues to vote, which covers the executions in which it decides later. The model
ends when the network is stable and a process has decided, since gossip then brings the same
precommits to all the others.

The round number is unbounded. `SPREAD` bounds the age of locks and valid values while the network
is asynchronous; nothing is cut off after it stabilises.
"""

from __future__ import annotations

from enum import Enum
from typing import Final, NamedTuple

from modelcheck import (
    Formula,
    Monotonic,
    Ordered,
    Spec,
    action,
    assume,
    constraint,
    cover,
    final,
    invariant,
    leads_to,
    oneof,
    require,
    temporal,
    variant,
)
from modelcheck.guarantees import ConsensusHistory

N: Final[int] = 4
"""The number of processes, including faulty ones."""

F: Final[int] = 1
"""The number of faulty processes."""

QUORUM: Final[int] = N - F
"""The most votes that a process can wait for: the paper's 2 f + 1, where N = 3 f + 1."""

SPREAD: Final[int] = 2
"""The greatest age of a lock or a valid value, in rounds, before the network stabilises."""


class Process(Ordered, size=N - F):
    """A correct process."""


class Value(Enum):
    """A block that may be decided."""

    A = "A"
    B = "B"


class Round(Monotonic, period=N):
    """A round number; the proposer repeats every `N` rounds."""


class Polka(NamedTuple):
    """A quorum of prevotes for a value in a round."""

    value: Value
    round: Round


class Tendermint(Spec):
    """Correct processes agree, and decide once the network is stable (for locks of bounded age)."""

    round: Round = Round(0)
    stable: bool = False
    proposal: Value | None = None
    """The value suggested in this round by a correct proposer."""
    rejected_by: set[Process] = set()
    """The processes whose locks made them prevote nil on `proposal`."""
    locked: dict[Process, Polka] = {}
    """The paper's lockedValue and lockedRound."""
    valid: dict[Process, Polka] = {}
    """The paper's validValue and validRound."""
    polkas: dict[Value, Round] = {}
    """The latest round in which the faulty processes could complete a polka for each value."""
    decided: set[Value] = set()
    """The values that some correct process has decided."""
    history: ConsensusHistory[Process, Value] = ConsensusHistory(Process)

    @action(by="time", fair="strong")
    def stabilise(self) -> None:
        """The global stabilisation time: this round and all later ones are synchronous."""
        require(not self.stable and not self.has_prevotes())
        self.stable = True

    @action(fair="weak")
    def propose(self, p: Process) -> None:
        """The proposer suggests its valid value, or any if it has none, and all prevote."""
        require(self.is_proposer(p) and not self.has_prevotes() and not self.quiet())
        known = self.polka_to_propose(p)
        value = oneof(Value) if known is None else known.value
        since = None if known is None else known.round
        self.proposal = value
        self.history.propose(p, value)
        self.rejected_by = {q for q in Process if not self.accepts(q, value, since)}
        if len(Process) - len(self.rejected_by) + F >= QUORUM:
            self.polkas[value] = self.round

    @action(by="a traitor", fault=True)
    def equivocate(self) -> None:
        """A faulty proposer sends each process some value that it accepts, and all prevote."""
        require(self.round % N >= len(Process) and not self.has_prevotes() and not self.quiet())
        prevotes = {
            p: oneof(v for v in Value if self.accepts(p, v, self.polkas.get(v))) for p in Process
        }
        for p in Process:
            self.history.submit("a traitor", prevotes[p])
        for value in Value:
            if sum(1 for p in Process if prevotes[p] == value) + F >= QUORUM:
                self.polkas[value] = self.round

    @action(fair="weak")
    def lock(self, p: Process, value: Value) -> None:
        """A process sees a polka of correct prevotes, locks its value and precommits it."""
        require(self.proposal == value and self.correct_prevotes() >= QUORUM)
        self.precommit(p, value)

    @action(fault=True, hears="a traitor")
    def lock_with_faulty_help(self, p: Process, value: Value) -> None:
        """Faulty prevotes complete a polka for this process, which locks and precommits."""
        require(self.polkas.get(value) == self.round and self.correct_prevotes() < QUORUM)
        self.precommit(p, value)

    @action
    def see_polka_late(self, p: Process, value: Value) -> None:
        """A process sees a polka after it has precommitted nil, and only updates `valid`."""
        require(self.polkas.get(value) == self.round)
        require(p not in self.valid or self.valid[p].round < self.round)
        self.update_valid(p, value)

    @action(fair="weak")
    def decide(self, p: Process, value: Value) -> None:
        """A process receives a quorum of correct precommits, and decides."""
        require(value not in self.decided and self.precommits(value) >= QUORUM)
        self.record_decision(value)

    @action(fault=True, hears="a traitor")
    def decide_with_faulty_help(self, p: Process, value: Value) -> None:
        """Faulty precommits complete a quorum for this process, which decides."""
        require(value not in self.decided and QUORUM - F <= self.precommits(value) < QUORUM)
        self.record_decision(value)

    @action(by="time", fair="weak")
    def next_round(self) -> None:
        """The round times out. In a stable network, gossip first spreads the polka of a lock."""
        require(not self.quiet() and not (self.stable and self.is_step_due()))
        for value in Value:
            if self.stable and self.precommits(value) > 0:
                for p in Process:
                    self.update_valid(p, value)
        self.round += 1
        self.proposal = None
        self.rejected_by = set()
        self.polkas = {
            v: r
            for v, r in self.polkas.items()
            if any(lock.value != v and lock.round <= r for lock in self.locked.values())
        }

    def is_proposer(self, p: Process) -> bool:
        """Whether it is the turn of `p` to propose."""
        return self.round % N == sum(1 for q in Process if q < p)

    def polka_to_propose(self, p: Process) -> Polka | None:
        """Return the polka whose value `p` must propose, if any."""
        return self.valid.get(p)

    def accepts(self, p: Process, value: Value, since: Round | None) -> bool:
        """Whether `p` prevotes for `value`, proposed with a polka from the round `since`."""
        lock = self.locked.get(p)
        return lock is None or lock.value == value or (since is not None and lock.round <= since)

    def precommit(self, p: Process, value: Value) -> None:
        """Lock `value`; a process precommits at most once in a round."""
        require(p not in self.locked or self.locked[p].round < self.round)
        self.locked[p] = Polka(value, self.round)
        self.update_valid(p, value)

    def record_decision(self, value: Value) -> None:
        """Record a decision for every process, since gossip will bring it the same precommits."""
        self.decided.add(value)
        for p in Process:
            self.history.decide(p, value)

    def update_valid(self, p: Process, value: Value) -> None:
        """Record the first polka that `p` sees in this round."""
        if p not in self.valid or self.valid[p].round < self.round:
            self.valid[p] = Polka(value, self.round)

    def has_prevotes(self) -> bool:
        """Whether this round's proposal has been made."""
        return self.proposal is not None or self.round in self.polkas.values()

    def correct_prevotes(self) -> int:
        """Return the number of correct prevotes for a correct proposer's value."""
        return 0 if self.proposal is None else len(Process) - len(self.rejected_by)

    def precommits(self, value: Value) -> int:
        """Return the number of correct precommits for `value` in this round."""
        return sum(1 for lock in self.locked.values() if lock == Polka(value, self.round))

    def is_step_due(self) -> bool:
        """Whether synchrony guarantees a proposal, a polka or a decision before the timeout."""
        return (
            (self.round % N < len(Process) and self.proposal is None)
            or self.correct_prevotes() >= QUORUM
            or any(self.precommits(value) >= QUORUM for value in Value)
        )

    def is_within(self, rounds: int) -> bool:
        """Whether no lock or valid value is more than this many rounds old."""
        return all(self.round - each.round <= rounds for each in self.locked.values()) and all(
            self.round - each.round <= rounds for each in self.valid.values()
        )

    @assume
    def enough_processes(self) -> bool:
        """The resilience condition: fewer than a third of the processes are faulty."""
        return N > 3 * F

    @constraint(within=True)
    def recent_locks(self) -> bool:
        """Until the network stabilises, locks and valid values are at most `SPREAD` rounds old."""
        return self.stable or self.is_within(SPREAD)

    @final
    def quiet(self) -> bool:
        """A process has decided, and the network is stable."""
        return self.stable and len(self.decided) > 0

    @invariant
    def agreement(self) -> bool:
        """No two correct processes decide different values."""
        return len(self.decided) <= 1

    @temporal
    def termination(self) -> Formula:
        """Once the network is stable, a value is eventually decided."""
        return leads_to(lambda: self.stable, lambda: len(self.decided) > 0)

    @cover
    def conflicting_locks(self) -> bool:
        """The network is stable, and two processes are locked on different values."""
        return self.stable and len({lock.value for lock in self.locked.values()}) > 1

    @cover
    def lock_overridden(self, p: Process) -> bool:
        """A process prevotes against its lock, because of a more recent polka."""
        return (
            self.proposal is not None
            and p in self.locked
            and self.locked[p].value != self.proposal
            and p not in self.rejected_by
        )

    @cover
    def decided_against_a_lock(self) -> bool:
        """A value is decided while a process is still locked on the other."""
        return self.quiet() and any(lock.value not in self.decided for lock in self.locked.values())


@variant(breaks="termination")
class WithoutValidValue(Tendermint):
    """Propose the locked value: a traitor renews two conflicting locks in turn, forever.

    A proposer does not learn of a polka that it sees too late to lock, so the process with the most
    recent lock always rejects. Earlier versions of Tendermint had this livelock: see Y.
    Amoussou-Guenou, A. Del Pozzo, M. Potop-Butucaru and S. Tucci-Piergiovanni, "Correctness and
    fairness of Tendermint-core blockchains", arXiv:1805.08429, and the schedule for four processes
    in github.com/tendermint/tendermint/issues/7900.

    The counterexample is a lasso that repeats with every round number 4 higher. Two processes are
    locked on different values. When one proposes, the other rejects, because its own lock is more
    recent. The traitor then completes the quorum of prevotes for the proposer alone, which renews
    the proposer's lock, and the roles are swapped.
    """

    def polka_to_propose(self, p: Process) -> Polka | None:
        """Return the lock of `p`."""
        return self.locked.get(p)

    def update_valid(self, p: Process, value: Value) -> None:
        """There is no valid value."""

    @constraint(within=True)
    def recent_locks(self) -> bool:
        """Rounds now continue in a stable network, where a lock may last for one rotation."""
        return self.is_within(N if self.stable else SPREAD)


@variant(breaks="agreement")
class StalePolka(Tendermint):
    """Let any polka override a lock, even an older one: a decided value can be replaced."""

    def accepts(self, p: Process, value: Value, since: Round | None) -> bool:
        """The rounds of the polka and the lock are not compared."""
        return since is not None or super().accepts(p, value, since)


@variant(breaks="agreement", parameters={"N": 3})
class ThreeProcesses(Tendermint):
    """One fault among three, N = 3 F: two quorums may have only the traitor in common."""
