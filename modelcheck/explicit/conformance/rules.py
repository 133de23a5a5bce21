"""The reductions and heuristics of the search, which tests can switch off one by one."""

from __future__ import annotations

from enum import Flag, auto
from typing import Final


class Rule(Flag):
    """A rule that changes the cost of a search, but never whether it finds a trace."""

    ORDER = auto()
    """Try events by time or by return, and steps that change the state first."""
    EAGER_READS = auto()
    """Take an event that only reads the state as soon as it matches, without alternatives."""
    DOMINANCE = auto()
    """Use equal optional calls in order, and drop a node that used a superset of another's."""
    MEMOISATION = auto()
    """Run an action once for each state and tuple of arguments."""
    SYMMETRY = auto()
    """Merge states that differ only in elements that the rest of the log never names."""
    RELEVANCE = auto()
    """Try first the hidden steps whose arguments occur in a blocked event."""


NO_RULES: Final = Rule(0)
ALL_RULES: Final = ~NO_RULES
