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
    """What is changed in a protocol."""

    GUARD = "drops a guard"
    THRESHOLD = "moves a threshold"
    QUANTIFIER = "swaps a quantifier"
    ASSIGNMENT = "skips an assignment"
    MESSAGE = "loses a message"
    CRASH = "stops half way"


@dataclass(frozen=True)
class Mutation:
    """One change of a file: what stands at `span` is replaced by `text`."""

    kind: MutationKind
    span: Span
    text: str


class MutantStatus(Enum):
    """What became of a mutant."""

    NOTICED = "noticed"
    UNNOTICED = "unnoticed"
    SAME = "same"
    """It has the states and steps of the protocol: there is nothing to notice."""
    REFUSED = "refused"
    """The change gives no spec."""
    UNDECIDED = "undecided"
    """A limit came first."""


@dataclass(frozen=True)
class Mutant:
    """A changed protocol, and what became of it.

    `by` names the claims and covers that notice it first.  Of one that none notices, `run` is a
    shortest run that one of the two has and the other has not: the mutant, or the protocol where
    the mutant `lacks` something.
    """

    change: Mutation
    fate: MutantStatus
    by: tuple[str, ...] = ()
    run: Trace | None = None
    lacks: bool = False


@dataclass(frozen=True)
class MutationResult:
    """A spec with all its mutants, in the order of the text.

    `seconds` are those of processors; `floor` is the least score that is asked for.  `cutoff`
    is the limit that ended the check of the spec itself, which may therefore be violated.
    """

    spec: str
    module: Typed = field(repr=False)
    source: SourceFile = field(repr=False)
    mutants: tuple[Mutant, ...]
    seconds: float
    floor: int | None = None
    cutoff: Reason | None = None

    def having(self, *fates: MutantStatus) -> tuple[Mutant, ...]:
        """Give the mutants of which one of these became."""
        return tuple(each for each in self.mutants if each.fate in fates)

    @property
    def counted(self) -> int:
        """How many mutants there were to notice."""
        return len(
            self.having(MutantStatus.NOTICED, MutantStatus.UNNOTICED, MutantStatus.UNDECIDED)
        )

    @property
    def score(self) -> int:
        """How many of a hundred are noticed, rounded down; all, where there is none to notice."""
        return self._percent(MutantStatus.NOTICED)

    @property
    def exit_code(self) -> ExitCode:
        """Tell whether the score is high enough, or could be if all were decided."""
        floor = self.floor or 0
        if self.cutoff is not None or (not floor and self.having(MutantStatus.UNDECIDED)):
            return ExitCode.INCONCLUSIVE
        if self.score >= floor:
            return ExitCode.HOLDS
        could_be = self._percent(MutantStatus.NOTICED, MutantStatus.UNDECIDED) >= floor
        return ExitCode.INCONCLUSIVE if could_be else ExitCode.UNREACHED

    def _percent(self, *fates: MutantStatus) -> int:
        return 100 * len(self.having(*fates)) // self.counted if self.counted else 100
