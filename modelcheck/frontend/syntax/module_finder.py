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
    """A module whose source is not analysed."""

    LANGUAGE = "modelcheck itself"
    STANDARD = "the standard library, or compiled"
    NOT_FOUND = "not found"


@dataclass(frozen=True)
class ModuleLocation:
    """A module's file (`None` for a namespace package) and its submodule search path."""

    file: Path | None
    folders: tuple[Path, ...]


Module: TypeAlias = ModuleLocation | OpaqueModule

_LANGUAGE: Final = "modelcheck"


def find_module(name: str, folder: Path) -> Module:
    """Locate the module `name` as imported by a file in `folder`.

    The search order is `folder` (as in `mc check`), the installed packages, and then the parent
    folders, from which the user may run the file.
    """
    first, *rest = name.split(".")
    if first == _LANGUAGE:
        return OpaqueModule.LANGUAGE
    for module in _top_level_candidates(first, folder):
        for part in rest:
            module = find_submodule(module, part)  # noqa: PLW2901  # descend one level
        if module is not OpaqueModule.NOT_FOUND:
            return module
    return OpaqueModule.NOT_FOUND


def _top_level_candidates(name: str, folder: Path) -> Iterator[Module]:
    """Yield the possible locations of a top-level module, most likely first."""
    yield _find_in_folders((folder,), name)
    installed = _find_installed(name)
    # Packages leave stray folders such as `tests` in site-packages; try those last.
    is_folder = isinstance(installed, ModuleLocation) and installed.file is None
    if not is_folder:
        yield installed
    yield _find_in_folders(folder.parents, name)
    if is_folder:
        yield installed


def find_relative_module(name: str, level: int, folder: Path) -> Module:
    """Locate a relative import with `level` leading dots, from a file in `folder`."""
    above = [folder, *folder.parents][level - 1 :][:1]
    module: Module = _package_location(above[0]) if above else OpaqueModule.NOT_FOUND
    for part in name.split(".") if name else ():
        module = find_submodule(module, part)
    return module


def find_submodule(module: Module, name: str) -> Module:
    """Locate the submodule `name` of a package."""
    return _find_in_folders(module.folders, name) if isinstance(module, ModuleLocation) else module


def _find_in_folders(folders: Sequence[Path], name: str) -> Module:
    """Return the first module `name` in `folders`, falling back to a namespace package."""
    namespace_folders: list[Path] = []
    for folder in folders:
        inner = folder / name
        if (inner / "__init__.py").is_file():
            return _package_location(inner)
        if (file := folder / f"{name}.py").is_file():
            return ModuleLocation(file.resolve(), ())
        if any((folder / f"{name}{suffix}").is_file() for suffix in all_suffixes()):
            return OpaqueModule.STANDARD
        if inner.is_dir():
            namespace_folders.append(inner)
    return (
        ModuleLocation(None, tuple(namespace_folders))
        if namespace_folders
        else OpaqueModule.NOT_FOUND
    )


def _package_location(folder: Path) -> ModuleLocation:
    file = folder / "__init__.py"
    return ModuleLocation(file.resolve() if file.is_file() else None, (folder,))


def _find_installed(name: str) -> Module:
    """Locate an installed top-level module. For undotted names `find_spec` runs no code."""
    if name in sys.stdlib_module_names:
        return OpaqueModule.STANDARD
    try:
        module_spec = find_spec(name)
    except (ImportError, ValueError):
        return OpaqueModule.NOT_FOUND
    if module_spec is None:
        return OpaqueModule.NOT_FOUND
    folders = tuple(map(Path, module_spec.submodule_search_locations or ()))
    if module_spec.origin is not None and module_spec.origin.endswith(".py"):
        return ModuleLocation(Path(module_spec.origin).resolve(), folders)
    return ModuleLocation(None, folders) if folders else OpaqueModule.STANDARD
