"""The base class of histories."""

from __future__ import annotations

from collections.abc import Collection

from modelcheck.lang import Component


def never_fails(_process: object) -> bool:
    """Return true: by default, every process is correct."""
    return True


class History(Component):
    """A component whose fields are all ghosts, and whose claims are the promised guarantees."""

    promises: Collection[str]

    def is_promised(self, guarantee: str) -> bool:
        """Return whether a guarantee is claimed, so that the events it needs are recorded."""
        return guarantee in self.promises
