"""Names of generated files that stay distinct on case-insensitive file systems."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from pathlib import Path
from unicodedata import normalize


def case_folded_key(name: str | Path) -> str:
    """Return a key that is equal for names that Windows or macOS treat as one file."""
    return normalize("NFD", str(name)).casefold()


def numbered_names(name: str) -> Iterator[str]:
    """Yield `name`, `name-2`, `name-3` and so on."""
    yield name
    yield from (f"{name}-{number}" for number in count(2))
