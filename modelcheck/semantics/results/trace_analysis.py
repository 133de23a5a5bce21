"""Result of counterexample analysis: necessary steps, point of no return, starvation."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.semantics.results.verdict import PropertyResult, Reason
    from modelcheck.semantics.trace import Binding, Step


@dataclass(frozen=True, slots=True)
class NecessaryStep:
    """A step that is needed: its number in the run, and the first that does not happen without it.

    Where that is `None`, all others happen, and the claim is not broken.
    """

    number: int
    missed: int | None


@dataclass(frozen=True, slots=True)
class PointOfNoReturn:
    """Since which step of the run every way on breaks the claim, 0 being the initial state.

    `is_first` says that the claim could be kept before that.  Each of `instead` are steps that were
    possible before it, and after which it does no harm.
    """

    number: int
    is_first: bool
    instead: tuple[tuple[Step, ...], ...]


@dataclass(frozen=True, slots=True)
class StarvedAction:
    """Steps that are possible in a loop, after the step `possible`, and never taken in it.

    `impossible` is a step of the loop after which they are not possible, if there is one.
    """

    action: str
    arguments: Binding
    possible: int
    impossible: int | None


@dataclass(frozen=True, slots=True)
class TraceAnalysis:
    """What a run shows by the steps that it needs, whose numbers are those of the whole run.

    `found` has the run without the others.  `lost` is `None` where the claim can be kept until the
    end, or that is not known: then not `is_told`.  `idle` is about a run that goes on for ever, or
    has ended.  `stopped` says why not all was looked at.
    """

    found: PropertyResult
    whole: int
    """How many steps the run has."""
    kept: tuple[NecessaryStep, ...]
    is_smallest: bool
    lost: PointOfNoReturn | None
    is_told: bool
    idle: tuple[StarvedAction, ...]
    stopped: Reason | None

    @property
    def is_complete(self) -> bool:
        """Whether no limit came first."""
        return self.is_smallest and self.is_told and (self.lost is None or self.lost.is_first)
