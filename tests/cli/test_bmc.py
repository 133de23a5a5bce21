"""`mc bmc` as a process: its imports, limits and interruption."""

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
"""Also takes minutes, but its first depths are checked quickly."""


@pytest.mark.thorough
@pytest.mark.parametrize(
    "call", ["['check', 'specs/g_set.py']", "['bmc', '--help']", "['dump', 'specs/g_set.py']"]
)
def test_z3_is_imported_only_by_commands_that_need_it(call: str) -> None:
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


@pytest.mark.thorough
@pytest.mark.parametrize(
    "words", [("bmc", "specs/g_set.py"), ("dump", "specs/g_set.py", "--stage", "smt")]
)
def test_a_missing_z3_is_a_usage_error(words: tuple[str, ...], tmp_path: Path) -> None:
    hidden = tmp_path / "z3"
    hidden.mkdir()
    (hidden / "__init__.py").write_text("raise ImportError('no such library')\n", encoding="utf-8")
    process = subprocess.run(
        [MC, *words],
        cwd=ROOT,
        capture_output=True,
        check=False,
        text=True,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
    )
    assert process.returncode == 2
    assert "z3 cannot be used here (no such library): install z3-solver" in process.stderr
    assert "Traceback" not in process.stderr


@pytest.mark.thorough
@pytest.mark.usefixtures("untimed_loading")
def test_the_time_limit_applies_during_encoding(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(ROOT)
    assert run(["bmc", *WIDE, "--time", "2"]) == 20
    printed = capsys.readouterr()
    assert "no depth was fully checked; time limit reached" in printed.out
    assert not printed.err


@pytest.mark.thorough
@pytest.mark.parametrize("limit", ["60M", "70M"])
def test_the_memory_limit_is_enforced(limit: str) -> None:
    process = subprocess.run(
        [MC, "bmc", *LONG, "--memory", limit],
        cwd=ROOT,
        capture_output=True,
        check=False,
        text=True,
    )
    assert process.returncode == 20
    assert "memory limit reached" in process.stdout
    assert not process.stderr


INITIAL_VIOLATION_SPEC = '''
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


def test_a_violation_in_an_initial_state_leaves_no_depth_fully_checked(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    # Finding one trace of length 0 does not mean that all of them were checked.
    path = tmp_path / "tank.py"
    path.write_text(INITIAL_VIOLATION_SPEC, encoding="utf-8")
    assert run(["bmc", str(path)]) == ExitCode.SAFETY
    printed = capsys.readouterr().out
    assert "no depth was fully checked; stopped at the first violation" in printed


@pytest.mark.thorough
def test_ctrl_c_reports_the_depth_reached_so_far() -> None:
    child: pexpect.spawn[str] = pexpect.spawn(
        MC,
        ["bmc", *LONG],
        cwd=str(ROOT),
        encoding="utf-8",
        timeout=120,
        dimensions=(50, 100),
    )
    child.expect(r"traces of \d+ steps, \d+ s")
    child.kill(signal.SIGINT)
    child.expect(r"all traces of up to \d+ steps; interrupted")
    child.expect(pexpect.EOF)
    child.close()
    assert child.exitstatus == 20


LIVENESS_SPEC = '''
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


@pytest.mark.thorough
def test_bmc_finds_liveness_violations_by_stuttering(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "lamp.py"
    path.write_text(LIVENESS_SPEC, encoding="utf-8")
    assert run(["bmc", str(path)]) == ExitCode.LIVENESS
    assert "fair       stuttering: no action has a fairness condition\n" in capsys.readouterr().out
    path.write_text(LIVENESS_SPEC.replace("@action", '@action(fair="weak")'), encoding="utf-8")
    assert run(["bmc", str(path)]) == ExitCode.HOLDS  # no trace is longer than one step
    path.write_text(
        LIVENESS_SPEC.replace("self.burns)", "lambda: 1 // (1 if self.on else 0) > 0)"),
        encoding="utf-8",
    )
    assert run(["bmc", str(path)]) == ExitCode.EVALUATION
    assert "because    lit raises ZeroDivisionError" in capsys.readouterr().out
