"""Evidence that a state space is infinite."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.semantics.state_measures import ConstraintSuggestion


@dataclass(frozen=True, slots=True)
class Growth:
    """The fields that kept growing along a long walk, and a constraint that would stop them.

    It is a heuristic: a field that stops growing only after thousands of steps is listed too.
    """

    fields: tuple[str, ...]
    constraint: ConstraintSuggestion

    @property
    def summary(self) -> str:
        """One sentence, without its full stop."""
        *others, last = (f"`{name}`" for name in self.fields)
        names, verb = (f"{', '.join(others)} and {last}", "keep") if others else (last, "keeps")
        return f"{names} {verb} growing, so the state space may be infinite"
