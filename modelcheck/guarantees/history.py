"""The base class of histories."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from modelcheck.lang import Component

PROMISES_ALL: Final[bool] = False
"""A parameter: the loader substitutes true for `mc classify` and `-p History.promises=all`."""


def never_fails(_process: object) -> bool:
    """Return true: by default, every process is correct."""
    return True


class History(Component):
    """A component whose fields are all ghosts, and whose claims are the promised guarantees."""

    promises: Collection[str]

    def is_promised(self, guarantee: str) -> bool:
        """Return whether a guarantee is claimed, so that the events it needs are recorded."""
        return PROMISES_ALL or guarantee in self.promises
