"""The developer documentation names only files and folders that exist."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

import pytest

ROOT: Final = Path(__file__).parents[2]
SOURCE: Final = ROOT / "modelcheck"
ARCHITECTURE: Final = ROOT / "docs/architecture.md"
PAGES: Final = (
    ARCHITECTURE,
    ROOT / "docs/contributing/algorithms.md",
    ROOT / "docs/explanation/soundness.md",
    ROOT / "tests/README.md",
    *sorted(ROOT.glob("docs/decisions/*.md")),
)


def quoted_paths(page: Path) -> set[str]:
    """Return the Python files and the folders that a page names in backticks."""
    return set(re.findall(r"`([\w/]+(?:\.py|/))`", page.read_text("utf-8")))


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_path_on_a_page_exists(page: Path) -> None:
    bases = (SOURCE, ROOT, page.parent)
    missing = {
        path for path in quoted_paths(page) if not any((base / path).exists() for base in bases)
    }
    assert not missing


def test_the_architecture_page_names_every_package() -> None:
    packages = {f"{path.parent.name}/" for path in SOURCE.glob("*/__init__.py")}
    assert packages
    assert packages <= quoted_paths(ARCHITECTURE)
