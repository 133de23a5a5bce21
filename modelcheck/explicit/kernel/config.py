"""The parameters on which the BFS kernel is specialised."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.explicit.abi.state_ids import StateIdFormat


@dataclass(frozen=True, slots=True)
class KernelConfig:
    """Everything about a spec on which the kernel depends.

    With `has_canonical`, each successor is replaced by its orbit's representative. `has_judge_step`
    is false if no claim is about steps.
    """

    words: int
    id_format: StateIdFormat
    has_canonical: bool = False
    has_judge_step: bool = False
