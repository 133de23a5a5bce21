"""The kinds of claim, and the implicit claims of every spec."""

from __future__ import annotations

from enum import Enum
from typing import Final, Self

from modelcheck.source.exit_codes import ExitCode


class ClaimKind(Enum):
    """What is claimed: by a method that returns `bool` or a mapping, or by every spec.

    The value is the mark of the method, and the word of reports.
    """

    _value_: str
    title: str | None
    """The heading of such claims on a spec's page; `None` if no method says them."""
    exit: ExitCode | None
    """How a check ends that finds a run which breaks it; `None` where no run can."""

    def __new__(cls, word: str, title: str | None = None, exit_: ExitCode | None = None) -> Self:
        """Make a kind that is found by its word."""
        made = object.__new__(cls)
        made._value_, made.title, made.exit = word, title, exit_
        return made

    ASSUME = "assume", "Assumptions"
    INVARIANT = "invariant", "Invariants", ExitCode.SAFETY
    STEP_INVARIANT = "step_invariant", "Step invariants", ExitCode.SAFETY
    TEMPORAL = "temporal", None, ExitCode.LIVENESS
    FINAL = "final", "Final states"
    CONSTRAINT = "constraint", "Constraints"
    COVER = "cover", "Covers"
    REFINEMENT = "refinement", None, ExitCode.SAFETY
    DEADLOCK = "deadlock", None, ExitCode.DEADLOCK
    EVALUATION = "evaluation", None, ExitCode.EVALUATION

    @property
    def has_counterexamples(self) -> bool:
        """Whether a run can break it: then it holds, is violated, or is inconclusive."""
        return self.exit is not None

    @property
    def is_selectable(self) -> bool:
        """Whether a call may ask for it by its name, and is told what was found."""
        return self.has_counterexamples or self is ClaimKind.COVER

    @property
    def is_reachability_goal(self) -> bool:
        """Whether a search looks for where it is true, and not for where it is false."""
        return self in {ClaimKind.COVER, ClaimKind.FINAL}

    @property
    def has_decorator(self) -> bool:
        """Whether a method with its mark says what is claimed, and returns `bool`."""
        return self.title is not None


IMPLICIT_CLAIMS: Final = {each.value: each for each in (ClaimKind.DEADLOCK, ClaimKind.EVALUATION)}
"""What every spec claims without a method, by the names that it has in results."""
