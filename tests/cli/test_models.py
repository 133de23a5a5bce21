"""`mc check SPEC --model NAME` takes the parameters of a model of the manifest."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.sample_specs import MANIFEST, SPEC, replace_once, write_room_spec

from modelcheck.cli.main import run
from modelcheck.commands.replay.command import find_trace


@pytest.fixture(autouse=True)
def room(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_room_spec(tmp_path)


def json_reports(capsys: pytest.CaptureFixture[str], *words: str) -> list[dict[str, object]]:
    run(["check", *words, "--json"])
    return [json.loads(line) for line in capsys.readouterr().out.splitlines()]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "model", "lamps"),
    [
        ((), None, 2),
        (("--model", "default"), "default", 2),
        (("--model", "large"), "large", 3),
        (("--model", "large", "-p", "Lamp=4"), "large", 4),
    ],
)
def test_a_model_sets_parameters_and_the_command_line_overrides_them(
    words: tuple[str, ...],
    model: str | None,
    lamps: int,
    capsys: pytest.CaptureFixture[str],
) -> None:
    (report,) = json_reports(capsys, "room.py", *words)
    assert (report["model"], report["parameters"]) == (model, {"Lamp": lamps})


@pytest.mark.thorough
def test_variants_are_checked_with_the_same_model(capsys: pytest.CaptureFixture[str]) -> None:
    result = json_reports(capsys, "room.py", "--model", "large", "--variant", "all")
    assert [(each["model"], each["parameters"]) for each in result] == [("large", {"Lamp": 3})] * 2
    assert [each["exit_code"] for each in result] == [0, 0]


@pytest.mark.thorough
def test_in_a_folder_the_model_is_looked_up_for_each_spec(
    capsys: pytest.CaptureFixture[str],
) -> None:
    Path("shed.py").write_text(SPEC, encoding="utf-8")
    assert run(["check", ".", "--model", "large", "--quiet"]) == 2
    captured = capsys.readouterr()
    assert "room.py::Room: holds" in captured.out
    assert "`shed.py` has no manifest" in captured.err


def test_an_unknown_model_is_reported_with_the_available_ones(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "room.py", "--model", "lage"]) == 2
    err = capsys.readouterr().err
    assert "error[MC305]: `room.toml` has no model `lage`; it has `default`, `large`" in err
    assert "did you mean `large`?" in err


def test_a_parameter_given_twice_is_an_error_with_a_model_too(
    capsys: pytest.CaptureFixture[str],
) -> None:
    words = ["check", "room.py", "--model", "large", "-p", "Lamp=3", "-p", "Lamp=4"]
    assert run(words) == 2
    assert "error[MC117]" in capsys.readouterr().err


@pytest.mark.thorough
def test_debug_uses_the_parameters_of_the_model() -> None:
    result = find_trace("room.py::Bright", (), "one_lamp", model="large")
    assert result.spec.parameters == (("Lamp", "3"),)
    overridden = find_trace("room.py::Bright", (("Lamp", "4"),), "one_lamp", model="large")
    assert overridden.spec.parameters == (("Lamp", "4"),)


def test_a_saved_trace_cannot_be_combined_with_a_model(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["debug", "room.py", "--trace", "run.json", "--model", "large"]) == 2
    assert "`--trace` and `--model` cannot be combined" in capsys.readouterr().err


@pytest.fixture
def variant_with_parameters() -> None:
    """Make the room's variant set its own value of `Lamp`."""
    text = replace_once(SPEC, 'breaks="one_lamp")', 'breaks="one_lamp", parameters={"Lamp": 2})')
    Path("room.py").write_text(text, encoding="utf-8")


@pytest.mark.thorough
@pytest.mark.usefixtures("variant_with_parameters")
def test_overriding_a_parameter_that_a_variant_sets_is_rejected(
    capsys: pytest.CaptureFixture[str],
) -> None:
    for command in ("check", "simulate", "debug"):
        assert run([command, "room.py::Bright", "-p", "Lamp=3"]) == 2
        assert "`Bright` sets `Lamp` to 2 itself" in capsys.readouterr().err
    assert run(["sweep", "room.py::Bright", "-p", "Lamp=2..3", "--json"]) == 2
    cells = json.loads(capsys.readouterr().out)["cells"]
    assert [each["verdict"] for each in cells] == ["violated", "refused"]
    assert run(["check", "room.py::Bright", "-p", "Lamp=2", "--quiet"]) == 12


@pytest.mark.thorough
@pytest.mark.usefixtures("variant_with_parameters")
def test_a_variant_keeps_its_parameters_with_a_note_when_checked_with_its_spec(
    capsys: pytest.CaptureFixture[str],
) -> None:
    words = ["check", "room.py", "--variant", "all", "--json"]
    assert run([*words, "-p", "Lamp=3"]) == 0
    captured = capsys.readouterr()
    sizes = [json.loads(line)["parameters"]["Lamp"] for line in captured.out.splitlines()]
    assert sizes == [3, 2]
    assert captured.err == "note: Bright keeps Lamp=2, which it sets itself\n"
    for model in ("default", "large"):
        assert run([*words, "--model", model]) == 0
        assert capsys.readouterr().err == ""


@pytest.mark.thorough
@pytest.mark.usefixtures("variant_with_parameters")
def test_a_model_does_not_override_the_parameters_of_a_variant(
    capsys: pytest.CaptureFixture[str],
) -> None:
    (report,) = json_reports(capsys, "room.py::Bright", "--model", "large")
    assert report["parameters"] == {"Lamp": 2}
    variant_table = MANIFEST[
        MANIFEST.index("[models.default.twins.Bright]") : MANIFEST.index("[models.l")
    ]
    added = variant_table.replace("default", "large")
    Path("room.toml").write_text(f"{MANIFEST}\n{added}", encoding="utf-8")
    assert run(["gate", "room.py", "--all", "--workers", "1", "--quiet"]) == 0
