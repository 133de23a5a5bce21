"""View model of the HTML report: plain data passed to the templates."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from modelcheck.report.explanations.violations import Line
    from modelcheck.report.processes.lanes import Lane
    from modelcheck.report.processes.messages import Message

Cell: TypeAlias = str | tuple[str, ...]
"""What stands at a place of the state: a value, or the items of a collection."""


@dataclass(frozen=True, slots=True)
class Place:
    """A place of the state, in the `row` and `column` of a table of the elements of `sort`.

    `empty` is how it is written when it has no items; `is_read` says that the claim reads it.
    """

    field: str
    row: str
    column: str
    sort: str
    empty: str
    is_read: bool


@dataclass(frozen=True, slots=True)
class Snippet:
    """A function of the source: where it stands, and its numbered lines without the docstring."""

    place: str
    lines: tuple[tuple[int, str], ...]


@dataclass(frozen=True, slots=True)
class StepView:
    """A step and the state after it, which has a cell for each place; none if it has no state.

    `lane` is who acts, `given` has the other arguments, and `ran` the lines that ran, by the number
    of their extract.  Of what changes that the claim reads, `marks` has what the run is about, and
    `told` the rest.
    """

    lane: int | None
    action: str
    given: str
    says: str
    marks: tuple[str, ...]
    told: tuple[str, ...]
    cells: tuple[Cell, ...]
    ran: tuple[tuple[int, tuple[int, ...]], ...]
    error: str | None = None
    is_fault: bool = False


@dataclass(frozen=True, slots=True)
class ClaimTimeline:
    """Whether a claim is true after each step; `None` where that cannot be said.

    A condition is part of a claim about whole runs, and may well be false now and then.
    """

    name: str
    held: tuple[bool | None, ...]
    is_condition: bool = False


@dataclass(frozen=True, slots=True)
class Run:
    """A run.  The steps after number `loop` repeat for ever; if that is the last, the run ends.

    `broken` has the steps at which the claim that the run is shown for is false, `idle` the
    processes that have no lane.  After the step `lost` every way on breaks the claim.
    """

    lanes: tuple[Lane, ...]
    moments: tuple[StepView, ...]
    messages: tuple[Message, ...]
    places: tuple[Place, ...]
    extracts: tuple[Snippet, ...]
    truths: tuple[ClaimTimeline, ...]
    broken: tuple[int, ...]
    loop: int | None = None
    idle: tuple[str, ...] = ()
    lost: int | None = None


@dataclass(frozen=True, slots=True)
class Finding:
    """A claim that a run breaks, or a cover that it reaches, and why.

    `happened` says it in a sentence, with names of fields between backticks; it may be empty.
    `waiting` says what keeps the process that it is about from its next steps.
    `notes` say what fairness has to do with it, and `look` is the call that opens the run.  There
    is no `run` if it is that of the finding before.
    """

    is_broken: bool
    name: str
    sentence: str
    happened: str
    place: str
    length: str
    model: str
    because: tuple[Line, ...]
    waiting: tuple[Line, ...]
    notes: tuple[str, ...]
    look: tuple[str, ...]
    run: Run | None


@dataclass(frozen=True, slots=True)
class VerdictView:
    """A claim or cover that no run breaks, and what is known of it.

    `needs` has the assumptions that a proof cannot do without.
    """

    verdict: str
    name: str
    sentence: str
    detail: str
    needs: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Part:
    """A field, or what a dict has under a key, before a step and after it."""

    place: str
    before: str
    after: str


@dataclass(frozen=True, slots=True)
class CtiView:
    """A step that is in the way of an induction, between two states that no run need reach.

    `error` is what it raises.
    """

    name: str
    sentence: str
    place: str
    because: str
    model: str
    step: str
    parts: tuple[Part, ...]
    error: str


@dataclass(frozen=True, slots=True)
class SpecView:
    """A spec under its parameters: what was found, in how many states, and all of it as text.

    `name` is that of the class, and `says` its first sentence; `declared` says of a broken twin
    whether it does as it should.
    """

    spec: str
    name: str
    says: str
    declared: str
    verdict: str
    reason: str
    model: str
    known: tuple[VerdictView, ...]
    findings: tuple[Finding, ...]
    figures: str
    text: str
    is_proof: bool
    obstacles: tuple[CtiView, ...] = ()
    lemmas: tuple[str, ...] = ()
    """The lemmas that were found, as methods to paste."""
