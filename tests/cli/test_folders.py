"""`mc check FOLDER --variant all` ends with a table that has a row per spec and variant."""

from __future__ import annotations

import shlex
from pathlib import Path

import pytest
from support.sample_specs import SPEC, replace_once, write_room_spec

from modelcheck.cli.main import run


@pytest.fixture(autouse=True)
def house(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    house = Path("house")
    house.mkdir()
    write_room_spec(house)
    (house / "shed.py").write_text(SPEC.replace("Bright", "Dim"), encoding="utf-8")


def summary_table(capsys: pytest.CaptureFixture[str]) -> str:
    out = capsys.readouterr().out
    return out[out.index("  spec ") :]


@pytest.mark.thorough
def test_specs_are_grouped_by_file(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["check", "house", "--variant", "all"]) == 0
    assert summary_table(capsys) == (
        "  spec    should violate  found    states\n"
        "house/room.py\n"
        "  Room    nothing         nothing       2  as declared\n"
        "  Bright  one_lamp        after 2       3  as declared\n"
        "house/shed.py\n"
        "  Room    nothing         nothing       2  as declared\n"
        "  Dim     one_lamp        after 2       3  as declared\n"
        "\n"
        "2 specs and 2 variants: all as declared\n"
        "\nresult     passed: 2 hold, 2 as declared\n"
    )


@pytest.mark.thorough
def test_deviations_from_the_declarations_are_listed_below_the_table(
    capsys: pytest.CaptureFixture[str],
) -> None:
    start, end = SPEC[: SPEC.index("@variant")], SPEC[SPEC.index("@variant") :]
    repaired = start + replace_once(end, "self.on.add(lamp)", "self.on = {lamp}")
    Path("house/shed.py").write_text(repaired, encoding="utf-8")
    Path("house/attic.py").write_text("import modelcheck\nclass", encoding="utf-8")
    assert run(["check", "house", "--variant", "all"]) == 150
    assert summary_table(capsys) == (
        "  spec    should violate  found         states\n"
        "house/room.py\n"
        "  Room    nothing         nothing            2  as declared\n"
        "  Bright  one_lamp        after 2            3  as declared\n"
        "house/shed.py\n"
        "  Room    nothing         nothing            2  as declared\n"
        "  Bright  one_lamp        not violated       2  not as declared\n"
        "Bright does not break one_lamp\n"
        "house/attic.py was rejected, see above\n"
        "\n"
        "3 specs and 2 variants: 2 not as declared\n"
        "\nresult     failed: 1 not checked, 1 not as declared, 2 hold, 1 as declared\n"
    )


@pytest.mark.thorough
def test_a_rejected_variant_does_not_affect_the_others(capsys: pytest.CaptureFixture[str]) -> None:
    before, decorator, after = SPEC.partition("@variant")
    wrong = '@variant(breaks="one_lamp", parameters={"Chair": 1})\nclass Chairs(Room):\n'
    wrong += '    """Chairs."""\n\n\n'
    Path("house/shed.py").write_text(before + wrong + decorator + after, encoding="utf-8")
    assert run(["check", "house", "--variant", "all"]) == 2
    assert summary_table(capsys) == (
        "  spec    should violate  found    states\n"
        "house/room.py\n"
        "  Room    nothing         nothing       2  as declared\n"
        "  Bright  one_lamp        after 2       3  as declared\n"
        "house/shed.py\n"
        "  Room    nothing         nothing       2  as declared\n"
        "  Bright  one_lamp        after 2       3  as declared\n"
        "house/shed.py::Chairs was rejected, see above\n"
        "\n"
        "2 specs and 3 variants: 1 not as declared\n"
        "\nresult     failed: 1 not checked, 2 hold, 2 as declared\n"
    )


@pytest.mark.thorough
def test_an_undeclared_violation_has_its_own_row(capsys: pytest.CaptureFixture[str]) -> None:
    dark = "    @invariant\n    def dark(self) -> bool:\n        return len(self.on) < 2\n\n"
    spec = replace_once(SPEC, "    @cover", f"{dark}    @cover")
    Path("house/shed.py").write_text(spec, encoding="utf-8")
    assert run(["check", "house/shed.py", "--variant", "all"]) == 14
    out = capsys.readouterr().out
    assert (
        "Bright  one_lamp        after 2            3  not as declared\n"
        "                        dark after 2\n"
        "Bright breaks dark, undeclared\n"
    ) in out


@pytest.mark.thorough
def test_a_narrow_terminal_omits_the_states_column(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    long = "one_lamp_burns_and_no_other_does"
    Path("house/shed.py").write_text(SPEC.replace("one_lamp", long), encoding="utf-8")
    monkeypatch.setenv("COLUMNS", "60")
    assert run(["check", "house/shed.py", "--variant", "all"]) == 0
    row = capsys.readouterr().out.splitlines()[-3]
    assert row == f"Bright  {long}  after 2  as declared"


@pytest.mark.thorough
def test_a_report_fits_a_narrow_terminal(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "60")
    assert run(["check", "house/room.py"]) == 0
    assert max(map(len, capsys.readouterr().out.splitlines())) <= 60


def test_the_suggested_debug_command_is_shell_quoted(
    capsys: pytest.CaptureFixture[str],
) -> None:
    Path("my house.py").write_text(SPEC, encoding="utf-8")
    assert run(["check", "my house.py::Bright", "-p", "Lamp=1 + 1"]) == 12
    *_, look = (line for line in capsys.readouterr().out.splitlines() if line.startswith("look "))
    words = shlex.split(look)[2:]
    assert words[:4] == ["debug", "my house.py::Bright", "-p", "Lamp=1 + 1"]
