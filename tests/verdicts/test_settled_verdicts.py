"""`mc check` keeps each verdict that it has settled, at whichever phase a limit or Ctrl-C comes."""

import json
import signal
import time
from pathlib import Path

import pytest

from modelcheck import limits
from modelcheck.cli.main import run
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.sequential_bfs import SequentialBFS
from modelcheck.limits import Deadline
from modelcheck.runner.drivers.native_counterexamples import ResultBuilder
from modelcheck.runner.spec_runner import SpecRun

SPEC = """
from modelcheck import *

LIMIT = 9
GOAL = 3


class Climb(Spec):
    height: int = 0
    is_day: bool = True

    @process(range(1), fair="weak")
    def climber(self, me: int) -> Steps:
        while self.height < 3:
            yield "step"
            self.height += 1

    @action
    def turn(self) -> None:
        self.is_day = not self.is_day

    @invariant
    def low(self) -> bool:
        return self.height < LIMIT

    @cover
    def top(self) -> bool:
        return self.height == 3

    @recoverable
    def can_arrive(self) -> bool:
        return self.height == GOAL

    @temporal
    def arrives(self):
        return eventually(lambda: self.height == GOAL)

    @temporal
    def returns(self):
        return leads_to(lambda: self.height == 7, lambda: self.height == 0)
"""

FAIR_METHOD = """
    @fair("weak")
    def dawn(self):
        return happened(self.turn)
"""

PIPELINE = """
from modelcheck import *

CAP = 80


class Pipeline(Spec):
    inbound: int = 0
    outbound: int = 0

    @action
    def arrive(self):
        self.inbound = min(self.inbound + 1, CAP)

    @action
    def work(self):
        if self.inbound > 0 and self.outbound < CAP:
            self.inbound -= 1
            self.outbound += 1

    @action
    def ship(self):
        self.outbound = max(self.outbound - 1, 0)

    @final
    def drained(self):
        return self.inbound == 0 and self.outbound == 0
"""

ORDERED = """
from modelcheck import *

LIMIT = 9
POLE = 9


class Ordering(Spec):
    seen: dict[int, int] = {}
    last: int = 0
    count: int = 0

    @action
    def fill(self, key: int):
        require(key in range(2))
        self.seen[key] = key

    @action
    def scan(self):
        for key in self.seen:
            self.last = key

    @action
    def advance(self):
        require(self.count < 5)
        self.count += 1

    @invariant
    def low(self):
        return self.count < LIMIT

    @invariant
    def defined(self):
        return 10 // (self.count - POLE) < 100

    @final
    def done(self):
        return self.count == 5 and self.last == 1
"""
"""It has an accelerator, and a hidden deadlock."""

RING = """
from modelcheck import *

OBJECTS = 2


class Link:
    def __init__(self, ring):
        self.ring, self.count = ring, 0


class Ring(Spec):
    links: list[Link]

    @init
    def start(self):
        self.links = []
        self.links.extend(Link(self.links) for _ in range(OBJECTS))

    @action
    def tick(self):
        self.links[oneof((0, 1))].count += 1

    @invariant
    def low(self):
        return self.links[0].count < 10
"""
"""Its states are object graphs, and its search takes 110 steps."""

TIME_S = 1000
BROKEN = ("-p", "LIMIT=2", "-p", "GOAL=4", "--keep-going")
ADVICE = {"vacuity", "hidden deadlocks", "stuck instances", "simpler traces", "dead code"}
REPLAY = "replaying the counterexample to "
ENGINES = pytest.mark.parametrize(
    "engine", ["python", pytest.param("native", marks=pytest.mark.thorough)]
)
LIMITS = pytest.mark.parametrize("limit", ["time", "memory", "interrupted"])


class Machine:
    """Runs checks, in which a limit is reached just as a chosen phase begins."""

    def __init__(self, monkeypatch, capsys):
        self._capsys, self._skipped_s = capsys, 0
        clock, begin_phase = time.monotonic, Deadline.begin_phase

        def begin(deadline, name):
            begin_phase(deadline, name)
            self.phases.append(name)
            if self._stop_at in {len(self.phases) - 1, name}:
                self._stop_at = None
                self._reach_limit()

        def watch(work, check_limit):
            """Act as a watchdog to which all work is slow."""
            result = None if check_limit() else work()
            if error := check_limit():
                raise error
            return result

        monkeypatch.setattr(time, "monotonic", lambda: clock() + self._skipped_s)
        monkeypatch.setattr(limits, "is_memory_low", lambda: self._is_full)
        monkeypatch.setattr(limits, "run_with_watchdog", watch)
        monkeypatch.setattr(limits, "OVERTIME_S", TIME_S / 2)
        monkeypatch.setattr(Deadline, "begin_phase", begin)

    def _reach_limit(self):
        self._is_full = self._limit == "memory"
        self._skipped_s = {"time": TIME_S + 2, "overtime": 2 * TIME_S}.get(self._limit, 0)
        for _ in range({"interrupted": 1, "interrupted twice": 2}.get(self._limit, 0)):
            signal.raise_signal(signal.SIGINT)

    def output(self, *options, limit=None, at=None, is_timed=True):
        self._limit, self._stop_at, self._skipped_s, self._is_full = limit, at, 0, False
        self.phases = []
        run(["check", "spec.py", *(["--time", str(TIME_S)] if is_timed else []), *options])
        text, self.notes = self._capsys.readouterr()
        return text

    def check(self, *options, **stop):
        return json.loads(self.output(*options, "--json", **stop))


@pytest.fixture
def machine(monkeypatch, capsys, tmp_path):
    monkeypatch.chdir(tmp_path)
    Path("spec.py").write_text(SPEC)
    return Machine(monkeypatch, capsys)


def claims(report, verdict):
    return {x["name"]: x["depth"] for x in report["properties"] if x["verdict"] == verdict}


def cut_short(report):
    return {entry["advice"]: entry["reason"] for entry in report.get("cut_short", [])}


@pytest.mark.thorough
@ENGINES
@LIMITS
def test_a_violation_survives_a_limit_in_its_replay_and_in_any_later_phase(machine, engine, limit):
    options = (*BROKEN, "--engine", engine)
    violated, phases = claims(machine.check(*options), "violated"), machine.phases
    assert {*violated} == {"low", "can_arrive", "arrives"}
    for index in range(len(phases)):
        report = machine.check(*options, limit=limit, at=index)
        found = {x: depth for x, depth in violated.items() if REPLAY + x in phases[: index + 1]}
        assert found.items() <= claims(report, "violated").items(), phases[index]
        assert report["verdict"] == "violated"
        assert violated.keys().isdisjoint(claims(report, "holds"))


@pytest.mark.thorough
@ENGINES
@LIMITS
def test_a_limit_during_advice_withdraws_no_verdict(machine, engine, limit):
    holding, phases = claims(machine.check("--engine", engine), "holds"), machine.phases
    assert (len(holding), ADVICE - {*phases}) == (4, {"simpler traces"})
    for index, phase in enumerate(phases):
        if phase in ADVICE:
            report = machine.check("--engine", engine, limit=limit, at=index)
            assert (report["exit_code"], claims(report, "holds")) == (0, holding), phase
            assert cut_short(report)[phase.removesuffix(" instances")] == limit
            assert report["cross_check"]["steps"]


@pytest.mark.thorough
@ENGINES
@pytest.mark.parametrize("phase", ["replaying the covers", "liveness of returns", "cross-check"])
def test_nothing_passes_before_its_evidence_is_complete(machine, engine, phase):
    assert machine.check("--engine", engine, limit="interrupted", at=phase)["exit_code"] == 20


@pytest.mark.thorough
@pytest.mark.parametrize("limit", ["time", "memory"])
@pytest.mark.parametrize("phase", ["replaying the covers", "cross-check"])
def test_a_finished_search_completes_its_evidence_after_a_limit(machine, monkeypatch, limit, phase):
    monkeypatch.setattr(limits, "_FINISH_S", 60)
    options = ("--engine", "python", "--property", "low", "--property", "top")
    report = machine.check(*options, limit=limit, at=phase)
    assert (report["exit_code"], report["cross_check"]["steps"] > 0) == (0, True)


@pytest.mark.thorough
@ENGINES
@pytest.mark.parametrize("limit", ["overtime", "interrupted twice"])
@pytest.mark.parametrize("name", ["low", "can_arrive", "arrives"])
def test_a_violation_that_is_not_replayed_is_still_named(machine, engine, limit, name):
    options = (*BROKEN, "--engine", engine, "--property", name)
    depth = claims(machine.check(*options), "violated")[name]
    report = machine.check(*options, limit=limit, at=REPLAY + name)
    assert (report["exit_code"], report["properties"][0]["unconfirmed_depth"]) == (20, depth)


@pytest.mark.thorough_except("text", "junit")
@pytest.mark.parametrize("form", ["text", "html", "junit", "sarif", "github"])
def test_each_report_names_an_unconfirmed_violation(machine, form):
    options = (*BROKEN, "--engine", "python", "--report", form, "-o", "-")
    text = " ".join(machine.output(*options, limit="overtime", at=0).split())
    assert "a violation was found after" in text
    assert "the safety claims hold" not in text


@pytest.mark.thorough_except(
    "options0-replaying the counterexample to low-interrupted", "options1-0-time"
)
@pytest.mark.parametrize("limit", ["time", "interrupted"])
@pytest.mark.parametrize(
    ("options", "phase"), [(["--hunt"], REPLAY + "low"), (["--store", "states"], 0)]
)
def test_a_hunt_and_a_store_also_replay_past_the_limit(machine, limit, options, phase):
    report = machine.check(*BROKEN, "--property", "low", *options, limit=limit, at=phase)
    assert report["exit_code"] == 12
    assert "past the limit" in machine.notes


@pytest.mark.thorough
def test_a_store_names_a_violation_without_a_path_and_then_resumes(machine):
    options = (*BROKEN, "--property", "low", "--store", "states")
    (claim,) = machine.check(*options, limit="overtime", at=0)["properties"]
    assert claims(machine.check(*options), "violated") == {"low": claim["unconfirmed_depth"]}


@pytest.mark.thorough_except("native-ResultBuilder-build_result")
@pytest.mark.parametrize(
    ("engine", "owner", "method"),
    [
        ("python", SequentialBFS, "build_result"),
        ("native", ResultBuilder, "build_result"),
        ("python", SpecRun, "outcome"),
    ],
)
def test_ctrl_c_between_two_phases_loses_no_violation(machine, monkeypatch, engine, owner, method):
    original = getattr(owner, method)

    def interrupted(*arguments, **options):
        signal.raise_signal(signal.SIGINT)
        return original(*arguments, **options)

    monkeypatch.setattr(owner, method, interrupted)
    assert "low" in claims(machine.check(*BROKEN, "--engine", engine), "violated")


@pytest.mark.thorough
@ENGINES
def test_advice_beyond_its_budget_is_listed_unless_it_is_requested(machine, monkeypatch, engine):
    options = (*BROKEN, "--engine", engine)
    whole = machine.check(*options)
    monkeypatch.setattr(limits, "ADVICE_ALLOWANCE", 0)
    report = machine.check(*options)
    assert cut_short(report)["stuck"] == "budget"
    for verdict in ("holds", "violated"):
        assert claims(report, verdict) == claims(whole, verdict)
    requested = machine.check(*options, "--all-advice")
    assert (cut_short(requested), requested["untested"]) == ({}, whole["untested"])


@pytest.mark.thorough
@pytest.mark.parametrize(("objects", "is_simplified"), [(2, True), (60, False)])
def test_the_allowance_has_fewer_steps_if_a_step_rebuilds_many_objects(
    machine, monkeypatch, objects, is_simplified
):
    Path("spec.py").write_text(RING)
    monkeypatch.setattr(limits, "ADVICE_ALLOWANCE", 1000 * limits.PYTHON_STEP_COST)
    calls = []
    monkeypatch.setattr("modelcheck.engines.shortest_trace.best_trace", lambda *_: calls.append(1))
    assert machine.check("-p", f"OBJECTS={objects}")["exit_code"] == 12
    assert bool(calls) == is_simplified


@pytest.mark.thorough
def test_hidden_deadlocks_take_each_step_at_most_once(machine, monkeypatch):
    Path("spec.py").write_text(PIPELINE)
    monkeypatch.setattr(limits, "ADVICE_ALLOWANCE", 0)
    report = machine.check()
    assert (report["exit_code"], cut_short(report)) == (0, {"hidden deadlocks": "budget"})
    assert cut_short(machine.check("--property", "deadlock")) == {}
    monkeypatch.setattr(limits, "ADVICE_ALLOWANCE", report["generated"] * 3 / 4)
    report = machine.check()
    assert (cut_short(report), report["untested"]) == ({}, [])


@pytest.mark.thorough
def test_a_store_keeps_its_verdict_without_the_hidden_deadlocks(machine):
    Path("spec.py").write_text(PIPELINE)
    options = ("-p", "CAP=3", "--store", "states")
    report = machine.check(*options, limit="time", at="hidden deadlocks")
    assert (report["exit_code"], cut_short(report)["hidden deadlocks"]) == (0, "time")
    assert cut_short(machine.check(*options)) == {}


@pytest.mark.thorough
@ENGINES
def test_ctrl_c_in_the_advice_of_an_untimed_check_withdraws_no_verdict(machine, engine):
    Path("spec.py").write_text(SPEC + FAIR_METHOD)
    options = ("--engine", engine, "--property", "arrives")
    report = machine.check(*options, limit="interrupted", at="vacuity", is_timed=False)
    assert (report["exit_code"], cut_short(report)) == (0, {"vacuity": "interrupted"})


@pytest.mark.thorough
def test_claims_that_share_a_bit_are_settled_before_advice(machine):
    claim = "\n    @invariant\n    def below_{0}(self):\n        return self.inbound < {0}\n"
    Path("spec.py").write_text(PIPELINE + "".join(map(claim.format, range(71, 1, -1))))
    report = machine.check("-p", "CAP=3", "--keep-going", limit="interrupted", at="vacuity")
    assert claims(report, "violated") == {"below_2": 2, "below_3": 3}
    assert len(claims(report, "holds")) == 68


@pytest.mark.thorough
def test_what_an_accelerator_has_settled_outlasts_the_search_on_the_tier(machine, monkeypatch):
    def overrun(*_):
        raise limits.TimeLimitExceeded

    Path("spec.py").write_text(ORDERED)
    monkeypatch.setattr(SequentialBFS, "_expand", overrun)
    report = machine.check()
    assert (report["exit_code"], cut_short(report)) == (0, {"hidden deadlocks": "time"})
    report = machine.check("-p", "LIMIT=2", "-p", "POLE=4", "--keep-going")
    assert (report["engine"], claims(report, "violated")) == ("python", {"low": 2})
    assert report["depth"] >= 2
    assert machine.check("--engine", "native")["exit_code"] == 0


@pytest.mark.thorough
def test_a_slow_check_of_the_fairness_sets_costs_no_violation(machine, monkeypatch):
    def overrun(_):
        raise limits.TimeLimitExceeded

    Path("spec.py").write_text(SPEC + FAIR_METHOD)
    monkeypatch.setattr("modelcheck.liveness.checker.empty_fairness_sets", overrun)
    assert "arrives" in claims(machine.check(*BROKEN, "--engine", "python"), "violated")


@pytest.mark.thorough
def test_the_cross_check_gets_no_search_that_was_abandoned(machine, monkeypatch):
    def give_up(*_):
        message = "no native recovery"
        raise Unsupported(message)

    def spy(_spec, result, _limits, searched, *_):
        searches.append(searched)
        return result

    searches = []
    monkeypatch.setattr(
        "modelcheck.runner.drivers.native_recovery.check_recovery_natively", give_up
    )
    monkeypatch.setattr("modelcheck.runner.cross_check.comparison.cross_check", spy)
    assert machine.check()["engine"] == "python"
    assert [searched.native for searched in searches] == [None]


@pytest.mark.thorough
def test_a_timeout_in_the_compiler_does_not_blame_the_import(machine, monkeypatch):
    def overrun(*_):
        raise limits.TimeLimitExceeded

    monkeypatch.setattr("modelcheck.runner.spec_runner.prepare_spec", overrun)
    machine.output()
    assert ("was compiled" in machine.notes, "import" in machine.notes) == (True, False)


def test_the_watchdog_survives_a_report_that_lifts_the_memory_limit(monkeypatch):
    deadline = Deadline(None, max_bytes=1)

    def resident_bytes_during_a_report():
        deadline.max_bytes = None
        return 2

    monkeypatch.setattr(limits, "resident_bytes", resident_bytes_during_a_report)
    assert deadline._exceeded_limit() is None  # noqa: SLF001  # only its thread calls it
