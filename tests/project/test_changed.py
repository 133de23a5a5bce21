"""The selection of `tests/run --changed`, in a small repository whose tools only print."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from support.fixtures import Write

pytestmark = pytest.mark.skipif(
    sys.platform == "win32" or not shutil.which("git"), reason="needs bash and git"
)


def test_only_the_tests_of_changed_packages_run(tmp_path: Path, write: Write) -> None:
    def call(*words: str) -> str:
        return subprocess.check_output(words, cwd=tmp_path, text=True)

    def commit() -> None:
        call("git", "add", ".")
        identity = ("-c", "user.name=Ada", "-c", "user.email=ada@example.org")
        call("git", *identity, "commit", "--no-gpg-sign", "-qm", "Change")

    def tested(*words: str) -> list[str]:
        jobs = re.findall(r"(?m)^ran .*", call("tests/run", "--installed", *words))
        return sorted(re.findall(r" (tests\S*)", " ".join(jobs)))

    for script in ("run", "affected"):
        shutil.copy(Path(__file__).parents[1] / script, write(f"tests/{script}"))
    for tool in ("ruff", "lint-imports", "pyrefly", "pytest"):
        write(f".venv/bin/{tool}", '#!/bin/sh\necho ran "$@"').chmod(0o755)
    write("modelcheck/gate/job.py")
    write("tests/cli/test_other.py", "from modelcheck.gate import job")
    write("tests/cli/test_sessions.py")
    write("tests/project/test_private_names.py")
    for folder in ("cli/gate", "unit/gate", "errors"):
        write(f"tests/{folder}/test_it.py")
    call("git", "init", "-q")
    commit()
    assert tested("--changed") == []
    write("tests/unit/proofs/test_new.py")
    assert tested("--changed") == ["tests/unit/proofs/test_new.py"]
    commit()
    assert tested("--changed", "HEAD~") == ["tests/unit/proofs/test_new.py"]
    write("modelcheck/gate/job.py", "edited")
    assert tested("--changed") == [
        *("tests/cli/gate", "tests/cli/test_other.py", "tests/cli/test_sessions.py"),
        *("tests/project/test_private_names.py", "tests/unit/gate"),
    ]
    assert "-m not thorough tests/cli/gate" in call("tests/run", "--installed", "--changed")
    thorough = call("tests/run", "--installed", "--changed", "--thorough")
    assert "-m thorough tests/cli/gate" in thorough
    commit()
    write("tests/errors/cases/sample.py")
    assert tested("--changed") == ["tests/errors"]
    write("modelcheck/unlisted/module.py")
    assert tested("--changed") == tested() == ["tests"]
