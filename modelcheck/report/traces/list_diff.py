"""Compute a short edit script between two lists.

From [A, B, C] to [B, C, D], A is cut at 0 and D is put at 2.
"""

from __future__ import annotations

from dataclasses import dataclass
from difflib import SequenceMatcher
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.values import Value

_MAX_COMPARISONS: Final = 40_000
"""How many pairs of elements are compared to find what moved."""


@dataclass(frozen=True, slots=True)
class Edit:
    """Where `cut` begins in the old list, `put` begins at `to` in the new one in its place."""

    at: int
    cut: tuple[Value, ...]
    to: int
    put: tuple[Value, ...]


def diff_lists(old: tuple[Value, ...], new: tuple[Value, ...]) -> tuple[Edit, ...]:
    """Give what makes `new` of `old`, with the fewest elements; nothing where they are equal."""
    as_queue = tuple(_queue_edits(old, new))
    if _size(as_queue) <= 1:
        return as_queue
    moved = tuple(_matching_block_edits(old, new))
    if len(old) != len(new):
        return min(as_queue, moved, key=_size)
    in_place = tuple(
        Edit(n, (was,), n, (now,))
        for n, (was, now) in enumerate(zip(old, new, strict=True))
        if was != now
    )
    # Where nothing stays in its place, the list is read as a queue rather than as a row.
    ways = (as_queue, in_place, moved) if len(in_place) == len(old) else (in_place, as_queue, moved)
    return min(ways, key=_size)


def _size(found: tuple[Edit, ...]) -> int:
    """Give how many elements there are to tell; one that gave way to another counts once."""
    return sum(
        len(each.cut) if len(each.cut) == len(each.put) else len(each.cut) + len(each.put)
        for each in found
    )


def _queue_edits(old: tuple[Value, ...], new: tuple[Value, ...]) -> Iterator[Edit]:
    """Give what was taken from the front, and what was put at the end."""
    gone = next(n for n in range(len(old) + 1) if old[n:] == new[: len(old) - n])
    stays = len(old) - gone
    if gone:
        yield Edit(0, old[:gone], 0, ())
    if stays < len(new):
        yield Edit(len(old), (), stays, new[stays:])


def _matching_block_edits(old: tuple[Value, ...], new: tuple[Value, ...]) -> Iterator[Edit]:
    """Give what is not in the longest runs of elements that both lists have."""
    if len(old) * len(new) > _MAX_COMPARISONS:
        yield _middle_edit(old, new)
        return

    for what, at, end, to, until in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if what != "equal":
            yield Edit(at, old[at:end], to, new[to:until])


def _middle_edit(old: tuple[Value, ...], new: tuple[Value, ...]) -> Edit:
    """Give what is neither in the beginning nor in the end that both lists have."""
    first = _common_prefix_length(old, new)
    last = min(_common_prefix_length(old[::-1], new[::-1]), min(len(old), len(new)) - first)
    return Edit(first, old[first : len(old) - last], first, new[first : len(new) - last])


def _common_prefix_length(one: tuple[Value, ...], other: tuple[Value, ...]) -> int:
    """Give how many elements the lists have in common from their beginning."""
    pairs = enumerate(zip(one, other, strict=False))
    return next((n for n, (a, b) in pairs if a != b), min(len(one), len(other)))
