"""Where a module lies: in modelcheck, a site folder, the standard library or the user's code."""

from __future__ import annotations

import sysconfig
from enum import Enum, auto
from functools import cache
from pathlib import Path
from typing import Final

from modelcheck.lang.order import STANDARD_FOLDER

_INSTALLED_NAMES: Final = frozenset({"site-packages", "dist-packages"})
"""`sysconfig` lists neither the user's site folder nor that of another environment on the path."""


class Place(Enum):
    """Where a module lies.  The first that fits applies."""

    CHECKER = auto()
    INSTALLED = auto()
    STANDARD = auto()
    BESIDE_SPEC = auto()
    """In the spec's folder, or below it."""
    ELSEWHERE = auto()

    @property
    def is_users(self) -> bool:
        return self in {Place.BESIDE_SPEC, Place.ELSEWHERE}


@cache
def find_place(path: str, name: str = "", spec_folder: Path | None = None) -> Place:
    """Return the place of the module `name`, whose file or folder is `path`.

    Paths are compared by whole components.  The checker's modules are known by their names.
    """
    if name.partition(".")[0] == "modelcheck":
        return Place.CHECKER
    file = Path(path)
    if not _INSTALLED_NAMES.isdisjoint(file.parts) or any(
        map(file.is_relative_to, _site_folders())
    ):
        return Place.INSTALLED
    if path.startswith(STANDARD_FOLDER):
        return Place.STANDARD
    is_beside = spec_folder is not None and file.is_relative_to(spec_folder)
    return Place.BESIDE_SPEC if is_beside else Place.ELSEWHERE


@cache
def _site_folders() -> tuple[str, str]:
    return sysconfig.get_path("purelib"), sysconfig.get_path("platlib")
