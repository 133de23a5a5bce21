"""A command that is asked for a report writes an accurate one, however it ends."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest
from support.sample_specs import MANIFEST, SPEC, replace_once, write_room_spec

from modelcheck.cli.main import run

STALE_REPORT = '{"verdict": "holds"} <testsuites/> all as declared'
"""The stale contents of the report file, from an earlier command."""


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_room_spec(tmp_path)
    Path("refused.py").write_text("import modelcheck\nclass", encoding="utf-8")
    Path("report").write_text(STALE_REPORT, encoding="utf-8")


def parse_json_lines(text: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in text.splitlines()]


REJECTED_CALLS = [
    ("check refused.py", 150, "MC104", 2),
    ("check none.py", 2, "MC101", None),
    ("check none", 2, "MC101", None),
    ("check room.py -p Chair=3", 2, "MC111", None),
    ("check room.py --property dark", 2, "MC301", None),
    ("check room.py --engine python --symmetry on", 2, "MC304", None),
    ("check room.py --deep", 2, "MC374", None),
    ("check room.py --workers none", 2, "MC374", None),
    ("check room.py room.py", 2, "MC374", None),
    ("check room.py --time", 2, "MC374", None),
    ("prove refused.py", 150, "MC104", 2),
    ("prove", 2, "MC374", None),
    ("prove --recheck none.json", 2, "MC312", None),
    ("bmc refused.py", 150, "MC104", 2),
    ("simulate refused.py", 150, "MC104", 2),
    ("sweep refused.py -p N=1..2", 150, "MC104", 2),
    ("sweep room.py", 2, "MC329", None),
    ("gate none", 2, "MC101", None),
    ("gate --workers none", 2, "MC374", None),
]


@pytest.mark.parametrize(("call", "code", "error_code", "line"), REJECTED_CALLS)
def test_a_rejected_input_or_option_is_reported(
    call: str, code: int, error_code: str, line: int | None, capsys: pytest.CaptureFixture[str]
) -> None:
    words = call.split()
    if error_code == "MC374" and words[-1] == "--time":
        words = [*words[:-1], "--json", "-o", "report", "--time"]
    else:
        words += ["--json", "-o", "report"]
    assert run(words) == code
    printed = capsys.readouterr()
    assert printed.err
    assert Path("report").read_text(encoding="utf-8") == printed.out
    (report,) = parse_json_lines(printed.out)
    assert (report["verdict"], report["reason"], report["exit_code"]) == (None, "refused", code)
    (diagnostic,) = report["findings"]
    assert (diagnostic["code"], diagnostic["line"]) == (error_code, line)
    assert diagnostic["message"]
    assert set(diagnostic) >= {"path", "column"}


@pytest.mark.thorough
def test_a_folder_has_a_json_object_for_each_spec_including_rejected_ones(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", ".", "--json", "-o", "report"]) == 150
    out = capsys.readouterr().out
    assert [(each["spec"], each["verdict"]) for each in parse_json_lines(out)] == [
        ("refused.py", None),
        ("room.py::Room", "holds"),
    ]
    assert Path("report").read_text(encoding="utf-8") == out


def test_a_text_report_file_contains_the_diagnostic() -> None:
    assert run(["check", "refused.py", "-o", "report"]) == 150
    text = Path("report").read_text(encoding="utf-8")
    assert text.startswith("refused.py: no verdict (refused)\n\nerror[MC104]: ")
    assert " --> refused.py:2:" in text


def test_junit_reports_an_error_for_a_missing_folder() -> None:
    assert run(["gate", "gone", "--report", "junit", "-o", "report"]) == 2
    (suite,) = ET.parse("report").getroot()  # noqa: S314  # trusted input
    assert (suite.get("tests"), suite.get("errors")) == ("1", "1")
    (error,) = suite.iter("error")
    assert (error.get("type"), error.get("message")) == ("MC101", "`gone` is not a folder")


def test_github_gets_an_annotation_for_a_missing_folder(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["gate", "gone", "--report", "github"]) == 2
    out = capsys.readouterr().out
    assert out.startswith("::error file=gone,title=MC101 in gone::`gone` is not a folder; ")


@pytest.mark.parametrize("form", ["text", "json", "junit", "github"])
def test_a_gate_without_a_result_fails_in_every_format(form: str) -> None:
    assert run(["gate", "gone", "--report", form, "-o", "report"]) == 2
    text = Path("report").read_text(encoding="utf-8")
    assert STALE_REPORT not in text
    assert "`gone` is not a folder" in text


@pytest.mark.parametrize(
    ("call", "inside"),
    [
        ("check room.py", "modelcheck.commands.check.watched_search.search"),
        ("simulate room.py", "modelcheck.commands.simulate.run_simulation"),
        ("bmc room.py", "modelcheck.commands.bmc.run_bmc"),
        ("prove room.py", "modelcheck.commands.prove.command.for_each_spec"),
        ("sweep room.py -p Lamp=1..2", "modelcheck.commands.sweep.check"),
        ("gate room.py --workers 1 --fresh", "modelcheck.gate.runner.run_job"),
    ],
)
@pytest.mark.parametrize(
    ("error", "code", "reason"),
    [(RuntimeError("a wheel is loose"), 255, "bug"), (BrokenPipeError(), 255, "bug")],
)
def test_a_crash_or_kill_leaves_no_stale_report(
    call: str,
    inside: str,
    error: Exception,
    code: int,
    reason: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def crash(*_: object, **__: object) -> None:
        Path("during").write_bytes(Path("report").read_bytes())  # Maybe in a child process.
        raise error

    monkeypatch.setattr(inside, crash)
    assert run([*call.split(), "--report", "json", "-o", "report"]) == code
    (killed,) = parse_json_lines(Path("during").read_text(encoding="utf-8"))
    assert (killed["verdict"], killed["reason"], killed["exit_code"]) == (None, "unfinished", None)
    (ended,) = parse_json_lines(Path("report").read_text(encoding="utf-8"))
    assert (ended["verdict"], ended["reason"], ended["exit_code"]) == (None, reason, code)


def test_ctrl_c_before_the_first_result_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("modelcheck.gate.runner.collect_jobs", interrupt)
    assert run(["gate", "room.py", "--report", "json", "-o", "report"]) == 20
    (report,) = parse_json_lines(Path("report").read_text(encoding="utf-8"))
    assert (report["reason"], report["exit_code"], report["as_declared"]) == (
        "interrupted",
        20,
        False,
    )


def test_the_report_of_a_rejected_spec_cannot_be_replayed(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "room.py::Bright", "-p", "N=1", "--report", "json", "-o", "report"]) == 2
    capsys.readouterr()
    assert run(["replay", "room.py::Bright", "report"]) == 2
    assert "`report` has no verdict (reason: refused)" in capsys.readouterr().err


OVERWRITING_CALLS = [
    "check room.py -o room.py",
    "check room.py -o ./../{here}/room.py",
    "check room.py::Room -o room.py",
    "check room.py -o room.toml",
    "check room.py -o switches.py",
    "check room.py -o soft",
    "check room.py -o hard",
    "check . -o hard",
    "gate . -o hard",
    "gate . --report junit -o ROOM2.PY",
    "prove room.py -o room.toml",
    "prove room.py --certificate room.py",
    "prove room.py --certificate switches.py",
    "prove --recheck proof -o proof",
    "prove --recheck proof --certificate proof",
    "sweep room.py -p Lamp=1..2 -o room.py",
    "check room.py --deep -o room.py",
    "check room.py --deep -o hard",
]


@pytest.mark.parametrize("call", OVERWRITING_CALLS)
def test_a_report_never_overwrites_a_user_file(
    call: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def work(*_: object) -> None:
        pytest.fail("the work has begun")

    monkeypatch.setattr("modelcheck.runner.spec_loading.load_spec_file", work)
    for name in ("switches.py", "ROOM2.PY", "proof"):
        Path(name).write_text("N = 1\n", encoding="utf-8")
    Path("soft").symlink_to("room.py")
    Path("hard").hardlink_to("room.py")
    files = [each for each in Path.cwd().iterdir() if each.is_file()]
    before = {each: (each.read_bytes(), each.stat().st_ino) for each in files}
    assert run(call.format(here=Path.cwd().name).split()) == 2
    after = {each: (each.read_bytes(), each.stat().st_ino) for each in Path.cwd().iterdir()}
    assert after == before
    if "--deep" not in call and "--recheck" not in call:
        assert "error[MC373]" in capsys.readouterr().err


def test_one_file_cannot_be_used_for_two_outputs(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", "room.py", "--certificate", "new", "-o", "./new"]) == 2
    assert "error[MC373]" in capsys.readouterr().err
    assert not Path("new").exists()


def test_a_refusal_to_overwrite_a_file_is_reported_on_standard_output(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "room.py", "--json", "-o", "room.py"]) == 2
    (report,) = parse_json_lines(capsys.readouterr().out)
    assert report["reason"] == "refused"
    assert Path("room.py").read_text(encoding="utf-8") == SPEC


@pytest.mark.thorough
def test_a_failing_gate_report_replaces_a_passing_one() -> None:
    Path("refused.py").unlink()
    words = ["gate", ".", "--workers", "1", "--report", "junit", "-o", "gate.xml"]
    assert run(words) == 0
    assert "<error" not in Path("gate.xml").read_text(encoding="utf-8")
    wrong = replace_once(MANIFEST, "distinctStates = 3", "distinctStates = 5")
    Path("room.toml").write_text(wrong, encoding="utf-8")
    assert run(words) == 14
    assert "<failure" in Path("gate.xml").read_text(encoding="utf-8")
