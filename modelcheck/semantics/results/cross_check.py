"""The outcome of comparing a result with plain CPython; see `modelcheck.crosscheck`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.source.span import Span


@dataclass(frozen=True, slots=True)
class Disagreement:
    """After `steps`, or in the stored `state`, the checker and CPython differ on `subject`.

    `span` is the action or claim in question.  Everything else is text for the user.
    """

    subject: str
    checker: str
    python: str
    span: Span
    steps: tuple[str, ...] = ()
    state: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class CrossCheck:
    """How many steps, stored states and traces were compared, and the first difference.

    `refuted` names the claim that the live instance violates although the search missed that.
    `is_sampled` means that walks were attempted, even if none could be followed.
    """

    steps: int = 0
    stored_states: int = 0
    traces: int = 0
    disagreement: Disagreement | None = None
    refuted: str | None = None
    is_sampled: bool = False
