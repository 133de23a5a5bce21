"""The types of LLVM."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Final


@dataclass(frozen=True, slots=True)
class Kind:
    """A type, as LLVM's text names it.

    Integers have a `width` in bits.  Arrays and vectors have elements of one type, and so does what
    a pointer leads to: LLVM itself does not know that of pointers.
    """

    text: str
    width: int = 0
    element: Kind | None = None

    def as_pointer(self) -> Kind:
        """Give the type of the addresses of such values."""
        return Kind("ptr", element=self)

    @property
    def inner(self) -> Kind:
        """The type of the elements; `TypeError` is raised where there are none."""
        if self.element is None:
            message = f"nothing is inside of {self.text}"
            raise TypeError(message)
        return self.element


VOID: Final = Kind("void")


@cache
def integer(width: int) -> Kind:
    """Give the type of numbers of `width` bits."""
    return Kind(f"i{width}", width)


def array(element: Kind, count: int) -> Kind:
    """Give the type of so many values, one after another in memory."""
    return Kind(f"[{count} x {element.text}]", element=element)


def vector(element: Kind, count: int) -> Kind:
    """Give the type of so many values that are worked on together."""
    return Kind(f"<{count} x {element.text}>", element=element)
