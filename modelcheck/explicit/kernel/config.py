"""The parameters on which the BFS kernel is specialised."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.explicit.abi.state_ids import StateIdFormat


@dataclass(frozen=True, slots=True)
class KernelConfig:
    """What the kernel of a spec depends on: nothing else of the spec is written into it.

    Where there is a function `canonical`, it replaces each successor by the state that is
    stored for it; without `judge_step`, no claim speaks of steps.
    """

    words: int
    indexes: StateIdFormat
    has_canonical: bool = False
    has_judge_step: bool = False
