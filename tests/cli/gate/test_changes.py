"""An ordinary change gets one message, whose advice works and loses nothing silently."""

import re
import tomllib
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.sample_specs import FULL_MANIFEST, SPEC, replace_once, write_room_spec

from modelcheck.gate import budgeted_search
from modelcheck.gate.losses import list_losses
from modelcheck.proofs.prove.errors import ContradictedProofError
from modelcheck.proofs.prove.stored import manifest_proofs

pytestmark = pytest.mark.thorough_except("test_only_what_the_gate_stops_checking_is_a_loss")

PROVING = FULL_MANIFEST.replace("[models.default]\n", '[models.default]\nproved = ["one_lamp"]\n')
NEW_COVER = "    @cover\n    def dark(self) -> bool:\n        return not self.on\n\n    @cover\n"
SWITCHES = """
from modelcheck import *
class Lamp(Symmetric, size=11): ...
class Room(Spec):
    on: set[Lamp] = set()
    @action
    def flip(self, lamp: Lamp): self.on ^= {lamp}
    @invariant
    def fits(self): return len(self.on) <= len(Lamp)
"""
"""It has 2**11 states, and 12 with symmetry reduction."""
EVEN = """
from modelcheck import *
class Room(Spec):
    x: int = 0
    @action
    def step(self): self.x = (self.x + 2) % 8
    @invariant
    def never_five(self): return self.x != 5
    @invariant(lemma=True)
    def even(self): return self.x % 2 == 0
"""


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def manifest(path="room.toml"):
    return tomllib.loads(Path(path).read_text("utf-8"))


@pytest.mark.parametrize(
    ("old", "new", "summary", "losses"),
    [
        ("size=2", "size=4", "has changed, with the same verdicts", []),
        ("    @cover\n", NEW_COVER, "is stronger than its manifest", []),
        ("one_lamp", "few", "is weaker", ["shows `one_lamp` to hold", "proves `one_lamp`"]),
        ("== 0)", "<= 1)", "is weaker", ["shows `one_lamp` to hold", "proves `one_lamp`"]),
        ("len(self.on) == 1", "len(self.on) == 5", "is weaker", ["reaches `light`"]),
        ("Bright", "Glaring", "is partly weaker and partly", ["checks the variant `Bright`"]),
    ],
    ids=["size", "new cover", "renamed claim", "bug", "lost cover", "renamed variant"],
)
def test_a_change_gets_one_message_whose_command_accepts_it(mc, old, new, summary, losses):
    write_room_spec(Path(), SPEC.replace(old, new), PROVING)
    failed = mc("gate . --quiet")
    assert failed.code == 14
    assert failed.err.count("error[") == 1
    assert f"`room.py` {summary}" in failed.err
    command = re.fullmatch(r"(?s).*to accept this, run `mc (.*)`\n", failed.err)[1]
    written = mc(f"{command} --yes")
    assert written.code == 0
    assert re.findall(r"\[models.default\], the gate no longer (.*)", written.err) == losses
    assert mc("gate . --all").code == 0


def test_a_fixed_bug_is_stronger(mc):
    write_room_spec(Path(), replace_once(SPEC, "== 0)", "<= 1)"), None)
    mc("gate . --write --yes")
    write_room_spec(Path(), SPEC, None)
    assert "`room.py` is stronger than its manifest\n" in mc("gate .").err


def test_a_violation_of_a_short_model_is_not_offered_for_acceptance(mc):
    write_room_spec(Path(), replace_once(SPEC, "== 0)", "<= 1)"), 'holds = ["one_lamp"]')
    assert "--write" not in mc("gate .").err


@pytest.mark.parametrize(
    ("old", "new", "loss"),
    [
        ("len(self.on) == 1", "len(self.on) == 5", "reaches `light`"),
        ("self.on.discard(lamp)", "require(len(self.on) > 5)", "takes `switch_off`"),
    ],
)
def test_a_short_model_can_accept_what_is_no_longer_exercised(mc, old, new, loss):
    source = SPEC[: SPEC.index("@variant")] + "    @final\n    def ends(self): return True\n"
    source = source.replace("cover, init", "cover, final, init").replace(old, new)
    write_room_spec(Path(), source, 'holds = ["one_lamp"]')
    assert mc("gate .").code == 14
    assert f"the gate no longer {loss}" in mc("gate . --write --yes").err
    assert mc("gate .").code == 0


def test_a_stale_name_in_for_all_stops_the_write_and_is_located(mc):
    proving = PROVING.replace("proved =", 'forAll = ["Bulb"]\nproved =')
    write_room_spec(Path(), SPEC.replace("size=2", "size=4"), proving)
    written = mc("gate . --write --yes")
    assert (written.code != 0, "room.toml:4:1" in written.err) == (True, True)
    assert Path("room.toml").read_text("utf-8") == proving


def test_a_write_keeps_the_demand_that_nothing_is_vacuous(mc):
    write_room_spec(Path(), SPEC, FULL_MANIFEST.replace("untested", "vacuous = []\nuntested", 1))
    mc("gate . --write --yes")
    assert manifest()["models"]["default"]["vacuous"] == []


def test_the_advised_number_of_runs_counts_no_slow_model(mc):
    write_room_spec(Path())
    assert "`leastRuns = 2`" in mc("gate . --all").err


def test_a_new_manifest_loses_nothing(mc):
    write_room_spec(Path(), replace_once(SPEC, "len(self.on) == 1", "len(self.on) == 5"), None)
    assert "no longer" not in mc("gate . --write --yes").err


def test_a_proof_that_has_lost_its_lemma_is_dropped_with_a_warning(mc):
    write_room_spec(Path(), EVEN, 'holds = ["never_five", "even"]\nproved = ["never_five"]')
    assert mc("gate .").code == 0
    write_room_spec(Path(), EVEN[: EVEN.index("    @invariant(lemma")], None)
    assert "no longer proves `never_five`" in mc("gate . --write --yes").err
    assert mc("gate .").code == 0


@pytest.mark.parametrize("error", [ImportError("no z3"), ContradictedProofError("steps differ")])
@pytest.mark.parametrize("holds", ['"never_five", "even"', '"never_five", "even", "gone"'])
def test_a_proof_that_cannot_be_checked_stops_the_write(mc, monkeypatch, error, holds):
    proving = f'holds = [{holds}]\nproved = ["never_five"]\n'
    write_room_spec(Path(), EVEN, proving)
    with monkeypatch.context() as broken:
        broken.setattr(manifest_proofs, "reprove", Mock(side_effect=error))
        assert mc("gate .").code == 14
        written = mc("gate . --write --yes")
    assert (written.code, "MC325" in written.err, str(error) in written.err) == (20, True, True)
    assert Path("room.toml").read_text("utf-8") == proving
    assert mc("gate . --write --yes").code == 0
    assert manifest()["proved"] == ["never_five"]


def test_a_deleted_spec_gets_one_message(mc):
    write_room_spec(Path())
    Path("other.py").write_text(SWITCHES, "utf-8")
    Path("modelcheck.toml").write_text("[folder]\nleastSpecs = 1\nleastRuns = 1\n", "utf-8")
    mc("gate . --write --yes")
    for deleted in ("other.py", "other.toml"):
        Path(deleted).unlink()
        failed = mc("gate .")
        assert failed.err.count("error[") == 1
        assert failed.err.endswith("`mc gate . --write`\n")
    mc("gate . --write --yes")
    assert mc("gate .").code == 0


def test_a_limit_changes_neither_a_page_nor_the_results_of_later_runs(mc, monkeypatch, tmp_path):
    monkeypatch.setenv("MODELCHECK_CACHE", str(tmp_path / ".cache"))
    write_room_spec(Path(), SWITCHES, None)
    Path("modelcheck.toml").write_text('[folder]\npages = "verified.md"\n', "utf-8")
    mc("gate . --write --max-states 20")
    mc("gate . --write --yes")
    assert manifest()["models"]["default"]["distinctStates"] == 2**11
    Path("room.toml").write_text('holds = ["fits"]', "utf-8")
    assert "2,048" in Path("verified.md").read_text("utf-8")
    assert mc("gate . --max-states 20").code == 0


def test_json_still_lists_each_difference(mc):
    write_room_spec(Path(), SPEC.replace("size=2", "size=4"), FULL_MANIFEST)
    codes = [finding["code"] for finding in mc("gate . --json").json["runs"][0]["findings"]]
    assert codes == ["MC371", "MC322", "MC322"]


@pytest.mark.parametrize("target", ["inner/room.py", "hall.py", "inner/hall.py"])
def test_the_manifest_follows_a_spec_that_has_moved(mc, target):
    Path("inner").mkdir()
    write_room_spec(Path(), SPEC, f"# Ours.\n{PROVING}").rename(target)
    failed, moved = mc("gate ."), Path(target).with_suffix(".toml")
    assert (failed.code, failed.err.count("error[")) == (2, 1)
    assert f"move the manifest to `{moved}`" in failed.err
    assert mc("gate . --write").code == 14
    assert not moved.exists()
    assert mc("gate . --write --yes").code == 0
    assert moved.read_text("utf-8").startswith("# Ours.\n")
    assert manifest(moved)["models"].keys() == {"default", "large"}
    assert manifest(moved)["models"]["default"]["proved"] == ["one_lamp"]
    assert not Path("room.toml").exists()
    assert mc("gate .").code == 0


def test_an_unrelated_new_spec_does_not_get_the_manifest_of_a_deleted_one(mc):
    write_room_spec(Path(), SWITCHES, PROVING).rename("other.py")
    written = mc("gate . --write --yes")
    assert written.code == 0
    assert "warning: `room.toml` is an orphan" in written.err
    assert Path("room.toml").read_text("utf-8") == PROVING
    assert manifest("other.toml")["models"].keys() == {"default"}


def test_only_what_the_gate_stops_checking_is_a_loss():
    old = {"holds": ["a", "b"], "dead": ["x"], "specs": {"S": {"covers": {"c": 1, "d": 2}}}}
    new = {"holds": ["b", "e"], "specs": {"S": {"covers": {"c": 7}}}}
    assert [*list_losses(old, new)] == [
        "the gate no longer shows `a` to hold",
        "in [specs.S], the gate no longer reaches `d`",
    ]
    assert not [*list_losses(old, old)]


def test_the_gate_decides_within_the_states_that_check_needs(mc):
    write_room_spec(Path(), SWITCHES, 'holds = ["fits"]')
    assert mc("check room.py --max-states 20").code == 0
    assert mc("gate . --max-states 20").code == 0
    Path("room.toml").unlink()
    assert mc("gate . --max-states 20 --write --yes").code == 0
    assert manifest()["models"]["default"]["orbits"] == 12
    assert "distinctStates" not in manifest()["models"]["default"]
    assert mc("gate . --max-states 20").code == 0
    write_room_spec(Path(), SWITCHES.replace("<= len", "< len"), None)
    assert "`fits` is listed in `holds`, but it is violated" in mc("gate . --max-states 20").err


def test_a_count_is_recorded_while_it_is_cheap_and_its_loss_is_listed(mc, monkeypatch):
    monkeypatch.setattr(budgeted_search, "_CHEAP_STATES", 1_500)
    write_room_spec(Path(), SWITCHES.replace("size=11", "size=3"), None)
    mc("gate . --write --yes")
    assert manifest()["models"]["default"]["distinctStates"] == 8
    assert mc("gate . --max-states 6").code == 20
    write_room_spec(Path(), SWITCHES, None)
    assert "expected 8, found too many to count" in mc("gate .").err
    assert "no longer counts the states without symmetry" in mc("gate . --write --yes").err
    assert mc("gate .").code == 0


def test_a_recorded_count_is_compared_however_large_it_is(mc, monkeypatch):
    write_room_spec(Path(), SWITCHES, None)
    mc("gate . --write --yes")
    monkeypatch.setattr(budgeted_search, "_CHEAP_STATES", 1_500)
    assert mc("gate . --fresh --json").json["runs"][0]["distinct"] == 2**11
    assert "up to date" in mc("gate . --fresh --write").out
