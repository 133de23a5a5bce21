"""A stand-in for a list that may have its members in any order.

It is no subclass of `list`, since code in C would read the items of one without calling a method.
`engines/python/tier/stored_orders.py` makes these, and adds the methods that refuse a read.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Self

from modelcheck.tier_runtime.structure import PyObject


class UnorderedList:
    """The operations of a list whose results are the same for all orders."""

    __slots__ = ("modelcheck_members",)
    modelcheck_members: tuple[PyObject, ...]

    @property
    def __class__(self) -> type:
        return list  # for `isinstance`

    def __len__(self) -> int:
        return len(self.modelcheck_members)

    def __contains__(self, item: object) -> bool:
        return item in self.modelcheck_members

    def __iadd__(self, items: Iterable[object]) -> Self:
        self.extend(items)
        return self

    def count(self, item: object) -> int:
        return self.modelcheck_members.count(item)

    def append(self, item: object) -> None:
        self.modelcheck_members += (item,)

    def extend(self, items: Iterable[object]) -> None:
        for item in items:
            self.append(item)

    def clear(self) -> None:
        self.modelcheck_members = ()
