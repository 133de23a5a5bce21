"""`mc gate` fails closed: each of these changes makes it fail, with a message and a location."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from xml.etree import ElementTree as ET

import psutil
import pytest
from support.sample_specs import (
    COUNTER_SPEC,
    FULL_MANIFEST,
    MANIFEST,
    SPEC,
    replace_once,
    write_room_spec,
)

from modelcheck.cli.main import run
from modelcheck.gate import runner
from modelcheck.gate.job import Job
from modelcheck.gate.runner import run_job
from modelcheck.results.gate import GateRow
from modelcheck.results.verdict import Limits, Reason

MC = str(Path(sys.executable).with_name("mc"))


def run_gate(path: Path, *words: str) -> int:
    """Run the gate in this process."""
    return run(["gate", str(path), "--workers", "1", *words])


def captured_output(capsys: pytest.CaptureFixture[str], folder: Path) -> str:
    """Return the captured output, with `folder` stripped from paths."""
    captured = capsys.readouterr()
    return (captured.err + captured.out).replace(f"{folder}/", "")


@pytest.mark.thorough
def test_a_spec_that_matches_its_manifest_passes(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(tmp_path)
    assert run_gate(tmp_path) == 0
    text = captured_output(capsys, tmp_path)
    assert "2 runs of 1 spec: all as declared, in " in text
    assert f"1 slow model was not run: `mc gate {tmp_path} --all` runs all\n" in text
    assert " red" not in text


@pytest.mark.thorough
def test_slow_models_are_run_with_all(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_room_spec(tmp_path)
    assert run_gate(tmp_path, "--all", "--json") == 0
    runs = json.loads(capsys.readouterr().out)["runs"]
    assert [each["model"] for each in runs] == ["default", "default", "large"]
    assert [each["distinct"] for each in runs] == [3, 4, 4]
    assert [each["orbits"] for each in runs] == [2, 3, 2]


@pytest.mark.thorough
def test_a_claim_listed_as_proved_is_proved_again(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    manifest = replace_once(MANIFEST, "covers =", 'proved = ["one_lamp", "evaluation"]\ncovers =')
    assert run_gate(write_room_spec(tmp_path, manifest=manifest)) == 0
    capsys.readouterr()
    spec = replace_once(SPEC, "on: set[Lamp]\n", "on: set[Lamp]\n    is_broken: bool\n")
    spec = replace_once(
        spec, "self.on = set()\n", "self.on = set()\n        self.is_broken = False\n"
    )
    spec = replace_once(spec, "len(self.on) == 0)", "len(self.on) == 0 or self.is_broken)")
    assert run_gate(write_room_spec(tmp_path, spec, manifest)) == 14
    text = captured_output(capsys, tmp_path)
    assert "`one_lamp` is listed in `proved`, but it is not 1-inductive" in text
    assert "`evaluation`" not in text


@pytest.mark.thorough
def test_a_claim_listed_as_proved_for_all_sizes_is_proved_for_all_sizes(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    spec, manifest = tmp_path / "few.py", tmp_path / "few.toml"
    spec.write_text(COUNTER_SPEC, encoding="utf-8")
    declared = 'holds = ["few", "small"]\nuntested = []\nproved = [{}]\nforAll = ["N"]\n'
    manifest.write_text(declared.format('"few", "evaluation"'), encoding="utf-8")
    assert run_gate(spec) == 0
    capsys.readouterr()
    manifest.write_text(declared.format('"few", "small"'), encoding="utf-8")
    assert run_gate(spec) == 14
    text = captured_output(capsys, tmp_path)
    assert "`small` is listed in `proved`, but it is not 1-inductive for" in text
    assert "--for-all N --k 1 --property small" in text
    assert "`few`" not in text


@pytest.mark.thorough
def test_without_the_native_engine_everything_but_orbits_is_compared(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "llvmlite.binding", None)
    path = write_room_spec(tmp_path)
    assert run_gate(path, "--json") == 0
    captured = capsys.readouterr()
    notes = [
        "the search is not compiled: llvmlite is not installed",
        "`orbits` is not compared: only a compiled search counts them",
    ]
    assert captured.err == "".join(f"note: {each}\n" for each in notes)
    report = json.loads(captured.out)
    assert report["notes"] == notes
    assert [(each["distinct"], each["orbits"]) for each in report["runs"]] == [(3, None), (4, None)]
    write_room_spec(tmp_path, manifest=replace_once(MANIFEST, "stateDepth = 2", "stateDepth = 3"))
    assert run_gate(path) == 14


@pytest.mark.thorough
def test_a_manifest_from_before_its_spec_was_compiled_passes_with_a_note(tmp_path, capsys):
    path = write_room_spec(tmp_path, manifest=replace_once(MANIFEST, "orbits = 2\n", ""))
    assert run_gate(path) == 0
    assert "has no `orbits`; `mc gate --write` adds them" in capsys.readouterr().err
    assert run_gate(path, "--write", "--yes") == 0
    assert "orbits = 2\n" in path.with_suffix(".toml").read_text("utf-8")


def test_a_syntax_error_is_reported_before_a_missing_manifest(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(
        tmp_path, replace_once(SPEC, "class Room(Spec):", "class Room(Spec:"), manifest=None
    )
    assert run_gate(tmp_path) == 150
    assert "error[MC104]: syntax error" in captured_output(capsys, tmp_path)


@pytest.mark.thorough
@pytest.mark.parametrize("form", ["json", "junit", "sarif", "github", "markdown", "text"])
def test_a_killed_gate_leaves_a_report_of_the_finished_jobs(
    form: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path, report = write_room_spec(tmp_path), tmp_path / "report"

    def recording_run_job(job: Job, limits: Limits, workers: int | None) -> GateRow:
        (tmp_path / f"during.{job.class_name}").write_bytes(report.read_bytes())
        return run_job(job, limits, workers)

    monkeypatch.setattr(runner, "run_job", recording_run_job)
    assert run_gate(path, "--fresh", "--report", form, "-o", str(report)) == 0
    during = [(tmp_path / f"during.{each}").read_text("utf-8") for each in ("Room", "Bright")]
    assert all("the command is still running, or was killed" in each for each in during)
    if form == "json":
        killed = json.loads(during[1])
        assert (killed["exit_code"], killed["as_declared"]) == (None, False)
        assert [(each["spec"], each["distinct"]) for each in killed["runs"]] == [
            (f"{path}::Room", 3)
        ]
    if form == "junit":
        root = ET.fromstring(during[1])  # noqa: S314  # trusted input
        assert (len([*root.iter("testcase")]), len([*root.iter("error")])) == (2, 1)
    if form in {"text", "markdown"}:
        assert ["success" in each for each in during] == [False, True]


_CLAIM = SPEC[SPEC.index("    @invariant") : SPEC.index("    @cover")]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("before", "after", "code", "place", "sentence"),
    [
        pytest.param(
            _CLAIM,
            _CLAIM.replace("@invariant", "@cover"),
            150,
            "room.py:",
            "`one_lamp` is not a claim of `Bright`",
            id="a claim is deleted that a variant violates",
        ),
        pytest.param(
            _CLAIM,
            _CLAIM + _CLAIM.replace("one_lamp", "no_more_than_one"),
            14,
            "room.toml:8:1",
            "the claim `no_more_than_one` holds, but the manifest does not list this",
            id="a claim is added",
        ),
        pytest.param(
            "self.on.add(lamp)\n\n    @action\n    def switch_off",
            "self.on = {lamp}\n\n    @action\n    def switch_off",
            0,
            "",
            "all as declared",
            id="another body that means the same",
        ),
        pytest.param(
            "        require(len(self.on) == 0)\n",
            "        require(len(self.on) <= 1)\n",
            14,
            "room.toml:8:11",
            "`one_lamp` is listed in `holds`, but it is violated after 2 steps",
            id="a threshold is weakened",
        ),
        pytest.param(
            "        require(len(self.on) == 0)\n",
            "        require(len(self.on) < 0)\n",
            14,
            "room.toml:9:12",
            "`light` is listed in `covers`, but it is not reached",
            id="nothing happens any more",
        ),
        pytest.param(
            "    def switch_on(self, lamp: Lamp) -> None:\n        self.on.add(lamp)\n",
            "    def switch_on(self, lamp: Lamp) -> None:\n        self.on = {lamp}\n",
            14,
            "room.toml:17:14",
            "`one_lamp` is listed in `violated`, but it holds",
            id="a variant is repaired",
        ),
        pytest.param(
            "class Bright(Room)",
            "class Brighter(Room)",
            14,
            "room.toml:11:2",
            "`Room` has no variant `Bright`; it has `Brighter`",
            id="a variant is renamed",
        ),
        pytest.param(
            "    @cover\n    def light",
            "    @cover\n    def lit",
            14,
            "room.toml:9:12",
            "`Room` has no cover `light`; it has `lit`",
            id="a cover is renamed",
        ),
        pytest.param("size=2", "size=1", 14, "room.toml:4:1", "`distinctStates`", id="a parameter"),
        pytest.param(
            'breaks="one_lamp"',
            'breaks=("one_lamp", "deadlock")',
            14,
            "room.toml:17:1",
            "`Bright` violates `one_lamp` in the manifest",
            id="a variant declares more",
        ),
        pytest.param(
            '@variant(breaks="one_lamp")\n',
            "",
            14,
            "room.toml:",
            "the spec `Bright` of `",
            id="a variant is not marked any more",
        ),
        pytest.param(
            "class Room(Spec):", "class Room(Spec:", 150, "room.py:", "MC104", id="syntax"
        ),
    ],
)
def test_a_change_of_the_spec_is_detected(
    before: str,
    after: str,
    code: int,
    place: str,
    sentence: str,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    write_room_spec(tmp_path, spec=replace_once(SPEC, before, after))
    exit_code = run_gate(tmp_path)
    text = captured_output(capsys, tmp_path)
    assert place in text, text
    assert sentence in text, text
    assert exit_code == code


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("before", "after", "code", "place", "sentence"),
    [
        (
            "States = 3",
            "States = 4",
            14,
            ":4:1",
            "mismatched `distinctStates`: expected 4, found 3",
        ),
        ("totalStates = 9", "totalStates = 8", 14, ":5:1", "mismatched `totalStates`: expected 8,"),
        ("stateDepth = 1", "stateDepth = 0", 14, ":6:1", "mismatched `stateDepth`: expected 0,"),
        ("orbits = 2", "orbits = 3", 14, ":7:1", "mismatched `orbits`: expected 3, found 2"),
        ('["one_lamp"]', "[]", 14, ":8:1", "the claim `one_lamp` holds, but the manifest does"),
        ('["one_lamp"]', '["one_lamp", "dark"]', 14, ":8:23", "`Room` has no claim `dark`"),
        ('holds = ["one_lamp"]\n', "", 2, ":1:2", "[models.default] has no `holds`"),
        ("light = 1", "light = 2", 14, ":9:12", "mismatched `covers.light`: expected 2 steps,"),
        ("covers = { light = 1 }\n", "", 14, ":1:2", "the cover `light` is reached after 1 step"),
        ("covers = {", "unreachable = ['light']\nx = {", 2, ":10:1", "`x` is not a key of"),
        ("covers = {", "x = 1\ncovers = {", 2, ":9:1", "help: remove it"),
        (
            "covers = { light = 1 }",
            "unreachable = ['light']",
            14,
            ":9:17",
            "`light` is listed in `unreachable`, but it is reached after 1 step",
        ),
        ("one_lamp = 2", "one_lamp = 3", 14, ":17:14", "`violated.one_lamp`: expected 3 steps"),
        ("violated = { one_lamp = 2 }\n", "", 14, ":11:2", "violates nothing in the manifest"),
        ("light = 1", "lihgt = 1", 14, ":9:12", "did you mean `light`?"),
        ("covers", "dead = ['switch_off']\ncovers", 14, ":9:10", "is taken 6 times"),
        ("covers", "dead = ['jump']\ncovers", 14, ":9:10", "`Room` has no action `jump`"),
        (
            "[models.default.twins.Bright]",
            "[models.two]\ntime = 'slow'\nholds = []",
            14,
            ":1:2",
            "the variant",
        ),
        ('"fast"', '"slow"', 2, "room.toml", "no model of `room.toml` is fast"),
        ('"slow"\nparameters = { Lamp', '"fast"\nparameters = { Lmap', 2, ":22:1", "`Lmap`"),
        (
            '"slow"\nparameters = { Lamp = 3',
            '"fast"\nparameters = { Lamp = 0',
            2,
            ":22:1",
            "have 0",
        ),
        (
            '"fast"',
            '"fast"\nparameters = { Lamp = 3 }',
            2,
            ":3:1",
            "`default` is the model that `mc check",
        ),
        ('"success"', '"assumption failure"', 14, ":3:1", "mismatched `result`"),
    ],
)
def test_a_change_of_the_manifest_is_detected(
    before: str,
    after: str,
    code: int,
    place: str,
    sentence: str,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    write_room_spec(tmp_path, manifest=replace_once(MANIFEST, before, after))
    exit_code = run_gate(tmp_path)
    text = captured_output(capsys, tmp_path)
    assert place in text, text
    assert sentence in text, text
    assert exit_code == code


@pytest.mark.thorough
def test_a_reached_limit_fails_the_gate(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_room_spec(tmp_path)
    assert run_gate(tmp_path, "--max-states", "2") == 20
    text = captured_output(capsys, tmp_path)
    assert "room.toml:1:2" in text
    assert "the check of `room.py::Room` did not finish: reason max-states" in text


@pytest.mark.thorough
def test_an_undeclared_constraint_fails_the_gate(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    constraint = (
        "    @constraint\n    def dark(self) -> bool:\n        return len(self.on) == 0\n\n"
    )
    spec = replace_once(SPEC, "    @cover", f"{constraint}    @cover")
    write_room_spec(tmp_path, spec=replace_once(spec, "cover, init", "constraint, cover, init"))
    assert run_gate(tmp_path) == 20
    assert 'add `within = ["dark"]`' in captured_output(capsys, tmp_path)


@pytest.mark.thorough
def test_an_action_that_is_never_taken_fails_unless_declared(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    body = "        require(len(self.on) > 2)\n        self.on = set()\n\n"
    jump = f"    @action\n    def jump(self) -> None:\n{body}"
    spec = replace_once(SPEC, "    @invariant", f"{jump}    @invariant")
    write_room_spec(tmp_path, spec=spec)
    assert run_gate(tmp_path) == 14
    assert "the action `jump` is never taken, but the manifest does not" in captured_output(
        capsys, tmp_path
    )
    dead = MANIFEST.replace("covers", "dead = ['jump']\ncovers")
    write_room_spec(tmp_path, spec=spec, manifest=dead)
    assert run_gate(tmp_path) == 0


@pytest.mark.thorough
def test_an_unreached_cover_fails_unless_declared(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    cover = "    @cover\n    def dazzling(self) -> bool:\n        return len(self.on) > 2\n\n"
    spec = replace_once(SPEC, "    @cover", f"{cover}    @cover")
    write_room_spec(tmp_path, spec=spec)
    assert run_gate(tmp_path) == 14
    assert "the cover `dazzling` is not reached, but the manifest" in captured_output(
        capsys, tmp_path
    )
    declaring = MANIFEST.replace("covers", "unreachable = ['dazzling']\ncovers")
    write_room_spec(tmp_path, spec=spec, manifest=declaring)
    assert run_gate(tmp_path) == 0


def test_a_renamed_spec_leaves_an_orphan_manifest(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(tmp_path).rename(tmp_path / "house.py")
    (tmp_path / "pyproject.toml").write_text("[project]", encoding="utf-8")
    assert run_gate(tmp_path) == 2
    text = captured_output(capsys, tmp_path)
    assert "`house.py` has no manifest: there is no `house.toml`" in text
    assert "`room.toml` is an orphan manifest: there is no spec in `room.py`" in text
    assert "pyproject" not in text


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("declared", "slow", "code", "expected"),
    [
        ("leastSpecs = 1\nleastRuns = 2", (), 0, ""),
        ("leastSpecs = 2", (), 14, "[MC365, house/modelcheck.toml:2:1]"),
        ("leastSpecs = 2", (), 14, "`leastSpecs` is 2, but `house` has 1"),
        ("leastRuns = 3", (), 14, "`leastRuns` is 3, but `house` has 2"),
        ("leastRuns = 3", ("--all",), 0, ""),
    ],
)
def test_a_folder_may_declare_minimum_numbers_of_specs_and_runs(
    declared: str,
    slow: tuple[str, ...],
    code: int,
    expected: str,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    (tmp_path / "house").mkdir()
    write_room_spec(tmp_path / "house")
    (tmp_path / "house" / "modelcheck.toml").write_text(f"[folder]\n{declared}\n")
    assert run_gate(tmp_path, *slow) == code
    assert expected in captured_output(capsys, tmp_path)


def test_a_rejected_spec_is_not_also_counted_as_a_missing_run(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(tmp_path, spec=replace_once(SPEC, "class Room(Spec):", "class Room(Spec:"))
    (tmp_path / "modelcheck.toml").write_text("[folder]\nleastSpecs = 1\nleastRuns = 2\n")
    assert run_gate(tmp_path) == 150
    assert "leastRuns" not in captured_output(capsys, tmp_path)


@pytest.mark.thorough
def test_an_excluded_spec_is_noted_and_its_manifest_is_not_an_orphan(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(tmp_path, manifest=FULL_MANIFEST)
    (tmp_path / "draft.py").write_text(SPEC, encoding="utf-8")
    (tmp_path / "draft.toml").write_text(MANIFEST, encoding="utf-8")
    (tmp_path / "modelcheck.toml").write_text(
        "[folder]\nleastSpecs = 1\nleastRuns = 2\nleaveOut = ['draft.py']\n"
    )
    assert run_gate(tmp_path, "--json") == 0
    captured = capsys.readouterr()
    note = f"skipped `{tmp_path}/draft.py`: excluded by {tmp_path}/modelcheck.toml"
    assert captured.err == f"note: {note}\n"
    assert json.loads(captured.out)["notes"] == [note]


@pytest.mark.parametrize("name", ["empty", "none", "none.py"])
def test_a_folder_without_specs_fails(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "empty").mkdir()
    assert run_gate(tmp_path / name) == 2
    assert "error[MC10" in capsys.readouterr().err


@pytest.mark.thorough
def test_an_invalid_spec_does_not_affect_the_others(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(tmp_path)
    (tmp_path / "attic.py").write_text("import modelcheck\nclass", encoding="utf-8")
    (tmp_path / "attic.toml").write_text(MANIFEST, encoding="utf-8")
    assert run_gate(tmp_path) == 150
    text = captured_output(capsys, tmp_path)
    assert "attic.py:2" in text
    assert "2 runs of 2 specs: 1 not as declared" in text


@pytest.mark.thorough
def test_junit_distinguishes_failures_from_errors(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(
        tmp_path, manifest=replace_once(MANIFEST, "distinctStates = 4", "distinctStates = 5")
    )
    (tmp_path / "attic.py").write_text("import modelcheck\nclass", encoding="utf-8")
    report = tmp_path / "gate.xml"
    assert run_gate(tmp_path, "--report", "junit", "-o", str(report)) == 150
    attic, room = ET.parse(report).getroot()  # noqa: S314  # trusted input
    assert [attic.get(key) for key in ("tests", "failures", "errors")] == ["1", "0", "1"]
    counts = [room.get(key) for key in ("tests", "failures", "errors", "skipped")]
    assert counts == ["3", "1", "0", "1"]
    first, second, slow = room
    assert (slow.get("name"), slow[0].tag) == ("Room (large)", "skipped")
    assert (first.get("classname"), first.get("name")) == (f"{tmp_path}/room.py", "Room (default)")
    assert first.find("failure") is None
    failure = second.find("failure")
    assert failure is not None
    assert failure.get("message") == "mismatched `distinctStates`: expected 5, found 4"
    assert failure.text is not None
    assert "room.toml:13: [MC322]" in failure.text
    assert "2 runs of 2 specs: 2 not as declared" in captured_output(capsys, tmp_path)


@pytest.mark.thorough
def test_a_github_annotation_has_the_file_and_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(tmp_path / "summary.md"))
    write_room_spec(
        tmp_path, manifest=replace_once(MANIFEST, "distinctStates = 4", "distinctStates = 5")
    )
    assert run_gate(tmp_path, "--report", "github") == 14
    assert captured_output(capsys, tmp_path) == (
        "::error file=room.py,line=42,col=7,endLine=42,endColumn=13,"
        "title=MC322 in room.py%3A%3ABright (default)"
        "::mismatched `distinctStates`: expected 5, found 4; "
        "run `mc check room.py::Bright --keep-going --symmetry off` for details\n"
        f"::notice::1 slow model was not run: `mc gate {tmp_path} --all` runs all\n"
    )
    summary = (tmp_path / "summary.md").read_text(encoding="utf-8")
    assert "2 runs, 1 not as declared" in summary


@pytest.mark.thorough
def test_the_job_summary_shows_the_counterexample(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(
        tmp_path, replace_once(SPEC, "require(len(self.on) == 0)", "require(len(self.on) <= 1)")
    )
    assert run_gate(tmp_path, "--report", "markdown") == 14
    text = captured_output(capsys, tmp_path)
    assert "2 runs, 1 not as declared" in text
    assert "### `room.py::Room`: violated" in text
    assert "```mermaid" in text


@pytest.mark.thorough
def test_json_has_the_results_and_the_mismatches(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(
        tmp_path, manifest=replace_once(MANIFEST, "distinctStates = 4", "distinctStates = 5")
    )
    assert run_gate(tmp_path, "--json") == 14
    report = json.loads(captured_output(capsys, tmp_path))
    assert (report["schema"], report["exit_code"], report["as_declared"]) == (
        "modelcheck/1",
        14,
        False,
    )
    assert report["not_run"] == [{"spec": "room.py::Room", "model": "large"}]
    room, bright = report["runs"]
    assert (room["exit_code"], room["findings"]) == (0, [])
    assert (bright["spec"], bright["result"], bright["distinct"]) == (
        "room.py::Bright",
        "safety failure",
        4,
    )
    (diagnostic,) = bright["findings"]
    assert (diagnostic["code"], diagnostic["file"], diagnostic["line"]) == (
        "MC322",
        "room.toml",
        13,
    )


@pytest.mark.thorough
def test_parallel_and_serial_gates_give_the_same_report(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(
        tmp_path, manifest=replace_once(MANIFEST, "distinctStates = 4", "distinctStates = 5")
    )
    assert run_gate(tmp_path, "--json") == 14
    serial = json.loads(capsys.readouterr().out)
    words = [MC, "gate", str(tmp_path), "--workers", "2", "--fresh"]
    done = subprocess.run([*words, "--json"], capture_output=True, text=True, check=False)
    parallel = json.loads(done.stdout)
    assert done.returncode == 14
    for report in (serial, parallel):
        for each in (report, *report["runs"]):
            del each["seconds"]
    assert parallel == serial


@pytest.mark.thorough
def test_a_job_that_runs_alone_obeys_the_number_of_workers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def record(job: Job, limits: Limits, workers: int | None) -> GateRow:
        (tmp_path / "workers").write_text(str(workers), "utf-8")
        return run_job(job, limits, workers)

    monkeypatch.setattr(runner, "run_job", record)
    assert run(["gate", str(write_room_spec(tmp_path)), "--workers", "1", "--quiet"]) == 0
    assert (tmp_path / "workers").read_text("utf-8") == "1"


@pytest.mark.thorough
def test_jobs_that_ran_out_of_memory_or_died_are_retried_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def cut_off(jobs: list[Job], *_: object) -> dict[int, GateRow]:
        short = run_job(jobs[0], Limits(memory_bytes=1), 1)
        assert short.stopped is Reason.MEMORY
        return {0: short}

    monkeypatch.setattr(runner, "_run_parallel", cut_off)
    path = write_room_spec(tmp_path)
    assert run(["gate", str(path), "--workers", "2", "--quiet"]) == 0
    assert captured_output(capsys, tmp_path).startswith("2 runs of 1 spec: all as declared\n")


@pytest.mark.thorough
@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_gate_keeps_the_finished_rows(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    how: signal.Signals,
) -> None:
    def interrupted(job: Job, limits: Limits, workers: int | None) -> GateRow:
        if job.class_name == "Bright":
            signal.raise_signal(how)
        return run_job(job, limits, workers)

    monkeypatch.setattr(runner, "run_job", interrupted)
    write_room_spec(tmp_path)
    assert run_gate(tmp_path, "--all", "--json") == 20
    runs = json.loads(capsys.readouterr().out)["runs"]
    assert [each["result"] for each in runs] == ["success", None, None]
    assert [each["reason"] for each in runs] == [None, "interrupted", "interrupted"]


@pytest.mark.thorough
def test_ctrl_c_terminates_the_worker_processes(tmp_path: Path) -> None:
    free = replace_once(SPEC, "        require(len(self.on) == 0)\n", "").replace(
        "size=2", "size=40"
    )
    write_room_spec(tmp_path, spec=free)
    words = [MC, "gate", str(tmp_path), "--workers", "2", "--json", "--memory", "2G"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        workers: list[psutil.Process] = []
        while len(workers) < 3:  # The command and its two workers.
            assert process.poll() is None
            workers = psutil.Process(process.pid).children(recursive=True)
        process.send_signal(signal.SIGINT)
        out, _ = process.communicate(timeout=60)
    assert process.returncode == 20
    reasons = [each["reason"] for each in json.loads(out)["runs"]]
    assert reasons == ["interrupted", "interrupted"]
    psutil.wait_procs(workers, timeout=60)
    assert not [each for each in workers if each.is_running()]


VACUOUS_CLAIM = """    @invariant
    def dark_after_two(self) -> bool:
        return len(self.on) < 2 or len(self.on) == 2

"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("untested", "code", "sentence"),
    [
        (
            "",
            0,
            "note: no state exercises `dark_after_two`: if this is intended, add `untested",
        ),
        ("untested = []", 14, "no state exercises `dark_after_two`, but the manifest"),
        ('untested = ["dark_after_two"]', 0, "all as declared"),
        ('untested = ["dark_after_two", "one_lamp"]', 14, "it is exercised"),
        ('untested = ["dark"]', 14, "`Room` has no claim `dark`"),
    ],
)
def test_a_vacuous_claim_fails_only_if_the_manifest_has_an_untested_key(
    untested: str, code: int, sentence: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    held = replace_once(MANIFEST, '["one_lamp"]', '["one_lamp", "dark_after_two"]')
    manifest = replace_once(held, "covers", f"{untested}\ncovers")
    spec = replace_once(SPEC, "    @cover", f"{VACUOUS_CLAIM}    @cover")
    write_room_spec(tmp_path, spec=spec, manifest=manifest)
    exit_code = run_gate(tmp_path)
    text = captured_output(capsys, tmp_path)
    assert sentence in text, text
    assert exit_code == code


@pytest.mark.thorough
def test_the_longest_job_starts_first_and_keeps_its_row_position(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    start_order: list[int | None] = []

    def run_serially(
        work: Callable[..., GateRow], tasks: Mapping[int, tuple[Job, Limits, int]], *_: object
    ) -> Iterator[tuple[int, GateRow]]:
        for number, task in tasks.items():
            start_order.append(task[0].expected.generated)
            yield number, work(*task)

    monkeypatch.setattr(runner, "run_in_parallel", run_serially)
    path = write_room_spec(tmp_path)
    assert run(["gate", str(path), "--workers", "2", "--fresh", "--json"]) == 0
    assert start_order == [17, 9]
    runs = json.loads(capsys.readouterr().out)["runs"]
    assert [each["generated"] for each in runs] == [9, 17]


@pytest.mark.thorough
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_short_manifest_without_its_spec_is_an_orphan(encoding, tmp_path, capsys):
    write_room_spec(tmp_path)
    (tmp_path / "gone.toml").write_text('holds = ["safe"]\n', encoding=encoding)
    (tmp_path / "other.toml").write_text(
        "thresholds = [1]\n[ship]\nholds = [2]\n", encoding=encoding
    )
    assert run_gate(tmp_path) == 2
    text = captured_output(capsys, tmp_path)
    assert "`gone.toml` is an orphan manifest" in text
    assert "other.toml" not in text


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("key", "entry", "brackets"), [("holds", '"one_lamp"', "[]"), ("covers", "light = 1", "{}")]
)
def test_the_help_does_not_ask_to_repeat_a_key_of_the_manifest(
    key: str, entry: str, brackets: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    manifest = MANIFEST.replace(f"{key} = ", f"{key} = {brackets} # ", 1)
    assert run_gate(write_room_spec(tmp_path, manifest=manifest), "--json") == 14
    findings = json.loads(capsys.readouterr().out)["runs"][0]["findings"]
    assert findings[0]["help"].endswith(f"add `{entry}` to `{key}`")
