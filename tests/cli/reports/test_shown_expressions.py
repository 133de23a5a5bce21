"""`--show` with Python expressions.  The expected values are worked out by hand."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

import pytest
from support.fixtures import ABANDONS_TASKS, Mc, Write

from modelcheck.results.verdict import Limits
from modelcheck.runner import shown_expressions

pytestmark = ABANDONS_TASKS

SPEC: Final = """
import asyncio
from modelcheck.components import EventLoop
from modelcheck.lang import *
LIMIT = 3
class Node(Symmetric, size=2): ...
class S(Spec):
    n: int = 0
    log: list[int] = []
    up: dict[Node, bool] = {{node: True for node in Node}}
    {extra}
    @action
    def tick(self):
        require(self.n < LIMIT)
        self.n += 1
        if self.n != 2:
            self.log.append(self.n)
        {effect}
    @invariant
    def low(self):
        return self.n < LIMIT
"""
FORMS: Final = {
    "compiled": ("", ""),
    "python_tier": ("ratio: float = 0.5", ""),
    "paths": ("loop: EventLoop = EventLoop()", "self.loop.start(asyncio.sleep(1))"),
}
CHECK: Final = "check s.py --engine python"


@pytest.fixture(autouse=True)
def spec(request: pytest.FixtureRequest, write: Write, monkeypatch: pytest.MonkeyPatch) -> None:
    extra, effect = FORMS[getattr(request, "param", "compiled")]
    monkeypatch.chdir(write("s.py", SPEC.format(extra=extra, effect=effect)).parent)
    # A pause of a busy test process must not leave values out.
    monkeypatch.setattr(shown_expressions, "EXPLANATION_LIMITS", Limits(seconds=60))


every_form = pytest.mark.parametrize("spec", FORMS, indirect=True)
LENGTHS: Final = (
    "0 start len(self.log): 0 1 tick len(self.log): 0 -> 1 2 tick 3 tick len(self.log): 1 -> 2"
)


@every_form
def test_a_value_is_printed_where_it_changes(mc: Mc) -> None:
    text = mc(CHECK, "--show", "len(self.log)").flat
    assert LENGTHS in re.sub(r" starts sleep#\d: sleep\(delay=\d\)", "", text)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "check s.py --engine native",
        "check s.py --hunt",
        "simulate s.py",
        "bmc s.py",
        "replay s.py run.json",
        "replay s.py run.itf.json",
    ],
)
def test_every_command_shows_it(mc: Mc, command: str) -> None:
    mc(f"{CHECK} --report json -o run.json")
    mc(f"{CHECK} --report itf -o run.itf.json")
    assert LENGTHS in mc(command, "--show", "len(self.log)").flat


@pytest.mark.thorough
@pytest.mark.parametrize("options", ["", "--for-all Node"])
def test_a_proof_shows_it(mc: Mc, write: Write, options: str) -> None:
    write("s.py", SPEC.format(extra="", effect="").replace("self.log.append(self.n)", "pass"))
    assert "self.n * 2: 4 -> 6" in mc(f"prove s.py {options}", "--show", "self.n * 2").flat


def test_fields_and_expressions_mix(mc: Mc) -> None:
    show = "n, max(self.n, LIMIT - 1), up[Node1], (self.up[Node2]), {x + 1 for x in self.log}"
    text = mc(CHECK, "--show", show).flat
    assert "n: 0 up[Node1]: True max(self.n, LIMIT - 1): 2 (self.up[Node2]): True" in text
    assert (
        "n: 2 -> 3 max(self.n, LIMIT - 1): 2 -> 3 {x + 1 for x in self.log}: {2} -> {2, 4}" in text
    )


def test_a_key_may_be_read_from_the_state(mc: Mc) -> None:
    assert "<raises IndexError> -> 1" in mc(CHECK, "--show", "self.log[self.n - 1]").flat
    assert "1 -> 3" in mc(CHECK, "--show", "self.log[len(self.log) - 1]").flat


@every_form
@pytest.mark.parametrize(
    ("expression", "text"),
    [
        ("6 // self.n", "<raises ZeroDivisionError> -> 6"),
        ("self.log.append(9)", "<changes the state>"),
        ("setattr(self, 'n', 9)", "<changes the state>"),
        ("__import__('sys').exit(3)", "<raises SystemExit>"),
        ("print('no' + 'ise')", "None"),
    ],
)
@pytest.mark.mostly_thorough
def test_a_wayward_expression_leaves_the_report_as_it_is(mc: Mc, expression, text) -> None:
    done = mc(CHECK, "--show", f"{expression},len(self.log),n")
    assert done.code == 12
    assert text in done.flat
    assert "noise" not in done.flat
    assert "n: 2 -> 3" in done.flat
    assert "len(self.log): 1 -> 2" in done.flat
    plain, shown = (mc(f"{CHECK} --json", *more).json for more in ((), ("--show", expression)))
    assert shown | {"seconds": 0} == plain | {"seconds": 0}


def test_an_endless_expression_is_given_up(mc: Mc, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shown_expressions, "EXPLANATION_LIMITS", Limits(seconds=0.2))
    done = mc(CHECK, "--show", "any(x for x in iter(int, 1))")
    assert done.code == 12
    assert "<not evaluated>" in done.flat


@pytest.mark.parametrize("spec", ["compiled", "python_tier"], indirect=True)
@pytest.mark.parametrize(
    ("expression", "cause", "fix"),
    [
        ("len(self.log", "'(' was never closed, at column 4", "write a Python expression"),
        ("len(log)", "there is no name `log`, at column 5", "write `self.log`"),
        ("len(self.logs)", "there is no field or method `logs`, at column 5", "did you mean `log`"),
        ("self.n + LIMT", "there is no name `LIMT`, at column 10", "did you mean `LIMIT`"),
        ("(await self.n)", "'await' outside", "write a Python expression"),
    ],
)
@pytest.mark.mostly_thorough
def test_a_bad_expression_is_refused(mc: Mc, expression: str, cause: str, fix: str) -> None:
    done = mc(CHECK, "--show", f"n,{expression}")
    assert (done.code, done.out) == (2, "")
    assert f"error[MC921]: cannot show `{expression}`: {cause}" in done.flat
    assert f"help: {fix}" in done.flat


@pytest.mark.parametrize("spec", ["compiled", "python_tier"], indirect=True)
def test_a_graph_is_projected_onto_it(mc: Mc) -> None:
    done = mc(f"{CHECK} --graph g.dot", "--show", "self.n % 2")
    assert "2 nodes, 2 edges" in done.flat
    assert "self.n % 2" in Path("g.dot").read_text(encoding="utf-8")


def test_an_expression_has_one_line_in_a_step(mc: Mc) -> None:
    text = mc(CHECK, "--show", "-self.n,-self.n,(self.n\n+ 1)").flat
    assert "1 tick -self.n: 0 -> -1 (self.n\\n+ 1): 1 -> 2 2 tick" in text
