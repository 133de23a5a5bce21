"""Completion candidates, found by parsing spec files without importing them.

Nothing is executed: somebody who presses the tab key has not asked for that.
"""

from __future__ import annotations

import ast
import os
import tomllib
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeAlias, cast

from modelcheck.frontend.syntax import outline
from modelcheck.frontend.syntax.outline import CLAIM_DECORATORS, decorator_names
from modelcheck.frontend.syntax.parameters import find_parameters
from modelcheck.source.span import SourceFile

if TYPE_CHECKING:
    import ast

Completer: TypeAlias = Callable[[str], Iterable[str]]
"""Gives names from the file of a spec, by its path."""


def complete_paths(begun: str, *, only_specs: bool = False) -> list[str]:
    """Give the folders and files that a path may go on to; of files, maybe only those of Python."""
    folder, name = os.path.split(begun)
    try:
        found = sorted(Path(folder).expanduser().iterdir())
    except (OSError, RuntimeError):  # there is no such folder, or no such person
        return []
    names = [
        f"{each.name}/" if each.is_dir() else each.name
        for each in found
        if each.is_dir() or each.suffix == ".py" or not only_specs
    ]
    before = begun[: len(begun) - len(name)]
    hidden = ("." if name[:1] != "." else "", "__pycache__")
    return [
        f"{before}{each}"
        for each in names
        if each.startswith(name) and not any(one and each.startswith(one) for one in hidden)
    ]


def specs(begun: str) -> list[str]:
    """Give the paths that a path may go on to or, after `::`, the specs in the file."""
    path, colons, name = begun.rpartition("::")
    if not colons:
        return complete_paths(begun, only_specs=True)

    found = (each.name for each in outline.specs(_classes(path)))
    return [f"{path}::{each}" for each in found if each.startswith(name)]


def _parameters(path: str) -> Iterator[str]:

    tree = _tree(path)
    if tree is not None:
        found = find_parameters(tree, SourceFile(path, _text(path))).parameters
        yield from (f"{name}=" for name in found)


def _variants(path: str) -> Iterator[str]:

    yield from (each.name for each in _classes(path) if "variant" in decorator_names(each))
    yield "all"


def _claims(path: str) -> Iterator[str]:

    looked_at = {*CLAIM_DECORATORS, "cover"}
    bodies = (
        node for each in _classes(path) for node in each.body if decorator_names(node) & looked_at
    )
    yield from dict.fromkeys(str(getattr(each, "name", "")) for each in bodies)
    yield from ("deadlock", "evaluation")


def _models(path: str) -> Iterable[str]:

    try:
        manifest = tomllib.loads(_text(str(Path(path).with_suffix(".toml"))))
    except ValueError:
        return ()
    models = manifest.get("models")
    return list(map(str, cast("dict[object, object]", models))) if isinstance(models, dict) else ()


COMPLETERS_BY_OPTION: Final[Mapping[str, Completer]] = {
    "-p": _parameters,
    "--model": _models,
    "--property": _claims,
    "--variant": _variants,
}
"""What may stand after an option, by the file of the spec."""


def _text(path: str) -> str:
    """Read a text; one that cannot be read is empty."""
    try:
        return Path(path).expanduser().read_text("utf-8-sig")
    except (OSError, ValueError):
        return ""


def _tree(path: str) -> ast.Module | None:

    try:
        return ast.parse(_text(path))
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return None


def _classes(path: str) -> list[ast.ClassDef]:

    tree = _tree(path)
    return [] if tree is None else [each for each in tree.body if isinstance(each, ast.ClassDef)]
