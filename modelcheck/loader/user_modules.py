"""Find the modules that each load imports afresh, and the files on which a spec depends."""

from __future__ import annotations

import ast
import os
import sys
import warnings
from collections.abc import Iterable, Iterator
from functools import cache
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from types import ModuleType
from typing import Final

from modelcheck.host.installation import PACKAGE_FOLDER, package_path
from modelcheck.ir.graph_search import depth_first
from modelcheck.tier_runtime.module_places import Place, find_place

COMPONENT_PACKAGES: Final = ("components", "guarantees")
"""The subpackages with bundled components, which are parsed and executed like user modules."""

_KNOWN_MODULES: Final[dict[str, ModuleType]] = {}
"""The module that was last classified under each name: per process, like `sys.modules`."""
_CANDIDATE_PATHS: Final[dict[str, str]] = {}
"""The paths of the known modules that may be imported afresh, depending on the spec's folder."""


def reimported_modules(folder: Path) -> dict[str, ModuleType]:
    """Return the entries of `sys.modules` that each load of a spec in `folder` imports afresh.

    Each module is inspected once, because a host such as pytest has thousands of them.
    """
    modules = sys.modules.copy()
    for name, module in modules.items():
        if _KNOWN_MODULES.get(name, ...) is not module:
            _CANDIDATE_PATHS.pop(name, None)
            if (path := _candidate_path(name, module)) is not None:
                _CANDIDATE_PATHS[name] = path
            _KNOWN_MODULES[name] = module
    return {
        name: modules[name]
        for name, path in [*_CANDIDATE_PATHS.items()]
        if name in modules
        and (is_user_module(name, path) or is_component_module(name) or is_in_folder(folder, path))
    }


def is_component_module(name: str) -> bool:
    """Return whether `name` is a module of the bundled components."""
    package, _, rest = name.partition(".")
    return package == "modelcheck" and rest.partition(".")[0] in COMPONENT_PACKAGES


def component_path(path: Path) -> Path | None:
    """Return the `package_path` of a module of the bundled components, or else `None`."""
    shown = package_path(path)
    return shown if shown is not None and is_component_module(".".join(shown.parts)) else None


def is_component_file(path: Path) -> bool:
    """Return whether `path` is the source of a module of the bundled components."""
    return component_path(path) is not None


def is_in_folder(folder: Path, path: str) -> bool:
    """Return whether the module at `path` is under `folder`, and is not installed there."""
    return find_place(path, spec_folder=folder) is Place.BESIDE_SPEC


@cache
def is_user_module(name: str, path: str) -> bool:
    """Return whether a module is source that the user may edit."""
    return (
        not name.startswith("__")
        and find_place(path, name).is_users
        and not path.endswith((*EXTENSION_SUFFIXES, ".zip"))
    )


def _candidate_path(name: str, module: ModuleType | None) -> str | None:
    """Return the module's path, or `None` if no spec imports it afresh."""
    if is_component_module(name):
        return str(PACKAGE_FOLDER)
    if name.partition(".")[0] in {"modelcheck", "__main__"}:
        return None
    path = _module_path(module)
    return path if path is not None and find_place(path).is_users else None


def _module_path(module: ModuleType | None) -> str | None:
    """Return the file of a module, or the folder of a namespace package."""
    path: object = getattr(module, "__file__", None)
    if path is None:
        path = next(iter(getattr(module, "__path__", ())), None)
    return path if isinstance(path, str) else None


# --- List the files on which a spec depends, by following its import statements without running it.


def input_files(path: Path) -> set[Path]:
    """Return the spec file or folder `path`, its manifests, and the user modules that it imports.

    The result has every place where an import could be found, whether or not a file is there yet.
    A file that cannot be read or parsed imports nothing.
    """
    if not os.path.isdir(path):  # noqa: PTH112  # `Path.is_dir` may raise
        return {path.parent / f"{path.stem}.toml", *_with_imports(path)}
    found: set[Path] = set()
    for folder, subfolders, names in os.walk(path):
        subfolders[:] = [
            subfolder for subfolder in subfolders if not _is_ignored(Path(folder, subfolder))
        ]
        found |= {Path(folder), Path(folder, "modelcheck.toml")}
        for name in names:
            if name.endswith(".py") and not name.startswith("."):
                found |= input_files(Path(folder, name))
    return found


def module_files(name: str, folders: Iterable[str | Path]) -> Iterator[Path]:
    """Yield the user files in `folders` that could define the module `name` and its packages."""
    parts = name.split(".")
    for folder in folders:
        for length in range(1, len(parts) + 1):
            stem = Path(folder, *parts[:length]).absolute()
            if is_user_module(name, str(stem)):
                yield from (Path(f"{stem}.py"), stem / "__init__.py")


def _is_ignored(folder: Path) -> bool:
    return folder.name.startswith((".", "__pycache__")) or os.path.exists(folder / "pyvenv.cfg")  # noqa: PTH110  # `Path.exists` may raise


def _with_imports(spec: Path) -> set[Path]:
    folders = [Path(os.path.realpath(spec)).parent, *sys.path]
    return {*depth_first([spec], lambda file: _imported_files(file, folders))}


def _imported_files(file: Path, folders: list[str | Path]) -> Iterator[Path]:
    try:
        with warnings.catch_warnings(action="ignore"):  # The check itself reports them.
            tree = ast.parse(file.read_bytes() if file.is_file() else b"")
    except (OSError, SyntaxError, ValueError, RecursionError, MemoryError):
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            for alias in node.names:
                yield from module_files(alias.name, folders)
        elif isinstance(node, ast.ImportFrom):
            roots = file.parents[node.level - 1 : node.level] if node.level else folders
            for alias in node.names:  # Each may be a submodule.
                yield from module_files(".".join(filter(None, (node.module, alias.name))), roots)
