"""Side-effect-free definitions of library functions, which the front end compiles as helpers.

They make the comparisons that CPython makes, so they agree with it even on a list that is not a
heap or not sorted.  A function that changes a list in CPython returns the new list here.

Algorithm: the binary heap and the binary search of CPython.
"""

from __future__ import annotations

from typing import Any, TypeAlias

Item: TypeAlias = Any  # the type of the list's elements at the call


def sift_down(items: list[Item], start: int, end: int) -> list[Item]:
    """Move the item at `end` towards the root at `start`, as `heapq._siftdown` does."""
    heap = items.copy()
    position = end
    for _ in range(len(items)):
        parent = (position - 1) // 2
        if position <= start or not items[end] < items[parent]:
            break
        heap[position] = items[parent]
        position = parent
    heap[position] = items[end]
    return heap


def sift_up(items: list[Item], start: int) -> list[Item]:
    """Move the item at `start` to a leaf and back to its place, as `heapq._siftup` does."""
    heap = items.copy()
    position = start
    for _ in range(len(items)):
        child = 2 * position + 1
        if child >= len(items):
            break
        if child + 1 < len(items) and not items[child] < items[child + 1]:
            child += 1
        heap[position] = items[child]
        position = child
    heap[position] = items[start]
    return sift_down(heap, start, position)


def heappush(heap: list[Item], item: Item) -> list[Item]:
    return sift_down([*heap, item], 0, len(heap))


def heappop(heap: list[Item]) -> list[Item]:
    last = heap[-1]
    return sift_up([last, *heap[1:-1]], 0) if len(heap) > 1 else heap[:0]


def heapreplace(heap: list[Item], item: Item) -> list[Item]:
    items = heap.copy()
    items[0] = item
    return sift_up(items, 0)


def heappushpop(heap: list[Item], item: Item) -> list[Item]:
    return heapreplace(heap, item) if len(heap) > 0 and heap[0] < item else heap.copy()


def heappushpop_result(heap: list[Item], item: Item) -> Item:
    return heap[0] if len(heap) > 0 and heap[0] < item else item


def heapify(items: list[Item]) -> list[Item]:
    heap = items.copy()
    for offset in range(len(items) // 2):
        heap = sift_up(heap, len(items) // 2 - 1 - offset)
    return heap


def bisect(items: list[Item], item: Item, start: int, stop: int, is_left: bool) -> int:
    """Search `items[start:stop]`.  A `stop` of -1 stands for the length, as in CPython."""
    assert start >= 0, "lo must be non-negative"  # noqa: S101  # compiled to an evaluation error
    low = start
    high = len(items) if stop == -1 else stop
    for _ in range(len(items) + 1):
        if low >= high:
            break
        middle = (low + high) // 2
        if (items[middle] < item) if is_left else (not item < items[middle]):
            low = middle + 1
        else:
            high = middle
    return low


def insort(items: list[Item], item: Item, start: int, stop: int, is_left: bool) -> list[Item]:
    position = bisect(items, item, start, stop, is_left)
    return [*items[:position], item, *items[position:]]


def gcd(first: int, second: int) -> int:
    larger, smaller = abs(first), abs(second)
    for _ in range(abs(second)):
        if smaller == 0:
            break
        larger, smaller = smaller, larger % smaller
    return larger


def prod(factors: list[int]) -> int:
    product = 1
    for factor in factors:
        product *= factor
    return product
