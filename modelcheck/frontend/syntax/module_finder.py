"""Resolve module names to files without importing them."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import Enum
from importlib.machinery import all_suffixes
from importlib.util import find_spec
from pathlib import Path
from typing import Final, TypeAlias


class OpaqueModule(Enum):
    """Where a module is whose text need not be read."""

    LANGUAGE = "modelcheck itself"
    STANDARD = "the standard library, or compiled"
    NOWHERE = "not found"


@dataclass(frozen=True)
class ModuleLocation:
    """A module's file, `None` of a folder without `__init__.py`, and where its submodules are."""

    file: Path | None
    folders: tuple[Path, ...]


Module: TypeAlias = ModuleLocation | OpaqueModule

_LANGUAGE: Final = "modelcheck"


def find_module(name: str, folder: Path) -> Module:
    """Give the place of the module `name`, imported by a file in `folder`.

    It is looked for in that folder, as `mc check` does, then among what is installed, then in the
    folders around, from where the author may run the file.
    """
    first, *rest = name.split(".")
    if first == _LANGUAGE:
        return OpaqueModule.LANGUAGE
    for found in _top_level_candidates(first, folder):
        for each in rest:
            found = submodule(found, each)  # noqa: PLW2901  # one step further down
        if found is not OpaqueModule.NOWHERE:
            return found
    return OpaqueModule.NOWHERE


def _top_level_candidates(name: str, folder: Path) -> Iterator[Module]:
    """Yield the places of a module without dots, the likely ones first."""
    yield _search_path((folder,), name)
    installed = _installed(name)
    # Packages leave folders such as `tests` behind, which are not what an author means.
    is_folder = isinstance(installed, ModuleLocation) and installed.file is None
    if not is_folder:
        yield installed
    yield _search_path(folder.parents, name)
    if is_folder:
        yield installed


def find_relative_module(name: str, level: int, folder: Path) -> Module:
    """Give the place of a module that a file in `folder` imports with `level` dots before it."""
    above = [folder, *folder.parents][level - 1 :][:1]
    found: Module = _package(above[0]) if above else OpaqueModule.NOWHERE
    for each in name.split(".") if name else ():
        found = submodule(found, each)
    return found


def submodule(module: Module, name: str) -> Module:
    """Give the place of a module in a package."""
    return _search_path(module.folders, name) if isinstance(module, ModuleLocation) else module


def _search_path(folders: Sequence[Path], name: str) -> Module:
    """Give the first module `name` in `folders`; a folder without `__init__.py` comes last."""
    plain: list[Path] = []
    for folder in folders:
        inner = folder / name
        if (inner / "__init__.py").is_file():
            return _package(inner)
        if (file := folder / f"{name}.py").is_file():
            return ModuleLocation(file.resolve(), ())
        if any((folder / f"{name}{suffix}").is_file() for suffix in all_suffixes()):
            return OpaqueModule.STANDARD
        if inner.is_dir():
            plain.append(inner)
    return ModuleLocation(None, tuple(plain)) if plain else OpaqueModule.NOWHERE


def _package(folder: Path) -> ModuleLocation:
    file = folder / "__init__.py"
    return ModuleLocation(file.resolve() if file.is_file() else None, (folder,))


def _installed(name: str) -> Module:
    """Look a module up as an import does, which runs nothing where its name has no dot."""
    if name in sys.stdlib_module_names:
        return OpaqueModule.STANDARD
    try:
        found = find_spec(name)
    except (ImportError, ValueError):
        return OpaqueModule.NOWHERE
    if found is None:
        return OpaqueModule.NOWHERE
    folders = tuple(map(Path, found.submodule_search_locations or ()))
    if found.origin is not None and found.origin.endswith(".py"):
        return ModuleLocation(Path(found.origin).resolve(), folders)
    return ModuleLocation(None, folders) if folders else OpaqueModule.STANDARD
