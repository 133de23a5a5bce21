"""Fresh-name supply that derives new names from the user's: `x`, `x_2`, `x_3`."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Generator, Iterable


class NameSupply:
    """Generates names that are unique within one step or claim."""

    def __init__(self, taken: Iterable[str]) -> None:
        """Reserve `taken`, normally the names of fields and parameters."""
        self._taken = set(taken)
        self._hints: dict[str, str] = {}

    def fresh(self, hint: str) -> str:
        """Reserve and return `hint`, with a numeric suffix from 2 if it is taken."""
        name = hint
        number = 1
        while name in self._taken:
            number += 1
            name = f"{hint}_{number}"
        self._taken.add(name)
        self._hints[name] = hint
        return name

    def hint_for(self, name: str) -> str:
        """Return the hint from which `name` was generated."""
        return self._hints.get(name, name)

    @contextmanager
    def scoped(self, hints: Iterable[str]) -> Generator[tuple[str, ...], None, None]:
        """Reserve fresh names for loop or comprehension variables, and release them on exit."""
        names = tuple(self.fresh(hint) for hint in hints)
        try:
            yield names
        finally:
            self._taken -= set(names)
