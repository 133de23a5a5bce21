"""Reports on recovery, on steps that raise and on gate rows point to the real cause."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.sample_specs import SPEC, replace_once, write_room_spec

from modelcheck.cli.main import run
from modelcheck.limits import TimeLimitExceeded
from modelcheck.liveness.early_detection import EarlyDetection

HEAD = "from modelcheck.lang import *\nclass P(Symmetric, size=2): ...\n"
UNCOMPILED = """\
    @invariant
    def uncompiled(self):
        return isinstance(0.5.hex(), str)
"""
ENGINES = {
    "native": ("", "native"),
    "python": ("", "python"),
    "tier": (UNCOMPILED, "python"),
}
every_engine = pytest.mark.parametrize(("extra", "engine"), ENGINES.values(), ids=ENGINES)


@pytest.fixture
def run_on_spec(tmp_path, monkeypatch, mc, write):
    """Return a function that runs a command on a spec, and returns its exit code and its words."""
    monkeypatch.chdir(tmp_path)

    def call(spec: str, command: str) -> tuple[int, str]:
        write("spec.py", HEAD + spec)
        name, *options = command.split()
        done = mc(name, "spec.py", *options)
        return done.code, " ".join((done.err + done.out).split())

    return call


LATCH = """\
class Latch(Spec):
    stuck: bool = False
    noise: bool = False
    @action
    def lose_wakeup(self):
        self.stuck = True
    @action(fault=True)
    def glitch(self):
        self.noise = not self.noise
    @action(fault=True)
    def crash(self):
        self.stuck = False
    @recoverable
    def usable(self):
        return not self.stuck
"""
NEEDS_CRASH = "usable: after 1 step, recovery needs the fault `crash`, which may never happen"


@every_engine
def test_recovery_by_a_fault_holds_with_a_note_that_names_the_fault(run_on_spec, extra, engine):
    code, text = run_on_spec(LATCH + extra, f"check --engine {engine}")
    assert code == 0
    assert f"untested {NEEDS_CRASH}" in text
    assert "holds usable" in text
    assert "1 lose_wakeup stuck: False -> True" in text


def test_recovery_without_a_fault_has_no_note(run_on_spec):
    spec = replace_once(LATCH, "(fault=True)\n    def crash", "\n    def crash")
    assert "untested" not in run_on_spec(spec, "check --engine python")[1]


@pytest.mark.thorough
def test_recovery_by_a_fault_passes_a_strict_gate_and_is_not_written(run_on_spec):
    manifest = Path("spec.toml")
    manifest.write_text('holds = ["usable"]\nuntested = []\nvacuous = []\n', encoding="utf-8")
    code, text = run_on_spec(LATCH, "gate --workers 1")
    assert code == 0
    assert NEEDS_CRASH in text
    assert run_on_spec(LATCH, "gate --workers 1 --write --yes")[0] == 0
    assert manifest.read_text(encoding="utf-8").count('"usable"') == 1


SERVER = """\
class Server(Spec):
    served: int = 0
    wedged: set[P] = set()
    @action
    def serve(self):
        if not self.wedged:
            self.served += 1
    @action
    def wedge(self, p: P):
        require(self.served == 0 and not self.wedged)
        self.wedged.add(p)
    @temporal
    def counts(self):
        return always(lambda: self.served >= 0)
    @recoverable
    def can_serve(self):
        return not self.wedged
    @recoverable
    def can_serve_each(self, p: P):
        return p not in self.wedged
    @recoverable
    def far_away(self):
        return len(self.wedged) > 0 or self.served > 1000
"""


@pytest.mark.thorough
@every_engine
def test_a_dead_end_is_reported_when_time_runs_out(run_on_spec, monkeypatch, extra, engine):
    def record_counts(_, search):
        if search.expanded > 8:
            raise TimeLimitExceeded

    monkeypatch.setattr(EarlyDetection, "record_counts", record_counts)
    code, text = run_on_spec(SERVER + extra, f"check --engine {engine} --time 1000 --json")
    found = {each["name"]: each for each in json.loads(text[text.index('{"') :])["properties"]}
    assert code == 13
    assert found["can_serve"]["depth"] == found["can_serve_each"]["depth"] == 1
    assert found["far_away"]["verdict"] == "inconclusive"


MEMBER = """\
class Member(Spec):
    up: bool = True
    trusted: bool = True
    host: P | None = None
    ready: dict[P, bool] = {{p: True for p in P}}
    @action
    def crash(self):
        require(self.up)
        self.up = self.trusted = False
        self.host = None
        self.ready = {{p: False for p in P}}
    @action
    def restart(self, p: P):
        require(not self.up)
        self.up = True
        self.host = p
        self.ready[p] = True
    def is_member(self) -> bool:
        return self.up and self.trusted
    @cover
    def joined(self):
        return self.is_member()
    @recoverable
    def rejoins(self):
        {}
"""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "body",
    [
        "return self.up and self.trusted",
        "return not (not self.up or not self.trusted)",
        "return self.is_member()",
        "up = self.up; return up and self.trusted",
        "if not self.up: return False\n        return self.trusted",
        "return all(self.ready[p] and self.trusted for p in P)",
        "return any(self.trusted for p in P if self.ready[p])",
        "return self.up and self.trusted or self.host is not None and self.trusted",
        "return (self.host is None or self.ready[self.host]) and self.up and self.trusted",
    ],
)
def test_a_dead_end_is_blamed_on_the_part_that_stays_false(run_on_spec, body):
    text = run_on_spec(MEMBER.format(body), "check --engine python")[1]
    because = text[text.index("because") : text.index(" model ")]
    assert "from there on" in because
    assert "self.trusted False" in because
    assert "self.up" not in because


def test_parts_that_are_only_never_true_together_are_not_said_to_stay_false(run_on_spec):
    body = "return self.up and (self.trusted or not self.up)"
    text = run_on_spec(MEMBER.format(body), "check --engine python")[1]
    assert "from there on" not in text
    assert "in later states, the reason may differ" in text


@pytest.mark.thorough
@every_engine
def test_every_engine_tells_what_stays_false(run_on_spec, extra, engine):
    spec = MEMBER.format("return self.up and self.trusted") + extra
    text = run_on_spec(spec, f"check --engine {engine}")[1]
    fields = "self.up False (can still change) self.trusted False (never changes again)"
    assert (fields if extra else "from there on, this is false: self.trusted False") in text


RAISES = """\
class Raises(Spec):
    n: int = 0
    @action
    def step(self):
        self.n += 1 // ({} - self.n) * 0 + 1
    @invariant
    def small(self):
        return self.n < 5
"""


@pytest.mark.parametrize(("at", "how"), [(0, "always raises"), (2, "raises in some states")])
@every_engine
def test_a_claim_behind_a_step_that_raises_is_cut_off(run_on_spec, extra, engine, at, how):
    code, text = run_on_spec(RAISES.format(at) + extra, f"check --engine {engine} --keep-going")
    assert code == 75
    assert "cut off small" in text
    assert f"`step` {how}, so the states that would follow were not searched" in text
    assert "holds" not in text
    assert "exhaustive" not in text


def test_a_claim_that_is_cut_off_holds_in_json(run_on_spec):
    report = json.loads(run_on_spec(RAISES.format(0), "check --engine python --json")[1])
    verdicts = {each["name"]: each["verdict"] for each in report["properties"]}
    assert verdicts == {"small": "holds", "evaluation": "violated"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("limit", "code", "errors"), [("", 14, ["MC324"]), ("--max-depth 2", 14, ["MC324", "MC325"])]
)
def test_the_gate_starts_with_a_violation_and_omits_the_counts(
    tmp_path, capsys, limit, code, errors
):
    write_room_spec(tmp_path, replace_once(SPEC, "len(self.on) == 0)", "len(self.on) <= 1)"))
    assert run(["gate", str(tmp_path), "--workers", "1", *limit.split()]) == code
    lines = capsys.readouterr().err.splitlines()
    assert lines[0].endswith("room.py::Room (default)")
    assert lines[1].split()[:2] == ["violated", "one_lamp"]
    assert sum("switch_on  on: + Lamp" in each for each in lines) == 2
    assert list(dict.fromkeys(e[6:11] for e in lines if e.startswith("error["))) == errors


SWITCH = """\
FIXED = False
class Switch(Spec):
    n: int = 0
    @action
    def step(self):
        self.n = (self.n + 1) % (2 if FIXED else 3)
    @invariant
    def small(self):
        return self.n < 2
"""


@pytest.mark.thorough
def test_a_sweep_ranges_over_a_bool(run_on_spec):
    text = run_on_spec(SWITCH, "sweep --engine python -p FIXED=false..true")[1]
    assert text.startswith("FIXED False True small 2 holds")
    assert "-p FIXED=false..true" in run_on_spec(SWITCH, "sweep -p FIXED=True..False")[1]
