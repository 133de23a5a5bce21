"""The arguments of `mc gate`, as a frozen request."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from modelcheck.semantics.results.verdict import NO_LIMITS, Limits


@dataclass(frozen=True)
class GateRequest:
    """The arguments of `mc gate`. `path` is a folder or a spec.

    `slow` includes the slow models, `processes` defaults to the number of CPUs, and `fresh` ignores
    cached results.  For `cross_check`, see `EngineOptions`.
    """

    path: Path
    slow: bool = False
    limits: Limits = NO_LIMITS
    processes: int | None = None
    fresh: bool = False
    cross_check: int | None = None
