"""Which modules each spec has anew: the author's, those in its folder, and the components.

Folders are given by the text with which the paths of all that is in them begin.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from types import ModuleType
from typing import Final

from modelcheck import lang
from modelcheck.frontend.loader.user_modules import is_user_module, module_path
from modelcheck.host.names import are_same

COMPONENTS: Final = "modelcheck.components"
LIBRARY: Final = Path(lang.__file__).parents[1] / "components"
"""The components that come with the checker: read and run as the author's own modules are."""
_OURS: Final = ("modelcheck", "__main__")


class Anew:
    """The loaded modules that specs have anew; all are looked at only once others are loaded."""

    def __init__(self) -> None:
        """Begin before any is loaded."""
        self._loaded: list[ModuleType] = []
        self._always: list[str] = []
        self._places: dict[str, str] = {}
        """The places of those that only the specs of some folder may have anew."""

    def names(self, folder: str) -> list[str]:
        """Name the loaded modules that a spec in `folder` has anew."""
        loaded = [*sys.modules.values()]
        if not are_same(loaded, self._loaded):
            self._look()
            self._loaded = loaded
        return self._always + [name for name, at in self._places.items() if at.startswith(folder)]

    def _look(self) -> None:
        self._always = []
        self._places = {}
        for name, module in [*sys.modules.items()]:
            place = module_path(module)
            if _is_always_anew(name, place):
                self._always.append(name)
            elif isinstance(place, str) and _is_anew_in(place, name, place):
                self._places[name] = place


def imported_since(before: Mapping[str, ModuleType], folder: str) -> dict[str, ModuleType]:
    """Give the modules that a spec in `folder` has imported anew, and were not there `before`."""
    if are_same(sys.modules.values(), before.values()):
        return {}
    since = [(name, one) for name, one in [*sys.modules.items()] if before.get(name) is not one]
    places = {name: module_path(module) for name, module in since}
    return {
        name: module
        for name, module in since
        if _is_always_anew(name, places[name]) or _is_anew_in(folder, name, places[name])
    }


def folder_text(folder: Path) -> str:
    """Give how the paths of all that is in a folder begin."""
    return str(folder / "_")[:-1]


def is_library(name: str) -> bool:
    """Tell whether a module is one of the components that come with the checker."""
    return name == COMPONENTS or name.startswith(f"{COMPONENTS}.")


def is_beside(folder: str, place: object) -> bool:
    """Tell whether a module from that place is in `folder`, and not installed there."""
    return isinstance(place, str) and place.startswith(folder) and "site-packages" not in place


def _is_always_anew(name: str, place: object) -> bool:
    return is_user_module(name, place) or is_library(name)


def _is_anew_in(folder: str, name: str, place: object) -> bool:
    return is_beside(folder, place) and name.partition(".")[0] not in _OURS
