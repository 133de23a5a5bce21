"""Lazily committed anonymous `mmap` regions, and the memory budget of a search."""

from __future__ import annotations

import ctypes
import mmap
import sys
from dataclasses import dataclass
from typing import Final

from modelcheck.explicit.limits import RESERVED_BYTES
from modelcheck.host.resources import available_bytes, resident_bytes, total_bytes

_PAGE: Final = mmap.PAGESIZE
_MAP_NORESERVE: Final = 0x4000 if sys.platform == "linux" else 0
"""Linux's `MAP_NORESERVE`: the address space needs no memory behind it yet."""

_PRIVATE: Final = (
    mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | _MAP_NORESERVE
    if hasattr(mmap, "MAP_PRIVATE") and hasattr(mmap, "MAP_ANONYMOUS")
    else None
)
"""The flags for memory that only this process has; Windows knows no other, and no flags."""

_HUGE_PAGE: Final = 2 << 20
"""Where a region may have pages of this size, far fewer are to be given and looked up."""

_RESERVE_DIVISOR: Final = 16
"""One part in so many of the memory that is free is left to others."""


class Region:
    """Zeroed bytes at a fixed address, for as long as the region is referred to.

    A page takes no memory before it is written to.
    """

    def __init__(self, size: int) -> None:
        """Take the address space.  Raises: `MemoryError` if there is none of that size."""
        self.size = round_up_to_pages(size)
        try:
            self._bytes = _mapped(self.size)
        except OSError as error:
            raise MemoryError from error
        if self.size >= _HUGE_PAGE and hasattr(mmap, "MADV_HUGEPAGE"):
            self._bytes.madvise(mmap.MADV_HUGEPAGE)
        self.address = ctypes.addressof(ctypes.c_char.from_buffer(self._bytes))


def _mapped(size: int) -> mmap.mmap:
    return mmap.mmap(-1, size) if _PRIVATE is None else mmap.mmap(-1, size, flags=_PRIVATE)


def round_up_to_pages(size: int) -> int:
    """Give how many bytes a region of `size` takes."""
    return -(-max(size, 1) // _PAGE) * _PAGE


@dataclass(frozen=True, slots=True)
class Budget:
    """How many bytes a search may take, beside those that the process has already."""

    bytes: int

    @staticmethod
    def of(most_bytes: int | None) -> Budget:
        """Give what is left of a limit for the process or, without one, what can be spared."""
        available = available_bytes()
        spare = available - max(available // _RESERVE_DIVISOR, RESERVED_BYTES)
        if most_bytes is not None:
            spare = min(spare, most_bytes - resident_bytes())
        return Budget(max(spare, 0))


def max_budget_bytes(limit: int | None) -> int:
    """Give what no budget under a limit for the process can be above.

    Unlike a budget, it does not depend on what else the machine does.
    """
    total = total_bytes()
    return total if limit is None else min(total, limit)
