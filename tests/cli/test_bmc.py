"""`mc bmc` as a process: what it imports, and how it ends early."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pexpect
import pytest

from modelcheck.cli.main import run
from modelcheck.source.exit_codes import ExitCode

ROOT = Path(__file__).parents[2]
MC = str(Path(sys.executable).parent / "mc")
WIDE = ("specs/isis.py", "-p", "Receiver=4", "-p", "Message=3")
"""Takes minutes, if not hours."""
LONG = ("specs/two_phase_commit.py", "--max-depth", "4000")
"""The same, but its first steps are soon looked at."""


@pytest.mark.parametrize(
    "call", ["['check', 'specs/g_set.py']", "['bmc', '--help']", "['dump', 'specs/g_set.py']"]
)
def test_z3_is_imported_only_where_it_is_asked_for(call: str) -> None:
    program = f"""
import sys
from modelcheck.cli.main import run
code = run({call})
print(code, "z3" in sys.modules)
"""
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT, capture_output=True, check=True, text=True
    )
    assert done.stdout.splitlines()[-1] == "0 False"


@pytest.mark.parametrize(
    "words", [("bmc", "specs/g_set.py"), ("dump", "specs/g_set.py", "--stage", "smt")]
)
def test_without_z3_the_call_is_refused(words: tuple[str, ...], tmp_path: Path) -> None:
    hidden = tmp_path / "z3"
    hidden.mkdir()
    (hidden / "__init__.py").write_text("raise ImportError('no such library')\n", encoding="utf-8")
    found = subprocess.run(
        [MC, *words],
        cwd=ROOT,
        capture_output=True,
        check=False,
        text=True,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
    )
    assert found.returncode == 2
    assert "z3 cannot be used here (no such library): install z3-solver" in found.stderr
    assert "Traceback" not in found.stderr


def test_the_time_is_kept_while_formulas_are_made(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(ROOT)
    assert run(["bmc", "specs/g_set.py", "--max-depth", "0"]) == 20  # now all is loaded
    capsys.readouterr()
    assert run(["bmc", *WIDE, "--time", "2"]) == 20
    printed = capsys.readouterr()
    assert "no depth was fully checked; time limit reached" in printed.out
    assert not printed.err


@pytest.mark.parametrize("most", ["60M", "70M"])
def test_the_memory_is_kept(most: str) -> None:
    found = subprocess.run(
        [MC, "bmc", *LONG, "--memory", most],
        cwd=ROOT,
        capture_output=True,
        check=False,
        text=True,
    )
    assert found.returncode == 20
    assert "memory limit reached" in found.stdout
    assert not found.stderr


FULL_AT_ONCE = '''
from modelcheck.lang import Spec, action, init, invariant, oneof


class Tank(Spec):
    """Some initial states break a claim."""

    is_full: bool

    @init
    def start(self) -> None:
        self.is_full = oneof((False, True))

    @action
    def drain(self) -> None:
        self.is_full = False

    @invariant
    def never_full(self) -> bool:
        return not self.is_full
'''


def test_where_an_initial_state_breaks_a_claim_no_length_was_looked_at_to_its_end(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    # One run of no step was found, not all of them were looked at; the report said they were.
    path = tmp_path / "tank.py"
    path.write_text(FULL_AT_ONCE, encoding="utf-8")
    assert run(["bmc", str(path)]) == ExitCode.SAFETY
    printed = capsys.readouterr().out
    assert "no depth was fully checked; stopped at the first violation" in printed


def test_ctrl_c_ends_with_what_was_found_so_far() -> None:
    child: pexpect.spawn[str] = pexpect.spawn(
        MC,
        ["bmc", *LONG],
        cwd=str(ROOT),
        encoding="utf-8",
        timeout=120,
        dimensions=(50, 100),
    )
    child.expect(r"runs of \d+ steps, \d+ s")
    child.kill(signal.SIGINT)
    child.expect(r"all traces of up to \d+ steps; interrupted")
    child.expect(pexpect.EOF)
    child.close()
    assert child.exitstatus == 20


ENDLESS = '''
from modelcheck.lang import Formula, Spec, action, eventually, final, init, require, temporal


class Lamp(Spec):
    """A lamp that may stay dark."""

    on: bool

    @init
    def start(self) -> None:
        self.on = False

    @action
    def switch(self) -> None:
        require(not self.on)
        self.on = True

    @final
    def burns(self) -> bool:
        return self.on

    @temporal
    def lit(self) -> Formula:
        return eventually(self.burns)
'''


def test_runs_are_looked_for_that_end_too_soon(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "lamp.py"
    path.write_text(ENDLESS, encoding="utf-8")
    assert run(["bmc", str(path)]) == ExitCode.LIVENESS
    assert "fair       stuttering: no action has a fairness condition\n" in capsys.readouterr().out
    path.write_text(ENDLESS.replace("@action", '@action(fair="weak")'), encoding="utf-8")
    assert run(["bmc", str(path)]) == ExitCode.HOLDS  # no run is longer than one step
    path.write_text(
        ENDLESS.replace("self.burns)", "lambda: 1 // (1 if self.on else 0) > 0)"), encoding="utf-8"
    )
    assert run(["bmc", str(path)]) == ExitCode.EVALUATION
    assert "because    lit raises ZeroDivisionError" in capsys.readouterr().out
