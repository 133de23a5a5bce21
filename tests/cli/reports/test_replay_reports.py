"""The reports of `mc replay`, and the random traces of `mc simulate` in ITF."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final

import pytest
from support.documents.json_schema import schema_errors
from support.fixtures import ABANDONS_TASKS, Mc, Write

from modelcheck.formats import OUTCOME

pytestmark = ABANDONS_TASKS

SPEC: Final = """
import asyncio
from modelcheck.components import EventLoop
from modelcheck.lang import *
class S(Spec):
    n: int = 0
    @action(fair="weak")
    def tick(self):
        self.n = (self.n + 1) % 4
    @invariant
    def low(self):
        return self.n < 3
    @cover
    def two(self):
        return self.n == 2
    @temporal
    def ends(self):
        return eventually(lambda: self.n == 9)
"""
TIER: Final = SPEC.replace("n: int = 0", "n: int = 0\n    ratio: float = 0.5")
PATHS: Final = SPEC.replace("n: int = 0", "n: int = 0\n    loop: EventLoop = EventLoop()").replace(
    "% 4", "% 4\n        self.loop.start(asyncio.sleep(1))"
)
CHECK: Final = "check s.py --engine python"


@pytest.fixture(autouse=True)
def _spec(write: Write, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(write("s.py", SPEC).parent)


def read(name: str) -> str:
    return Path(name).read_text(encoding="utf-8")


@pytest.mark.parametrize("form", [form for form in OUTCOME.choices if form != "text"])
@pytest.mark.mostly_thorough
def test_every_format_has_the_violation(mc: Mc, form: str) -> None:
    mc(f"{CHECK} --report json -o run.json")
    done = mc(f"replay s.py run.json --report {form} -o out")
    assert (done.code, done.flat) == (0, "allowed 3 steps of S report in out")
    assert "low" in read("out")
    assert "violated" in read("out")
    assert "shortest trace" not in read("out")


@pytest.mark.parametrize(
    ("source", "name"),
    [*((text, name) for text in (SPEC, TIER) for name in ("low", "two", "ends")), (PATHS, "low")],
    ids=lambda text: text if len(text) < 9 else "",
)
@pytest.mark.mostly_thorough
def test_the_reports_have_the_trace_of_the_search(mc: Mc, write: Write, source, name) -> None:
    write("s.py", source)
    mc(f"{CHECK} --property {name} --report json -o run.json")
    replay = f"replay s.py run.json --property {name}"
    assert mc(f"{replay} --report itf").out == mc(f"{CHECK} --property {name} --report itf").out
    assert mc(f"{replay} --report json -o again.json").code == 0
    report = json.loads(read("again.json"))
    assert schema_errors(report) == []
    assert (report["method"], report["complete"], report["distinct"]) == ("replay", False, None)
    assert mc(f"replay s.py again.json --property {name}").out == mc(replay).out


def test_a_text_file_has_what_is_printed(mc: Mc) -> None:
    mc(f"{CHECK} --report json -o run.json")
    mc("replay s.py run.json -o out")
    assert read("out") == mc("replay s.py run.json").out


def test_the_claim_of_an_itf_trace_is_found(mc: Mc) -> None:
    mc(f"{CHECK} --report itf -o run.itf.json")
    assert mc("replay s.py run.itf.json --json").verdicts == {"low": "violated"}


def test_a_claim_that_is_no_longer_violated_is_inconclusive(mc: Mc, write: Write) -> None:
    mc(f"{CHECK} --report json -o run.json")
    write("s.py", SPEC.replace("self.n < 3", "self.n < 4"))
    done = mc("replay s.py run.json --json")
    assert (done.code, done.verdicts) == (0, {"low": "inconclusive"})
    assert schema_errors(done.json) == []
    assert len(mc("replay s.py run.json --report itf").json["states"]) == 4
    assert "tick" in mc("replay s.py run.json --report mermaid").out
    assert "3 steps (replayed trace)</summary>" in mc("replay s.py run.json --report html").out


def test_a_step_that_is_not_allowed_gives_no_verdict(mc: Mc, write: Write) -> None:
    mc(f"{CHECK} --report json -o run.json")
    write("s.py", SPEC.replace("% 4", "% 2"))
    done = mc("replay s.py run.json --json")
    assert (done.code, done.json["verdict"], done.json["exit_code"]) == (12, None, 12)
    assert "does not allow step 2" in done.out
    assert schema_errors(done.json) == []


def test_the_trace_is_not_overwritten(mc: Mc) -> None:
    mc(f"{CHECK} --report json -o run.json")
    saved = read("run.json")
    assert "MC373" in mc("replay s.py run.json --report html -o run.json").err
    assert read("run.json") == saved


def test_a_simulation_writes_each_trace_on_a_line(mc: Mc) -> None:
    done = mc("simulate s.py --length 2 --traces 3 --report itf")
    traces = [json.loads(line) for line in done.out.splitlines()]
    assert [(len(x["states"]), x["#meta"]["status"]) for x in traces] == [(3, "inconclusive")] * 3


def test_a_counterexample_comes_before_the_random_traces(mc: Mc) -> None:
    mc("simulate s.py --traces 3 --report itf -o all.json")
    first, *others = read("all.json").splitlines()
    assert others
    for options in ("", "--runs 1", "--full"):
        assert mc(f"simulate s.py {options} --report itf").out == f"{first}\n"
    assert json.loads(first)["#meta"]["property"] == "low"
    done = mc("replay s.py all.json")
    assert "allowed 3 steps" in done.flat
    assert "only the first" in done.flat


def test_the_trace_of_a_cover_is_not_reported_as_another_violation(mc: Mc, write: Write) -> None:
    write("s.py", SPEC.replace("self.n < 3", "self.n < 1"))
    mc(f"{CHECK} --property two --report json -o run.json")
    meta = mc("replay s.py run.json --property two --report itf").json["#meta"]
    assert (meta["property"], meta["status"]) == ("two", "reached")
