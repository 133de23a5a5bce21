"""LLVM SSA values and constants."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.codegen.llvm.types import Type

# A spec has thousands of these: a dataclass takes twice as long to make each.


class Value:
    """What an instruction gives, or an address or argument: its type, and what text names it."""

    __slots__ = ("text", "type")

    def __init__(self, type_: Type, text: str) -> None:
        """Make a value of a type."""
        self.type = type_
        self.text = text


class Constant:
    """A number, without a sign."""

    __slots__ = ("constant", "text", "type")

    def __init__(self, type_: Type, number: int) -> None:
        """Make a number of a type; bits that the type has no room for are cut off."""
        self.type = type_
        self.constant = number & (1 << type_.width) - 1
        self.text = str(self.constant)

    @property
    def signed(self) -> int:
        """The number that the bits are where the highest one is a sign."""
        width = self.type.width
        return self.constant - (self.constant >> width - 1 << width)


Operand: TypeAlias = Value | Constant


def constant_array(type_: Type, numbers: Sequence[int]) -> Value:
    """Give the array that has these elements."""
    inside = ", ".join(f"{type_.inner.text} {number}" for number in numbers)
    return Value(type_, f"[{inside}]")
