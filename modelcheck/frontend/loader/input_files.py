"""List the files on which a spec depends, by following its import statements without running it."""

from __future__ import annotations

import ast
import os
import sys
import warnings
from collections.abc import Iterable, Iterator
from pathlib import Path

from modelcheck.frontend.loader.user_modules import is_user_module


def input_files(path: Path) -> set[Path]:
    """Return the spec file or folder `path`, its manifests, and the user modules that it imports.

    The result has every place where an import could be found, whether or not a file is there yet.
    A file that cannot be read or parsed imports nothing.
    """
    if not os.path.isdir(path):  # noqa: PTH112  # `Path.is_dir` may raise
        return {path.parent / f"{path.stem}.toml", *_with_imports(path)}
    found: set[Path] = set()
    for folder, subfolders, names in os.walk(path):
        subfolders[:] = [each for each in subfolders if not _is_ignored(Path(folder, each))]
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
    found, pending = {spec}, [spec]
    while pending:
        new = set(_imported_files(pending.pop(), folders)) - found
        found |= new
        pending += new
    return found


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
