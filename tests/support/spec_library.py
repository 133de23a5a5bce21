"""Cached access to the specs in `specs/` and their variants."""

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
"""Parametrises a test by spec file; all tests of one file share a worker and its caches."""


@cache
def opened(path: Path, *parameters: tuple[str, str]) -> LoadedFile:
    """Load a spec file with these parameters. Cached, so tests must not modify the file."""
    return load_spec_file(path, dict(parameters))


@cache
def spec_of(path: Path, name: str, *parameters: tuple[str, str]) -> LoadedSpec:
    return lower(opened(path, *parameters), name)


@cache
def reachable(path: Path, name: str) -> Reachable:
    """Return the shared, lazily explored state space of a spec."""
    return Reachable(spec_of(path, name))


def main(path: Path) -> str:
    return opened(path).main().name


def names(path: Path) -> tuple[str, ...]:
    """Return the names of a file's spec and variants, in definition order."""
    return tuple(each.name for each in opened(path).specs)


def twins(path: Path) -> tuple[str, ...]:
    return tuple(name for name in names(path) if name != main(path))


def classes() -> list[tuple[Path, str]]:
    """Return (file, name) for every spec and variant."""
    return [(path, name) for path in SPECS for name in names(path)]
