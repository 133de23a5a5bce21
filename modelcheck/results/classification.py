"""Result types for `mc classify`: one row of verdicts per history and model."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING

from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.ir.temporal import FairKind
    from modelcheck.results.sweep import Point
    from modelcheck.results.verdict import Statistics
    from modelcheck.source.diagnostic import Diagnostic


class GuaranteeVerdict(Enum):
    """The verdict on one guarantee."""

    HOLDS = "holds"
    WITHIN = "holds within"
    """Holds in the states within the constraints that `--within` accepts."""
    VIOLATED = "violated"
    VACUOUS = "vacuous"
    """Not violated, but the history never records one of its events."""
    INCONCLUSIVE = "inconclusive"


@frozen
class Counterexample:
    """A summary of a counterexample, and the command that prints it.

    `loop` is the step at which the cycle of a lasso starts.  Without `is_shortest`, a shorter one
    may exist.  The guarantee would hold with the `missing_fairness`, if there is any.
    """

    length: int
    command: str
    loop: int | None = None
    explanation: str | None = None
    missing_fairness: tuple[tuple[str, FairKind], ...] = ()
    is_shortest: bool = True


@frozen
class GuaranteeResult:
    """The verdict on a guarantee.

    `reason` says why it is inconclusive or vacuous, or why it holds only trivially.
    """

    name: str
    verdict: GuaranteeVerdict
    counterexample: Counterexample | None = None
    reason: str | None = None

    @property
    def holds(self) -> bool:
        """Whether it holds, possibly within constraints."""
        return self.verdict in {GuaranteeVerdict.HOLDS, GuaranteeVerdict.WITHIN}

    @property
    def is_trivial(self) -> bool:
        """Whether it holds only because the model never tests it."""
        return self.holds and self.reason is not None


@frozen
class Row:
    """The guarantees of the history in the field `history` of `spec`, at one point of the grid.

    `kind` names the history's class in `modelcheck.guarantees`, or else its own.  `outside` names
    the false assumptions.  `error` is the message of an evaluation error, and how to see it.
    """

    spec: str
    point: Point
    history: str
    kind: str
    guarantees: tuple[GuaranteeResult, ...]
    exit_code: int
    model: str
    statistics: Statistics
    outside: tuple[str, ...] = ()
    within: tuple[str, ...] = ()
    error: Counterexample | None = None
    notes: tuple[str, ...] = ()
    slowdowns: tuple[str, ...] = ()
    """Those of the `notes` that concern only the speed of the search."""
    variant_of: str | None = None
    """The spec with which this variant was classified."""
    has_recovery: bool = False
    """Whether a process recovers although the history takes failures to be permanent."""


@frozen
class Unclassified:
    """A spec that could not be checked at one point of the grid."""

    spec: str
    point: Point
    exit_code: int
    diagnostics: tuple[Diagnostic, ...]


@frozen
class Classification:
    """The result for the `specs` as typed; after Ctrl-C, the rows that were finished."""

    specs: tuple[str, ...]
    rows: tuple[Row, ...]
    unclassified: tuple[Unclassified, ...]
    is_interrupted: bool
    seconds: float
    exit_code: int
