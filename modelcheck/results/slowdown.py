"""The reasons for which a check ran without compiled code or without symmetry reduction."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from enum import Enum

from modelcheck.source.frozen import frozen
from modelcheck.source.span import NO_SPAN, Span


class Effect(Enum):
    """What a check lost."""

    PYTHON_ENGINE = "python engine"
    """The Python engine ran the whole check."""
    NO_SYMMETRY = "no symmetry"
    """Symmetry reduction was off, at least for one sort."""
    SLOW_PATH = "slow path"
    """The Python engine ran some steps, or the claims on them."""
    INITIAL_STATES = "initial states"
    """The Python engine enumerated many initial states."""
    LIVENESS = "liveness"
    """The Python engine checked the temporal claims."""
    SLOW_MODE = "slow mode"
    """The Python tier did extra work in its steps."""


@frozen(slots=True)
class Cause:
    """A reason, a fix if there is one, and their place in the source.

    `is_error` marks an evaluation error, which the verdicts report too.
    """

    reason: str
    help: str | None = None
    span: Span = NO_SPAN
    is_error: bool = False

    @property
    def key(self) -> tuple[str, int, str | None]:
        """Equal for repeated occurrences; the message of an error varies with the state."""
        return self.span.path, self.span.line, None if self.is_error else self.reason


@frozen(slots=True)
class Slowdown:
    """A cause, its effects, and the generated steps that took the slow path because of it."""

    cause: Cause
    effects: tuple[Effect, ...]
    steps: int = 0


def merge_slowdowns(slowdowns: Iterable[Slowdown]) -> tuple[Slowdown, ...]:
    """Return one entry for each cause, in the order of first occurrence."""
    merged: dict[object, Slowdown] = {}
    for slowdown in slowdowns:
        first = merged.get(slowdown.cause.key) or Slowdown(slowdown.cause, ())
        effects = tuple(effect for effect in Effect if effect in first.effects + slowdown.effects)
        merged[slowdown.cause.key] = replace(
            first, effects=effects, steps=first.steps + slowdown.steps
        )
    return tuple(merged.values())
