"""How many threads and processes a command uses."""

from __future__ import annotations

import pytest

from modelcheck.cli.main import run
from modelcheck.cli.options import pop_engine_options
from modelcheck.engines import options
from modelcheck.engines.native.search import memory
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.runner.hunt import driver
from modelcheck.runner.spec_loading import prepare_single_spec

CLOCK = """\
from modelcheck import Spec, action, invariant


class Clock(Spec):
    minute: int = 0

    @action
    def tick(self) -> None:
        self.minute = (self.minute + 1) % 60

    @invariant
    def is_early(self) -> bool:
        return self.minute < 5
"""
GIB = 1 << 30


@pytest.fixture
def clock(tmp_path):
    path = tmp_path / "clock.py"
    path.write_text(CLOCK, "utf-8")
    return str(path)


@pytest.mark.parametrize(
    ("cpus", "workers", "threads"), [(2, None, 2), (48, None, 8), (2, 32, 32), (192, 192, 192)]
)
def test_a_search_has_the_workers_it_is_given_or_at_most_eight(
    cpus, workers, threads, monkeypatch, capsys
):
    monkeypatch.setattr(options, "usable_cpus", lambda: cpus)
    assert pop_engine_options({"workers": workers}).threads == threads
    assert not capsys.readouterr().err


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check", "check --hunt", "mutate"])
def test_an_absurd_count_gets_a_note_and_the_verdict(command, clock, monkeypatch, capsys):
    monkeypatch.setattr(options, "usable_cpus", lambda: 2)
    assert run([*command.split(), clock, "--workers", "1000000"]) == 12
    assert "using at most 64 workers, not 1000000" in capsys.readouterr().err


@pytest.mark.parametrize(("free", "processes"), [(64 * GIB, 48), (2 * GIB, 4), (0, 1)])
def test_independent_jobs_get_a_process_for_each_cpu_within_memory(free, processes, monkeypatch):
    monkeypatch.setattr(options, "usable_cpus", lambda: 48)
    monkeypatch.setattr(options, "available_bytes", lambda: free)
    assert options.default_workers() == processes


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("workers", "free", "threads"), [(None, 64 * GIB, 48), (3, 64 * GIB, 3), (32, GIB // 4, 3)]
)
def test_a_hunt_gets_a_thread_for_each_cpu_within_memory(
    workers, free, threads, clock, monkeypatch
):
    hunts, new_hunt = [], driver.Hunt

    def record_hunt(*arguments):
        hunts.append(new_hunt(*arguments))
        return hunts[-1]

    monkeypatch.setattr(driver, "Hunt", record_hunt)
    monkeypatch.setattr(driver, "usable_cpus", lambda: 48)
    monkeypatch.setattr(memory, "available_bytes", lambda: free)
    spec = prepare_single_spec(clock, ())
    assert driver.run_hunt(spec, Options(), EngineOptions(workers=workers), 0).violated
    assert hunts[0].runner.workers == threads


@pytest.mark.parametrize(("limit", "threads"), [(GIB, 8), (4 * GIB, 16), (-1, 32)])
def test_threads_leave_most_of_a_limited_address_space_to_the_search(limit, threads, monkeypatch):
    monkeypatch.setattr(pytest.importorskip("resource"), "getrlimit", lambda _: (limit, limit))
    assert EngineOptions(workers=32).threads == threads


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("mode", ["", "--hunt", "--store store"])
@pytest.mark.parametrize(("flags", "notes"), [("--workers 64", 1), ("--workers 2", 0), ("", 0)])
def test_only_fewer_threads_than_requested_get_a_note(
    mode, flags, notes, clock, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(driver, "usable_cpus", lambda: 48)
    monkeypatch.setattr(memory, "available_bytes", lambda: GIB // 4)
    assert run(["check", clock, "--engine", "native", *mode.split(), *flags.split()]) == 12
    assert capsys.readouterr().err.count("workers, for lack of memory") == notes
