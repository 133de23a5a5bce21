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


TABLE = """\
from modelcheck import Spec, action, require
class Table(Spec):
    d: dict[int, int] = {}
    def keys(self) -> list[int]:
        return [k for k in self.d]
    @action
    def put(self, n: int):
        require(n in range(3))
        memoryview(b"")
        self.d[n] = 1
        for k in self.keys():
            self.d[k] = 0
"""


def test_the_larger_counts_of_the_tier_pass_while_they_are_true(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    path, compiled = Path("table.py"), TABLE.replace('memoryview(b"")', "")
    path.write_text(TABLE)
    assert run(["gate", ".", "--write", "--yes"]) == 0
    assert "distinctStates = 16\n" in Path("table.toml").read_text()  # sequences of distinct keys
    path.write_text(compiled.replace("range(3)", "range(2)"))
    assert run(["gate", "."]) == 14
    path.write_text(compiled)
    assert run(["gate", "."]) == 0
    assert run(["gate", ".", "--write", "--yes"]) == 0
    assert "distinctStates = 8\n" in Path("table.toml").read_text()  # sets of keys


# Release 0.3.0 runs these on the Python tier, where they pass with SHORT.
WITH_CLASS = (
    COMPILED.replace("(self.n + 1) % 3", "Step(self.n).n")
    + """\
from dataclasses import dataclass
@dataclass
class Step:
    n: int
    def __post_init__(self):
        self.n = (self.n + 1) % 3
"""
)
WITH_GENERATOR = (
    COMPILED.replace("(self.n + 1)", "sum(self.terms())")
    + """\
    def terms(self):
        n = self.n
        yield n
        n = 1
        yield n
"""
)
SHORT = 'holds = ["even_if_large"]\nuntested = []\n'


def gate(folder, text, manifest):
    (folder / "wheel.py").write_text(text)
    (folder / "wheel.toml").write_text(manifest)
    return run(["gate", str(folder)])


@pytest.mark.parametrize("text", [WITH_CLASS, WITH_GENERATOR], ids=["class", "generator"])
def test_a_short_manifest_passes_with_a_note_if_its_spec_is_newly_compiled(text, tmp_path, capsys):
    assert gate(tmp_path, text, SHORT) == 0
    assert "nothing exercises `even_if_large`" in " ".join("".join(capsys.readouterr()).split())


def test_a_short_manifest_fails_if_its_spec_was_always_compiled(tmp_path):
    assert gate(tmp_path, COMPILED, SHORT) == 14


def test_a_manifest_that_lists_what_only_the_compiler_finds_must_list_it_all(tmp_path, capsys):
    claim = "    @invariant\n    def other(self):\n        return self.n < 7 or self.n == 8\n"
    manifest = 'holds = ["even_if_large", "other"]\nuntested = ["other"]\n'
    assert gate(tmp_path, WITH_GENERATOR + claim, manifest) == 14
    assert "no state exercises `even_if_large`" in "".join(capsys.readouterr())
