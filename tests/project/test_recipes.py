"""The recipes in the docs list the files that a change has to touch."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final, get_args

import pytest

from modelcheck.ir import expr as expressions

ROOT: Final = Path(__file__).parents[2]
SOURCE: Final = ROOT / "modelcheck"
RECIPES: Final = (ROOT / "docs/recipes.md").read_text("utf-8")
SECTIONS: Final = {each.partition("\n")[0]: each for each in RECIPES.split("\n## ")[1:]}


def named_paths(section: str) -> set[str]:
    """Return the files that a recipe names; a bare file name is in the last folder named."""
    paths: set[str] = set()
    folder = ""
    for name in re.findall(r"`([a-z_/]+\.py|[a-z_/]+/)`", section):
        folder = name.rpartition("/")[0] or folder
        paths.add(name if "/" in name else f"{folder}/{name}")
    return paths


def test_the_expression_recipe_names_every_file_that_handles_all_expressions() -> None:
    names = {each.__name__ for each in get_args(expressions.Expr)}
    assert len(names) > 40
    exhaustive = {
        path.relative_to(SOURCE).as_posix()
        for path in SOURCE.rglob("*.py")
        if len(names.intersection(re.findall(r"\w+", path.read_text("utf-8")))) > 0.9 * len(names)
    }
    assert len(exhaustive) >= 5
    named = named_paths(SECTIONS["Add an expression to the language"])
    unnamed = {each for each in exhaustive if not any(each.startswith(name) for name in named)}
    assert not unnamed


@pytest.mark.parametrize("title", SECTIONS)
def test_every_path_in_a_recipe_exists(title: str) -> None:
    for name in named_paths(SECTIONS[title]):
        if "name" not in name:  # a placeholder for the new file
            assert (SOURCE / name).exists() or (ROOT / name).exists(), name
