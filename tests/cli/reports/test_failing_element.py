"""For a false `all(...)`, `because` names the element that fails."""

from __future__ import annotations

import textwrap
from typing import Final

import pytest
from support.fixtures import ABANDONS_TASKS, Mc, Write

pytestmark = ABANDONS_TASKS

SPEC: Final = """
import asyncio
from modelcheck.components import EventLoop
from modelcheck.lang import *
class S(Spec):
    xs: list[int] = [0, 1, 0]
    d: dict[str, int] = {{"a": 0, "b": 5}}
    {extra}
    @action
    def go(self):
        require(self.small(0) and self.all_small(9))
        self.xs[1] = 7
        {effect}
    def small(self, v: int) -> bool:
        return v < 2
    def all_small(self, limit: int) -> bool:
        ys = self.xs
        return all(y < limit for y in ys)
    @{kind}
    def ok(self{parameters}) -> bool:
{body}
"""
COMPILED: Final = ("", "")
TIER: Final = ("ratio: float = 0.5", "")
PATHS: Final = ("loop: EventLoop = EventLoop()", "self.loop.start(asyncio.sleep(1))")


def because(
    mc: Mc, write: Write, form: tuple[str, str], body: str, kind="invariant", parameters=""
) -> str:
    body = textwrap.indent(body, " " * 8)
    text = SPEC.format(extra=form[0], effect=form[1], body=body, kind=kind, parameters=parameters)
    done = mc("check --engine python", write("s.py", text))
    assert done.code == 12
    return done.flat_out.partition("because")[2].partition(" model ")[0]


@pytest.mark.parametrize("form", [COMPILED, TIER], ids=["compiled", "python_tier"])
@pytest.mark.parametrize(
    ("body", "parts"),
    [
        ("return all(all(x + v < 9 for v in self.d.values()) for x in self.xs)", "x = 7|v = 5"),
        ("return all(self.small(x) for i, x in enumerate(self.xs) if i)", "i = 1, x = 7|7 < 2"),
        ("return self.all_small(limit=3)", "y = 7|7 < 3"),
        ("good = all(x < 2 for x in self.xs)\nreturn good and len(self.xs) > 0", "x = 7|7 < 2"),
        ("return all([x < 2 for x in self.xs])", "x = 7|7 < 2"),
        ("return all({x < 2 for x in self.xs})", "x = 7|7 < 2"),
        ("return all(map(self.small, self.xs))", "element = 7"),
        ("return bool(all(x < 2 for x in self.xs))", "x = 7|7 < 2"),
        (
            (
                "for k in self.d:\n    if not all(x + self.d[k] < 9 for x in self.xs):\n"
                "        return False\nreturn True"
            ),
            'k = "b"|x = 7|12 < 9',
        ),
    ],
    ids=["nested", "filter", "helper", "local", "list", "set", "map", "bool", "loop"],
)
@pytest.mark.mostly_thorough
def test_the_failing_element_is_named(mc: Mc, write: Write, form, body: str, parts: str) -> None:
    text = because(mc, write, form, body)
    assert [part for part in parts.split("|") if part not in text] == []


@pytest.mark.parametrize(
    ("body", "element"),
    [
        ("oks = [x < 2 for x in self.xs]\nreturn all(oks)", "for index = 1"),
        ("return all({k: self.xs[1] < 7 + v for k, v in self.d.items()}.values())", 'key = "a"'),
        (
            "for k in self.d:\n  if self.xs[1] > 5 + self.d[k]:\n    return False\nreturn True",
            'for k = "a" self.xs[1] > 5 + self.d[k] is true 7 > 5',
        ),
    ],
    ids=["index", "key", "first_of_a_search"],
)
def test_the_python_tier_names_an_index_or_a_key(mc, write, body: str, element: str) -> None:
    assert element in because(mc, write, TIER, body)


def test_it_is_named_with_a_binding_and_an_old_state(mc: Mc, write: Write) -> None:
    body = "return flag or all(a == b for a, b in zip(old(self).xs, self.xs))"
    assert "a = 1, b = 7" in because(mc, write, TIER, body, "step_invariant", ", flag: bool")


def test_it_is_named_if_the_states_hold_suspended_code(mc: Mc, write: Write) -> None:
    assert "for x = 7" in because(mc, write, PATHS, "return all(x < 2 for x in self.xs)")


@pytest.mark.parametrize("form", [COMPILED, TIER], ids=["compiled", "python_tier"])
@pytest.mark.parametrize(
    "body",
    [
        "good = all(x < 1 for x in self.xs)\ngood = self.xs[1] < 2\nreturn good",
        "return not all(x < 1 for x in self.xs[:1]) or self.xs[1] < 2",
    ],
    ids=["reassigned", "true"],
)
def test_an_all_that_does_not_fail_the_claim_is_not_blamed(mc, write, form, body: str) -> None:
    text = because(mc, write, form, body)
    assert "x = 1" not in text
    assert "x = 7" not in text


@pytest.mark.parametrize(
    ("body", "falsehood"),
    [
        ("oks = (x != 7 for x in self.xs * 9)\nreturn all(oks)", "index"),
        ("oks = {x < 2 for x in self.xs}\nreturn all(oks)", "index"),
        ("top = 2\ngood = all(x < top for x in self.xs)\ntop = 0\nreturn good", "x = 0"),
        ("ys = [*self.xs]\ngood = all(y < 2 for y in ys)\nys.insert(0, 9)\nreturn good", "y = 9"),
        (
            "ys = self.xs * 9\nfor i in 0, 1:\n  if ys.pop(0) > 5:\n    return False\nreturn True",
            " 0 > 5",
        ),
        (
            "n = 5\nfor x in self.xs:\n  if x > n:\n    n = x\n    return False\nreturn True",
            "7 > 7",
        ),
        (
            "seen = {7}\nreturn all(not (x in seen or seen.add(x)) for x in self.xs[:2])",
            "x = 0",
        ),
    ],
    ids=["iterator", "set", "rebound", "mutated", "effect", "assigned_after_the_test", "seen"],
)
@pytest.mark.mostly_thorough
def test_locals_that_have_changed_do_not_explain_a_claim(mc, write, body, falsehood) -> None:
    assert falsehood not in because(mc, write, TIER, body)
