"""A partial order of entries, which are known by their indexes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, TypeAlias

Edges: TypeAlias = tuple[tuple[int, int], ...]
"""Pairs of a chain and the number of its first entries that precede some entry."""


class Placement(NamedTuple):
    """A partition into chains, with the edges between them."""

    chains: list[list[int]]
    after: dict[int, Edges]
    schedule: Sequence[int]
    """All entries, in a likely order that respects the chains and the edges."""
