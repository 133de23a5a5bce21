"""Field offsets and status codes of the structs shared by the BFS kernel and its driver.

Both are arrays of 64-bit numbers; an enum names the place of each.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import Final

ACTION: Final = 16
"""The bits of an action's number on a desk."""

MOST_ACTIONS: Final = (1 << ACTION) - 1
"""A spec has no more than these: the number after theirs is that of an initial state."""

MAX_TRACKED_ACTIONS: Final = 64
"""How many actions, the first ones, have a bit in the mask of always-enabled actions."""

POSITION: Final = 32
"""The bits of a position on a desk, which has room for as many successors as these can tell."""

RAISED: Final = 63
"""The bit of `judge` by which a state is left to the fallback, and of the fallback's answer by
which some claim raised."""

DEADLOCK: Final = 62
"""The bit under which the first state with no step is kept that is not final."""

UNMATCHED: Final = DEADLOCK
"""The bit of `judge_step` that says, beside `RAISED`, that the fallback is to tell only whether
the step is one of the specs that are refined."""

YIELD_SYMBOL: Final = "modelcheck.let_others_run"
"""The function of the system that offers the processor; whoever loads the code says where it is."""

BITS: Final = 64
_CACHE_LINE_WORDS: Final = 8
"""The numbers in a line of memory: two threads that write into one line hinder each other."""


class Status(IntEnum):
    """Why the kernel came back."""

    DONE = 0
    """All was done."""
    PAUSE = auto()
    """The work of a call is done: the state `AT` is next."""
    FULL = auto()
    """`WANTED` states do not fit: from the state `AT`, position `POSITION`, all is to be done."""
    ROOM = auto()
    """The successors of the state `AT` do not fit into a worker's buffer."""
    LIMIT = auto()
    """One state more than `LIMIT` was found, at `POSITION`."""
    SLOW = auto()
    """The state `AT` must be expanded by the fallback."""
    STUCK = auto()
    """The state `AT` has no step; whether it is final, only the fallback can tell."""
    HARD = auto()
    """The step at `POSITION`, or the state it leads to, must be judged by the fallback."""


class SearchField(IntEnum):
    """The places of a search.

    Bits of claims seen are kept with the first state each was seen in; of claims over steps
    with the state before (`STEP_BEFORE`) and the words of the one after (`STEP_AFTER`).
    `ALWAYS` has a bit for each action that was possible in every state so far that is not final;
    `RESTING` has a byte per state, 1 where there were only steps of these, or back to the state.
    """

    STORE = 0
    PARENTS = auto()
    TABLE = auto()
    BUCKETS = auto()
    CAPACITY = auto()
    LIMIT = auto()
    OUTSIDE_MASK = auto()
    FINAL_MASK = auto()
    FIRST = auto()
    STEP_BEFORE = auto()
    STEP_AFTER = auto()
    TAKEN = auto()
    BASE = auto()
    SKIP = auto()
    UNTIL = auto()
    CHUNK = auto()
    PAUSE_AT = auto()
    RESTING = auto()
    ALWAYS = auto()
    EVERY = auto()
    """Whether every state is stored, though the spec's code knows of orbits."""
    STORED = 4 * _CACHE_LINE_WORDS
    OUTSIDE = auto()
    GENERATED = auto()
    SEEN = auto()
    STEPS_SEEN = auto()
    STATUS = auto()
    AT = auto()
    POSITION = auto()
    WANTED = auto()
    WORKER = auto()
    TICKET = 6 * _CACHE_LINE_WORDS
    TURN = 7 * _CACHE_LINE_WORDS
    HALT = 8 * _CACHE_LINE_WORDS


SEARCH_CONTEXT_WORDS: Final = 9 * _CACHE_LINE_WORDS


class WorkerField(IntEnum):
    """The places of a worker: buffers of `ROOM` successors, of which `COUNT` are there.

    Positions from `START` on are looked at; `KEPT` lists those that may be new.
    """

    NUMBER = 0
    ROOM = auto()
    OUT = auto()
    ACTIONS = auto()
    PARENTS = auto()
    HASHES = auto()
    BITS = auto()
    STEP_BITS = auto()
    KEPT = auto()
    START = auto()
    COUNT = auto()
    KEPT_COUNT = auto()
    IS_JUDGED = auto()
    """Whether the bits come from the fallback."""


WORKER_CONTEXT_WORDS: Final = 2 * _CACHE_LINE_WORDS
