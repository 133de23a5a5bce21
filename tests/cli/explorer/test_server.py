"""`mc explore` with its worker processes: reloads, runaway code, cancellation and Ctrl-C.

Each worker costs a new interpreter, so most tests share one server.
"""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import psutil
import pytest
from support.explorer import Client, serve

from modelcheck.cli.main import run
from modelcheck.cli.subcommands import explore
from modelcheck.explorer.server import explorer
from modelcheck.explorer.server import explorer as lifecycle
from modelcheck.explorer.server.protocol import ExploreRequest

MC = str(Path(sys.executable).with_name("mc"))
ERROR_PAGES = Path(__file__).parents[3] / "docs" / "errors"

SPEC = """\
from limits import TOP
from modelcheck.lang import Spec, action, init, require

print("imported")


class Counter(Spec):
    n: int

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def up(self) -> None:
        require(0 <= self.n < TOP)
        self.n += 1

    @action
    def down(self) -> None:
        require(self.n <= 0)
        self.n -= 1

    @action
    def hang(self) -> None:
        require(self.n == -2)
        self.n = sum(range(10**15))

    @action
    def grow(self) -> None:
        require(self.n == 3)
        self.n = len(list(range(10**8)))
"""
HANG = ["init", "down()", "down()"]
UP = ["init", "up()", "up()"]


@dataclass(frozen=True)
class Running:
    client: Client
    spec: Path
    terminal: list[str]
    others: list[psutil.Process]

    def workers(self) -> list[psutil.Process]:
        return [each for each in psutil.Process().children() if each not in self.others]

    def save(self, name: str, text: str) -> None:
        """Write a file, and wait until the server has noticed."""
        version = self.client.call("wait")["version"]
        self.spec.with_name(name).write_text(text)
        assert self.client.call("wait", version=version)["version"] > version


def write_spec(folder: Path, text: str = SPEC) -> Path:
    (folder / "limits.py").write_text("TOP = 3\n")
    (folder / "counter.py").write_text(text)
    return folder / "counter.py"


@contextmanager
def running(spec: Path, **options: object) -> Iterator[Running]:
    terminal, others = [], psutil.Process().children()
    with serve(spec, report=terminal.append, **options) as url:
        server = Running(Client(url), spec, terminal, others)
        yield server
    assert server.workers() == []


@pytest.fixture(scope="module")
def server(tmp_path_factory) -> Iterator[Running]:
    with running(write_spec(tmp_path_factory.mktemp("counter")), step_limit_bytes=30 << 20) as it:
        yield it


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def documented(code: str) -> tuple[str, str]:
    """Return the spec and the output on the page of an error code."""
    page = (ERROR_PAGES / f"{code}.md").read_text(encoding="utf-8")
    spec, output = re.findall(r"^```(?:python|text .*)\n((?s:.*?))^```", page, re.MULTILINE)
    return spec, output.rstrip()


def test_the_spec_runs_in_a_worker_that_prints_to_the_terminal(server: Running) -> None:
    assert server.client.call("view", trace=UP)["trace"] == UP
    assert "imported" in server.terminal[0]
    assert server.client.call("view", trace=0)["kind"] == "request"


def test_a_search_does_not_block_stepping_and_can_be_cancelled(server: Running) -> None:
    client = server.client
    client.call("view")
    (stepper,) = server.workers()
    with ThreadPoolExecutor() as pool:
        search = pool.submit(client.call, "search", trace=HANG)
        wait_until(lambda: len(server.workers()) == 2)
        assert client.call("view", trace=UP)["trace"] == UP
        assert not search.done()
        client.call("cancel")
        assert search.result()["cancelled"]
    assert server.workers() == [stepper]


@pytest.mark.thorough
def test_a_step_that_eats_memory_is_stopped_at_its_line(server: Running) -> None:
    answer = server.client.call("view", trace=[*UP, "up()"])
    assert answer["kind"] == "step"
    assert answer["error"].startswith("error[MC902]")
    assert "32 |         self.n = len(list(" in answer["error"]
    assert answer["actions"] == ["grow"]
    assert "fragments" in server.client.call("view", trace=[*UP, "up()"], skip=["grow"])
    assert server.client.call("view", trace=UP)["trace"] == UP


@pytest.mark.thorough
def test_an_error_in_a_saved_file_is_shown_until_the_next_save(server: Running) -> None:
    server.save("limits.py", "TOP = (\n")
    answer = server.client.call("view", trace=UP)
    assert answer["kind"] == "spec"
    assert "limits.py:1" in answer["error"]
    wait_until(lambda: answer["error"] in server.terminal)
    server.save("limits.py", "TOP = 1\n")
    recovered = server.client.call("view", trace=UP)
    assert recovered["version"] > answer["version"]
    assert recovered["trace"] == ["init", "up()"]
    assert "require(0 <= self.n < TOP)" in recovered["dropped"]


@pytest.mark.thorough
def test_a_step_that_never_ends_is_stopped_as_documented(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    text, output = documented("MC901")
    Path("spec.py").write_text(text)
    with running(Path("spec.py"), step_limit_s=0.2) as server:
        for _ in range(20):  # On a busy machine, the time may be up before the loop starts.
            answer = server.client.call("view", trace=["init", "up()"])
            if "sum(range" in answer["error"]:
                break
        assert (answer["kind"], answer["error"]) == ("step", output.replace("10 s", "0.2 s"))
        assert server.workers() == []


@pytest.mark.thorough
def test_a_step_that_eats_memory_is_stopped_as_documented(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    text, output = documented("MC902")
    Path("spec.py").write_text(text)
    with running(Path("spec.py"), step_limit_bytes=30 << 20) as server:
        assert server.client.call("view", trace=["init", "up()"])["error"] == output


@pytest.mark.thorough
def test_a_worker_that_dies_is_replaced(tmp_path: Path) -> None:
    with running(write_spec(tmp_path)) as server, ThreadPoolExecutor() as pool:
        (idle,) = server.workers()
        idle.kill()
        # A process is a zombie once its main thread has ended, but the others still hold its pipe.
        wait_until(lambda: idle.status() == psutil.STATUS_ZOMBIE and idle.num_threads() == 1)
        assert server.client.call("view", trace=UP)["trace"] == UP
        (busy,) = server.workers()
        before = busy.cpu_times().user
        view = pool.submit(server.client.call, "view", trace=HANG)
        wait_until(lambda: busy.cpu_times().user > before + 0.1)
        busy.kill()
        assert "killed by SIGKILL" in view.result()["error"]
        assert server.client.call("view", trace=UP)["trace"] == UP


@pytest.mark.thorough
def test_a_save_ends_stuck_calls_and_the_view_is_of_the_new_version(tmp_path: Path) -> None:
    with running(write_spec(tmp_path), step_limit_s=100) as server, ThreadPoolExecutor() as pool:
        view = pool.submit(server.client.call, "view", trace=HANG)
        search = pool.submit(server.client.call, "search", trace=HANG)
        wait_until(lambda: len(server.workers()) == 2)
        server.save("counter.py", SPEC.replace("10**15", "5"))
        assert (view.result()["trace"], view.result()["version"]) == (HANG, 2)
        assert search.result()["cancelled"]


@pytest.mark.thorough
def test_marks_that_never_end_are_stopped(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(explorer, "_MARK_LIMIT_S", 0.2)
    with running(write_spec(tmp_path)) as server:
        assert "MC901" in server.client.call("marks", trace=HANG, steps=["hang()"])["error"]


@pytest.mark.thorough
def test_marks_that_wait_for_their_turn_are_superseded(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(explorer, "_MARK_LIMIT_S", 120)
    with running(write_spec(tmp_path)) as server, ThreadPoolExecutor() as pool:
        (idle,) = server.workers()
        pool.submit(server.client.call, "marks", trace=HANG, steps=["hang()"])
        wait_until(lambda: len(server.workers()) == 2)
        later = [pool.submit(server.client.call, "marks", trace=["init", "x"]) for _ in range(2)]
        wait_until(lambda: any(each.done() for each in later))
        (stuck,) = (each for each in server.workers() if each != idle)
        stuck.kill()
        assert sorted("cancelled" in each.result() for each in later) == [False, True]


@pytest.mark.thorough
def test_a_spec_that_exits_at_the_start_is_served_until_it_is_fixed(tmp_path: Path) -> None:
    with running(write_spec(tmp_path, f"{SPEC}\nimport os\nos._exit(3)\n")) as server:
        answer = server.client.call("view")
        assert answer["kind"] == "spec"
        assert "exited with code 3" in answer["error"]
        assert server.terminal == [answer["error"]]
        server.save("counter.py", SPEC)
        assert server.client.call("view")["trace"] == ["init"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["."], "MC311"),
        (["counter.py", "missing.json"], "MC307"),
        (["counter.py", "--property", "p"], "--property selects a trace"),
        (["missing.py"], "MC101"),
        (["counter.py", "-p", "NONE=1"], "NONE"),
        (["counter.py", "--model", "none"], "error[MC3"),
        (["counter.py", "limits.py"], "MC330"),
    ],
)
def test_a_wrong_command_line_starts_no_server(words, expected, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(write_spec(tmp_path).parent)
    monkeypatch.setattr(explore, "wait_for_interrupt", lambda: None)
    assert run(["explore", *words, "--no-browser"]) == 2
    output = capsys.readouterr()
    assert expected in output.err
    assert output.out == ""


def test_a_refused_socket_is_reported_as_documented(tmp_path: Path, monkeypatch, capsys) -> None:
    def refuse(*_: object) -> None:
        raise PermissionError(1, "Operation not permitted")

    monkeypatch.setattr(lifecycle, "PageServer", refuse)
    assert run(["explore", str(write_spec(tmp_path))]) == 2
    assert capsys.readouterr().err.rstrip() == documented("MC903")[1]


def test_ctrl_c_while_a_worker_starts_raises_nothing_in_a_thread(tmp_path, monkeypatch) -> None:
    def interrupt(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("modelcheck.explorer.server.worker.WorkerProcess", interrupt)
    stopping = explorer.Explorer(ExploreRequest(str(write_spec(tmp_path))), pytest.fail)
    with stopping:
        stopping._reload()  # noqa: SLF001  # what a save runs in a thread
        assert stopping.endpoints()["view"]({})["error"] == "The server is shutting down."


@pytest.mark.thorough
def test_the_browser_gets_the_printed_url_unless_it_is_declined(monkeypatch, capsys) -> None:
    @contextmanager
    def fake_serving(*_: object) -> Iterator[str]:
        yield "the URL"

    opened: list[str] = []
    monkeypatch.setattr(lifecycle, "serving", fake_serving)
    monkeypatch.setattr(explore, "wait_for_interrupt", lambda: None)
    monkeypatch.setattr("webbrowser.open", lambda url: not opened.append(url))
    monkeypatch.setenv("DISPLAY", ":0")
    assert run(["explore", "spec.py", "--no-browser"]) == run(["explore", "spec.py"]) == 0
    wait_until(lambda: opened)
    assert opened == ["the URL"]
    assert capsys.readouterr().out == "the URL\nthe URL\n"


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="needs process groups")
@pytest.mark.parametrize("is_ctrl_c", [True, False])
def test_ctrl_c_or_sigterm_during_a_stuck_step_leaves_no_process(tmp_path, is_ctrl_c) -> None:
    words = [MC, "explore", write_spec(tmp_path), "--no-browser"]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with (
        subprocess.Popen(words, text=True, start_new_session=True, **pipes) as process,
        ThreadPoolExecutor() as pool,
    ):
        try:
            client = Client(process.stdout.readline().strip())
            *_, worker = family = psutil.Process(process.pid).children(recursive=True)
            before = worker.cpu_times().user
            pool.submit(client.call, "view", trace=HANG)
            wait_until(lambda: worker.cpu_times().user > before + 0.05)
            if is_ctrl_c:
                os.killpg(process.pid, signal.SIGINT)
            else:
                process.terminate()
            _, errors = process.communicate(timeout=60)
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
    assert process.returncode == 0
    assert errors.endswith("Press Ctrl-C to stop.\n")
    assert not [each for each in family if each.is_running()]
