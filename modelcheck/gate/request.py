"""The arguments of `mc gate`, as a frozen request."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from modelcheck.semantics.results.verdict import NO_LIMITS, Limits


@dataclass(frozen=True)
class GateRequest:
    """What `mc gate` is asked for: a folder or a spec, and how many processes run models.

    `slow` takes the slow models too; without `processes`, there are as many as processors.  What
    is `fresh` makes every run anew, though an earlier gate has made it.
    """

    path: Path
    slow: bool = False
    limits: Limits = NO_LIMITS
    processes: int | None = None
    fresh: bool = False
