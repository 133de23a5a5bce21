"""The stored form of states: the hash that picks a shard, and runs of sorted, compressed blocks.

A run is a set of states that ascend as tuples of their 64-bit words. It is stored as blocks and a
block index. A segment file is a concatenation of blocks and block indexes, without a header. The
shard's entry in `runs` locates and checks the block index.

A block index has a row of little-endian 64-bit words for each block: its offset in the file, its
size in bytes, its number of states, its CRC-32, its first state and its last state. A block is one
Zstandard frame of delta-coded states.
"""

from __future__ import annotations

import struct
from array import array
from bisect import bisect_left
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple
from zlib import crc32

OFFSET, SIZE, STATES, CHECKSUM, KEYS = range(5)
"""The columns of an index row."""

LEVELS: Final = "levels"
CANDIDATES: Final = "candidates"

_BATCH_HEADER: Final = struct.Struct("<5Q")
"""The shard, the words of a state, the numbers of states and of blocks, and the index's CRC-32."""


class Extent(NamedTuple):
    """Where the index of a run is stored."""

    file: str
    offset: int
    blocks: int
    states: int
    checksum: int


@dataclass(eq=False, slots=True)
class SortedRun:
    """A run that is in memory (`blocks`), in a file (`extent`), or both."""

    words: int
    group: str
    """Runs of one group have similar lifetimes, and share segment files."""
    index: array[int]
    states: int = 0
    blocks: list[bytes] | None = None
    extent: Extent | None = None

    @property
    def stride(self) -> int:
        """The number of words in an index row."""
        return KEYS + 2 * self.words

    @property
    def block_count(self) -> int:
        return len(self.index) // self.stride

    def block_spanning(self, state: Sequence[int]) -> int | None:
        """Return the block whose first and last states enclose this one, if there is one."""

        def bound(start: int, number: int) -> list[int]:
            offset = number * self.stride + KEYS + start
            return self.index[offset : offset + self.words].tolist()

        number = bisect_left(range(self.block_count), [*state], key=partial(bound, self.words))
        return number if number < self.block_count and bound(0, number) <= [*state] else None

    def is_intact(self, number: int, block: bytes) -> bool:
        row = number * self.stride
        return len(block) == self.index[row + SIZE] and crc32(block) == self.index[row + CHECKSUM]


def index_bytes(words: int, blocks: int) -> int:
    return 8 * (KEYS + 2 * words) * blocks


def pack_batch(shard: int, run: SortedRun, blocks: Iterable[bytes]) -> bytes:
    """Return a batch, which is a run in transit: `_BATCH_HEADER`, the index, and the blocks."""
    header = _BATCH_HEADER.pack(shard, run.words, run.states, run.block_count, crc32(run.index))
    return b"".join([header, run.index.tobytes(), *blocks])


def batch_states(batch: bytes) -> int:
    """Return the number of states in a batch."""
    return int(_BATCH_HEADER.unpack_from(batch)[2])


def unpack_batch(batch: bytes, shard: int, words: int) -> SortedRun:
    """Return the run of a batch. Raises: `DamagedRunError` unless it is intact and for `shard`."""
    damaged = DamagedRunError(None, f"a batch for shard {shard} is damaged or misdirected")
    if len(batch) < _BATCH_HEADER.size:
        raise damaged
    target, width, states, block_count, checksum = _BATCH_HEADER.unpack_from(batch)
    position = _BATCH_HEADER.size + index_bytes(words, block_count)
    index = batch[_BATCH_HEADER.size : position]
    if (target, width, checksum) != (shard, words, crc32(index)) or position > len(batch):
        raise damaged
    blocks: list[bytes] = []
    run = SortedRun(words, CANDIDATES, array("Q", index), states, blocks)
    for number, size in enumerate(run.index[SIZE :: run.stride]):
        blocks.append(batch[position : position + size])
        position += size
        if not run.is_intact(number, blocks[-1]):
            raise damaged
    if position != len(batch) or sum(run.index[STATES :: run.stride]) != states:
        raise damaged
    return run


class DamagedRunError(Exception):
    """A checksum or a count is wrong, or a file is missing or truncated.

    `path` is `None` for a batch from another node, and for a malformed snapshot.
    """

    def __init__(self, path: Path | None, reason: str) -> None:
        super().__init__(path, reason)
        self.path = path
        self.reason = reason

    def __str__(self) -> str:
        return self.reason if self.path is None else f"{self.path}: {self.reason}"


# --- The hash that assigns a state to a shard. It is part of the stored format.
#
# With `fold(x, k)` the XOR of the two halves of the 128-bit product `x * k`, and words counted from
# 1, the hash is `fold(sum(fold(word[i] ^ i * SEED, WORD_FACTOR)), FINAL_FACTOR)`, modulo 2**64.
# The shard is `hash * shard_count >> 64`.

FORMAT_VERSION: Final = 1
"""The version of the hash, the order of states, the coding of runs and the snapshot."""


SEED: Final = 0x9E3779B97F4A7C15
WORD_FACTOR: Final = 0xD6E8FEB86659FD93
FINAL_FACTOR: Final = 0xA0761D6478BD642F

_MASK: Final = (1 << 64) - 1


def shard_of(state: Sequence[int], shard_count: int) -> int:
    """Return the shard of a state, given as its 64-bit words."""
    total = sum(_fold(word ^ (i * SEED & _MASK), WORD_FACTOR) for i, word in enumerate(state, 1))
    return _fold(total & _MASK, FINAL_FACTOR) * shard_count >> 64


def _fold(value: int, factor: int) -> int:
    product = value * factor
    return (product & _MASK) ^ (product >> 64)
