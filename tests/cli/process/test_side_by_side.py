"""Files, classes and variants run side by side, and the output does not show it."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks"),
]

# `mc` on a machine with four cores.  Each search logs its class and process, and then runs `HOOK`.
LAUNCHER = """\
import os, signal, sys, time
from pathlib import Path
from modelcheck.cli.main import main
from modelcheck.commands.check import command, steps
from modelcheck.limits import Progress
from modelcheck.runner import side_by_side

side_by_side.default_workers = lambda: 4
side_by_side.available_bytes = lambda: 1 << 40
side_by_side._THREAD_POLLS = 10_000
search = steps.watched_search

def wait_for(name):
    while "1" not in sys.argv and name not in Path("../log").read_text():
        time.sleep(0.01)

def logged(plan):
    request, context, spec = plan.request, plan.context, plan.spec
    name, report = context.spec.name, context.on_progress
    with open("../log", "a") as log:
        print(name, os.getpid(), file=log)
    HOOK
    return search(command.replace(plan, context=context))

steps.watched_search = logged
main()
"""
TANK = """\
from modelcheck import Spec, action, invariant, require, variant


class Tank(Spec):
    level: int = 0
    alarms: int = 0

    def top(self) -> int:
        return 3

    @action
    def fill(self) -> None:
        require(self.level < self.top())
        self.level += 1
        if self.level > 2:
            self.alarms = 1

    @action
    def drain(self) -> None:
        self.level = 0

    @invariant
    def is_quiet(self) -> bool:
        return self.alarms == 0
"""
SUBCLASS = """

{decorator}
class {name}(Tank):
    def top(self) -> int:
        return {top}
"""
BREAKS = '@variant(breaks="is_quiet")'
FIXED = SUBCLASS.format(decorator="", name="Fixed", top=2)
LAST = SUBCLASS.format(decorator="", name="Last", top=1)
VARIANTS = "".join(
    SUBCLASS.format(decorator=BREAKS, name=name, top=top) for name, top in [("High", 4), ("Low", 1)]
)
FIXED_IS_AHEAD = "if name == 'Tank': wait_for('Fixed')"
ENDLESS = """

class Endless(Tank):
    @action
    def fill(self) -> None:
        self.level += 1
"""


class Machine:
    """Runs `mc check` in a folder with `tank.py`, and in a process group of its own."""

    def __init__(self, root: Path) -> None:
        self.folder, self._log = root / "specs", root / "log"
        self.folder.mkdir()

    @contextmanager
    def start(self, text: str, words: str, hook: str) -> Iterator[subprocess.Popen[str]]:
        (self.folder / "tank.py").write_text(text, "utf-8")
        self._log.write_text("", "utf-8")
        launcher = LAUNCHER.replace("HOOK", hook.replace("\n", "\n    "))
        with subprocess.Popen(
            [sys.executable, "-c", launcher, "check", "--engine", "python", *words.split()],
            cwd=self.folder,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        ) as process:
            try:
                yield process
                wait_until(lambda: not any(is_alive(pid) for _, pid in self.searches))
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)

    def run(self, text: str, words: str, hook: str = "") -> tuple[int, str]:
        """Return the exit code, and both streams without times and the note on `--workers`."""
        with self.start(text, words, hook) as process:
            output = process.communicate(timeout=100)[0]
        varying = r'[\d.]+ s\b|"seconds": ?\{.*?\}|(note: using 1 of|progress:) .*\n'
        return process.returncode, re.sub(varying, "", output)

    def compare(self, text: str, words: str = "tank.py", hook: str = "") -> tuple[int, str]:
        """Return the result with two processes, which must be the same with one."""
        expected = self.run(text, f"{words} --workers 1", hook)
        assert self.run(text, f"{words} --workers 2", hook) == expected
        return expected

    @property
    def searches(self) -> list[tuple[str, int]]:
        lines = self._log.read_text("utf-8").splitlines()
        return [(name, int(pid)) for name, pid in map(str.split, lines)]

    def processes(self, *names: str) -> int:
        return len({pid for name, pid in self.searches if name in names})


def is_alive(pid: int) -> bool:
    with suppress(OSError):
        return Path(f"/proc/{pid}/stat").read_text("utf-8").rpartition(") ")[2][0] != "Z"
    return False


def wait_until(condition) -> None:
    for _ in range(6000):
        if condition():
            return
        time.sleep(0.01)
    pytest.fail("it never happened")


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


@pytest.mark.parametrize("options", ["", "--json", "--keep-going", "--max-states 3"])
def test_a_later_class_starts_early_and_has_the_same_report(machine, options):
    machine.compare(TANK + FIXED + LAST, f"tank.py {options}", FIXED_IS_AHEAD)
    assert machine.processes("Tank", "Fixed") == 2
    assert machine.processes("Fixed") == 1


def test_the_report_file_has_the_classes_in_order(machine):
    machine.run(TANK + FIXED + LAST, "tank.py --json -o out.json --workers 3", "wait_for('Last')")
    reports = map(json.loads, (machine.folder / "out.json").read_text("utf-8").splitlines())
    assert [report["verdict"] for report in reports] == ["violated", "holds", "holds"]


def test_an_earlier_class_does_not_hide_dead_code(machine):
    assert "never ran  part of fill (tank.py:16)" in machine.compare(TANK + FIXED)[1]


def test_variants_run_side_by_side(machine):
    machine.compare(TANK + VARIANTS, "tank.py --variant all", "wait_for('High')")
    assert machine.processes("Tank", "High") == 2


def test_classes_with_variants_take_no_more_processes(machine):
    machine.compare(TANK + FIXED + VARIANTS, "tank.py --variant all", FIXED_IS_AHEAD)
    assert machine.processes("Tank", "High", "Low") == 1


def test_the_files_of_a_folder_run_side_by_side(machine):
    (machine.folder / "later.py").write_text((TANK + FIXED).replace("Tank", "Vat"), "utf-8")
    machine.compare(TANK, ".", "wait_for('Tank')")
    assert machine.processes("Vat", "Fixed") == machine.processes("Tank") == 1


def test_a_file_with_one_class_forks_nothing(machine):
    hook = "assert not Path(f'/proc/self/task/{os.getpid()}/children').read_text()"
    hook += "\nassert os.getppid() == os.getsid(0)"
    assert machine.run(TANK, "tank.py --workers 4", hook)[0] == 12


@pytest.mark.parametrize("options", ["--time 100", "--memory 2G", "--workers 1"])
def test_a_limit_leaves_the_machine_to_one_class(machine, options):
    machine.run(TANK + FIXED, f"tank.py --workers 2 {options}")
    assert len(machine.searches) == 2
    assert machine.processes("Tank", "Fixed") == 1


def test_notes_wait_for_their_turn(machine):
    hook = f"{FIXED_IS_AHEAD}\nreport(Progress(0, 0, 0, 0, 0.0, f'this is {{name}}'))"
    output = machine.compare(TANK + FIXED, hook=hook)[1]
    assert output.index("shortest trace") < output.index("this is Fixed")
    assert machine.processes("Fixed") == 1


# `Tank` goes on only once the fork has ended.
AFTER_THE_FORK = f"""\
{FIXED_IS_AHEAD}
if name == 'Tank' and '1' not in sys.argv:
    os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
is_ahead = os.getppid() != os.getsid(0)
"""


@pytest.mark.parametrize(
    "event",
    [
        "print('this is', name)",
        "os.write(2, name.encode())",
        "report(Progress(2_000_000, 0, 0, 0, 0.0))",
        "side_by_side.resident_bytes = lambda: 1 << 50",
        "side_by_side.available_bytes = lambda: 0",
        "if is_ahead: os.kill(os.getpid(), signal.SIGKILL)",
        "if is_ahead: raise MemoryError",
    ],
)
def test_a_class_that_cannot_run_ahead_runs_in_its_turn(machine, event):
    code, output = machine.compare(TANK + FIXED, hook=AFTER_THE_FORK + event)
    assert code == 12
    assert "Fixed: holds" in output
    assert machine.processes("Fixed") == 2


IN_TURN = """\
while name == 'Fixed' and side_by_side.SUPERVISION.get().send.__name__ == 'hold':
    report(Progress(0, 0, 0, 0, 0.0))
    time.sleep(0.01)
"""


@pytest.mark.parametrize("moment", ["", IN_TURN], ids=["ahead", "in turn"])
@pytest.mark.parametrize("spec", ["tank.py", "tank.py --keep-going", "."])
def test_a_class_that_ends_its_process_has_no_result(machine, moment, spec):
    (machine.folder / "a.py").write_text(TANK, "utf-8")
    hook = f"{moment}if name == 'Fixed': os._exit(0)"
    output = machine.compare(TANK + FIXED + LAST, spec, hook)[1]
    assert "exited with code 0 before there was a result" in " ".join(output.split())


def test_a_rejected_class_does_not_stop_the_next(machine):
    wrong = SUBCLASS.format(decorator="", name="Wrong", top="missing")
    output = machine.compare(TANK + wrong + LAST)[1]
    assert "Wrong: not checked" in output
    assert "Last: holds" in output


def test_an_internal_error_ends_the_classes_that_are_ahead(machine):
    hook = "wait_for('Endless')\nassert name != 'Fixed'"
    code, output = machine.run(TANK + FIXED + ENDLESS, "tank.py --workers 3", hook)
    assert code == 255
    assert "shortest trace" in output


@pytest.mark.parametrize("send", [os.kill, os.killpg])
@pytest.mark.parametrize("spec", ["tank.py", "."])
def test_ctrl_c_gives_the_partial_result_of_a_fork_and_ends_the_others(machine, send, spec):
    (machine.folder / "a.py").write_text(TANK, "utf-8")
    text = TANK + ENDLESS.replace("Endless", "Fixed") + ENDLESS
    hook = f"""{IN_TURN}\
def announce(progress):
    report(progress)
    if progress.distinct:
        Path('searching').touch()
if name == 'Fixed': context = command.replace(context, on_progress=announce)"""
    with machine.start(text, f"{spec} --workers 3 --no-hunt", hook) as process:
        wait_until((machine.folder / "searching").exists)
        send(process.pid, signal.SIGINT)
        output = process.communicate(timeout=100)[0]
    assert "::Fixed" in output
    assert re.search(r"failed: interrupted; . violated, 1 inconclusive", output)
    assert "::Endless" not in output


@pytest.mark.parametrize("spec", ["tank.py", "tank.py --keep-going", "."])
def test_a_fork_that_ignores_ctrl_c_is_reported_like_any_class(machine, spec):
    (machine.folder / "a.py").write_text(TANK, "utf-8")
    hook = f"""{IN_TURN}\
if name == 'Fixed':
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    time.sleep(0.5)
    os.kill(os.getsid(0), signal.SIGINT)
    while True: time.sleep(1000)"""
    assert "did not stop after Ctrl-C" in " ".join(
        machine.compare(TANK + FIXED, spec, hook)[1].split()
    )


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_a_signal_during_the_first_class_leaves_no_process(machine, number):
    hook = "with command.current_latch().shield(is_on=False): time.sleep(1000)"
    with machine.start(TANK + FIXED, "tank.py --workers 2", hook) as process:
        wait_until(lambda: len(machine.searches) == 2)
        process.send_signal(number)
        assert "Fixed" not in process.communicate(timeout=100)[0]
