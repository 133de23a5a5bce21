"""Every command ends a step that is inside a builtin, where the process cannot stop itself."""

from __future__ import annotations

import json
import select
import signal
import subprocess
import sys
import time
from pathlib import Path

import psutil
import pytest

import modelcheck
from modelcheck.cli.main import run
from modelcheck.host import overrun
from modelcheck.host.supervisor import call_in_child

MC = str(Path(sys.executable).with_name("mc"))
SPEC = """\
from modelcheck import Spec, action, invariant, require

LIMIT = {limit}


class Counter(Spec):
    x: int = 0

    @action
    def count(self) -> None:
        require(self.x < {depth})
        self.x += 1

    @action
    def stall(self) -> None:
        require(self.x == {depth})
        {statement}

    @invariant
    def small(self) -> bool:
        return self.x < LIMIT

    @invariant
    def natural(self) -> bool:
        return self.x >= 0
"""
MANIFEST = """\
[models.default]
time = "fast"
result = "success"
distinctStates = 3
totalStates = 3
stateDepth = 3
holds = ["small", "natural"]
"""
ALLOCATE = "self.x = len(set(map(float, range(50_000_000))))"
SPIN = "print('stalled', flush=True); self.x = sum(range(10**15)) / 2.0"
KILLED = "`stall` (spec.py:17) did not stop at the memory limit"
MEMORY = ("--memory", "150M")


def write_spec(folder: Path, statement: str, limit: int = 9, depth: int = 2) -> Path:
    text = SPEC.format(statement=statement, limit=limit, depth=depth)
    (folder / "spec.py").write_text(text, encoding="utf-8")
    return folder / "spec.py"


def run_mc(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([MC, *words], cwd=folder, capture_output=True, text=True, check=False)


@pytest.mark.thorough
def test_a_killed_check_keeps_its_violations(tmp_path: Path) -> None:
    write_spec(tmp_path, ALLOCATE, limit=1)
    process = run_mc(tmp_path, "check", "spec.py", "--keep-going", "--json", *MEMORY)
    small, natural = json.loads(process.stdout)["properties"]
    assert (small["verdict"], small["depth"]) == ("violated", 1)
    assert (natural["verdict"], natural["reason"]) == ("inconclusive", "memory")
    assert process.returncode == 12
    assert KILLED in process.stderr


@pytest.mark.thorough
def test_a_killed_liveness_check_keeps_its_lassos(tmp_path: Path) -> None:
    spec = write_spec(tmp_path, "self.x = 0")
    claim = "\n    @temporal\n    def {}(self):\n        return eventually(lambda: self.x == {})\n"
    claims = claim.format("three", 3) + claim.format("huge", ALLOCATE.removeprefix("self.x = "))
    text = spec.read_text(encoding="utf-8").replace("Spec, ", "Spec, eventually, temporal, ")
    spec.write_text(text + claims, encoding="utf-8")
    process = run_mc(tmp_path, "check", "spec.py", *MEMORY)
    assert (process.returncode, "was killed" in process.stderr) == (13, True)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("words", "last_phase"),
    [
        (["bmc", "--keep-going", "--max-depth", "2"], "commands.bmc._check_liveness"),
        (["prove", "--time", "1h"], "proofs.prove.attempt.ProofTask.certify"),
    ],
)
def test_a_killed_solver_keeps_its_violations(
    words: list[str],
    last_phase: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
) -> None:
    def stall(*_: object) -> None:
        with overrun.enforced(0):
            time.sleep(3600)

    if sys.platform != "linux":
        pytest.skip("a spawned child would not be patched")
    monkeypatch.setattr(overrun, "MARGIN_S", 0.05)
    monkeypatch.setattr(f"modelcheck.{last_phase}", stall)
    spec = write_spec(tmp_path, "self.x = 0", limit=0)
    assert call_in_child(run, [*words, str(spec), "--json"]) == 12
    small, natural = json.loads(capfd.readouterr().out)["properties"]
    assert (small["verdict"], natural["verdict"]) == ("violated", "inconclusive")


@pytest.mark.thorough
def test_a_killed_native_search_keeps_its_violations(tmp_path: Path) -> None:
    write_spec(tmp_path, "self.x = (self.x << 16_000_000_000) % 7", limit=1, depth=5000)
    process = run_mc(tmp_path, "check", "spec.py", "--keep-going", "--json", "--memory", "400M")
    report = json.loads(process.stdout)
    assert [each["verdict"] for each in report["properties"]] == ["violated", "inconclusive"]
    assert "not_compiled" not in report
    assert KILLED in process.stderr


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "check .",
        "sweep spec.py -p LIMIT=9..9",
        "why spec.py",
        "debug spec.py",
        "conform spec.py log.jsonl",
        "gate .",
        "simulate spec.py",
    ],
)
def test_a_command_is_inconclusive_and_names_the_step(command: str, tmp_path: Path) -> None:
    write_spec(tmp_path, ALLOCATE)
    events = (json.dumps({"event": each}) for each in ("count", "count", "stall"))
    (tmp_path / "log.jsonl").write_text("\n".join(events), encoding="utf-8")
    (tmp_path / "spec.toml").write_text(MANIFEST, encoding="utf-8")
    process = run_mc(tmp_path, *command.split(), *MEMORY)
    assert KILLED in " ".join((process.stdout + process.stderr).split())
    assert process.returncode == 20


@pytest.mark.thorough
def test_a_store_with_little_memory_leaves_room_for_the_compiler(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(overrun, "_MEMORY_MARGIN_BYTES", 40 << 20)  # enough to load the spec
    monkeypatch.setattr(overrun, "_MEMORY_MARGIN_DIVISOR", 1000)
    spec, store = write_spec(tmp_path, "self.x = 0"), tmp_path / "store"
    words = ["check", str(spec), "--store", str(store), "--memory", "16M"]
    assert call_in_child(run, words) == 0


@pytest.mark.thorough
def test_the_api_returns_an_inconclusive_result(tmp_path: Path) -> None:
    result = modelcheck.check(write_spec(tmp_path, ALLOCATE), memory=150 << 20)
    assert (result.verdict, result.reason) == ("inconclusive", "memory")


@pytest.mark.thorough
def test_ctrl_c_ends_a_builtin(tmp_path: Path) -> None:
    command = [MC, "check", str(write_spec(tmp_path, SPIN))]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr is not None
        assert "stalled\n" in iter(process.stderr.readline, "")
        wait_until_stuck(psutil.Process(process.pid).children()[0])
        process.send_signal(signal.SIGINT)
        assert "`stall` (spec.py:17) did not stop after Ctrl-C" in process.stderr.read()
        assert process.wait() == 20


SPAWNING_PARENT = """
from modelcheck.host.supervisor import Child, Service
from test_overruns import serve_endlessly
next(Child(Service(serve_endlessly)).results())
"""


def serve_endlessly(_: object) -> list[int]:
    print("stalled", flush=True)  # noqa: T201
    return [sum(range(10**15))]


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can end a child without the GIL")
@pytest.mark.thorough
def test_a_spawned_child_in_a_builtin_ends_with_its_parent() -> None:
    command, here = [sys.executable, "-c", SPAWNING_PARENT], Path(__file__).parent
    with subprocess.Popen(command, cwd=here, stdout=subprocess.PIPE, text=True) as parent:
        assert parent.stdout is not None
        assert parent.stdout.readline() == "stalled\n"
        (child,) = psutil.Process(parent.pid).children()
        wait_until_stuck(child)
        parent.kill()
        assert select.select([parent.stdout], [], [], 60)[0]  # the end of the file


def wait_until_stuck(process: psutil.Process) -> None:
    """Wait until a process has computed long enough to be inside its builtin."""
    start = process.cpu_times().user
    while process.cpu_times().user < start + 0.1:
        time.sleep(0.01)
