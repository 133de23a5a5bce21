"""The commands of the pages on logs print what the pages show."""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path

import pytest

from modelcheck.cli.main import run

ROOT = Path(__file__).parents[2]

_FILE = re.compile(r'^```\w+ title="(.+?)"\n(.*?)^```$', re.MULTILINE | re.DOTALL)
_SESSION = re.compile(r"^```console\n\$ mc (.*?)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "page_name",
    [
        "docs/how-to/conformance.md",
        "docs/how-to/classify-logs.md",
        "examples/logs/README.md",
        "tests/docs/log_forms.md",
    ],
)
def test_a_command_prints_what_its_page_shows(
    page_name: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    page = (ROOT / page_name).read_text(encoding="utf-8")
    if page_name.startswith("examples/"):
        shutil.copytree((ROOT / page_name).parent, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    for name, text in _FILE.findall(page):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text, encoding="utf-8")
    sessions = _SESSION.findall(page)
    assert sessions
    for command, printed in sessions:
        code = run(shlex.split(command))
        assert capsys.readouterr().out + (f"[exit {code}]\n" if code else "") == printed
