"""A set of packed states, with bit-sliced (column) access."""

from __future__ import annotations

from typing import Final, TypeAlias

from modelcheck.source.frozen import frozen

BitSlice: TypeAlias = int
"""One bit per state; the first state is the least significant bit."""

_BIT_TO_DIGIT_TABLES: Final = tuple(
    bytes(b"01"[byte >> bit & 1] for byte in range(256)) for bit in range(8)
)


@frozen(slots=True)
class BitField:
    """The location of an integer in a packed state: `width` bits at `offset`, biased by `low`.

    `options` are pairs of a tag field and its accepted values; unless all match, the integer reads
    as `low`.  If `numbers` is given, the stored bits are an index into it.
    """

    offset: int
    width: int
    low: int = 0
    options: tuple[tuple[BitField, tuple[int, ...]], ...] = ()
    numbers: tuple[int, ...] | None = None


@frozen(slots=True, eq=False)
class PackedStates:
    """`size` packed states in one buffer.

    `cells` locates each integer leaf of the state, in the order of `type_leaves`.
    """

    size: int
    bytes_per_state: int
    packed: bytes
    cells: tuple[BitField, ...]

    @property
    def all_ones(self) -> BitSlice:
        """The bit slice that is true for every state."""
        return (1 << self.size) - 1

    def column(self, bit: int) -> BitSlice:
        """Return one bit of every state.  Cost: linear, a few nanoseconds per state."""
        byte_column = self.packed[bit // 8 :: self.bytes_per_state]
        return int(byte_column.translate(_BIT_TO_DIGIT_TABLES[bit % 8])[::-1] or b"0", 2)
