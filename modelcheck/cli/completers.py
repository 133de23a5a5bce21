"""Completion candidates, found by parsing spec files without importing them.

Pressing Tab must never execute user code.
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
"""Maps the path of a spec file to completion candidates."""


def complete_paths(prefix: str, *, only_specs: bool = False) -> list[str]:
    """Return the paths that start with `prefix`, optionally only folders and `.py` files."""
    folder, name = os.path.split(prefix)
    try:
        entries = sorted(Path(folder).expanduser().iterdir())
    except (OSError, RuntimeError):  # unknown folder or `~user`
        return []
    names = [
        f"{each.name}/" if each.is_dir() else each.name
        for each in entries
        if each.is_dir() or each.suffix == ".py" or not only_specs
    ]
    directory = prefix[: len(prefix) - len(name)]
    hidden = ("." if name[:1] != "." else "", "__pycache__")
    return [
        f"{directory}{each}"
        for each in names
        if each.startswith(name)
        and not any(hidden_prefix and each.startswith(hidden_prefix) for hidden_prefix in hidden)
    ]


def complete_spec(prefix: str) -> list[str]:
    """Complete a spec's path or, after `::`, its class name."""
    path, colons, name = prefix.rpartition("::")
    if not colons:
        return complete_paths(prefix, only_specs=True)

    names = (each.name for each in outline.spec_class_nodes(_top_level_classes(path)))
    return [f"{path}::{each}" for each in names if each.startswith(name)]


def _complete_parameters(path: str) -> Iterator[str]:

    tree = _try_parse(path)
    if tree is not None:
        parameters = find_parameters(tree, SourceFile(path, _read_or_empty(path))).parameters
        yield from (f"{name}=" for name in parameters)


def _complete_variants(path: str) -> Iterator[str]:

    yield from (
        each.name for each in _top_level_classes(path) if "variant" in decorator_names(each)
    )
    yield "all"


def _complete_claims(path: str) -> Iterator[str]:

    decorators = {*CLAIM_DECORATORS, "cover"}
    bodies = (
        node
        for each in _top_level_classes(path)
        for node in each.body
        if decorator_names(node) & decorators
    )
    yield from dict.fromkeys(str(getattr(each, "name", "")) for each in bodies)
    yield from ("deadlock", "evaluation")


def _complete_actions(path: str) -> Iterable[str]:
    members = (node for each in _top_level_classes(path) for node in each.body)
    actions = (each for each in members if "action" in decorator_names(each))
    return dict.fromkeys(str(getattr(each, "name", "")) for each in actions)


def _complete_models(path: str) -> Iterable[str]:

    try:
        manifest = tomllib.loads(_read_or_empty(str(Path(path).with_suffix(".toml"))))
    except ValueError:
        return ()
    models = manifest.get("models")
    return list(map(str, cast("dict[object, object]", models))) if isinstance(models, dict) else ()


COMPLETERS_BY_OPTION: Final[Mapping[str, Completer]] = {
    "-p": _complete_parameters,
    "--hidden": _complete_actions,
    "--model": _complete_models,
    "--property": _complete_claims,
    "--variant": _complete_variants,
}


def _read_or_empty(path: str) -> str:
    """Return the text of a file, or "" if it is unreadable."""
    try:
        return Path(path).expanduser().read_text("utf-8-sig")
    except (OSError, ValueError):
        return ""


def _try_parse(path: str) -> ast.Module | None:

    try:
        return ast.parse(_read_or_empty(path))
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return None


def _top_level_classes(path: str) -> list[ast.ClassDef]:

    tree = _try_parse(path)
    return [] if tree is None else [each for each in tree.body if isinstance(each, ast.ClassDef)]
