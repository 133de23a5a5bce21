"""The progress line on a terminal, and writing reports to files."""

from __future__ import annotations

import io
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from modelcheck.cli.output import check_writable, write_report
from modelcheck.cli.report_writer import make_report_writer
from modelcheck.cli.result_printer import Reporter
from modelcheck.commands.check.command import check
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.report.progress import ProgressLine
from modelcheck.results.verdict import Reason
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_runner import SpecResult
from modelcheck.source.diagnostic import ConfigError


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def draw(line: ProgressLine, seconds: float) -> None:
    line.show_statistics(distinct=1200, generated=4000, frontier=30, depth=5, seconds=seconds)


def test_the_progress_line_appears_after_one_second_and_can_be_cleared() -> None:
    stream = Terminal()
    line = ProgressLine(stream)
    draw(line, 0.9)
    assert stream.getvalue() == ""
    draw(line, 2.0)
    text = "1,200 states, 30 in the frontier, 2,000 generated/s, depth 5, 2 s"
    assert stream.getvalue() == f"\r{text}"
    line.clear()
    assert stream.getvalue() == f"\r{text}\r{' ' * len(text)}\r"


def test_a_file_gets_no_progress() -> None:
    stream = io.StringIO()
    draw(ProgressLine(stream), 5.0)
    assert stream.getvalue() == ""


def test_the_writability_check_changes_nothing(tmp_path: Path) -> None:
    old, new = tmp_path / "old.json", tmp_path / "new.json"
    old.write_text("kept")
    check_writable(old)
    check_writable(new)
    assert old.read_text() == "kept"
    assert list(tmp_path.iterdir()) == [old]


@pytest.mark.parametrize("name", ["", "nowhere/report.json"])
def test_an_unwritable_path_is_rejected_up_front(tmp_path: Path, name: str) -> None:
    with pytest.raises(ConfigError, match="cannot be written"):
        check_writable(tmp_path / name)


def test_a_report_replaces_the_whole_previous_file(tmp_path: Path) -> None:
    path = tmp_path / "report.json"
    path.write_text("a longer text than before")
    write_report(path, "short\n")
    assert path.read_text() == "short\n"
    assert list(tmp_path.iterdir()) == [path]


def test_a_report_that_fails_to_be_written_goes_to_standard_output(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(ConfigError, match="cannot be written"):
        write_report(tmp_path / "gone" / "report.json", "the report\n")
    assert capsys.readouterr().out == "the report\n"


@pytest.mark.thorough
def test_ctrl_c_between_specs_keeps_the_earlier_reports(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    def interrupted() -> Iterator[SpecResult]:
        yield from check(CheckRequest(str(Path(__file__).parents[3] / "specs" / "isis.py")))
        raise KeyboardInterrupt

    path = tmp_path / "report.json"
    writer = make_report_writer("json", path, as_json=False, quiet=False, color="never")
    assert Reporter(writer, brief=True).report_results(interrupted()) == 20
    reports = [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]
    assert [(each["verdict"], each["reason"]) for each in reports] == [
        ("holds", None),
        (None, "interrupted"),
    ]
    assert capsys.readouterr().err == "interrupted: nothing more was established\n"


def test_every_reason_for_an_inconclusive_verdict_has_its_own_text():
    assert len({inconclusive_reason_text(reason) for reason in Reason}) == len(Reason)
