"""A manifest that was written on the Python tier still passes once its spec is compiled."""

from pathlib import Path

import pytest

from modelcheck.cli.main import run

SPEC = """\
from modelcheck import Spec, action, invariant
class Wheel(Spec):
    n: int = 0
    @action
    def turn(self):
        memoryview(b"")
        self.n = (self.n + 1) % 3
    @invariant
    def even_if_large(self):
        return self.n < 5 or self.n % 2 == 0
"""
COMPILED = SPEC.replace('memoryview(b"")', "")


@pytest.fixture
def spec(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    path = Path("wheel.py")
    path.write_text(SPEC)
    assert run(["gate", ".", "--write", "--yes"]) == 0
    assert "untested = []" in Path("wheel.toml").read_text()
    return path


def test_vacuity_that_the_writer_could_not_see_is_a_note_until_it_is_recorded(spec, capsys):
    spec.write_text(COMPILED)
    assert run(["gate", "."]) == 0
    assert "`even_if_large`" in "".join(capsys.readouterr())
    assert run(["gate", ".", "--write", "--yes"]) == 0
    assert 'untested = ["even_if_large"]' in Path("wheel.toml").read_text()


@pytest.mark.parametrize(("old", "new"), [("% 3", "% 4"), ("< 5", "< 6")])
def test_vacuity_is_a_failure_if_the_states_or_the_claims_have_changed(spec, old, new, capsys):
    spec.write_text(COMPILED.replace(old, new))
    assert run(["gate", "."]) == 14
    assert "error[MC323]" in "".join(capsys.readouterr())
