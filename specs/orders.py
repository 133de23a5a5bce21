"""Delivery-order predicates shared by several specs.

A *log* is the sequence of messages that one process has delivered.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

M = TypeVar("M")


def are_comparable(first: Sequence[M], second: Sequence[M]) -> bool:
    """Whether one log is a prefix of the other, as total order requires."""
    return first == second[: len(first)] or second == first[: len(second)]


def are_in_order(log: Sequence[M], first: M, second: M) -> bool:
    """Whether both messages are in the log, `first` before `second`."""
    return first in log and second in log and log.index(first) < log.index(second)


def is_ascending(numbers: Sequence[int]) -> bool:
    """Whether the numbers are strictly increasing; gaps are allowed."""
    return all(numbers[i] < numbers[i + 1] for i in range(len(numbers) - 1))
