"""A store records its presumptions, and nothing that rests on a false one is reported."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.engines.sharded.store.folder import decode_index, encode_index
from modelcheck.runner.speculation import Speculation
from modelcheck.semantics.interpreter.environment import Presumptions

pytestmark = pytest.mark.thorough

TEMPLATE = """
from modelcheck import Spec, action, invariant

class Jobs(Spec):
    count: int = 0
    name: str = ""
    spare: int | None = 0
    last: int = 0

    @action
    def submit(self) -> None:
        self.count = min(self.count + 1, 400)
        {}

    @invariant
    def good(self) -> bool:
        return self.name != "job99" and self.count < 999
"""
FORMATS = TEMPLATE.format('self.name = f"job{self.count // 10}"')
"""401 states.  The table grows at the depths 80 and 320, beyond the walks that precede a search."""
STORES_NONE = TEMPLATE.format(
    "self.spare = None if self.count == 300 else 1; self.last = self.spare"
)
MANIFEST = """
claims = ""

[models.default]
time = "fast"
store = "run"
result = "success"
distinctStates = 1
totalStates = 402
stateDepth = 400
holds = ["good"]
"""
INDEX = Path("run/store.json")


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def command(text, options=""):
        Path("jobs.py").write_text(text, encoding="utf-8")
        run(f"check jobs.py --store run --workers 1 --json {options}".split())
        output, notes = capsys.readouterr()
        return json.loads(output), " ".join(notes.split())

    return command


@pytest.mark.parametrize("options", ["", "--property good"])
def test_a_store_starts_again_when_a_table_grows_and_resumes_with_that_table(check, options):
    check(FORMATS, f"{options} --max-depth 5")
    report, notes = check(FORMATS, f"{options} --max-depth 100")
    assert "met a step which was not compiled" in notes
    assert not report["sharding"].get("resumed")
    report, notes = check(FORMATS, f"{options} --max-depth 110")
    assert report["sharding"]["resumed"]
    assert "searching again" not in notes
    report, _ = check(FORMATS, options)
    assert (report["exit_code"], report["distinct"]) == (0, 401)


def test_a_violation_beyond_the_stored_table_is_found(check):
    text = FORMATS.replace("job99", "job12")
    assert check(text, "--max-depth 5")[0]["exit_code"] == 20
    assert check(text)[0]["exit_code"] == 12


def test_a_resumed_search_that_leaves_the_compiled_subset_has_no_verdict(check):
    assert check(STORES_NONE, "--max-depth 5")[0]["distinct"] == 6
    for _ in range(2):
        report, notes = check(STORES_NONE)
        assert "has a step that is not compiled" in notes
        assert (report["exit_code"], report["distinct"]) == (20, 0)
        assert {claim["verdict"] for claim in report["properties"]} == {"inconclusive"}


def test_the_store_of_a_changed_spec_is_kept_although_its_presumptions_have_failed(check):
    check(FORMATS, "--max-depth 5")
    stored = INDEX.read_bytes()
    assert "MC700" in check(FORMATS.replace("// 10", "% 20"))[1]
    assert INDEX.read_bytes() == stored


def test_a_store_that_records_nothing_is_resumed_on_its_own_ir(check, monkeypatch):
    text = STORES_NONE.replace("300", "500")
    with monkeypatch.context() as release:
        unpresuming = Speculation(Presumptions())
        release.setattr("modelcheck.commands.check.command.Speculation", lambda **_: unpresuming)
        check(text, "--max-depth 5")
    index = decode_index(INDEX.read_bytes())
    del index["identity"]["presumptions"]
    INDEX.write_bytes(encode_index(index))
    for _ in range(2):
        report, _ = check(text)
        assert report["sharding"]["resumed"]
        assert (report["exit_code"], report["distinct"]) == (0, 401)
    assert decode_index(INDEX.read_bytes())["identity"]["presumptions"]["integers"] is None


def test_the_gate_presumes_in_a_model_with_a_store(tmp_path):
    (tmp_path / "jobs.py").write_text(FORMATS, encoding="utf-8")
    manifest = tmp_path / "jobs.toml"
    manifest.write_text(MANIFEST, encoding="utf-8")
    assert run(["gate", str(tmp_path / "jobs.py"), "--write", "--yes", "--workers", "1"]) == 0
    assert "distinctStates = 401" in manifest.read_text("utf-8")
    assert (tmp_path / "run").is_dir()


def test_an_edit_that_shows_only_beyond_the_table_is_a_change(check):
    # Both claims are true of every entry, so they have one IR.  CPython decides the other states.
    claim = 'not f"job{self.count // 10}".endswith("99")'
    text = TEMPLATE.format("pass").replace('self.name != "job99"', claim)
    check(text, "--max-depth 350")
    assert "MC700" in check(text.replace('"99"', '"33"'))[1]
    report, _ = check(f'"""A docstring."""\n# A comment.\n{text}', "--max-depth 351")
    assert report["sharding"]["resumed"]
