"""Count the steps that take the slow path, by cause.

The search calls the slow path in discovery order, so the counts do not depend on the workers.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.explicit.cpython.error_messages import split_line_number
from modelcheck.ir.stmt import Function
from modelcheck.semantics.results.slowdown import Cause, Effect, Slowdown
from modelcheck.source.span import Span

_ERROR_HELP: Final = "fix this evaluation error"


def error_cause(message: str, function: Function) -> Cause:
    """Return the cause for an evaluation error of an action, claim or refinement mapping."""
    text, line = split_line_number(message)
    span = function.span if line is None else Span(function.span.path, line, 1, line, 1)
    return Cause(text, _ERROR_HELP, span, is_error=True)


class SlowPathLog:
    """A step counts once, for the first cause that its expansion or its claims meet."""

    def __init__(self) -> None:
        self._entries: dict[object, Slowdown] = {}
        self.expansion_cause: Cause | None = None
        """The cause of the first expansion on the slow path."""
        self._expanded: int | None = None
        self._counted: set[int] = set()
        """The targets of the steps that were counted last, whose claims may bail out next."""

    @property
    def slowdowns(self) -> tuple[Slowdown, ...]:
        return tuple(self._entries.values())

    def add_expansion(self, cause: Cause, state: int, targets: list[int]) -> None:
        self._expanded, self._counted = state, set(targets)
        self.expansion_cause = self.expansion_cause or cause
        self._add(cause, len(targets))

    def add_step_check(self, cause: Cause, before: int, after: int) -> None:
        is_counted = before == self._expanded
        if not is_counted:
            self._counted = {after}
        self._add(cause, int(not is_counted))

    def add_state_check(self, cause: Cause, state: int) -> None:
        self._add(cause, int(state not in self._counted))

    def _add(self, cause: Cause, steps: int) -> None:
        entry = self._entries.get(cause.key) or Slowdown(cause, (Effect.SLOW_PATH,))
        self._entries[cause.key] = replace(entry, steps=entry.steps + steps)
