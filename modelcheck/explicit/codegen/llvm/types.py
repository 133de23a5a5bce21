"""LLVM types: integers, pointers, arrays and vectors."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Final


@dataclass(frozen=True, slots=True)
class Type:
    """An LLVM type and its textual form.

    Integers have a `width` in bits. Arrays, vectors and pointers have an `element` type; LLVM's own
    pointers are opaque.
    """

    text: str
    width: int = 0
    element: Type | None = None

    def as_pointer(self) -> Type:
        return Type("ptr", element=self)

    @property
    def element_type(self) -> Type:
        """The element type. Raises `TypeError` if there is none."""
        if self.element is None:
            message = f"{self.text} has no element type"
            raise TypeError(message)
        return self.element


VOID: Final = Type("void")


@cache
def integer(width: int) -> Type:
    return Type(f"i{width}", width)


def array(element: Type, count: int) -> Type:
    return Type(f"[{count} x {element.text}]", element=element)


def vector(element: Type, count: int) -> Type:
    return Type(f"<{count} x {element.text}>", element=element)
