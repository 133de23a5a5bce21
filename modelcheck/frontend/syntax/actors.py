"""Interpret the `by` argument of `@action`."""

from __future__ import annotations

from collections.abc import Iterable
from difflib import get_close_matches
from typing import Final

_SIMILARITY: Final = 0.75
"""From this similarity on, a word is taken for a misspelled parameter."""


def names_actor(by: str, parameters: Iterable[str]) -> bool:
    """Return whether `by` is the name of an actor, not a parameter or a near miss of one."""
    if " " in by:
        return True
    names = [each.lower() for each in parameters]
    is_variable = "." in by or len(by) <= (1 if names else 0)
    return not is_variable and not get_close_matches(by.lower(), names, cutoff=_SIMILARITY)
