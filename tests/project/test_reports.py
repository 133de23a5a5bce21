"""How `benchmarks/reports.py` keeps, resumes and presents results, on a miniature checkout."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from comparison.chart import draw_chart
from comparison.markdown import parse_first_table

import reports

TABLE = """\
[page]
title = "Page"
summary = "Summary."
sections = [
  { title = "First", script = "script.py", full = "a --specs 9", quick = "q" },
  { title = "Second", script = "script.py", full = "b --specs 9", quick = "q" },
]
"""
SCRIPT = '''"""Log the run, and execute the file that it names.

Not generated: floats.
"""
import os, sys
print(sys.argv[1], end="", file=open("runs", "a"), flush=True)
print("seed 1: 1200 walked, compiled, 3 rejected")
if os.path.exists(sys.argv[1]):
    exec(open(sys.argv[1]).read())
'''
PAGE, RUNS = Path("reports/page.md"), Path("runs")


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(reports, "ROOT", tmp_path)
    monkeypatch.setattr(reports, "is_machine_busy", lambda: False)
    write("benchmarks/reports.toml", TABLE)
    write("modelcheck/__init__.py", '__version__ = "9.9"')
    write("script.py", SCRIPT)
    return monkeypatch


def write(name: str, text: str) -> None:
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(text, "utf-8")


@pytest.mark.usefixtures("checkout")
def test_a_page_names_its_release_command_and_gaps_once_and_is_in_the_index():
    assert reports.main([]) == 0
    page = PAGE.read_text("utf-8")
    for text in ("Release: 9.9", "Machine:", "reports.py page`", "Not generated: floats."):
        assert page.count(text) == 1
    assert "| walked, compiled | 1,200 |\n| rejected | 3 |" in page
    assert "[Page](page.md)" in Path("reports/README.md").read_text("utf-8")


@pytest.mark.usefixtures("checkout")
def test_a_failed_section_is_marked_and_alone_runs_again(capsys):
    write("a", "sys.exit(1)")
    assert reports.main([]) == 1
    assert capsys.readouterr().out.endswith("FAILED: page.md, First\n")
    assert "FAILED" in PAGE.read_text("utf-8")
    Path("a").unlink()
    write("modelcheck/__pycache__/new.pyc", "")
    assert reports.main([]) == 0
    assert "FAILED" not in PAGE.read_text("utf-8")
    assert RUNS.read_text("utf-8") == "aba"


def test_no_result_is_reused_from_another_size_package_library_or_machine(checkout):
    reports.main(["--quick", "--output", "out"])
    reports.main(["--output", "out"])
    for name in ("modelcheck/new.py", "specs/new.py"):
        write(name, "")
        reports.main(["--output", "out"])
    checkout.setattr(reports, "describe_machine", lambda: "another")
    reports.main(["--output", "out"])
    assert RUNS.read_text("utf-8") == "qq" + "ab" * 4


@pytest.mark.usefixtures("checkout")
def test_no_page_is_written_if_the_package_changes_during_a_section():
    write("b", "open('modelcheck/new.py', 'w')")
    with pytest.raises(SystemExit, match="package changed"):
        reports.main([])
    assert not PAGE.exists()


def test_a_timing_on_a_busy_machine_says_so(checkout):
    checkout.setattr(reports, "is_machine_busy", lambda: True)
    reports.main([])
    assert "Other work shared the machine" in PAGE.read_text("utf-8")


@pytest.mark.usefixtures("checkout")
def test_quick_figures_cannot_replace_the_real_ones():
    with pytest.raises(SystemExit):
        reports.main(["--quick"])
    assert not RUNS.exists()


def test_the_sections_of_a_page_have_distinct_titles_and_their_scripts_exist():
    for page in reports.load_pages().values():
        assert len({section.title for section in page.sections}) == len(page.sections)
        if page.name != reports.GATE_PAGE:
            assert all((reports.ROOT / section.script).is_file() for section in page.sections)


def test_no_report_has_a_failed_section():
    for path in (reports.ROOT / "reports").glob("*.md"):
        assert "**FAILED" not in path.read_text("utf-8"), path


def test_the_bars_of_the_chart_are_proportional_to_the_ratios():
    header = "| model | states | TLC / ours | SPIN / ours |\n|---|---|---|---|\n"
    rows = parse_first_table(f"{header}| a | 1 | 10.0 | 0.5 |\n| alone | 2 |  |  |\n\n| other |\n")
    chart = draw_chart(rows, "")
    assert re.findall(r'<rect x.* width="(.*?)"', chart) == ["360.0", "18.0"]
    assert "alone" not in chart
