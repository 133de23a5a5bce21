"""The manual builds, and the example projects pass their own tests."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


def run_module(*words: str | Path) -> None:
    done = subprocess.run(
        [sys.executable, "-m", *words], cwd=ROOT, capture_output=True, encoding="utf-8", check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.thorough
def test_the_manual_builds_without_a_warning(tmp_path: Path) -> None:
    pytest.importorskip("mkdocs")
    run_module("mkdocs", "build", "--strict", "--site-dir", tmp_path)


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
