"""The arithmetic of `benchmarks/small_models.py`, and which models it times."""

from __future__ import annotations

import sys

import pytest
from comparison.markdown import TABLE, table_to_csv
from small_models import Timing, Untimed, format_timings, main
from support.oracles.tlc import needs_tlc

CLOCK = """\
---- MODULE Clock ----
EXTENDS Naturals
VARIABLE hour
Init == hour = 0
Next == hour' = (hour + 1) % 3
====
"""


def test_the_ratio_counts_the_import_and_the_summary_ranks_by_it():
    text = format_timings(
        [
            Timing("even", 20, import_s=0.5, check_s=0.5, tlc_s=1.0),
            Timing("fast", 3000, import_s=0.5, check_s=1.5, tlc_s=6.0),
            Timing("slow", 10, import_s=3.0, check_s=1.0, tlc_s=1.0),
        ],
        [],
    )
    assert "| small TLA+, worst | 10 | 4.00 | 1.00 | 0.25 |" in text
    assert "| small TLA+, median | 20 | 1.00 | 1.00 | 1.00 |" in text
    assert "| small TLA+, best | 3,000 | 2.00 | 6.00 | 3.00 |" in text
    assert "faster than TLC on 1 of these 3 models" in text
    assert "the ratio is 1.00 to 4.00, with a median of 2.00." in text


def test_a_model_that_is_not_timed_is_named_only_in_the_rows():
    text = format_timings([Timing("even", 20, 0.5, 0.5, 1.0)], [Untimed("`odd`", 1234, "**slow**")])
    assert text.count("odd") == 1
    rows = table_to_csv(TABLE.findall(text)[-1]).splitlines()
    assert rows[1:] == ["even,20,0.50,0.50,1.00,1.00,", "odd,1234,,,,,slow"]


@needs_tlc
@pytest.mark.thorough
def test_only_a_small_model_with_the_published_count_is_timed(tmp_path, monkeypatch, capsys):
    (folder := tmp_path / "clock").mkdir()
    (folder / "Clock.tla").write_text(CLOCK, "utf-8")
    rows = []
    for name, states in {"Right": 3, "Miscounted": 4, "Large": 10_001}.items():
        (folder / f"{name}.cfg").write_text("INIT Init\nNEXT Next\n", "utf-8")
        rows.append(f"clock/Clock.tla\tclock/{name}.cfg\tsuccess\t{states}\n")
    (table := tmp_path / "models.tsv").write_text("".join(rows), "utf-8")
    monkeypatch.setenv("MODELCHECK_CACHE", "")  # restores what the script overwrites
    monkeypatch.setattr(sys, "argv", ["small_models.py", str(table), str(tmp_path), "--time=600"])
    assert main() == 0
    text = capsys.readouterr().out
    assert "| `clock/Right` | 3 |" in text
    reason = "this version of TLC fails or has another count"
    assert f"| `clock/Miscounted` | 4 | - | - | - | - | {reason} |" in text
    assert f"Not timed (1), because {reason}." in text
    assert "Large" not in text
