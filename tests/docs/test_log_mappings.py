"""The commands of `docs/log-mappings.md` print what the page shows."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import pytest

from modelcheck.cli.main import run

PAGE = Path(__file__).parents[2] / "docs" / "log-mappings.md"

_FILE = re.compile(r'^```\w+ title="(.+?)"\n(.*?)^```$', re.MULTILINE | re.DOTALL)
_SESSION = re.compile(r"^```console\n\$ mc (.*?)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def test_the_logs_of_the_page_conform(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    page = PAGE.read_text(encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    for name, text in _FILE.findall(page):
        Path(name).write_text(text, encoding="utf-8")
    sessions = _SESSION.findall(page)
    assert sessions
    for command, printed in sessions:
        assert run(shlex.split(command)) == 0
        assert capsys.readouterr().out == printed
