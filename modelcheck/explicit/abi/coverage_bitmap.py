"""Symbol name and size of the clause-coverage bitmap."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.ir.module import Module

COVERAGE_SYMBOL: Final = "unasked"
"""The name of the bits."""


def bitmap_words(marks: int) -> int:
    """Give how many numbers of 64 bits so many marks take: one, at least."""
    return max(1, -(-marks // 64))


def abstract_actions(module: Module) -> tuple[tuple[str, str], ...]:
    """Give the actions of the specs that this one refines, each with the name of the mapping.

    They have the marks that follow those of clauses: one is cleared when a step is one of it.
    """
    return tuple(
        (each.name, action.name) for each in module.refinements for action in each.abstract.actions
    )
