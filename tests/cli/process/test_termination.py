"""A run ends with the exit code of its result, whatever the spec does to the process."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.sample_specs import SPEC, write_room

from modelcheck.cli.main import run

MC = str(Path(sys.executable).with_name("mc"))

BUSY = """
import atexit, os, sys, threading

def goes_on():
    while True:
        pass

atexit.register(os._exit, 0)
threading.Thread(target=goes_on).start()
threading.Timer(0, os._exit, (0,)).start()
sys.exit = sys.__stdout__ = sys.__stderr__ = None
sys.stdout.close()
os.fork()
os.close(1)
os.close(2)

class Leaving:
    def __del__(self):
        os._exit(0)

leaving = Leaving()
"""


def checked(path: Path, name: str) -> subprocess.CompletedProcess[str]:
    words = [MC, "check", f"{path}::{name}", "--quiet"]
    return subprocess.run(words, capture_output=True, check=False, text=True, timeout=60)


def test_no_handler_thread_or_child_of_a_spec_ends_its_run_or_prints_a_second_one(
    tmp_path: Path,
) -> None:
    path = write_room(tmp_path, SPEC + BUSY)
    found = checked(path, "Bright")
    assert found.stdout.splitlines() == [f"{path}::Bright: violated (one_lamp)"]
    assert found.returncode == 12


SHUT = """
import os, sys, threading

class Shut:
    def flush(self):
        threading.Event().wait()

sys.stderr = Shut()
os.fork()
"""


def test_a_child_ends_though_its_streams_are_locked(tmp_path: Path) -> None:
    # As another thread leaves them that is printing at the fork.
    found = checked(write_room(tmp_path, SPEC + SHUT), "Bright")
    assert found.returncode == 12


@pytest.mark.parametrize(
    "ending",
    [
        "import os; os._exit(0)",
        "from os import _exit; _exit(0)",
        f"from {os.name} import _exit; _exit(0)",
        "import os; os.execlp('true', 'true')",
        "import os; os.abort()",
        "import os; os.kill(os.getpid(), 9)",
        "import sys; sys.exit()",
    ],
)
def test_a_spec_that_ends_the_process_is_refused_in_its_own_line(
    ending: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = write_room(tmp_path, f"{ending}\n{SPEC.partition('import annotations')[2]}")
    assert run(["check", str(path)]) == 150
    assert capsys.readouterr().err.startswith(
        f"error[MC110]: reading this file ends the program\n --> {path}:1:"
    )
    assert run(["gate", str(path)]) == 150
