"""A store keeps its liveness verdicts when another release resumes it.

The `write` script of each folder has the commands. Never regenerate the files or edit their spec.
"""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from modelcheck.cli.main import run

RELEASED = Path(__file__).parent / "released"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "finishes"), [("Pipeline", "holds"), ("Jams", "violated"), ("Loops", "inconclusive")]
)
def test_the_verdicts_are_those_of_a_new_store(capsys, tmp_path, monkeypatch, spec, finishes):
    def check(store: str) -> tuple[bool, dict[str, str]]:
        options = ["--store", store, "--keep-going", "--cross-check", "off", "--json"]
        run(["check", f"stages.py::{spec}", *options])
        report = json.loads(capsys.readouterr().out)
        verdicts = {claim["name"]: claim["verdict"] for claim in report["properties"]}
        return bool(report["sharding"].get("resumed")), verdicts

    for release in ("e0213ee2", "e2e03c6e"):
        monkeypatch.chdir(shutil.copytree(RELEASED / release, tmp_path / release))
        is_resumed, verdicts = check(f"stores/{spec}")
        assert is_resumed
        assert verdicts["finishes"] == finishes
        assert check(str(tmp_path / "new"))[1] == verdicts
