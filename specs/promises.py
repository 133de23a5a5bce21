"""Validity and agreement predicates shared by the single-message broadcast specs.

`deliveries` counts each process's deliveries, and `crashed` is the set of crashed processes.
"""

from __future__ import annotations

from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from typing import TypeVar

P = TypeVar("P")


def has_delivered(deliveries: Mapping[P, int], crashed: AbstractSet[P], p: P) -> bool:
    """Whether `p` has delivered or crashed."""
    return p in crashed or deliveries[p] > 0


def agree(deliveries: Mapping[P, int], crashed: AbstractSet[P], p: P, q: P) -> bool:
    """Whether both processes have delivered or neither has; true if either has crashed."""
    return p in crashed or q in crashed or (deliveries[p] > 0) == (deliveries[q] > 0)


def agree_uniformly(deliveries: Mapping[P, int], crashed: AbstractSet[P], p: P, q: P) -> bool:
    """Whether `q` has delivered or crashed if `p` has delivered, even if `p` has crashed."""
    return deliveries[p] == 0 or q in crashed or deliveries[q] > 0
