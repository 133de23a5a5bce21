"""Classify modules as user code, standard library, installed or bundled."""

from __future__ import annotations

import os
import sys
from functools import cache
from importlib.machinery import EXTENSION_SUFFIXES
from types import ModuleType
from typing import Final

_STDLIB: Final = os.path.dirname(os.__file__) + os.sep  # noqa: PTH120  # a text is enough
_SITE_PACKAGES: Final = ("site-packages", "dist-packages")


def user_modules() -> dict[str, ModuleType]:
    """Give the loaded modules of source that the author may change, by name."""
    return {
        name: module
        for name, module in [*sys.modules.items()]
        if is_user_module(name, module_path(module))
    }


def is_user_module(name: str, place: object) -> bool:
    """Tell whether the module `name` is one of source that the author may change."""
    return isinstance(place, str) and _is_authored(name, place)


@cache
def _is_authored(name: str, place: str) -> bool:
    """Tell it of a file or folder; every spec asks it of all modules that are loaded."""
    return (
        not name.startswith("__")
        and name.partition(".")[0] != "modelcheck"
        and not place.startswith(_STDLIB)
        and not place.endswith((*EXTENSION_SUFFIXES, ".zip"))
        and not [each for each in _SITE_PACKAGES if each in place]
    )


def module_path(module: ModuleType | None) -> object:
    """Give the file of a module, or of a package without one its folder."""
    place: object = getattr(module, "__file__", None)
    if place is None:  # a folder without `__init__.py`
        place = next(iter(getattr(module, "__path__", ())), None)
    return place
