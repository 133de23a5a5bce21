"""The functions that a parameter's domain calls on the Python tier, where types are unknown."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import combinations
from math import ceil, floor
from typing import Final, TypeVar

_Text = TypeVar("_Text", str, bytes)


def substrings(text: _Text) -> list[_Text]:
    """Return each `part` for which `part in text`, including the empty one."""
    parts = (text[start:stop] for start, stop in combinations(range(len(text) + 1), 2))
    return sorted({text[:0], *parts})


def _members(container: Iterable[object]) -> Iterable[object]:
    if isinstance(container, bytes):
        return [*container, *substrings(container)]
    return substrings(container) if isinstance(container, str) else container


def _integers(start: float, stop: float) -> range:
    return range(floor(start), ceil(stop))


def _check(condition: object) -> bool:
    if not condition:
        raise AssertionError
    return True


MEMBERS: Final = "__members__"
INTEGERS: Final = "__integers__"
CHECK: Final = "__check__"

DOMAIN_FUNCTIONS: Final[Mapping[str, object]] = {
    MEMBERS: _members,
    INTEGERS: _integers,
    CHECK: _check,
}
"""By the names under which a domain calls them."""
