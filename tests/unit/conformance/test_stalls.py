"""The default limit ends a search that stalls, and no search that works steadily."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from modelcheck import limits
from modelcheck.commands import conform as command
from modelcheck.conformance.blame import prober
from modelcheck.conformance.log_loader import LogLoader
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.limits import Progress, TimeLimitExceeded
from modelcheck.results.verdict import NO_LIMITS

REGISTER = """
class Register:
    def __init__(self) -> None:
        self.value = 0

    def read(self) -> int:
        return self.value

    def write(self, value: int) -> None:
        self.value = value
"""

WIDE = """
from typing import Annotated
from annotated_types import Interval
from modelcheck import Spec, action, require

Wide = Annotated[int, Interval(ge=0, le=9999)]


class Store(Spec):
    total: int = 0

    @action
    def put(self, first: Wide, second: Wide) -> None:
        self.total = first + second

    @action
    def take(self) -> None:
        require(self.total < 0)
"""


@pytest.fixture(autouse=True)
def report_at_every_poll(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "_PROGRESS_INTERVAL_S", 0.0)


def progress_of(
    entries: list[dict[str, object]], folder: Path, split: str | None = None
) -> list[Progress]:
    """Return the reports of the search of a register's history."""
    spec, log = folder / "register.py", folder / "history.jsonl"
    spec.write_text(REGISTER, encoding="utf-8")
    log.write_text("".join(json.dumps(entry) + "\n" for entry in entries), encoding="utf-8")
    loader = LogLoader(str(spec), (), LogOptions(split=split))
    (raw,) = loader.read((str(log),), is_each_file_a_log=False)
    reports: list[Progress] = []
    command.search_log(loader.load(raw, ()), NO_LIMITS, reports.append)
    return reports


def test_keys_that_are_explained_at_once_count_as_progress(tmp_path: Path) -> None:
    entries: list[dict[str, object]] = []
    for key in range(5):
        entries.append({"call": "write", "process": "ann", "value": 1, "key": key})
        entries.append({"return": "write", "process": "ann", "key": key})
    assert [report.depth for report in progress_of(entries, tmp_path, "key")] == [1, 2, 3, 4, 5]


@pytest.mark.thorough
def test_the_rejection_of_a_long_history_is_not_stopped_while_it_backtracks(tmp_path: Path) -> None:
    entries: list[dict[str, object]] = []
    for _ in range(100):
        entries += [{"call": "write", "process": number, "value": number} for number in range(4)]
        entries += [{"return": "write", "process": number} for number in range(4)]
    entries += [{"call": "read", "process": 0}, {"return": "read", "process": 0, "result": 7}]
    reports = progress_of(entries, tmp_path)
    seconds_per_report = 40 / len(reports)
    now = [0.0]
    _, observe = command.stall_deadline(lambda: now[0], is_finite=True)
    for report in reports:
        now[0] += seconds_per_report
        observe(report.depth, report.frontier)


@pytest.mark.parametrize(
    ("frontier", "stopped_at"),
    [
        (lambda second: 1000 - second, 13),
        (lambda second: 1000 - 500 * (second % 2 == 0), 14),
        (lambda second: 11 - second.bit_length(), 28),
    ],
    ids=["slowly", "back and forth", "exponentially"],
)
def test_a_search_that_backtracks_without_an_end_in_sight_is_stopped(
    frontier: Callable[[int], int], stopped_at: int
) -> None:
    now = [0]
    _, observe = command.stall_deadline(lambda: now[0], is_finite=True)

    def search() -> None:
        for now[0] in range(1, 1000):
            observe(1000, frontier(now[0]))

    with pytest.raises(TimeLimitExceeded):
        search()
    assert now[0] == stopped_at


def test_blame_does_not_try_every_combination_of_wide_parameters(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(prober, "_MAX_CANDIDATES", 100)
    spec, log = tmp_path / "store.py", tmp_path / "store.jsonl"
    spec.write_text(WIDE, encoding="utf-8")
    lines = ['{"event": "put", "first": 1, "second": 2}', '{"event": "take"}']
    log.write_text("\n".join(lines) + "\n", encoding="utf-8")
    (result,) = command.conform(ConformRequest(str(spec), (str(log),)))
    assert result.divergence is not None
    assert result.divergence.blamed.line == 2
