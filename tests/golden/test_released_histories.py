"""The stores and certificates from before histories inferred their arguments remain usable.

`released/1050ae9f7-histories/write` has the commands. Never run them or edit their spec.
"""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from modelcheck.cli.main import run

FOLDER = Path(__file__).parent / "released" / "1050ae9f7-histories"


@pytest.fixture(autouse=True)
def _in_a_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(FOLDER, tmp_path / "released"))


def test_a_store_resumes_if_no_step_submits(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["check", "groups.py::Closed", "--store", "stores/Closed", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["sharding"]["resumed"]


def test_a_store_without_is_quiet_is_recognised() -> None:
    command = ["check", "groups.py::Quiet", "--property", "recorded", "--store", "stores/Quiet"]
    assert run(command) == 0


@pytest.mark.parametrize("name", ["Closed", "Quiet"])
def test_a_certificate_rechecks(name: str) -> None:
    assert run(["prove", "--recheck", f"certificates/{name}.json"]) == 0
