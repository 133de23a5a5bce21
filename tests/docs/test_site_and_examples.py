"""The manual builds, and the example projects pass their own tests."""

from __future__ import annotations

import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


def run_module(*words: str | Path) -> None:
    done = subprocess.run(
        [sys.executable, "-m", *words], cwd=ROOT, capture_output=True, encoding="utf-8", check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.thorough
def test_the_manual_builds_without_a_warning_and_redirects_its_former_pages(tmp_path: Path) -> None:
    pytest.importorskip("mkdocs")
    run_module("mkdocs", "build", "--strict", "--site-dir", tmp_path)
    for old in tomllib.loads((ROOT / "docs/redirects.toml").read_text("utf-8")):
        page = (tmp_path / old).with_suffix(".html")
        (url,) = re.findall(r'content="0; url=(.*)"', page.read_text("utf-8"))
        assert "<h1" in (page.parent / url).read_text("utf-8"), old


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "target",
    [
        "examples/outbox",
        "specs/isis.py",
        "examples/isis",
        "examples/breaker",
        "examples/rwlock/tests",
    ],
)
def test_an_example_passes_under_pytest(target: str) -> None:
    run_module("pytest", target)
