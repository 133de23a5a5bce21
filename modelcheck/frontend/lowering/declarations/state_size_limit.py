"""Reject specs whose state vector exceeds the size limit."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from modelcheck.frontend.errors.typing import StateTooLarge
from modelcheck.frontend.loader.loader import SpecClass
from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.ir.bit_width import SATURATION_LIMIT, bit_width, is_bounded
from modelcheck.ir.module import Field

STATE_LIMIT_BITS: Final = 8 << 20
"""With 1 MiB per state, a few thousand states exhaust memory."""


def check_state_size(fields: Sequence[Field], spec: SpecClass, context: LoweringContext) -> None:
    """Report a state that exceeds the limit, pointing at its largest field.

    Fields without bounds do not count: their size depends on the reachable values.
    """
    sizes = [(bit_width(each.type), each) for each in fields if is_bounded(each.type)]
    total = min(sum(size for size, _ in sizes), SATURATION_LIMIT)
    if total > STATE_LIMIT_BITS:
        largest_bits, largest = max(sizes, key=lambda pair: pair[0])
        details = (
            _format_bits(total),
            largest.name,
            _format_bits(largest_bits),
            _format_bits(STATE_LIMIT_BITS),
        )
        context.report(StateTooLarge(spec.name, *details, span=largest.span))


def _format_bits(count: int) -> str:
    if count >= SATURATION_LIMIT:
        return f"more than {SATURATION_LIMIT:,} bits"
    units = [("GiB", 33), ("MiB", 23), ("KiB", 13)]
    for unit, shift in units:
        if count >> shift:
            return f"{count:,} bits ({count / (1 << shift):,.1f} {unit})"
    return f"{count:,} bits"
