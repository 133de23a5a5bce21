"""LLVM SSA values and constants."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.codegen.llvm.types import Type

# Not a dataclass: a spec creates thousands of these, and that would take twice as long.


class Value:
    """An SSA value, address or argument: its type and its textual name."""

    __slots__ = ("text", "type")

    def __init__(self, type_: Type, text: str) -> None:
        self.type = type_
        self.text = text


class Constant:
    """An integer constant, stored unsigned."""

    __slots__ = ("constant", "text", "type")

    def __init__(self, type_: Type, number: int) -> None:
        """Create a constant, truncating `number` to the type's width."""
        self.type = type_
        self.constant = number & (1 << type_.width) - 1
        self.text = str(self.constant)

    @property
    def signed(self) -> int:
        """The two's-complement value."""
        width = self.type.width
        return self.constant - (self.constant >> width - 1 << width)


Operand: TypeAlias = Value | Constant


def constant_array(type_: Type, numbers: Sequence[int]) -> Value:
    elements = ", ".join(f"{type_.element_type.text} {number}" for number in numbers)
    return Value(type_, f"[{elements}]")
