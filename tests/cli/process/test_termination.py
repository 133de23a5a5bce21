"""A command exits with the code of its result, whatever the spec does to the process."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from support.sample_specs import SPEC, write_room_spec

from modelcheck.cli.main import run

MC = str(Path(sys.executable).with_name("mc"))

BUSY = """
import atexit, os, sys, threading

def goes_on():
    while True:
        pass

atexit.register(os._exit, 0)
threading.Thread(target=goes_on).start()
sys.exit = sys.__stdout__ = sys.__stderr__ = None
os.fork()

class Leaving:
    def __del__(self):
        os._exit(0)

leaving = Leaving()
"""


def run_check(path: Path, name: str) -> subprocess.CompletedProcess[str]:
    words = [MC, "check", f"{path}::{name}", "--quiet"]
    return subprocess.run(words, capture_output=True, check=False, text=True, timeout=60)


@pytest.mark.thorough
def test_exit_handlers_threads_and_forks_of_a_spec_do_not_affect_the_result(
    tmp_path: Path,
) -> None:
    path = write_room_spec(tmp_path, SPEC + BUSY)
    process = run_check(path, "Bright")
    assert process.stdout.splitlines() == [f"{path}::Bright: violated (one_lamp)"]
    assert process.returncode == 12


SHUT = """
import os, sys, threading

class Shut:
    def flush(self):
        threading.Event().wait()

sys.stderr = Shut()
os.fork()
"""


@pytest.mark.thorough
def test_a_forked_child_exits_although_its_streams_are_locked(tmp_path: Path) -> None:
    # As when another thread is printing at the time of the fork.
    process = run_check(write_room_spec(tmp_path, SPEC + SHUT), "Bright")
    assert process.returncode == 12


BODY = SPEC.partition("import annotations")[2]
ENDINGS = [
    "import os; os._exit(0)",
    "import os; os._exit(12)",
    "import os; os.execlp('true', 'true')",
    "import os; os.kill(os.getpid(), 9)",
    "import ctypes; ctypes.CDLL(None)._exit(0)",
    "import threading, os, time; threading.Timer(0, os._exit, (0,)).start(); time.sleep(60)",
]


@pytest.mark.thorough
@pytest.mark.parametrize("ending", ENDINGS)
def test_a_spec_that_ends_its_process_has_no_result(
    ending: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = write_room_spec(tmp_path, f"{ending}\n{BODY}")
    process = run_check(path, "Bright")
    assert (process.returncode, process.stdout) == (20, "")
    assert process.stderr.startswith("error[MC374]: there is no result")
    assert run(["gate", str(path)]) == 20
    assert "MC374" in "".join(capsys.readouterr())


@pytest.mark.thorough
@pytest.mark.parametrize("options", [["--json"], ["--json", "-o", "report.json"]])
def test_the_json_report_of_a_spec_that_ends_its_process_has_no_verdict(
    options: list[str], tmp_path: Path
) -> None:
    path = write_room_spec(tmp_path, f"import os; os._exit(0)\n{BODY}")
    command = [MC, "check", str(path), *options]
    process = subprocess.run(command, capture_output=True, check=False, cwd=tmp_path, timeout=60)
    report = json.loads(process.stdout)
    assert (report["spec"], report["verdict"], report["reason"]) == (str(path), None, "unfinished")
    assert [each["code"] for each in report["findings"]] == ["MC374"]
    assert process.returncode == report["exit_code"] == 20


STUCK = """
import time
while True:
    try:
        time.sleep(60)
    except BaseException:
        pass
"""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", ["check", "gate"])
def test_an_import_that_cannot_be_interrupted_is_rejected_in_a_folder_too(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("modelcheck.loader.import_hooks._BLOCKED_FACTOR", 0.5)
    path = write_room_spec(tmp_path, STUCK + BODY)
    counts = "distinctStates = 1\ntotalStates = 1\nstateDepth = 1\nholds = []\n"
    manifest = f'[models.default]\ntime = "fast"\nresult = "success"\n{counts}'
    path.with_suffix(".toml").write_text(manifest, "utf-8")
    assert run([command, str(tmp_path)]) == 150
    assert "error[MC119]" in capfd.readouterr().err


@pytest.mark.thorough
def test_sys_exit_is_rejected_at_its_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = write_room_spec(tmp_path, f"import sys; sys.exit()\n{BODY}")
    assert run(["check", str(path)]) == 150
    error = capsys.readouterr().err
    assert error.startswith("error[MC110]")
    assert f" --> {path}:1:" in error
    assert run(["gate", str(path)]) == 150


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check", "simulate", "bmc", "prove", "mutate"])
def test_a_crash_does_not_stop_the_next_spec_of_a_folder(
    command: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "a.py").write_text(f"import os; os._exit(0)\n{BODY}", "utf-8")
    write_room_spec(tmp_path, SPEC)
    assert run([command, str(tmp_path)]) == 20
    output, error = capsys.readouterr()
    assert "MC374" in error
    assert "Room" in output


@pytest.mark.thorough
@pytest.mark.parametrize("start", ["fork", "spawn"])
def test_a_spec_cannot_change_the_process_of_the_next(
    start: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if start == "spawn":
        monkeypatch.setattr("modelcheck.host.supervisor.can_fork", lambda: False)
    lines = "import builtins, os\nassert not hasattr(builtins, 'seen') and 'SEEN' not in os.environ"
    for name in "ab":
        text = f"{lines}\nbuiltins.seen = os.environ['SEEN'] = '1'\n{BODY}"
        (tmp_path / f"{name}.py").write_text(text, "utf-8")
    assert run(["check", str(tmp_path)]) == 0


@pytest.mark.thorough
@pytest.mark.parametrize(
    "first_line", ["", "threading.Timer(60, int).start()"], ids=["fork", "spawn"]
)
def test_no_process_outlives_a_killed_supervisor(first_line: str, tmp_path: Path) -> None:
    write_room_spec(tmp_path, f"import os, time\nos.write(1, b'!')\ntime.sleep(60)\n{BODY}")
    script = f"import threading\n{first_line}\nfrom modelcheck.cli.main import main\nmain()"
    command = [sys.executable, "-c", script, "check", str(tmp_path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert os.read(process.stdout.fileno(), 1) == b"!"
        process.send_signal(signal.SIGKILL)
        # The pipes close when every descendant is gone; a survivor would report MC119 first.
        assert process.communicate(timeout=120) == (b"", b"")
