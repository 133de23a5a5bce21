"""Every resumption is a step for fairness, in every engine.

The oracle is the same spec with a bit that each resumption toggles, which has no spins.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from random import Random
from textwrap import dedent, indent

import pytest
from support.engines import load_program
from support.fixtures import Mc, Write
from support.fuzzing import fuzz_spec_count
from support.oracles.tlc import needs_tlc, run_tlc

from modelcheck.liveness.native import checker as native_checker
from modelcheck.liveness.quotient import selection
from modelcheck.results.verdict import Holds, Violated
from modelcheck.runner.drivers import native

pytestmark = pytest.mark.thorough_except(
    "test_bmc_counts_spins[retry]",
    "test_bmc_counts_spins[strong_poll]",
    "test_bmc_counts_spins[flag_stays]",
)

TEMPLATE = """\
from modelcheck.lang import *

class T(Symmetric, size=2): ...

class Retry(Spec):
    flag: bool = False
    bit: bool = False

    @action(fair="weak")
    def flip(self) -> None:
        require({flips})
        self.flag = not self.flag

    @process({ids}, fair="{fair}")
    def p(self, t: {cls}) -> Steps:
        while True:
{body}

    @final
    def anywhere(self) -> bool:
        return True

    @temporal
    def progress(self) -> Formula:
        return eventually(lambda: {goal})
"""
ALL_DONE = 'all(self.p[t].at("done") for t in {ids})'
EACH = """
    @temporal
    def leaves(self, t: T) -> Formula:
        return leads_to(lambda: self.p[t].at("a"), lambda: not self.p[t].at("a"))
"""
RETRY = 'yield "a"\nif oneof(bool): return'
POLL = 'yield "a"\nif self.flag: return'
TESTS = ("True", "self.flag", "not self.flag", "oneof(bool)", "self.flag or oneof(bool)")
EFFECTS = ("pass", "pass", "self.flag = True", "require(self.flag)", "require(not self.flag)")


def spec(body: str, fair="weak", flips="self.bit", ids="T", goal=ALL_DONE) -> str:
    body, cls, goal = indent(body, " " * 12), "T" if ids == "T" else "int", goal.format(ids=ids)
    return TEMPLATE.format(body=body, fair=fair, flips=flips, ids=ids, cls=cls, goal=goal)


@pytest.fixture
def output_of(mc: Mc, write: Write):
    def command(text: str, name: str, *options: str) -> str:
        done = mc(name, write("retry.py", text), *options)
        return done.out or done.err

    return command


def verdicts(output_of, text: str, *command: str) -> dict[str, str]:
    report = json.loads(output_of(text, *command, "--keep-going", "--json"))
    assert "properties" in report, str(report)
    return {x["name"]: x["verdict"] for x in report["properties"] if x["kind"] == "temporal"}


@pytest.mark.parametrize("seed", range(fuzz_spec_count(3)))
def test_the_engines_agree_with_a_toggling_bit(seed: int, output_of, monkeypatch) -> None:
    choice = Random(seed).choice  # noqa: S311  # reproducible
    loops = (
        f'while True:\n  yield "{label}"\n  #\n  {choice(EFFECTS)}\n  if {choice(TESTS)}: break\n'
        for label in "ab"
    )
    body = "".join(loops) + choice(("return", "if self.flag: return"))
    text = spec(body, choice(("weak", "strong")), choice(("True", "not self.flag"))) + EACH
    python = "check", "--engine", "python"
    expected = verdicts(output_of, text.replace("#", "self.bit = not self.bit"), *python)
    assert {*expected.values()} <= {"holds", "violated"}
    assert verdicts(output_of, text, *python) == expected
    assert verdicts(output_of, text, "check", "--engine", "native") == expected
    tier = text.replace("    bit:", "    ratio: float = 0.5\n    bit:")
    assert verdicts(output_of, tier, "check") == expected
    monkeypatch.setattr(native, "_MIN_QUOTIENT_ORDER", 1)
    monkeypatch.setattr(selection, "_MIN_ORBIT_SIZE", 0)
    monkeypatch.setattr(selection.Quotient, "count_node", lambda _: None)
    monkeypatch.delattr(native_checker, "_search_all_states")  # so only the quotient is left
    assert verdicts(output_of, text, "check", "--engine", "native") == expected
    monkeypatch.setattr(selection, "_MIN_NATIVE_ORBITS", 0)
    assert verdicts(output_of, text, "check", "--engine", "native") == expected


ONE_SPINS = 'yield "a"\nif t == 0 or oneof(bool): return'
KNOWN = {
    "retry": (spec(RETRY), "violated"),
    "other_spins": (spec(ONE_SPINS, ids="range(2)", goal='self.p[0].at("done")'), "holds"),
    "strong_poll": (spec(POLL, "strong", "True"), "violated"),
    "flag_stays": (spec(POLL, "strong", "not self.flag"), "holds"),
}


@pytest.mark.parametrize("name", KNOWN)
def test_bmc_counts_spins(name: str, output_of) -> None:
    text, verdict = KNOWN[name]
    assert verdicts(output_of, text, "bmc", "--max-depth", "5") == {"progress": verdict}


@pytest.mark.parametrize("name", ["retry", "other_spins"])
def test_the_monitor_of_a_store_counts_spins(name: str, output_of, tmp_path: Path) -> None:
    text, verdict = KNOWN[name]
    assert verdicts(output_of, text, "check", "--store", str(tmp_path / "s")) == {
        "progress": verdict
    }


@needs_tlc
@pytest.mark.parametrize("name", KNOWN)
def test_tlc_counts_spins(name: str, output_of, tmp_path: Path) -> None:
    text, verdict = KNOWN[name]
    output_of(text, "export", "-o", str(tmp_path), "--symmetry", "off")
    answer = run_tlc(tmp_path, "Retry.tla", "Retry.cfg")
    assert answer.verdict is (Holds if verdict == "holds" else Violated)


@pytest.mark.parametrize(
    "text",
    [
        spec(RETRY),
        spec(POLL, "strong", "True", "range(2)"),
        spec('yield "a"\nif oneof(bool): self.flag = True', goal="self.flag"),
        spec(RETRY, ids="(-1, 1)"),
        "from enum import Enum\nclass E(Enum):\n    A = 1\n    B = 2\n"
        + spec(RETRY, ids="(E.A,)").replace("t: int", "t: E"),
    ],
    ids=["retry", "poll", "timer", "similar_identifiers", "part_of_an_enum"],
)
def test_the_suggested_fairness_makes_the_claim_hold(text: str, output_of) -> None:
    report = output_of(text, "check", "--engine", "python")
    assert "resumed again and again" in report
    for method in re.findall(r" +@fair.*\n.*\n.*\n", report):
        text += indent(dedent(method), "    ")
    assert verdicts(output_of, text, "check", "--engine", "python") == {"progress": "holds"}
    assert "violated" not in output_of(text, "check", "--engine", "python")


def test_why_does_not_call_a_spinning_process_starved(output_of) -> None:
    report = output_of(spec(RETRY), "why")
    assert "never taken" not in report
    assert '@fair("strong")' in report


def test_only_a_label_that_can_follow_itself_may_spin(tmp_path: Path) -> None:
    path = tmp_path / "retry.py"
    path.write_text(spec('yield "a"\nwhile self.flag:\n  yield "b"\nreturn'), encoding="utf-8")
    assert [x.name for x in load_program(path, "Retry").module.actions if x.may_spin] == ["p_b"]
