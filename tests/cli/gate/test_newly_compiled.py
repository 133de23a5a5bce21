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


@pytest.mark.thorough
def test_vacuity_that_the_writer_could_not_see_is_a_note_until_it_is_recorded(spec, capsys):
    spec.write_text(COMPILED)
    assert run(["gate", "."]) == 0
    assert "`even_if_large`" in "".join(capsys.readouterr())
    assert run(["gate", ".", "--write", "--yes"]) == 0
    assert 'untested = ["even_if_large"]' in Path("wheel.toml").read_text()


@pytest.mark.thorough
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


@pytest.mark.thorough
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


@pytest.mark.thorough
@pytest.mark.parametrize("text", [WITH_CLASS, WITH_GENERATOR], ids=["class", "generator"])
def test_a_short_manifest_passes_with_a_note_if_its_spec_is_newly_compiled(text, tmp_path, capsys):
    assert gate(tmp_path, text, SHORT) == 0
    assert "nothing exercises `even_if_large`" in " ".join("".join(capsys.readouterr()).split())


@pytest.mark.thorough
def test_a_short_manifest_fails_if_its_spec_was_always_compiled(tmp_path):
    assert gate(tmp_path, COMPILED, SHORT) == 14


@pytest.mark.thorough
def test_a_manifest_that_lists_what_only_the_compiler_finds_must_list_it_all(tmp_path, capsys):
    claim = "    @invariant\n    def other(self):\n        return self.n < 7 or self.n == 8\n"
    manifest = 'holds = ["even_if_large", "other"]\nuntested = ["other"]\n'
    assert gate(tmp_path, WITH_GENERATOR + claim, manifest) == 14
    assert "no state exercises `even_if_large`" in "".join(capsys.readouterr())


ELECTION = """\
from modelcheck import Spec, action, invariant
class Node:
    def __init__(self) -> None:
        self.term = 0
        self.is_leader = False
class Voter(Node):
    pass
class Election(Spec):
    nodes: dict[int, Voter] = {0: Voter(), 1: Voter()}
    @action
    def time_out(self) -> None:
        self.nodes[0].term = (self.nodes[0].term + 1) % 3
        self.nodes[0].is_leader = self.nodes[0].term == 2
    @invariant
    def leader_has_a_term(self) -> bool:
        return all(node.term > 0 for node in self.nodes.values() if node.is_leader)
"""
CHECKED = "vacuityChecked = true\n"


@pytest.mark.thorough
@pytest.mark.parametrize("is_short", [True, False])
def test_a_written_manifest_fails_once_a_claim_is_vacuous(is_short, tmp_path, capsys):
    path = tmp_path / "election.py"
    path.write_text(ELECTION)
    if is_short:
        path.with_suffix(".toml").write_text('holds = ["leader_has_a_term"]\nuntested = []\n')
    assert run(["gate", str(path), "--write", "--yes"]) == 0
    path.write_text(ELECTION.replace("== 2", "== 5"))  # The counts stay the same.
    assert run(["gate", str(path)]) == 14
    assert "error[MC323]" in "".join(capsys.readouterr())


ACCELERATED = SPEC.replace(
    'memoryview(b"")', "self.seen[2 - self.n] = 0\n        self.first = next(iter(self.seen))"
).replace("n: int = 0", "n: int = 0\n    first: int = 0\n    seen: dict[int, int] = {}")
"""The order of `seen` matters, so the presumption that none does fails."""
uncompiled = pytest.mark.parametrize("text", [SPEC, ACCELERATED], ids=["tier", "accelerated"])


@pytest.mark.thorough
@uncompiled
def test_required_vacuity_checks_that_cannot_run_are_inconclusive(text, tmp_path, capsys):
    assert gate(tmp_path, text, SHORT + CHECKED) == 20
    assert "`vacuityChecked`" in "".join(capsys.readouterr())
    assert run(["gate", str(tmp_path), "--write", "--yes"]) == 0
    assert (tmp_path / "wheel.toml").read_text() == SHORT
    assert run(["gate", str(tmp_path)]) == 0


@pytest.mark.thorough
@uncompiled
def test_a_vacuous_claim_is_not_called_exercised_if_its_check_did_not_run(text, tmp_path):
    assert gate(tmp_path, text, SHORT.replace("[]", '["even_if_large"]')) == 0


def test_the_record_of_the_vacuity_checks_is_a_boolean(tmp_path, capsys):
    assert gate(tmp_path, COMPILED, f'{SHORT}vacuityChecked = "no"\n') != 0
    assert "error[MC316]" in "".join(capsys.readouterr())


@pytest.mark.parametrize("options", [[], ["--from", "chang_roberts"]])
def test_a_new_spec_requires_the_vacuity_checks(options, tmp_path):
    assert run(["init", str(tmp_path / "mine"), *options]) == 0
    assert CHECKED in (tmp_path / "mine.toml").read_text()
