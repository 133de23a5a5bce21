"""When a search must end, since the machine is about to run out of memory."""

from __future__ import annotations

from typing import Final

from modelcheck.host.machine import available_bytes

RESERVED_BYTES: Final = 128 << 20
"""What a search should leave to others."""


def is_memory_low() -> bool:
    """Tell whether the machine itself is about to run out of memory."""
    return available_bytes() < RESERVED_BYTES // 2
