"""`mc check --hunt`, the hunt beside a long search, and what an undecided search says."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import psutil
import pytest

from modelcheck import check
from modelcheck.cli.main import run
from modelcheck.cli.options import CHECK_FORMATS
from modelcheck.commands.check import hunt_watch
from modelcheck.limits import CancelledError, Deadline, MemoryLimitExceeded, TimeLimitExceeded
from modelcheck.results.verdict import Reason
from modelcheck.runner.hunt.driver import Hunt
from modelcheck.source.diagnostic import InternalError

SPEC = '''"""A rollout that any flap undoes."""

from modelcheck.lang import *

N = 3
STAGES = 12
NODES = range(N)


class Rollout(Spec):
    stage: int = 0
    flapped: set[int] = set()

    @action
    def advance(self) -> None:
        require(self.stage < STAGES - 1)
        self.stage += 1

    @action(fault=True)
    def flap(self, node: int) -> None:
        require(node in NODES)
        self.flapped ^= {node}
        self.stage = 0

    @invariant
    def unfinished(self) -> bool:
        return self.stage < STAGES

    @cover
    def begun(self) -> bool:
        return self.stage > 0


@variant(breaks="unfinished")
class Eager(Rollout):
    """Take the last stage too."""

    @action
    def advance(self) -> None:
        self.stage = min(self.stage + 1, STAGES)
'''

UNTESTED = """
class Idle(Rollout):
    @action
    def never(self) -> None:
        require(self.stage < 0)

    @recoverable
    def restarts(self) -> bool:
        return self.stage == 0
"""

EAGER = "rollout.py::Eager"
LARGE = ("-p", "N=60")


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("rollout.py").write_text(SPEC)


@pytest.fixture
def few_jobs(monkeypatch):
    """End a hunt after a number of jobs, as its time limit would."""
    advance = Hunt.advance

    def advance_and_expire(hunt, _, poll):
        known = hunt.violated
        advance(hunt, 12, poll)
        if hunt.violated == known:
            raise CancelledError(Reason.TIME)

    monkeypatch.setattr(Hunt, "advance", advance_and_expire)


@pytest.mark.thorough
def test_a_hunt_finds_a_rare_schedule_that_simulation_misses(mc):
    done = mc("simulate", EAGER, *LARGE)
    assert done.code == 20
    assert "use `mc check --hunt`" in done.flat_out
    done = mc("check", EAGER, *LARGE, "--hunt", "--seed", "5")
    assert done.code == 12
    assert "12 steps (from a hunt: may not be the shortest)" in done.flat_out
    assert (
        f"mc debug {EAGER} -p N=60 --hunt --seed 5 --property unfinished --step 12" in done.flat_out
    )


@pytest.mark.thorough
def test_every_format_and_command_takes_the_trace(monkeypatch, mc):
    for form in CHECK_FORMATS:
        done = mc("check", EAGER, "--hunt", "--report", form)
        assert done.code == 12
        assert "(shortest trace)" not in done.flat_out
        assert "unfinished" in done.flat_out or "advance" in done.flat_out, form
    assert run(["check", EAGER, "--hunt", "--report", "json", "-o", "run.json"]) == 12
    report = json.loads(Path("run.json").read_text())
    assert (report["method"], report["properties"][0]["shortest"]) == ("hunt", False)
    look = mc("check", EAGER, "--hunt").flat_out.partition("mc debug ")[2].partition(" result ")[0]
    saved, hunted = mc("why", "run.json"), mc("why", EAGER, "--hunt")
    assert (saved.code, saved.flat_out) == (hunted.code, hunted.flat_out)
    monkeypatch.setattr("builtins.input", lambda _="": "c")
    done = mc("debug", *shlex.split(look))
    assert (done.code, "stage: 11 -> 12" in done.flat_out) == (0, True)
    claim = check(EAGER, hunt=True, seed=2).claims["unfinished"]
    assert (claim.verdict, claim.run.depth, claim.is_hunted) == ("violated", 12, True)


@pytest.mark.thorough
@pytest.mark.usefixtures("few_jobs")
def test_without_a_violation_it_says_what_was_exercised(mc):
    Path("idle.py").write_text(SPEC + UNTESTED)
    done = mc("check", "idle.py::Idle", "--hunt")
    assert done.code == 20
    assert "unfinished: no violation found, but a hunt is not exhaustive" in done.flat_out
    assert "restarts: not tested by a hunt" in done.flat_out
    assert "never taken never" in done.flat_out
    report = mc("check", "idle.py::Idle", "--hunt", "--json").json
    assert f"{report['covers'][0]['hits']:,} hits" in done.flat_out
    assert (
        f"{report['hunt']['steps']:,} steps, greatest depth {report['depth']}, seed 0"
        in done.flat_out
    )


@pytest.mark.thorough
def test_an_uncompiled_spec_is_hunted_in_python(mc):
    Path("rollout.py").write_text(SPEC.replace("self.stage + 1,", "int(self.stage + 1.5),"))
    report = mc("check", EAGER, "--hunt", "--json").json
    assert (report["engine"], report["exit_code"]) == ("python", 12)
    assert report["not_compiled"]


@pytest.mark.parametrize(
    "flags",
    ["--max-states 5", "--max-depth 5", "--store s", "--graph g.dot", "--needs-fairness"],
)
def test_options_of_an_exhaustive_search_are_refused(capsys, flags):
    assert run(["check", EAGER, "--hunt", *flags.split()]) == 2
    assert f"`--hunt` and `{flags.split()[0]}`" in capsys.readouterr().err


# --- A long search.


@pytest.fixture
def long_searches(monkeypatch):
    """Make every search long, and interrupt it once a violation is announced."""
    monkeypatch.setattr(hunt_watch, "LONG_STATES", 0)
    monkeypatch.setattr(hunt_watch, "_SET_UP_S", 0)
    monkeypatch.setattr(hunt_watch, "_SEARCH_PER_HUNT", 0.01)
    monkeypatch.setattr("modelcheck.limits._PROGRESS_INTERVAL_S", 0)
    hunts, start = [], Hunt.__init__
    monkeypatch.setattr(Hunt, "__init__", lambda *x: hunts.append(x[0]) or start(*x))
    return hunts


@pytest.mark.thorough
def test_an_interrupted_search_reports_the_trace_of_its_hunt(capsys, monkeypatch, long_searches):
    report = Deadline.report

    def report_and_interrupt(deadline, progress):
        report(deadline, progress)
        if long_searches and long_searches[0].violated:
            raise KeyboardInterrupt

    monkeypatch.setattr(Deadline, "report", report_and_interrupt)
    assert run(["check", EAGER, *LARGE]) == 12
    out, err = capsys.readouterr()
    assert "Eager violates `unfinished`: 12 steps" in err
    assert "The search goes on for a shortest trace" in err
    assert "(from a hunt: may not be the shortest)" in out


@pytest.mark.thorough
@pytest.mark.parametrize("spec", ["rollout.py::Rollout", EAGER])
def test_the_hunt_changes_nothing_in_a_search_that_ends_by_itself(long_searches, spec, mc):
    def report(*flags):
        text = mc("check", spec, "-p", "N=12", "--json", *flags).flat_out
        return {**json.loads(text), "seconds": None}

    alone = report("--no-hunt")
    assert alone == report("--max-depth", "1000") == report("--max-states", "100000000")
    assert not long_searches
    assert report() == alone
    assert long_searches[0].total.steps


WIDE = """
from modelcheck import *
from modelcheck.guarantees import ConsensusHistory

LENGTH = 30


class Wide(Spec):
    log: list[int] = []
    history: ConsensusHistory[int, int]

    @init
    def start(self) -> None:
        self.history = ConsensusHistory(range(2), ("validity",))

    @action
    def append(self) -> None:
        require(len(self.log) < LENGTH)
        self.log.append(oneof((0, 1, 2)))
        if len(self.log) == LENGTH:
            self.history.decide(0, 1)

    @invariant
    def bounded(self) -> bool:
        return len(self.log) <= LENGTH

    @final
    def full(self) -> bool:
        return len(self.log) == LENGTH
"""


@pytest.fixture
def wide(monkeypatch):
    """Write a spec with 3 ** 30 states before its violation, and hunt at once on any engine."""
    monkeypatch.setattr(hunt_watch, "LONG_S", 0)
    monkeypatch.setattr(hunt_watch, "MIN_SHORTEST_STEPS", 1000)
    Path("wide.py").write_text(WIDE)


@pytest.mark.thorough
@pytest.mark.usefixtures("long_searches", "wide")
@pytest.mark.parametrize("engine", ["native", "python"])
def test_a_search_ends_soon_after_the_find_of_its_hunt(mc, engine):
    mebibytes = psutil.Process().memory_info().rss // 2**20 + 1024  # earlier tests count too
    done = mc(f"check wide.py --memory {mebibytes}M --time 60 --engine", engine)
    assert done.code == 12
    assert "30 steps (from a hunt: may not be the shortest; use --no-hunt" in done.flat_out
    assert "bounded: search stopped at the first violation" in done.flat_out
    assert "limit" not in done.flat_out


@pytest.mark.thorough
@pytest.mark.usefixtures("long_searches", "wide")
def test_the_announcement_of_a_violation_shows_events_and_not_the_fields_of_a_history(mc):
    announcement = mc("check wide.py --time 60 --engine python").err
    assert "decides 1" in announcement
    assert "history._" not in announcement


@pytest.mark.thorough
@pytest.mark.usefixtures("long_searches", "wide")
@pytest.mark.parametrize(
    ("flags", "floor", "is_complete"),
    [("", 0, False), ("", 10_000_000, True), ("--keep-going", 0, True)],
)
def test_the_floor_and_keep_going_let_a_search_go_on(mc, monkeypatch, flags, floor, is_complete):
    monkeypatch.setattr(hunt_watch, "MIN_SHORTEST_STEPS", floor)
    done = mc(f"check wide.py -p LENGTH=6 --engine python {flags}")
    assert "The search goes on" in done.err
    assert ("6 steps (shortest trace)" in done.flat_out) == is_complete


@pytest.mark.thorough
@pytest.mark.parametrize("error", [MemoryLimitExceeded, TimeLimitExceeded, InternalError("x")])
def test_a_hunt_that_fails_leaves_the_search_alone(monkeypatch, long_searches, error):
    def fail(*_, **__):
        raise error

    monkeypatch.setattr(Hunt, "advance", fail)
    assert run(["check", "rollout.py", "-p", "N=12"]) == 0
    assert len(long_searches) == 1


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["native", "python"])
def test_no_depth_is_safe_if_a_violation_could_not_be_replayed(monkeypatch, engine, mc):
    def overrun(*_):
        raise TimeLimitExceeded

    monkeypatch.setattr(Deadline, "run_past_limit", overrun)
    arguments = "check", EAGER, "--keep-going", "--engine", engine, "--json"
    report = mc(*arguments).json
    assert (report["exit_code"], "safe_depth" in report) == (20, False)


def test_the_memory_of_an_observer_does_not_count(monkeypatch):
    resident = [100]
    monkeypatch.setattr("modelcheck.limits.resident_bytes", lambda: resident[-1])
    deadline = Deadline(None, max_bytes=110, observer=lambda _: resident.append(150))
    deadline.report(lambda _: None)
    assert deadline.poll(lambda _: None) is None
    resident.append(161)
    assert deadline.poll(lambda _: None) is Reason.MEMORY


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["native", "python"])
def test_the_safe_depth_is_below_the_shortest_counterexample(engine, mc):
    def report(*limit):
        arguments = "check", EAGER, "-p", "STAGES=4", "--json", "--cross-check", "off"
        return mc(*arguments, "--engine", engine, *limit).json

    assert report("--max-depth", "3")["safe_depth"] == 3
    depths = {report("--max-states", str(n)).get("safe_depth") for n in (1, 3, 6, 14, 99)}
    assert depths == {None, 0, 1, 2}


@pytest.mark.thorough
def test_an_undecided_search_gives_the_next_steps_that_fit(mc):
    text = mc("check", "rollout.py", "--max-depth", "3").flat_out
    assert "the safety claims hold in all traces of up to 3 steps" in text
    assert "add `--hunt`" in text
    assert "Symmetric" not in text
    assert "mc prove" not in text
    sort = "class Node(Symmetric, size=N): ...\nNODES = frozenset(Node)"
    Path("rollout.py").write_text(
        SPEC.replace("NODES = range(N)", sort.replace("size=N", "size=3"))
        .replace("set[int]", "set[Node]")
        .replace("node: int", "node: Node")
    )
    text = mc("check", "rollout.py", "--max-depth", "3").flat_out
    assert "mc prove --for-all Node" in text
    assert "Symmetric" not in text


# --- Simulation, variants and the gate.


@pytest.mark.thorough
def test_a_simulation_stops_when_nothing_is_left_to_find(mc):
    def runs(*flags):
        arguments = "simulate", EAGER, "-p", "STAGES=1", "--runs", "15", "--json", *flags
        report = mc(*arguments).json
        assert report["covers"] == [] or report["covers"][0]["hits"] > 0
        return sum(count for _, count in report["lengths"])

    assert runs() == 1
    assert runs("--traces", "4") == 4
    assert runs("--property", "unfinished", "--property", "deadlock") == 15


@pytest.mark.thorough
@pytest.mark.usefixtures("few_jobs")
def test_the_gate_keeps_a_bug_that_only_a_hunt_finds(capsys, mc):
    deep = SPEC.replace("min(self.stage + 1, STAGES)", "min(self.stage + 1, STAGES - (N < 50))")
    Path("rollout.py").write_text(deep)
    manifest = 'holds = ["unfinished"]\n\n[hunts.Eager]\nparameters = { N = 60 }\nseed = 1\n'
    Path("rollout.toml").write_text(manifest)
    done = mc("gate", "rollout.py")
    assert (done.code, "Eager hunt safety failure" in done.flat_out) == (0, True)
    assert run(["gate", "rollout.py", "--write", "--yes"]) == 0
    assert Path("rollout.toml").read_text() == manifest
    assert run(["check", "rollout.py", *LARGE, "--variant", "all", "--hunt"]) == 20
    assert "as declared" in capsys.readouterr().out
    for old, new, code, message in (
        ("60", "40", 20, "`unfinished` is listed in `breaks`, but the hunt found no"),
        ("Eager", "Eagre", 14, "did you mean `Eager`"),
        ("seed", "sede", 2, "MC315"),
    ):
        Path("rollout.toml").write_text(manifest.replace(old, new))
        assert run(["gate", "rollout.py"]) == code
        assert message in " ".join("".join(capsys.readouterr()).split())
    Path("rollout.toml").write_text(manifest)
    Path("rollout.py").write_text(deep.replace("min(self.stage + 1,", "min(1 // 0 + 1,"))
    assert run(["gate", "rollout.py"]) == 14
    assert "evaluation" in "".join(capsys.readouterr())
