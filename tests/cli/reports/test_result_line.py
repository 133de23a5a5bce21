"""A text report ends with the overall verdict, and help is grouped by purpose."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from modelcheck.cli.main import run
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.cli.report_writer import make_report_writer
from modelcheck.cli.result_printer import Reporter
from modelcheck.commands.check.command import check
from modelcheck.report.terminal import RenderOptions, Style
from modelcheck.report.text.result_line import ResultLine
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_runner import SpecResult

Capture = pytest.CaptureFixture[str]

SPEC = """
from modelcheck import Spec, action, assume, constraint, cover, invariant, variant

TOP = 3

class Clock(Spec):
    n: int = 0

    @assume
    def is_positive(self) -> bool:
        return TOP > 0

    @action
    def tick(self) -> None:
        self.n = self.n + 1 if self.n < TOP else 0

    @invariant
    def natural(self) -> bool:
        return self.n >= 0

    @invariant
    def small(self) -> bool:
        return self.n < 5

    @cover
    def two(self) -> bool:
        return self.n == 2

@variant(breaks="small")
class Jumps(Clock):
    @action
    def tick(self) -> None:
        self.n = (self.n + 5) % 20
"""
RESULTS = {
    "check s.py": (0, "holds: 2 claims in 4 states"),
    "check s.py --property small": (0, "holds: 1 of 2 claims in 4 states"),
    "check s.py --property two": (0, "passed: 2 claims not checked; no errors in 4 states"),
    "check s.py -p TOP=5": (12, "violated: small"),
    "check s.py -p TOP=1": (14, "possibly vacuous: unreached cover: two"),
    "check s.py -p TOP=0": (10, "inconclusive: an assumption is false"),
    "check s.py --max-depth 1": (20, "inconclusive: depth limit reached"),
    "check s.py::Jumps --hunt": (12, "violated: small"),
    "check s.py --variant all": (0, "passed: 1 holds, 1 as declared"),
    "check s.py --variant all -p TOP=5": (12, "failed: 1 violated, 1 as declared"),
    "check s.py --variant all --max-depth 2": (20, "inconclusive: 2 inconclusive"),
    "check cut.py --within two": (0, "holds within constraints: 2 claims in 2 states"),
    "check .": (150, "failed: 1 not checked, 1 inconclusive, 1 holds"),
    "prove s.py": (0, "proved: 2 claims at this size"),
    "prove s.py -p TOP=0": (10, "inconclusive: an assumption is false"),
    "prove s.py::Jumps": (12, "violated: small"),
    "prove s.py --for-all TOP --property natural": (
        0,
        "partly proved: 1 of 2 claims for all allowed TOP",
    ),
}


@pytest.fixture(autouse=True)
def specs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("s.py").write_text(SPEC)
    Path("cut.py").write_text(SPEC.replace("@cover", "@constraint").replace("== 2", "< 2"))
    Path("invalid.py").write_text("import modelcheck\nclass")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", RESULTS)
def test_the_last_line_agrees_with_the_exit_code(command: str, capsys: Capture) -> None:
    code, text = RESULTS[command]
    engine = ["--engine", "python"] if command.startswith("check") else []
    assert run([*command.split(), *engine]) == code
    assert capsys.readouterr().out.splitlines()[-1] == f"result     {text}"


@pytest.mark.thorough
def test_the_result_follows_a_certificate_and_its_recheck(capsys: Capture) -> None:
    assert run(["prove", "s.py", "--certificate", "p.json"]) == 0
    assert capsys.readouterr().out.endswith("p.json\n\nresult     proved: 2 claims at this size\n")
    assert run(["prove", "--recheck", "p.json"]) == 0
    assert capsys.readouterr().out.endswith(" rechecked: the certificate's claims at this size\n")


def test_a_saved_report_has_the_result_and_quiet_output_does_not(capsys: Capture) -> None:
    assert run(["check", "s.py", "--engine", "python", "--quiet", "-o", "out"]) == 0
    assert capsys.readouterr().out == "s.py::Clock: holds\nreport in out\n"
    assert Path("out").read_text().endswith("\n\nresult     holds: 2 claims in 4 states\n")


@pytest.mark.thorough
def test_ctrl_c_after_a_spec_that_holds_is_inconclusive() -> None:
    def interrupted() -> Iterator[SpecResult]:
        yield from check(CheckRequest("s.py"))
        raise KeyboardInterrupt

    writer = make_report_writer("text", Path("out"), as_json=False, quiet=False, color="never")
    assert Reporter(writer, brief=True).report_results(interrupted(), has_result_line=True) == 20
    assert Path("out").read_text().endswith("result     inconclusive: interrupted; 1 holds\n")


@pytest.mark.parametrize("name", ["a" * 30, "鍵" * 15])
def test_a_long_result_is_cut_to_eighty_columns(name: str) -> None:
    line = ResultLine("violated", f"{name}, {name}", Style.BAD)
    assert line.render(RenderOptions()) == f"result     violated: {name}, ..."


def test_the_help_of_a_command_has_only_its_own_groups(capsys: Capture) -> None:
    assert run(["prove", "--help"]) == 0
    headings = re.findall(r"(?m)^(\w.*):$", capsys.readouterr().out)
    assert headings == ["Model and claims", "Proof", "Limits", "Engine", "Output", "Other options"]


def test_an_option_without_a_group_is_listed() -> None:
    options = [click.Option(["--new"]), click.Option(["--time"])]
    command = ReportCommand("c", params=options, option_groups={"Limits": "--time"})
    text = " ".join(command.get_help(click.Context(command)).split())
    assert "Limits: --time TEXT Other options: --new TEXT" in text


def test_a_long_first_name_keeps_its_start() -> None:
    line = ResultLine("violated", "a" * 70, Style.BAD)
    assert line.render(RenderOptions()) == f"result     violated: {'a' * 55} ..."


@pytest.mark.thorough
def test_a_proof_that_skips_a_temporal_claim_is_partial(capsys: Capture) -> None:
    source = SPEC.replace("cover", "temporal").replace("Spec, ", "Spec, eventually, ")
    source = source.replace("two(self) -> bool", "two(self)")
    Path("s.py").write_text(source.replace("self.n == 2", "eventually(lambda: self.n == 9)"))
    assert run(["prove", "s.py"]) == 0
    assert capsys.readouterr().out.endswith(" partly proved: 2 of 3 claims at this size\n")


@pytest.mark.thorough
def test_an_undecided_recheck_is_inconclusive(capsys: Capture) -> None:
    assert run(["prove", "s.py", "--certificate", "p.json"]) == 0
    assert run(["prove", "--recheck", "p.json", "--time", "0.000001"]) == 20
    assert capsys.readouterr().out.splitlines()[-1].startswith("result     inconclusive: ")


@pytest.mark.thorough
def test_a_hunt_that_finds_nothing_is_inconclusive(capsys: Capture) -> None:
    assert run(["check", "s.py", "--hunt", "--time", "1", "--engine", "python"]) == 20
    assert capsys.readouterr().out.splitlines()[-1].startswith("result     inconclusive: ")
