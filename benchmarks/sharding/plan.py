"""The runs of the scale benchmark, at full and at small sizes."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from comparison.models import RAFT, Case, Counts, measured_case, two_phase_commit

MIB: Final = 1 << 20
GIB: Final = 1 << 30

IN_MEMORY, ON_DISK, LARGE = "2pc-memory", "2pc-disk", "2pc-large"
RAFT_IN_MEMORY, RAFT_ON_DISK = "raft-memory", "raft-disk"
RAY = "2pc-ray"

UNKNOWN_COUNTS: Final = Counts(0, 0)
"""Stands for counts without a closed form: the run on disk is compared with the one in memory."""


@dataclass(frozen=True)
class Run:
    """One command.  `workers` and `memory_bytes` are per node.

    `tenth_of` names an earlier run; a tenth of its peak memory is the limit of this one.
    """

    name: str
    case: Case
    has_store: bool = False
    memory_bytes: int | None = None
    tenth_of: str | None = None
    nodes: int | None = None
    workers: int = 2
    max_depth: int | None = None


def _plan(medium: Case, large: Case, raft: Run, limit_bytes: int) -> tuple[Run, ...]:
    return (
        Run(IN_MEMORY, medium),
        Run(ON_DISK, medium, has_store=True, memory_bytes=limit_bytes),
        Run(RAY, medium, has_store=True, memory_bytes=limit_bytes, nodes=2, workers=1),
        raft,
        replace(raft, name=RAFT_ON_DISK, has_store=True, tenth_of=raft.name),
        Run(LARGE, large, has_store=True, memory_bytes=8 * limit_bytes),
    )


def _raft(max_depth: int) -> Run:
    """Return the first levels of a Raft model that is too large to finish."""
    case = measured_case("raft", RAFT, (3, 1, 2, 2, 2), UNKNOWN_COUNTS, uses_symmetry=False)
    case = replace(case, title=f"{case.title}, to depth {max_depth}")
    return Run(RAFT_IN_MEMORY, case, max_depth=max_depth)


FULL: Final = _plan(two_phase_commit(10), two_phase_commit(12), _raft(25), GIB // 2)
SMALL: Final = _plan(two_phase_commit(8), two_phase_commit(9), _raft(16), 256 * MIB)
