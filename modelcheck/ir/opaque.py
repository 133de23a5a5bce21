"""Placeholders for the types and bodies of a declarations-only module.

A spec on the Python tier is not lowered, so its `Module` has names, parameters and spans only.
Reading a body raises, so that no analysis can mistake a missing body for an empty one.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final, NoReturn

from modelcheck.ir.types import NEVER, IterableType
from modelcheck.source.diagnostic import InternalError


@dataclass(frozen=True, slots=True)
class OpaqueType(IterableType):
    """The type of any Python object.  Like an iterable, it has no layout and no enumeration."""


OPAQUE: Final = OpaqueType(NEVER, ordered=False)


class _MissingBody(tuple[Any, ...]):
    __slots__ = ()

    def _refuse(self, *_: object) -> NoReturn:
        message = "an analysis reads the body of a method that was not lowered"
        raise InternalError(message)

    __iter__ = __len__ = __getitem__ = __contains__ = __add__ = __radd__ = _refuse

    def __reduce__(self) -> str:
        return "NO_BODY"


NO_BODY: Final[tuple[Any, ...]] = _MissingBody()
"""The statements of every function, and the operands of every formula."""
