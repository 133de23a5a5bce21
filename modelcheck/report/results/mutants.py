"""Result types for `mc mutate`: mutations, mutant statuses and the score."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING

from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.ir.module import Typed
    from modelcheck.semantics.results.verdict import Reason
    from modelcheck.semantics.trace import Trace
    from modelcheck.source.span import SourceFile, Span


class MutationKind(Enum):
    """A mutation operator."""

    GUARD = "drops a guard"
    THRESHOLD = "moves a threshold"
    QUANTIFIER = "swaps a quantifier"
    ASSIGNMENT = "skips an assignment"
    MESSAGE = "loses a message"
    CRASH = "stops half way"


@dataclass(frozen=True)
class Mutation:
    """A source edit that replaces `span` with `text`."""

    kind: MutationKind
    span: Span
    text: str


class MutantStatus(Enum):
    """The result of checking a mutant: `NOTICED` means killed, `UNNOTICED` survived."""

    NOTICED = "noticed"
    UNNOTICED = "unnoticed"
    SAME = "same"
    """Equivalent: it has the same states and transitions as the original."""
    REFUSED = "refused"
    """The mutated source is not a valid spec."""
    UNDECIDED = "undecided"
    """A limit was reached."""


@dataclass(frozen=True)
class Mutant:
    """A mutated spec and its status.

    `killed_by` names the claims and covers that detect it first. For a survivor, `trace` is a
    shortest trace that only the mutant allows, or only the original if `lacks_trace`.
    """

    change: Mutation
    status: MutantStatus
    killed_by: tuple[str, ...] = ()
    trace: Trace | None = None
    lacks_trace: bool = False


@dataclass(frozen=True)
class MutationResult:
    """A spec with all its mutants, in source order.

    `seconds` is CPU time, and `floor` the minimum required score. `cutoff` is the limit that ended
    the check of the original spec, which may therefore be violated.
    """

    spec: str
    module: Typed = field(repr=False)
    source: SourceFile = field(repr=False)
    mutants: tuple[Mutant, ...]
    seconds: float
    floor: int | None = None
    cutoff: Reason | None = None

    def with_status(self, *statuses: MutantStatus) -> tuple[Mutant, ...]:
        """Return the mutants that have one of `statuses`."""
        return tuple(each for each in self.mutants if each.status in statuses)

    @property
    def scored_count(self) -> int:
        """The number of mutants that are neither equivalent nor invalid."""
        return len(
            self.with_status(MutantStatus.NOTICED, MutantStatus.UNNOTICED, MutantStatus.UNDECIDED)
        )

    @property
    def score(self) -> int:
        """The percentage of killed mutants, rounded down; 100 if no mutant counts."""
        return self._percent_with_status(MutantStatus.NOTICED)

    @property
    def exit_code(self) -> ExitCode:
        """Success if the score reaches the floor; inconclusive if undecided mutants matter."""
        floor = self.floor or 0
        if self.cutoff is not None or (not floor and self.with_status(MutantStatus.UNDECIDED)):
            return ExitCode.INCONCLUSIVE
        if self.score >= floor:
            return ExitCode.HOLDS
        could_be = self._percent_with_status(MutantStatus.NOTICED, MutantStatus.UNDECIDED) >= floor
        return ExitCode.INCONCLUSIVE if could_be else ExitCode.UNREACHED

    def _percent_with_status(self, *statuses: MutantStatus) -> int:
        return (
            100 * len(self.with_status(*statuses)) // self.scored_count
            if self.scored_count
            else 100
        )
