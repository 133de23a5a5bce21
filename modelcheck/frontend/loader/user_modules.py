"""Classify modules as user code, standard library, installed or bundled."""

from __future__ import annotations

import os
import sys
from functools import cache
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from types import ModuleType
from typing import Final

from modelcheck import lang

COMPONENTS_PACKAGE: Final = "modelcheck.components"
COMPONENTS_FOLDER: Final = Path(lang.__file__).parents[1] / "components"
"""The folder of the bundled components, which are parsed and executed like user modules."""

_STDLIB: Final = f"{Path(os.__file__).parent}{os.sep}"
_SITE_PACKAGES: Final = ("site-packages", "dist-packages")


def reimported_modules(folder: Path) -> dict[str, ModuleType]:
    """Return the entries of `sys.modules` that each load of a spec in `folder` imports afresh."""
    prefix = _path_prefix(folder)
    return {
        name: module
        for name, module in [*sys.modules.items()]
        if _is_reimported(name, _module_path(module), prefix)
    }


def is_component_module(name: str) -> bool:
    """Return whether `name` is a module of the bundled components."""
    return name == COMPONENTS_PACKAGE or name.startswith(f"{COMPONENTS_PACKAGE}.")


def is_in_folder(folder: Path, path: str) -> bool:
    """Return whether the module at `path` is under `folder`, and is not installed there."""
    return _is_source_under(path, _path_prefix(folder))


@cache
def is_user_module(name: str, path: str) -> bool:
    """Return whether a module is source that the user may edit."""
    return (
        not name.startswith("__")
        and name.partition(".")[0] != "modelcheck"
        and not path.startswith(_STDLIB)
        and not path.endswith((*EXTENSION_SUFFIXES, ".zip"))
        and not any(each in path for each in _SITE_PACKAGES)
    )


def _is_reimported(name: str, path: str | None, prefix: str) -> bool:
    if is_component_module(name):
        return True
    if path is None or name.partition(".")[0] in {"modelcheck", "__main__"}:
        return False
    return is_user_module(name, path) or _is_source_under(path, prefix)


def _path_prefix(folder: Path) -> str:
    return str(folder).removesuffix(os.sep) + os.sep


def _is_source_under(path: str, prefix: str) -> bool:
    return path.startswith(prefix) and "site-packages" not in path


def _module_path(module: ModuleType | None) -> str | None:
    """Return the file of a module, or the folder of a namespace package."""
    path: object = getattr(module, "__file__", None)
    if path is None:
        path = next(iter(getattr(module, "__path__", ())), None)
    return path if isinstance(path, str) else None
