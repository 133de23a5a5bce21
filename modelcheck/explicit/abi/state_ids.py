"""Width of state ids (32 or 64 bits) and the hash-bucket layout that follows from it.

A search uses 32-bit ids whenever they suffice, because a state costs little more, in memory and
time, than its words and its share of the hash table.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, Literal

BUCKET_BYTES: Final = 64
"""The size of a hash bucket: one cache line."""

TAG_BYTES: Final = 16
"""The bytes of a bucket that hold the tags and the entry count. State ids fill the rest."""

PARENT_SAMPLE_SHIFT: Final = 8
"""The BFS tree has a sample for each id that is a multiple of two to this power."""

_TREE_BITS: Final = 4
"""An upper bound on the bits per state of the BFS tree."""


def bits_per_state(words: int) -> int:
    """Return the memory that a stored state takes, apart from its share of the hash table."""
    return words * 64 + _TREE_BITS


@dataclass(frozen=True, slots=True)
class StateIdFormat:
    """The width of state ids."""

    bits: Literal[32, 64]

    @property
    def bytes(self) -> int:
        """The size of an id in bytes."""
        return self.bits // 8

    @property
    def no_parent(self) -> int:
        """The parent id of an initial state, which is also the maximum number of states."""
        return (1 << self.bits - 1) - 1

    @property
    def slots(self) -> int:
        """The number of ids in a full bucket."""
        return (BUCKET_BYTES - TAG_BYTES) // self.bytes

    @property
    def first_slot(self) -> int:
        """The offset of a bucket's first id, in units of ids."""
        return TAG_BYTES // self.bytes

    @property
    def max_load(self) -> int:
        """The mean number of states per bucket above which the table must grow."""
        return self.slots * 5 // 6

    def max_states(self, words: int, size: int) -> int:
        """Return how many states fit in `size` bytes, including their parents and the table."""
        bucket_bits = bits_per_state(words) * self.max_load + 8 * BUCKET_BYTES
        return 8 * size * self.max_load // bucket_bits


IDS_32: Final = StateIdFormat(32)
IDS_64: Final = StateIdFormat(64)


def state_id_format(words: int, used_bits: int, size: int) -> StateIdFormat:
    """Return the narrowest id format that does not limit the number of states.

    A state has `words` words, of which `used_bits` bits vary. `size` is the memory limit in bytes.
    """
    states = min(1 << used_bits, IDS_64.max_states(words, size))
    return IDS_32 if states <= IDS_32.no_parent else IDS_64
