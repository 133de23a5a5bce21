"""The table through which `expand` reports the branches that actions take.

Each outcome of a condition has a probe, which sets a bit in a local word.  `expand` unites the
words of an action's steps: one union for those that are taken, and one for those that a guard
disables.  Before it returns, it compares all unions with the table's *pending* words, and records
the pending bits.  Nothing is pending until the driver says so, and a search soon has only rare
branches left, so the loops over bindings contain no call and write no shared memory.

A bit has `SAMPLES` slots.  Slot `n` keeps the first state that sets it, among the one in `4 ** n`
whose address has `2 * n` leading zeros in its hash.  So the slots have about the 1st, 4th, 16th
such state and so on, whatever the threads do.  The bit is pending until its last slot is filled.

The branches are the outcomes of `if`, `while`, conditional expressions, `and`, `or`, filters and
`dict.get`; the bodies of loops and comprehensions; the end of a loop with a `return`; and passing a
guard that follows a branch.  Each call of a helper has its own, and so has each location of a
process.  Disabled steps have branches too, apart from their first guard, so that the cross-check
notices a lost step.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Final

BRANCH_TABLE_SYMBOL: Final = "branch_table"
"""The LLVM symbol of an array of words, indexed by `BranchField`."""

SAMPLES: Final = 5


class BranchField(IntEnum):
    """The words of the table."""

    WORDS = 0
    """The number of pending words."""
    FIRST_STATES = 1
    """The address of an array: the slots of each pending bit, with offsets from `STORE`."""
    STORE = 2
    """The address of the first stored state."""
    STEP_WORDS = 3
    """The most words that the probes of one action have."""
    LOG = 4
    """0, or the address of an array that receives `STEP_WORDS` words of hits for each successor."""
    PENDING = 5
    """The first pending word."""
