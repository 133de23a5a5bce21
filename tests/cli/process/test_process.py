"""Behaviour that needs a real process: pipes, terminals, Ctrl-C and the debugger."""

from __future__ import annotations

import contextlib
import io
import json
import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path
from unittest import mock

import pexpect
import pytest
from support.sample_specs import write_room_spec

from modelcheck.cli.main import run

ROOT = Path(__file__).parents[3]
MC = str(Path(sys.executable).with_name("mc"))
ISIS = "specs/isis.py"


def spawn_in_terminal(*words: str) -> pexpect.spawn[str]:
    return pexpect.spawn(MC, list(words), cwd=ROOT, encoding="utf-8", timeout=60)


def wait_for_exit(child: pexpect.spawn[str]) -> int | None:
    child.expect(pexpect.EOF)
    child.close()
    return child.exitstatus


@pytest.mark.thorough
def test_a_closed_output_pipe_is_not_an_error() -> None:
    with subprocess.Popen(
        [MC, "check", ISIS, "--json"], cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        assert process.stderr.read() == b""
        assert process.wait() == 0


def test_ctrl_c_during_class_creation_is_not_an_internal_error(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    class Interrupting:
        def __set_name__(self, owner: type, name: str) -> None:
            raise KeyboardInterrupt

    def load(_: str) -> None:
        type("Node", (), {"field": Interrupting()})

    # An earlier test may have imported the subcommand already.
    monkeypatch.delitem(sys.modules, "modelcheck.cli.subcommands.check", raising=False)
    monkeypatch.setattr("modelcheck.cli.app.import_module", load)
    assert run(["check", ISIS]) == 20
    assert capsys.readouterr().err == "interrupted: nothing was established\n"


@pytest.mark.thorough
def test_ctrl_c_during_start_up_imports_is_reported_as_an_interrupt() -> None:
    script = (
        "import sys, modelcheck.cli.main as mc\n"
        "class Held:\n"
        "    def find_spec(self, name, *_):\n"
        "        if name == 'click': raise KeyboardInterrupt\n"
        "sys.meta_path.insert(0, Held())\n"
        "mc.main()\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (20, "interrupted: nothing was established\n")


@pytest.mark.thorough
def test_a_report_can_be_written_to_a_pipe() -> None:
    # `/dev/stdout` resolves to a name that does not exist, such as `pipe:[1234]`.
    if not Path("/dev/stdout").exists():
        pytest.skip("this system has no /dev/stdout")
    command = [MC, "check", ISIS, "--report", "json", "-o", "/dev/stdout"]
    completed = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)
    assert (completed.returncode, completed.stderr) == (0, b"")
    assert b'"schema": "modelcheck/1"' in completed.stdout


@pytest.mark.thorough
def test_a_full_disk_is_reported() -> None:
    if not Path("/dev/full").exists():
        pytest.skip("this system has no /dev/full")
    with Path("/dev/full").open("w") as full:
        command = [MC, "check", ISIS]
        completed = subprocess.run(
            command, cwd=ROOT, stdout=full, stderr=subprocess.PIPE, check=False
        )
    assert b"error[MC306]" in completed.stderr
    assert completed.returncode == 2


@pytest.mark.thorough
@pytest.mark.parametrize(("words", "code"), [("room.py", 0), ("none.py", 2), ("--none", 2)])
@pytest.mark.parametrize("closed", [">&-", "2>&-", ">&- 2>&-", "<&- >&- 2>&-", "2>/dev/full"])
def test_closed_and_full_streams_change_no_exit_code(
    words: str, code: int, closed: str, tmp_path: Path
) -> None:
    write_room_spec(tmp_path)
    command = f"{shlex.quote(MC)} check {words} {closed}"
    completed = subprocess.run(
        ["/bin/sh", "-c", command], cwd=tmp_path, capture_output=True, check=False
    )
    assert completed.returncode == code
    assert b"Traceback" not in completed.stderr + completed.stdout
    assert b"error" not in completed.stdout


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("kilobytes", "spec"),
    [
        *((each, "specs/two_phase_commit.py") for each in (150_000, 220_000, 280_000, 350_000)),
        (500_000, ISIS),  # which needs a larger table
    ],
)
def test_a_low_address_space_limit_never_causes_a_traceback(kilobytes: int, spec: str) -> None:
    # Such limits can make LLVM abort, threads fail to start and the hash table fail to grow.
    command = f"ulimit -v {kilobytes}; exec {shlex.quote(MC)} check {spec}"
    completed = subprocess.run(
        ["/bin/sh", "-c", command], cwd=ROOT, capture_output=True, check=False
    )
    assert completed.returncode in {0, 20}, completed.stderr
    assert not completed.stderr or completed.stderr.startswith(
        b"note: the search is not compiled: "
    )


@pytest.mark.thorough
def test_without_llvmlite_the_python_engine_runs_with_one_note(tmp_path: Path) -> None:
    hidden = tmp_path / "llvmlite"
    hidden.mkdir()
    (hidden / "__init__.py").write_text(
        "raise ImportError('no such processor')\n", encoding="utf-8"
    )
    completed = subprocess.run(
        [MC, "check", "specs/two_phase_commit.py", "--variant", "all"],
        cwd=ROOT,
        capture_output=True,
        check=False,
        encoding="utf-8",
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
    )
    why = "llvmlite cannot be used here: no such processor"
    assert completed.stderr == f"note: the search is not compiled: {why}\n"
    assert completed.returncode == 0


@pytest.mark.thorough
def test_there_is_no_progress_or_colour_without_a_terminal() -> None:
    command = [MC, "check", ISIS]
    completed = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)
    assert completed.returncode == 0
    assert completed.stderr == b""
    assert b"\x1b" not in completed.stdout


@pytest.mark.thorough
def test_a_terminal_gets_progress_and_ctrl_c_reports_the_statistics_so_far() -> None:
    child = spawn_in_terminal("check", ISIS, "-p", "Receiver=4", "--engine", "python")
    child.expect(r"\d states, [\d,]+ in the frontier, [\d,]+ generated/s, depth \d+, \d+ s")
    child.kill(signal.SIGINT)
    child.expect(r"inconclusive")
    child.expect(r"[\d,]+ distinct, [\d,]+ generated, depth \d+; interrupted")
    assert wait_for_exit(child) == 20


@pytest.mark.thorough
def test_a_piped_report_respects_the_columns_variable(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(ROOT)
    widest: list[int] = []
    for columns in ("80", ""):
        monkeypatch.setenv("COLUMNS", columns)
        assert run(["check", f"{ISIS}::WithoutTieBreak"]) == 12
        lines = capsys.readouterr().out.splitlines()
        unwrapped_label = "look"
        widest.append(max(len(line) for line in lines if not line.startswith(unwrapped_label)))
    assert widest[0] <= 80 < widest[1] <= 100


@pytest.mark.parametrize(
    "name",
    [
        "bmc",
        "check",
        "classify",
        "conform",
        "debug",
        "doc",
        "dump",
        "explain",
        "gate",
        "mutate",
        "prove",
        "replay",
        "simulate",
        "sweep",
    ],
)
def test_help_fits_eighty_columns(
    name: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    assert run([name, "--help"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert [line for line in lines if len(line) > 80 or re.search(r"\w-$", line)] == []


def test_an_invalid_duration_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    for time in ("nan", "0", "-1", "soon"):
        assert run(["check", ISIS, "--time", time]) == 2
        assert f"'{time}' is not a time (e.g. 30" in capsys.readouterr().err


@pytest.mark.thorough
def test_a_terminal_gets_colour() -> None:
    child = spawn_in_terminal("check", ISIS, "--color", "auto")
    child.expect(re.escape("\x1b[32mholds\x1b[0m"))
    assert wait_for_exit(child) == 0


@pytest.mark.thorough
def test_the_debugger_stops_inside_the_chosen_step_in_user_code() -> None:
    child = spawn_in_terminal("debug", f"{ISIS}::WithoutTieBreak", "--property", "total_order")
    child.expect(r"step 12 of 12 for history.total_order: Receiver2 learn")
    child.expect(r"state before the step:")
    child.expect(r"isis\.py\(\d+\)learn\(\)")
    child.expect(re.escape("(Pdb) "))
    child.sendline("p self.log")
    child.expect(re.escape("{Receiver1: [Message1], Receiver2: []}"))
    child.sendline("p self")
    child.expect(re.escape("WithoutTieBreak("))
    child.expect(re.escape("log={Receiver1: [Message1], Receiver2: []},"))
    child.sendline("c")
    child.expect("step completed")
    child.expect(re.escape("log[Receiver2]: + Message2"))
    child.expect("history.total_order, with process = Receiver1, other = Receiver2, is false")
    assert wait_for_exit(child) == 0


def debugger_output(spec: str, *words: str, lines: str) -> str:
    """Return the debugger's output when `lines` are typed."""
    printed = io.StringIO()
    with (
        contextlib.chdir(ROOT),
        mock.patch.object(sys, "stdin", io.StringIO(lines)),
        contextlib.redirect_stdout(printed),
    ):
        assert run(["debug", spec, *words]) == 0
    return printed.getvalue()


@pytest.mark.thorough
def test_stepping_and_the_stack_show_only_user_code() -> None:
    printed = debugger_output(
        f"{ISIS}::WithoutTieBreak", "--property", "total_order", lines="w\n" + "s\n" * 6 + "w\nq\n"
    )
    frames = re.findall(r"^[> ] (.*)\(\d+\)\w+\(\)", printed, re.MULTILINE)
    assert {Path(each).name for each in frames} == {"isis.py"}
    assert "isis.py(111)drain()" in printed


RAISING = """
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, init, invariant, old, step_invariant


class P(Ordered, size=2):
    pass


class Counts(Spec):
    n: dict[P, Annotated[int, Interval(ge=0, le=3)]]

    @init
    def start(self) -> None:
        self.n = {p: 0 for p in P}

    @action
    def up(self, p: P) -> None:
        self.n[p] += 1

    @step_invariant
    def grows(self, q: P) -> bool:
        return all(old(self).n[p] <= 6 // (2 - self.n[p]) for p in P if p > q)


class AtOnce(Counts):
    @invariant
    def never(self, q: P) -> bool:
        return 1 // self.n[q] > 0
"""


@pytest.mark.thorough
def test_the_debugger_opens_in_a_claim_that_raises(tmp_path: Path) -> None:
    spec = tmp_path / "counts.py"
    spec.write_text(f"from __future__ import annotations\n{RAISING}")
    selection = ("--property", "evaluation")
    printed = debugger_output(
        f"{spec}::Counts", *selection, "--step", "2", lines="p old(self).n\nc\n"
    )
    assert "grows, with q = P1, after step 2 of 2\nstate:\n  n  {P1: 0, P2: 2}" in printed
    assert "grows()" in printed
    assert "{P1: 0, P2: 1}" in printed
    assert "the claim raised ZeroDivisionError: " in printed
    printed = debugger_output(f"{spec}::AtOnce", *selection, lines="c\n")
    assert "never, with q = P1, after step 0 of 0\n" in printed
    saved = tmp_path / "run.json"
    assert run(["check", f"{spec}::Counts", "--report", "json", "-o", str(saved)]) == 75
    printed = debugger_output(f"{spec}::Counts", "--trace", str(saved), lines="c\n")
    assert "grows, with q = P1, after step 2 of 2\n" in printed


@pytest.mark.thorough
def test_quitting_the_debugger_takes_no_step() -> None:
    printed = debugger_output(ISIS, "--property", "done", "--step", "2", lines="q\n")
    assert "step 2 of 14 for done: " in printed
    assert "step completed" not in printed


@pytest.mark.thorough
def test_the_hash_seed_changes_no_byte_of_the_report() -> None:
    command = [MC, "check", f"{ISIS}::WithoutTieBreak", "--keep-going", "--json"]
    reports = [
        subprocess.run(
            command,
            cwd=ROOT,
            env={**os.environ, "PYTHONHASHSEED": seed, "MODELCHECK_CACHE": "off"},
            capture_output=True,
            check=False,
        ).stdout.partition(b'"seconds"')[0]
        for seed in ("1", "2")
    ]
    assert reports[0] == reports[1]
    assert reports[0]


@pytest.mark.thorough
def test_replay_names_the_first_step_that_is_not_allowed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(ROOT)
    saved = tmp_path / "run.json"
    assert run(["check", ISIS, "--report", "json", "-o", str(saved)]) == 0
    report = json.loads(saved.read_text())
    (done,) = [each for each in report["covers"] if each["name"] == "done"]
    del done["trace"][3]
    saved.write_text(json.dumps(report))
    capsys.readouterr()
    assert run(["replay", ISIS, str(saved), "--property", "done"]) == 12
    printed = capsys.readouterr().out.splitlines()
    assert printed[0].startswith("not allowed  step 3, ")
    assert printed[1].startswith("because ")


@pytest.mark.thorough
def test_dump_encodes_the_order_of_deliveries_as_a_proof_does(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["dump", str(ROOT / ISIS), "--stage", "smt", "-p", "Message=1"]) == 0
    assert "history.delivery_pairs" in capsys.readouterr().out


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("stage", ["typed", "normal"])
def test_dump_prints_a_stage(
    stage: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(ROOT)
    assert run(["dump", ISIS, "--stage", stage]) == 0
    assert capsys.readouterr().out.startswith("spec Isis\n")


@pytest.mark.thorough
def test_garbage_collection_is_re_enabled_after_a_command_is_loaded() -> None:
    program = """
import gc, sys
from modelcheck.cli.main import run
code = run(["explain", "MC101"])
print(code, gc.isenabled())
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, check=True)
    assert done.stdout.decode().splitlines()[-1] == "0 True"
