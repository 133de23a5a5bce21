"""LLVM types: integers, pointers, arrays and vectors."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Final


@dataclass(frozen=True, slots=True)
class Type:
    """A type, as LLVM's text names it.

    Integers have a `width` in bits.  Arrays and vectors have elements of one type, and so does what
    a pointer leads to: LLVM itself does not know that of pointers.
    """

    text: str
    width: int = 0
    element: Type | None = None

    def as_pointer(self) -> Type:
        """Give the type of the addresses of such values."""
        return Type("ptr", element=self)

    @property
    def inner(self) -> Type:
        """The type of the elements; `TypeError` is raised where there are none."""
        if self.element is None:
            message = f"nothing is inside of {self.text}"
            raise TypeError(message)
        return self.element


VOID: Final = Type("void")


@cache
def integer(width: int) -> Type:
    """Give the type of numbers of `width` bits."""
    return Type(f"i{width}", width)


def array(element: Type, count: int) -> Type:
    """Give the type of so many values, one after another in memory."""
    return Type(f"[{count} x {element.text}]", element=element)


def vector(element: Type, count: int) -> Type:
    """Give the type of so many values that are worked on together."""
    return Type(f"<{count} x {element.text}>", element=element)
