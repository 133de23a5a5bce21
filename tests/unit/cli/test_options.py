"""Parsing of option values: sizes, durations and output paths."""

from __future__ import annotations

import json
from pathlib import Path

import click
import pytest
from support.sample_specs import write_room_spec

from modelcheck.cli.main import run
from modelcheck.cli.param_types import DurationType, SizeType


@pytest.mark.parametrize(
    ("text", "size"),
    [
        ("3", 3),
        ("3B", 3),
        ("512M", 512 << 20),
        ("512mb", 512 << 20),
        ("2G", 2 << 30),
        ("2Gi", 2 << 30),
        ("2GB", 2 << 30),
        ("2GiB", 2 << 30),
        ("1.5 gib", 3 << 29),
    ],
)
def test_a_size_is_a_number_of_bytes_with_or_without_a_unit(text: str, size: int) -> None:
    assert SizeType().convert(text, None, None) == size


@pytest.mark.parametrize("text", ["", "G", "0", "-1G", "2i", "2GG", "0.1", "2 apples", "9" * 400])
def test_an_invalid_size_is_rejected(text: str) -> None:
    with pytest.raises(click.BadParameter, match=r"is not a size \(e\.g\. 512M or 2G\)"):
        SizeType().convert(text, None, None)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "words", [["check"], ["sweep", "-p", "Lamp=1..2"], ["gate", "--workers", "1"]]
)
def test_a_report_to_a_dash_goes_to_standard_output(
    words: list[str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    write_room_spec(tmp_path)
    monkeypatch.chdir(tmp_path)
    assert run([*words, "room.py", "--report", "json", "-o", "-"]) == 0
    assert json.loads(capsys.readouterr().out)["schema"] == "modelcheck/1"
    assert not Path("-").exists()


@pytest.mark.thorough
def test_a_page_to_a_dash_goes_to_standard_output(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    write_room_spec(tmp_path)
    monkeypatch.chdir(tmp_path)
    assert run(["doc", "room.py", "-o", "-"]) == 0
    assert capsys.readouterr().out.startswith("# One lamp at a time\n")
    assert not Path("-").exists()


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("30", 30), ("0.5", 0.5), ("90s", 90), ("1.5m", 90), ("2 H", 7200), ("1e2", 100)],
)
def test_a_duration_may_have_a_unit(text: str, seconds: float) -> None:
    assert DurationType().convert(text, None, None) == seconds


@pytest.mark.parametrize("text", ["", "s", "5x", "-1m", "0h", "nan", "5 m 2 s"])
def test_an_invalid_duration_is_rejected(text: str) -> None:
    with pytest.raises(click.BadParameter, match=r"5m or 2h\)"):
        DurationType().convert(text, None, None)
