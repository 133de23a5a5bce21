"""`mc sweep`: one cell per point of a parameter grid."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.commands import sweep
from modelcheck.commands.check.command import check
from modelcheck.commands.sweep import parse_grid
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_runner import SpecResult
from modelcheck.source.diagnostic import ConfigError

POLL = '''"""Votes are counted."""

from __future__ import annotations

from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, assume, cover, final, init, invariant, require

N: Final[int] = 3
F: Final[int] = 1
T: Final[int] = 1


class Voter(Ordered, size=N - 1):
    """All but one."""


class Poll(Spec):
    """Both votes of each liar are fewer than all."""

    count: Annotated[int, Interval(ge=0, le=N)]

    @init
    def start(self) -> None:
        self.count = 0

    @action
    def vote(self, v: Voter) -> None:
        require(self.count < 2 * F and self.count < N and v == min(Voter))
        self.count += 1

    @final
    def over(self) -> bool:
        return True

    @assume
    def honest_majority(self) -> bool:
        return N > 2 * T

    @invariant
    def open(self) -> bool:
        return self.count < N

    @cover
    def voted(self) -> bool:
        return self.count > 0
'''


@pytest.fixture
def poll(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    Path("poll.py").write_text(POLL, encoding="utf-8")
    return "poll.py"


def grid_text(capsys: pytest.CaptureFixture[str]) -> str:
    """Return the grid and its legend, without the table of statistics."""
    blocks = capsys.readouterr().out.split("\n\n")
    return "\n\n".join(blocks[:-1])


def sweep_cells(capsys: pytest.CaptureFixture[str], *words: str) -> dict[str, dict[str, object]]:
    """Run a sweep and return its JSON cells, keyed by their parameter values."""
    run(["sweep", "poll.py", *words, "--json"])
    report = json.loads(capsys.readouterr().out)
    cells: list[dict[str, dict[str, object]]] = report["cells"]
    return {" ".join(f"{n}{v}" for n, v in each["at"].items()): dict(each) for each in cells}


@pytest.mark.thorough
def test_the_grid_shows_a_tight_bound(poll: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["sweep", poll, "-p", "N=2..5", "-p", "F=1..2", "-p", "T=F"]) == 0
    assert grid_text(capsys) == (
        " F \\ N  2         3         4         5\n"
        "     1  open 2 *  holds     holds     holds\n"
        "     2  open 2 *  open 3 *  open 4 *  holds\n"
        "\n"
        " * outside of the assumption honest_majority, and checked all the same\n"
        " Tight: the claims fail exactly there."
    )


@pytest.mark.thorough
def test_cells_that_contradict_the_assumption_are_listed(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["sweep", poll, "-p", "N=2..4", "-p", "F=0..2", "-p", "T=1"]) == 12
    assert grid_text(capsys) == (
        " F \\ N  2          3        4\n"
        "     0  holds * -  holds -  holds -\n"
        "     1  open 2 *   holds    holds\n"
        "     2  open 2 *   open 3   open 4\n"
        "\n"
        " * outside of the assumption honest_majority, and checked all the same\n"
        " - a cover is not reached: the claims may be vacuous\n"
        " The claims do not fail exactly there: N=2 F=0 holds, perhaps vacuously; N=3 F=2\n"
        "   is violated inside of it; N=4 F=2 is violated inside of it."
    )


@pytest.mark.thorough
def test_an_error_outside_the_assumption_is_not_a_verdict(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    text = POLL.replace("le=N)", "le=N - 1)").replace("self.count < N and ", "")
    Path(poll).write_text(text, encoding="utf-8")
    assert run(["sweep", poll, "-p", "N=2..4", "-p", "F=1..1", "-p", "T=F"]) == 0
    assert grid_text(capsys) == (
        " F \\ N  2               3      4\n"
        "     1  evaluation 2 *  holds  holds\n"
        "\n"
        " * outside of the assumption honest_majority, and checked all the same\n"
        " evaluation: a run ends in an error, which is not a verdict there: N=2 F=1"
    )
    run(["sweep", poll, "-p", "N=2..4", "-p", "F=1..1", "-p", "T=F", "--json"])
    assert json.loads(capsys.readouterr().out)["tight"] is None


@pytest.mark.thorough
def test_an_error_inside_the_assumption_is_listed(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    text = POLL.replace("le=N)", "le=N - 1)").replace("self.count < N and ", "")
    Path(poll).write_text(text, encoding="utf-8")
    assert run(["sweep", poll, "-p", "N=2..3", "-p", "F=2..2", "-p", "T=1"]) == 75
    summary = "The claims do not fail exactly there: N=3 F=2 ends in an error inside of it."
    assert summary not in capsys.readouterr().out  # no outside cell is decided: no summary
    assert run(["sweep", poll, "-p", "N=1..3", "-p", "F=0..2", "-p", "T=1"]) in (2, 75)
    assert "N=3 F=2 ends in an error inside of it" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("name", ["no.py", "no.py::Poll", "poll.toml"])
def test_a_missing_file_is_reported_once_before_the_sweep(
    name: str, poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    Path(poll).with_suffix(".toml").touch()
    assert run(["sweep", name, "-p", "N=3..5"]) == 2
    captured = capsys.readouterr()
    assert captured.err.startswith("error[MC101]")
    assert "in N=3" not in captured.err
    assert captured.out == ""


@pytest.mark.thorough
def test_a_third_range_gives_one_grid_per_value(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["sweep", poll, "-p", "N=3..4", "-p", "F=1..1", "-p", "T=0..1"]) == 0
    assert grid_text(capsys) == (
        "T=0\n F \\ N  3      4\n     1  holds  holds\n\n"
        "T=1\n F \\ N  3      4\n     1  holds  holds"
    )


def test_the_table_has_figures_and_times(poll: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["sweep", poll, "-p", "N=3..3", "-p", "F=1..1"]) == 0
    head, row = capsys.readouterr().out.split("\n\n")[-1].splitlines()
    assert head.split() == ["N", "F", "verdict", "states", "depth", "time"]
    assert row.split()[:5] == ["3", "1", "holds", "3", "2"]


@pytest.mark.thorough
def test_rejected_cells_are_listed_and_the_rest_are_checked(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["sweep", poll, "-p", "N=0..3"]) == 2
    captured = capsys.readouterr()
    assert "`Voter` cannot have 0 elements" in captured.err
    assert "in N=1\n" in captured.err
    assert " N  0        1        2         3\n" in captured.out
    assert "    refused  refused  open 2 *  holds\n" in captured.out
    assert "Tight as far as cells are decided" in captured.out


@pytest.mark.thorough
def test_an_unknown_parameter_is_reported_once(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["sweep", poll, "-p", "N=3..5", "-p", "G=1"]) == 2
    err = capsys.readouterr().err
    assert err.count("error[MC111]") == 1
    assert err.endswith("in N=3, N=4, N=5\n")


@pytest.mark.thorough
def test_a_cell_that_reaches_a_limit_is_undecided(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    words = ["-p", "N=3..6", "-p", "F=1..2", "-p", "T=F", "--max-states", "4"]
    assert run(["sweep", poll, *words]) == 20
    assert grid_text(capsys) == (
        " F \\ N  3         4      5      6\n"
        "     1  holds     holds  holds  holds\n"
        "     2  open 3 *  .. *   ..     ..\n"
        "\n"
        " * outside of the assumption honest_majority, and checked all the same\n"
        " .. not decided: max-states in N=4 F=2, N=5 F=2, N=6 F=2\n"
        " Tight as far as cells are decided: the claims fail exactly there."
    )


@pytest.mark.thorough
def test_ctrl_c_keeps_the_cells_that_are_done(
    poll: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    def interrupting_check(request: CheckRequest, _: object = None) -> Iterator[SpecResult]:
        if ("N", "5") in request.parameters:
            raise KeyboardInterrupt
        return check(request)

    monkeypatch.setattr(sweep, "check", interrupting_check)
    assert poll == "poll.py"
    cells = sweep_cells(capsys, "-p", "N=3..7")
    verdicts = [(each["verdict"], each["reason"]) for each in cells.values()]
    cut = ("inconclusive", "interrupted")
    assert verdicts == [("holds", None), ("holds", None), cut, cut, cut]


@pytest.mark.thorough
def test_the_json_report_has_a_cell_per_point(
    poll: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert poll == "poll.py"
    cells = sweep_cells(capsys, "-p", "N=2..3", "-p", "F=0..1", "-p", "T=F")
    assert list(cells) == ["N2 F0", "N2 F1", "N3 F0", "N3 F1"]
    violated = cells["N2 F1"]
    assert violated["violated"] == {"open": 2}
    assert violated["outside"] == ["honest_majority"]
    assert (violated["distinct"], violated["generated"], violated["depth"]) == (3, 3, 2)
    assert cells["N3 F0"]["unreached"] == ["voted"]


@pytest.mark.thorough
def test_a_report_goes_to_a_file(poll: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["sweep", poll, "-p", "N=3..4", "--report", "json", "-o", "sweep.json"]) == 0
    assert "holds  holds" in capsys.readouterr().out
    assert json.loads(Path("sweep.json").read_text(encoding="utf-8"))["sweep"] == poll


def test_ranges_are_distinguished_from_fixed_values() -> None:
    axes, fixed = parse_grid((("N", "3..5"), ("T", "F"), ("F", "-1..0"), ("K", "1,2")))
    assert [(axis.name, list(axis.values)) for axis in axes] == [("N", [3, 4, 5]), ("F", [-1, 0])]
    assert fixed == (("T", "F"), ("K", "1,2"))


@pytest.mark.parametrize(
    ("given", "codes"),
    [
        ((("N", "5..3"), ("F", "1..")), ["MC327", "MC327"]),
        ((("N", "a..b"),), ["MC327"]),
        ((("ON", "true..false"), ("UP", "0..true")), ["MC327", "MC327"]),
        ((("N", "1..50"), ("F", "1..50")), ["MC328"]),
        ((("N", "3"),), ["MC329"]),
        ((), ["MC329"]),
        ((("N", "1..2"), ("N", "2..3")), ["MC117"]),
    ],
)
def test_an_invalid_grid_is_rejected(given: tuple[tuple[str, str], ...], codes: list[str]) -> None:
    with pytest.raises(ConfigError) as raised:
        parse_grid(given)
    assert [each.code for each in raised.value.diagnostics] == codes
