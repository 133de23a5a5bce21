"""The BFS tree in about three bits a state: parent ids in unary code, with a select index.

States are expanded in the order of their ids, so parent ids never decrease.  The state `i` with
the parent `p` sets bit `i + p + 1` of a bit vector, and an initial state sets bit `i`.  The parent
then follows from the position of the `i`-th set bit, as in the upper half of an Elias-Fano code.
The position is sampled at regular ids.  A second bit vector flags the excluded states.
"""

from __future__ import annotations

import ctypes
from bisect import bisect_right
from typing import Final

from modelcheck.explicit.abi.state_ids import PARENT_SAMPLE_SHIFT
from modelcheck.explicit.store.memory import Region
from modelcheck.explicit.store.worker_buffers import WORD_BYTES, read_state

_SCAN_WORDS: Final = 32
"""The words that are searched for a set bit at a time."""

_SCAN_BITS: Final = _SCAN_WORDS * 64


def tree_sizes(states: int) -> tuple[int, int, int]:
    """Return the bytes of the parent bits, the samples and the excluded bits of `states` states."""
    return (
        (2 * states // _SCAN_BITS + 1) * _SCAN_WORDS * WORD_BYTES,
        ((states >> PARENT_SAMPLE_SHIFT) + 1) * WORD_BYTES,
        (states // 64 + 1) * WORD_BYTES,
    )


class SearchTree:
    """The parent of each state, and whether it is excluded.  Only compiled code adds states."""

    def __init__(self, parent_bits: Region, samples: Region, excluded_bits: Region) -> None:
        """Use empty regions that have the `tree_sizes` of the largest number of states."""
        self.parent_bits, self.samples, self.excluded_bits = parent_bits, samples, excluded_bits

    def is_excluded(self, state_id: int) -> bool:
        """Return whether a constraint excludes the state."""
        word, bit = divmod(state_id, 64)
        return bool(read_state(self.excluded_bits.address, word, 1) >> bit & 1)

    def parent(self, state_id: int) -> int | None:
        """Return the parent of a stored state, or `None` for an initial state."""
        sample, rank = divmod(state_id, 1 << PARENT_SAMPLE_SHIFT)
        position = read_state(self.samples.address, sample, 1)
        while True:
            block, offset = divmod(position, _SCAN_BITS)
            bits = read_state(self.parent_bits.address, block, _SCAN_WORDS) >> offset
            if rank < bits.bit_count():
                break
            rank -= bits.bit_count()
            position += _SCAN_BITS - offset
        position += _select(bits, rank)
        return None if position == state_id else position - state_id - 1

    def copy_from(self, other: SearchTree, states: int) -> None:
        """Copy a tree of `states` states into this empty one."""
        targets = self.parent_bits, self.samples, self.excluded_bits
        sources = other.parent_bits, other.samples, other.excluded_bits
        for target, source, size in zip(targets, sources, tree_sizes(states), strict=True):
            ctypes.memmove(target.address, source.address, size)


def _select(bits: int, rank: int) -> int:
    """Return the position of the set bit that has `rank` set bits below it."""
    positions = range(bits.bit_length())
    return bisect_right(positions, rank, key=lambda last: (bits & (2 << last) - 1).bit_count())
