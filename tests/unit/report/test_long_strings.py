"""Long strings are wrapped like any other text."""

from modelcheck.cli.main import run

SPEC = """\
from modelcheck.lang import *
URL = "https://example.org/" + "abcdefghij" * 10
class S(Spec):
    visited: dict[str, str] = {}
    @action
    def visit(self, url: str):
        require(url == URL)
        self.visited[url] = url
    @invariant
    def unseen(self):
        return URL not in self.visited
"""


def test_a_string_without_spaces_stays_within_the_width(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    (tmp_path / "s.py").write_text(SPEC, encoding="utf-8")
    assert run(["check", "s.py", "--engine", "python"]) == 12
    assert max(map(len, capsys.readouterr().out.splitlines())) <= 80
