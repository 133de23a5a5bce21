"""A set of packed states, with bit-sliced (column) access."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, TypeAlias

BitSlice: TypeAlias = int
"""A bit for each state, the first state's lowest."""

_TABLES: Final = tuple(bytes(b"01"[byte >> bit & 1] for byte in range(256)) for bit in range(8))


@dataclass(frozen=True, slots=True)
class BitField:
    """Where a number stands in a packed state: `width` bits from bit `offset` on, less `low`.

    It is there where each of the `options`, another cell, has one of these bits; elsewhere it is
    `low`.  With `numbers`, bits of n stand for the number at n.
    """

    offset: int
    width: int
    low: int = 0
    options: tuple[tuple[BitField, tuple[int, ...]], ...] = ()
    numbers: tuple[int, ...] | None = None


@dataclass(frozen=True, slots=True, eq=False)
class PackedStates:
    """So many states, packed one behind the other; `is_complete` if no run reaches another.

    `cells` says what each stands for: the numbers of its fields in the order of `leaves`.
    """

    size: int
    bytes_each: int
    packed: bytes
    cells: tuple[BitField, ...]
    is_complete: bool

    @property
    def all_ones(self) -> BitSlice:
        """The column of what is true of every state."""
        return (1 << self.size) - 1

    def column(self, bit: int) -> BitSlice:
        """Give one bit of every state.  Cost: linear in the states, some nanoseconds each."""
        some = self.packed[bit // 8 :: self.bytes_each]
        return int(some.translate(_TABLES[bit % 8])[::-1] or b"0", 2)
