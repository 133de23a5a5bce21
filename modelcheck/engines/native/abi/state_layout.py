"""Bit layout of the packed state vector, and its display as a table.

| type | bits |
| --- | --- |
| `bool`, enum, sort, `low..high` | the value's rank, in as few bits as possible |
| record | its fields, the first in the lowest bits |
| union | the tag in the lowest bits, then the member's value |
| set | a bit per value of the element's type |
| map | a presence bit per key, then a value per key (0 if absent) |
| list | the length, then the elements up to the maximum length (0 beyond the length) |
| bag | a count per value of the element's type |
| sparse set, map or bag | a list of its entries in canonical order (see `ir.sparse`) |

Equal values have equal bits, so states are equal exactly if their words are.  A field of at
most 64 bits never crosses a word boundary, and one with a boxed part has its words to itself.

If the spec has a step constraint, the last bit of a state is the excluded bit: it is set in the
target of a step that the constraint rejects.

Unused bits are 0, and a sparse collection has no duplicates.  The hash table compares all words, so
a collision never hides a state.  Running out of state ids is inconclusive
(`tests/unit/engines/native/test_kernel_limits.py`).
"""

from __future__ import annotations

from functools import cached_property
from typing import Final

from modelcheck.ir.bit_width import bit_width
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Field, Module
from modelcheck.ir.sparse import has_boxed_part, value_type
from modelcheck.ir.types import show_type
from modelcheck.source.frozen import frozen

WORD_BITS: Final = 64


@frozen
class FieldSlot:
    """A field and its position in the state: `width` bits from bit `offset`."""

    field: Field
    offset: int
    width: int

    @property
    def word(self) -> int:
        """The index of its first word."""
        return self.offset // WORD_BITS

    @property
    def words(self) -> int:
        """The number of words that it fills, if it starts at a word boundary."""
        return -(-self.width // WORD_BITS)

    @cached_property
    def is_boxed(self) -> bool:
        """Whether compiled code decodes it into arrays."""
        return has_boxed_part(value_type(self.field.type))


@frozen(slots=True)
class Layout:
    """The field slots of a state, and its size in words (at least one)."""

    slots: tuple[FieldSlot, ...]
    words: int
    has_excluded_bit: bool = False
    """Whether the last bit is the excluded bit."""

    @property
    def has_boxed_slots(self) -> bool:
        """Whether compiled code decodes some field into arrays."""
        return any(slot.is_boxed for slot in self.slots)

    @property
    def excluded_mask(self) -> int:
        """The mask of the excluded bit, or 0 if there is none."""
        return self.has_excluded_bit << self.words * WORD_BITS - 1

    @property
    def used_bits(self) -> int:
        """The number of bits in use. The others are always 0."""
        return sum(slot.width for slot in self.slots) + self.has_excluded_bit

    def slot(self, name: str) -> FieldSlot:
        """Return the slot of the field `name`, which must exist."""
        return next(slot for slot in self.slots if slot.field.name == name)


def state_layout(module: Module) -> Layout:
    """Return the state layout of a spec.

    Requires: its field types are bounded.
    """
    constraints = module.claims_of_kind(ClaimKind.CONSTRAINT)
    return layout_fields(
        module.fields, has_excluded_bit=any(constraint.over_steps for constraint in constraints)
    )


def layout_fields(fields: tuple[Field, ...], *, has_excluded_bit: bool = False) -> Layout:
    """Lay out these fields in order.

    Requires: their types are bounded.
    """
    slots: list[FieldSlot] = []
    end = 0
    for field in fields:
        width = bit_width(field.type)
        crosses = end // WORD_BITS != (end + max(width, 1) - 1) // WORD_BITS
        is_boxed = has_boxed_part(value_type(field.type))
        if is_boxed or (width <= WORD_BITS and crosses):
            end += -end % WORD_BITS
        slots.append(FieldSlot(field, end, width))
        end += width + (-width % WORD_BITS if is_boxed else 0)
    return Layout(tuple(slots), max(1, -(-(end + has_excluded_bit) // WORD_BITS)), has_excluded_bit)


def format_layout(layout: Layout) -> str:
    """Format the layout as a table, followed by the size of a state."""
    from tabulate import tabulate  # slow to import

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
    unused = layout.words * WORD_BITS - layout.used_bits
    size = (
        f"{layout.used_bits} bits in {words} of {WORD_BITS}, "
        f"{layout.words * WORD_BITS // 8} bytes a state"
    )
    return f"{table}\n\n{size}; {unused} bits are not used"
