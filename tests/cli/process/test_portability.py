"""The main jobs are done where Python lacks what only some systems have: see `tests/elsewhere`."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.sample_specs import write_room

ROOT = Path(__file__).parents[3]


def python(*words: str, cache: Path) -> tuple[int, str, str]:
    elsewhere = {"PYTHONPATH": str(ROOT / "tests" / "elsewhere"), "MODELCHECK_CACHE": str(cache)}
    done = subprocess.run(
        [sys.executable, *words],
        capture_output=True,
        check=False,
        text=True,
        env=os.environ | elsewhere,
    )
    return done.returncode, done.stdout, done.stderr


def called(*words: str, cache: Path) -> tuple[int, str, str]:
    return python("-m", "modelcheck", *words, cache=cache)


def test_a_spec_is_checked_by_compiled_code_that_is_kept(tmp_path: Path) -> None:
    path = write_room(tmp_path)
    words = ("check", f"{path}::Bright", "--engine", "native", "--quiet")
    for _ in range(2):
        found = called(*words, cache=tmp_path / "cache")
        assert found == (12, f"{path}::Bright: violated (one_lamp)\n", "")
    assert list((tmp_path / "cache").iterdir())


@pytest.mark.parametrize("workers", ["1", "2"])
def test_models_are_held_to_their_manifest(workers: str, tmp_path: Path) -> None:
    path = write_room(tmp_path)
    code, said, wrong = called("gate", str(path), "--workers", workers, cache=tmp_path / "cache")
    assert (code, wrong) == (0, "")
    assert "all as declared" in said


def test_a_claim_is_proved(tmp_path: Path) -> None:
    spec = str(ROOT / "specs" / "all_n" / "majority_vote.py")
    found = called("prove", spec, "--quiet", cache=tmp_path)
    assert found == (0, f"{spec}::MajorityVote: holds\n", "")


def test_a_file_that_does_not_end_is_refused(tmp_path: Path) -> None:
    path = write_room(tmp_path, "while True:\n    pass\n")
    opening = (
        "import pathlib; from modelcheck.frontend.loader.loader import load_spec_file;"
        f"load_spec_file(pathlib.Path({str(path)!r}), {{}}, limit_s=0.2)"
    )
    code, _, said = python("-c", opening, cache=tmp_path)
    assert (code, "longer than 0.2 seconds" in said) == (1, True)


@pytest.mark.parametrize(
    "other",
    ["version_info = (3, 10, 13)", "implementation.name = 'pypy'", "platform = 'emscripten'"],
)
def test_a_python_that_cannot_do_it_is_told_so_in_one_sentence(other: str) -> None:
    begun = f"import sys; from modelcheck.cli.main import main; sys.{other}; main()"
    done = subprocess.run(
        [sys.executable, "-c", begun], capture_output=True, check=False, text=True
    )
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.startswith(
        "modelcheck needs CPython 3.11 or newer, on a system with threads"
    )
    assert done.stderr.count("\n") == 1
