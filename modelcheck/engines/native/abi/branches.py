"""The table through which compiled actions report the branches that they take.

Each outcome of a condition has a probe, which sets a bit in a local word.  When a step ends, its
words are compared with the table's *pending* words, and only a pending bit is recorded.  Nothing
is pending until a `BranchRecorder` says so, and a search soon has only rare branches left.

A branch is numbered by its bit in the pending words.  These come in pairs, for the same probes:
the first word is for steps that are taken, and the second for steps that a guard disables.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Final

from modelcheck.engines.native.abi.state_layout import WORD_BITS

BRANCH_TABLE_SYMBOL: Final = "branch_table"
"""The LLVM symbol of an array of words, indexed by `BranchField`."""

LOG_ENTRY_WORDS: Final = 3
"""An entry of the log has the address of a successor, the index of a word, and its pending hits."""


class BranchField(IntEnum):
    """The words of the table."""

    WORDS = 0
    """The number of pending words."""
    FIRST_STATES = 1
    """The address of an array: for each branch, the least address of a state that took it."""
    LOG_CURSOR = 2
    LOG_END = 3
    """The free part of the log of taken steps.  It must be empty if several threads run."""
    PENDING = 4
    """The first pending word."""


def is_of_taken_step(branch: int) -> bool:
    """Return whether a branch belongs to a transition, and not to a disabled step."""
    return branch // WORD_BITS % 2 == 0
