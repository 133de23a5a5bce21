"""Where the package is installed, and whether a path lies in it."""

from __future__ import annotations

from pathlib import Path
from typing import Final

PACKAGE_FOLDER: Final = Path(__file__).parents[1]
"""The folder as it was imported.  Do not compare paths with it: use `package_path`."""

# Imported modules have paths in the first folder, and static analysis resolves them to the second.
# Resolving a file also covers an installation in which each file is a link of its own.
PACKAGE_FOLDERS: Final = (PACKAGE_FOLDER, Path(__file__).resolve().parents[1])


def package_path(path: Path) -> Path | None:
    """Return a path in the package as reports show it, `modelcheck/...`, or else `None`."""
    for folder in PACKAGE_FOLDERS:
        if path.is_relative_to(folder):
            return "modelcheck" / path.relative_to(folder)
    return None
