"""Result of counterexample analysis: necessary steps, point of no return, starvation."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.semantics.results.verdict import PropertyResult, Reason
    from modelcheck.semantics.trace import Binding, Step


@dataclass(frozen=True, slots=True)
class NecessaryStep:
    """A necessary step of a trace, and the first step that is disabled without it.

    If `first_disabled` is `None`, all other steps remain enabled but the claim is not violated.
    """

    number: int
    first_disabled: int | None


@dataclass(frozen=True, slots=True)
class PointOfNoReturn:
    """The step after which every continuation violates the claim; 0 is the initial state.

    `is_first` means that the violation was shown to be avoidable before it.  Each of `alternatives`
    is a sequence of steps, enabled before it, after which it is harmless.
    """

    number: int
    is_first: bool
    alternatives: tuple[tuple[Step, ...], ...]


@dataclass(frozen=True, slots=True)
class StarvedAction:
    """An action that is enabled in a lasso's loop but never taken there.

    It is enabled after step `enabled_after`, and disabled after step `disabled_after`, if any.
    """

    action: str
    arguments: Binding
    enabled_after: int
    disabled_after: int | None


@dataclass(frozen=True, slots=True)
class TraceAnalysis:
    """The analysis of a counterexample.  Step numbers refer to the original trace.

    `minimised` has only the necessary steps.  `point_of_no_return` is `None` if the violation is
    avoidable until the end, or if the search for it did not finish (`is_no_return_decided` is
    false).  `starved` applies to lassos, including stuttering ones.  `stopped` is the limit that
    ended the analysis early.
    """

    minimised: PropertyResult
    original_length: int
    """The number of steps in the original trace."""
    necessary_steps: tuple[NecessaryStep, ...]
    is_minimal: bool
    point_of_no_return: PointOfNoReturn | None
    is_no_return_decided: bool
    starved: tuple[StarvedAction, ...]
    stopped: Reason | None

    @property
    def is_complete(self) -> bool:
        """Whether the analysis finished before any limit was reached."""
        return (
            self.is_minimal
            and self.is_no_return_decided
            and (self.point_of_no_return is None or self.point_of_no_return.is_first)
        )
