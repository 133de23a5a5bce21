"""Without compilation too, the graphs of `docs/how-to/counterexamples.md` are as the page says."""

from __future__ import annotations

import re
import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.cli.main import run

if TYPE_CHECKING:
    import pytest

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs" / "how-to" / "counterexamples.md"


def test_a_command_prints_what_the_page_shows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    page = PAGE.read_text(encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    Path("specs").symlink_to(ROOT / "specs")
    sessions = re.findall(r"(?ms)^```console\n\$ mc (check .*?)\n(.*?)^```$", page)
    assert sessions
    for command, printed in sessions:
        assert run([*shlex.split(command), "--engine", "python"]) == 0
        assert "".join(capsys.readouterr()) == printed
