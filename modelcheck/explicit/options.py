"""Search options shared by all explicit-state engines."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.semantics.results.verdict import NO_LIMITS, Limits


@dataclass(frozen=True, slots=True)
class Options:
    """What to look at, and how far.

    `properties` names the claims and covers that are asked for, `deadlock` among them; `None`
    asks for all.  Without `keep_going` the search ends with the level of the first violation.
    `needs_fairness` asks which fairness each claim about whole runs needs.  `shows_covers` asks for
    the best run to each cover, as those have that are in `properties`.  Where nobody reads the
    runs, as in a gate, any shortest one will do: `is_read` is false.
    """

    limits: Limits = NO_LIMITS
    keep_going: bool = False
    properties: frozenset[str] | None = None
    needs_fairness: bool = False
    shows_covers: bool = False
    is_read: bool = True
