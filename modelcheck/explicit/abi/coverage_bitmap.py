"""Symbol name and size of the clause-coverage bitmap."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.ir.module import Module

COVERAGE_SYMBOL: Final = "coverage_bitmap"
"""The LLVM symbol of the bitmap."""


def bitmap_words(probe_count: int) -> int:
    """Return the number of 64-bit words for this many probes, at least one."""
    return max(1, -(-probe_count // 64))


def abstract_actions(module: Module) -> tuple[tuple[str, str], ...]:
    """Return the (refinement, action) names of all abstract actions.

    Their probes follow those of the clauses. One is hit when a step matches its action.
    """
    return tuple(
        (each.name, action.name) for each in module.refinements for action in each.abstract.actions
    )
