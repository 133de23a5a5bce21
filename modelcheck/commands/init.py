"""Implementation of `mc init`: render the starter spec and its manifest."""

from __future__ import annotations

import ast
import keyword
import re
from importlib.resources import files
from pathlib import Path
from typing import Final
from unicodedata import normalize

from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.source.diagnostic import SpecError

_FILE: Final = "once"
_CLASS: Final = re.compile(r"\bOnce\b")

_USUAL_IMPORTS: Final = frozenset({"__future__", "annotated_types", "modelcheck", "typing"})


def starter_files(name: str) -> dict[Path, str]:
    """Return the text of a starter spec and its manifest, by path. `name` may end in `.py`.

    Raises: `ValueError`, with a suggestion, if `name` is not a usable module name.
    """
    starter = files("modelcheck.starter")
    spec = starter.joinpath(f"{_FILE}.py").read_text(encoding="utf-8")
    manifest = starter.joinpath(f"{_FILE}.toml").read_text(encoding="utf-8")
    nodes = list(ast.walk(ast.parse(spec)))
    path = Path(f"{name.removesuffix('.py')}.py")
    _check_module_path(path, _USUAL_IMPORTS)
    taken = {each.name for each in nodes if isinstance(each, ast.alias | ast.ClassDef)}
    class_name = _class_name_for_module(
        path.stem, {each for each in taken if not _CLASS.fullmatch(each)}
    )
    spec = _CLASS.sub(class_name, spec)
    try:  # the name may also shadow a module that the checker needs, such as `warnings`
        load_spec_file(path, {}, text=spec)
    except (SpecError, RuntimeError) as error:  # `Path.resolve` raises the latter for a link loop
        message = f"a spec cannot be loaded from `{path}` ({error}); use another name or folder"
        raise ValueError(message) from error
    return {path: spec, path.with_suffix(".toml"): manifest}


def _check_module_path(path: Path, imported: frozenset[str]) -> None:
    """Check that `path` names an importable module that shadows none of those `imported`."""
    if "::" in str(path.parent):
        message = f"`::` separates a file from a class; use another folder than `{path.parent}`"
        raise ValueError(message)
    module = path.name.removesuffix(".py")
    if module.casefold() in imported:
        problem = "is the name of a module that specs import"
    elif not _is_identifier(module):
        problem = "cannot be imported by another spec"
    else:
        return
    suggestion = re.sub(r"\W+", "_", normalize("NFKC", module)).strip("_") or "protocol"
    if not _is_identifier(suggestion) or suggestion.casefold() in imported:
        suggestion = f"my_{suggestion}" if _is_identifier(f"my_{suggestion}") else "protocol"
    message = f"`{module}` {problem}; write `{path.parent / suggestion}`"
    raise ValueError(message)


def _is_identifier(text: str) -> bool:
    return text.isidentifier() and not keyword.iskeyword(text)


def _class_name_for_module(module: str, taken: set[str]) -> str:
    """Return `TwoPhaseCommit` for `two_phase_commit`."""
    name = "".join(part[:1].upper() + part[1:] for part in module.split("_"))
    name = normalize("NFKC", name)  # as Python does with identifiers
    if not name.isidentifier():
        return f"Protocol{name}"
    return name if _is_identifier(name) and name not in taken else f"{name}Protocol"
