"""The specs of the project and the classes in them: what is read of a file is read once."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Final

import pytest

from modelcheck.frontend.loader.loader import LoadedFile, load_spec_file
from modelcheck.frontend.pipeline import LoadedSpec, lower
from modelcheck.manifests.discovery import find_specs
from support.nearby_states import Reachable

SPECS: Final = find_specs(Path(__file__).parents[2] / "specs")

BY_SPEC: Final = pytest.mark.parametrize(
    "path",
    [pytest.param(each, id=each.stem, marks=pytest.mark.xdist_group(each.stem)) for each in SPECS],
)
"""Marks a test that is made for each file, in the worker that has all about it."""


@cache
def opened(path: Path, *given: tuple[str, str]) -> LoadedFile:
    """Give a file of the project, which no test changes, with these parameters."""
    return load_spec_file(path, dict(given))


@cache
def spec_of(path: Path, name: str, *given: tuple[str, str]) -> LoadedSpec:
    """Give a class of such a file."""
    return lower(opened(path, *given), name)


@cache
def reachable(path: Path, name: str) -> Reachable:
    """Give the states of such a class, of which those that were asked for are known."""
    return Reachable(spec_of(path, name))


def main(path: Path) -> str:
    """Give the name of the spec of a file."""
    return opened(path).main().name


def names(path: Path) -> tuple[str, ...]:
    """Give the names of the spec and the twins of a file, in their order."""
    return tuple(each.name for each in opened(path).specs)


def twins(path: Path) -> tuple[str, ...]:
    """Give the names of the twins of a file."""
    return tuple(name for name in names(path) if name != main(path))


def classes() -> list[tuple[Path, str]]:
    """Give the specs and twins of all files."""
    return [(path, name) for path in SPECS for name in names(path)]
