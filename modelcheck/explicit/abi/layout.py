"""Bit layout of the packed state vector, and its display as a table.

| type | bits |
| --- | --- |
| `bool`, enum, sort, `low..high` | the number of the value, in as few bits as it takes |
| record | its fields, the first in the lowest bits |
| union | the number of the option in the lowest bits, then its value |
| set | a bit per value of the element's type |
| map | a bit per key that is there, then a value per key (0 where there is none) |
| list | the length, then the elements up to the largest length (0 beyond the length) |
| bag | a count per value of the element's type |

Equal values have equal bits, so states are equal exactly if their words are.  A field of at
most 64 bits never crosses the end of a word.

Where a constraint is about steps, the last bit of a state is its mark: it is set in what a step
leads to that is left out.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from tabulate import tabulate

from modelcheck.ir.bit_width import bit_width
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Field, Module
from modelcheck.ir.types import show_type

WORD_BITS: Final = 64
"""The bits of a word."""


@dataclass(frozen=True, slots=True)
class FieldSlot:
    """A field and its bits in the state: `width` bits from bit `offset`, counted from 0."""

    field: Field
    offset: int
    width: int

    @property
    def word(self) -> int:
        """The word that it begins in."""
        return self.offset // WORD_BITS


@dataclass(frozen=True, slots=True)
class Layout:
    """The slots of a state, and how many words it has: at least one."""

    slots: tuple[FieldSlot, ...]
    words: int
    is_marked: bool = False
    """Whether the last bit is a mark."""

    @property
    def mark(self) -> int:
        """The bit of a state that a left out step leads to, 0 where there is none."""
        return self.is_marked << self.words * WORD_BITS - 1

    @property
    def used(self) -> int:
        """The bits that some value uses; the others are always 0."""
        return sum(slot.width for slot in self.slots) + self.is_marked

    def slot(self, name: str) -> FieldSlot:
        """Give the slot of the field `name`, which must exist."""
        return next(slot for slot in self.slots if slot.field.name == name)


def layout_of(module: Module) -> Layout:
    """Give the layout of the states of a spec.

    Requires: the types of its fields are bounded.
    """
    bounds = module.of_kind(ClaimKind.CONSTRAINT)
    return layout_fields(module.fields, is_marked=any(each.over_steps for each in bounds))


def layout_fields(fields: tuple[Field, ...], *, is_marked: bool = False) -> Layout:
    """Give the layout of a state with these fields, in their order.

    Requires: the fields' types are bounded.
    """
    slots: list[FieldSlot] = []
    end = 0
    for field in fields:
        width = bit_width(field.type)
        crosses = end // WORD_BITS != (end + max(width, 1) - 1) // WORD_BITS
        if width <= WORD_BITS and crosses:
            end = (end // WORD_BITS + 1) * WORD_BITS
        slots.append(FieldSlot(field, end, width))
        end += width
    return Layout(tuple(slots), max(1, -(-(end + is_marked) // WORD_BITS)), is_marked)


def format_layout(layout: Layout) -> str:
    """Give the table, and under it the size of a state."""
    rows = [
        (
            slot.field.name,
            show_type(slot.field.type),
            slot.width,
            slot.offset // WORD_BITS,
            slot.offset % WORD_BITS,
        )
        for slot in layout.slots
    ]
    table = tabulate(rows, headers=("field", "type", "bits", "word", "offset"), tablefmt="simple")
    words = "1 word" if layout.words == 1 else f"{layout.words} words"
    unused = layout.words * WORD_BITS - layout.used
    size = (
        f"{layout.used} bits in {words} of {WORD_BITS}, "
        f"{layout.words * WORD_BITS // 8} bytes a state"
    )
    return f"{table}\n\n{size}; {unused} bits are not used"
