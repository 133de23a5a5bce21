"""No limit makes a failing command succeed, wherever it stops the work.

Every spec here fails, and only at the end of its search.  Time, memory and Ctrl-C are injected at
the n-th point where the checker polls its limits, so no test depends on a clock.
"""

from __future__ import annotations

import json
import os
import signal
import time
from contextlib import nullcontext
from itertools import product
from multiprocessing import RawArray, RawValue

import pytest
import z3
from support.first_search import prover_alone  # noqa: F401  # an autouse fixture
from support.fuzzing import example_count

from modelcheck import limits
from modelcheck.cli.main import run
from modelcheck.proofs.smt import cancellation

SPEC = """
from modelcheck.lang import *

class Worker(Symmetric, size=3): ...

class Everybody(Spec):
    done: set[Worker]

    @init
    def start(self) -> None:
        self.done = set()

    @action(fair="weak")
    def work(self, w: Worker) -> None:
        require(w not in self.done)
        self.done.add(w)

    @final
    def over(self) -> bool:
        return len(self.done) == len(Worker)

    @invariant
    def any_number(self) -> bool:
        return len(self.done) <= len(Worker)

class Underspecified(Everybody):
    @action
    def work(self, w: Worker) -> None:
        require(len(self.done) < 3 and (w not in self.done or len(self.done) > 1))
        self.done.add(w)

    @action
    def restart(self) -> None:
        require(len(self.done) == 3)
        self.done = set()

class Unsafe(Everybody):
    @invariant
    def wrong(self) -> bool:
        return len(self.done) < 3

class Lazy(Everybody):
    @action(fair="weak")
    def work(self, w: Worker) -> None:
        require(w not in self.done and len(self.done) < 2)
        self.done.add(w)

    @final
    def over(self) -> bool:
        return len(self.done) >= 2

class Starving(Lazy):
    @temporal
    def wrong(self) -> Formula:
        return eventually(lambda: len(self.done) == 3)

class Unfair(Lazy):
    @refines(Everybody, fair=True)
    def wrong(self, abstract: Everybody) -> None:
        abstract.done = self.done.copy()
"""

# The variant violates `wrong` too, without declaring it.
WITH_VARIANT = """
from modelcheck.lang import *

class Worker(Symmetric, size=3): ...

class Finishes(Spec):
    done: set[Worker]

    @init
    def start(self) -> None:
        self.done = set()

    @action(fair="weak")
    def work(self, w: Worker) -> None:
        self.done.add(w)

    @invariant
    def any_number(self) -> bool:
        return len(self.done) <= len(Worker)

@variant(breaks="nobody")
class Undeclared(Finishes):
    @action(fair="weak")
    def work(self, w: Worker) -> None:
        self.done.add(w)
        if len(self.done) == 3:
            self.done = set()

    @invariant
    def nobody(self) -> bool:
        return not self.done

    @temporal
    def wrong(self) -> Formula:
        return eventually(lambda: len(self.done) == 3)
"""

ENGINES = ("--engine python", "--workers 1", "--workers 1 --symmetry off")
COMMANDS = [
    *(f"check s.py::{c} {e}" for c in ("Unsafe", "Starving", "Unfair") for e in ENGINES),
    *(f"check v.py --variant all {e}" for e in ENGINES),
    "bmc s.py::Unsafe",
    "bmc s.py::Starving",
    "bmc v.py --variant all",
    "prove s.py::Unsafe",
    "prove s.py::Unsafe --find",
    "prove s.py::Unsafe --for-all Worker",
    "simulate s.py::Unsafe --runs 5 --seed 1",
    "sweep s.py::Starving -p Worker=3..4 --workers 1",
    "sweep s.py::Unfair -p Worker=3..4 --workers 1",
    "mutate s.py::Underspecified --workers 1 --floor 100",
    "mutate s.py::Unsafe --workers 1",
    "gate v.py --fresh --workers 1",
]
FORKING = ("sweep", "mutate", "gate")
"""Commands that fork a child for each check, and so get fewer injections."""


@pytest.fixture(autouse=True)
def _specs(tmp_path, monkeypatch):
    (tmp_path / "s.py").write_text(SPEC)
    (tmp_path / "v.py").write_text(WITH_VARIANT)
    (tmp_path / "v.toml").write_text('holds = ["any_number"]\n')
    monkeypatch.chdir(tmp_path)


class LimitInjector:
    """Count the polls of the limits, and exhaust one limit at poll number `at`.

    The counts are in shared memory, because some commands poll in forked children.
    """

    def __init__(self, monkeypatch):
        self._pid = os.getpid()
        self._polls, self._starts_phase = RawValue("q"), RawArray("b", 1 << 20)
        self.reset(None, None)
        monotonic = time.monotonic
        monkeypatch.setattr(time, "monotonic", lambda: monotonic() + 1e6 * self.is_over("time"))
        for module in (limits, cancellation):
            monkeypatch.setattr(module, "resident_bytes", lambda: self.is_over("memory") << 50)
        for owner, name in ((limits.Deadline, "poll"), (limits.Deadline, "check_cancelled")):
            monkeypatch.setattr(owner, name, self._polling(getattr(owner, name)))
        monkeypatch.setattr(limits, "run_with_watchdog", self._watched)

    def reset(self, limit, at):
        self.limit, self.at, self._polls.value = limit, at, 0

    @property
    def polls(self):
        return self._polls.value

    @property
    def phases(self):
        return [poll for poll in range(self.polls + 1) if self._starts_phase[poll]]

    def is_over(self, limit):
        return limit == self.limit and self.polls >= self.at

    def _poll(self):
        self._polls.value += 1
        if self.limit == "interrupt" and self.polls == self.at:
            for pid in {self._pid, os.getpid()}:  # A terminal signals parent and child.
                os.kill(pid, signal.SIGINT)

    def _polling(self, method):
        def poll(*arguments, **keywords):
            self._poll()
            return method(*arguments, **keywords)

        return poll

    def _watched(self, work, look):
        self._poll()
        self._starts_phase[self.polls] = 1
        if (error := look()) is not None:
            raise error
        return work()


def evenly_spaced(points, command):
    """Return evenly spaced points, the last one among them."""
    count = example_count(2 if command.startswith(FORKING) else 5, 100)
    return points[:: -(len(points) // count + 1)]


def assert_no_success(command, capsys):
    code = run([*command.split(), "--report", "json"])
    output = capsys.readouterr()
    assert code in {12, 13, 14, 20}, f"{command}\n{output.out}{output.err}"
    for line in output.out.splitlines():
        for claim in json.loads(line).get("properties", ()):
            assert claim["name"] != "wrong" or claim["verdict"] in {"violated", "inconclusive"}


@pytest.mark.thorough
@pytest.mark.parametrize("command", COMMANDS)
def test_no_state_or_depth_limit_makes_a_failing_command_succeed(command, capsys):
    name = command.split()[0]
    limits = [] if name in {"prove", "simulate"} else [f"--max-depth {n}" for n in range(1, 4)]
    if name in {"check", "sweep", "mutate", "gate"}:
        limits += [f"--max-states {n}" for n in range(1, 8)]
    for limit in ["", *limits]:
        assert_no_success(f"{command} {limit}", capsys)


@pytest.mark.thorough
@pytest.mark.parametrize("command", COMMANDS)
def test_no_timeout_memory_limit_or_interrupt_makes_a_failing_command_succeed(
    command, capsys, monkeypatch
):
    command += " --time 1000" + " --memory 1000G" * (not command.startswith("simulate"))
    cutter = LimitInjector(monkeypatch)
    assert_no_success(command, capsys)
    points = {
        *evenly_spaced(range(1, cutter.polls + 1), command),
        *evenly_spaced(cutter.phases, command),
    }
    assert len(points) > 1
    for limit, at in product(("time", "memory", "interrupt"), sorted(points)):
        cutter.reset(limit, at)
        assert_no_success(command, capsys)


@pytest.mark.thorough
def test_bmc_is_inconclusive_when_the_memory_limit_cancels_z3_during_a_lasso_search(monkeypatch):
    is_full = False

    def cancel(*_):
        nonlocal is_full
        is_full = True
        message = "canceled"
        raise z3.Z3Exception(message)

    monkeypatch.setattr("modelcheck.proofs.bmc.liveness.LassoSearch", cancel)
    monkeypatch.setattr(
        "modelcheck.commands.bmc.memory_watchdog", lambda _: nullcontext(lambda: is_full)
    )
    assert run(["bmc", "s.py::Starving"]) == 20


@pytest.mark.thorough
def test_a_fair_refinement_is_inconclusive_when_the_search_without_symmetry_is_cut(capsys):
    assert run(["check", "s.py::Unfair", "--workers", "1", "--max-states", "5"]) == 20
    report = " ".join(capsys.readouterr().out.split())
    assert "inconclusive wrong" in report
    assert "all 5 states" not in report
    assert "liveness check incomplete after 5 states: state limit reached" in report


@pytest.mark.thorough
def test_mutate_reports_an_interrupt_instead_of_a_lower_score(capsys, monkeypatch):
    command = ["mutate", "s.py::Everybody", "--workers", "1"]
    cutter = LimitInjector(monkeypatch)
    assert run(command) == 0
    capsys.readouterr()
    for at in evenly_spaced(range(1, cutter.polls + 1), "mutate"):
        cutter.reset("interrupt", at)
        assert run(command) == 20
        output = capsys.readouterr()
        assert "interrupted" in output.err
        assert "score" not in output.out


@pytest.mark.thorough
def test_mutate_is_inconclusive_when_a_limit_ends_the_check_of_the_spec_itself(capsys):
    assert run(["mutate", "s.py::Unsafe", "--workers", "1", "--max-depth", "2"]) == 20
    assert "itself is incomplete" in capsys.readouterr().err


def test_mutate_says_that_the_spec_itself_is_violated(capsys):
    assert run(["mutate", "s.py::Unsafe", "--workers", "1"]) == 12
    output = capsys.readouterr()
    assert "the spec itself violates `wrong`" in output.err
    assert "score" not in output.out
