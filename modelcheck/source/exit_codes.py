"""Process exit codes, matching TLC's where the meaning is the same."""

from __future__ import annotations

from enum import IntEnum


class ExitCode(IntEnum):
    """Exit codes, most severe first."""

    BUG = 255
    REJECTED = 150
    USAGE = 2
    EVALUATION = 75
    SAFETY = 12
    DEADLOCK = 11
    LIVENESS = 13
    UNREACHED = 14
    ASSUMPTION = 10
    INCONCLUSIVE = 20
    HOLDS = 0
