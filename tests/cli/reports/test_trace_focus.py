"""Shortened traces, `--show`, and lassos that stop at a bound of the model."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Final, TypeAlias

import pytest
from support.fixtures import Mc, Write

from modelcheck.ir.values import Atom, BagValue, Record
from modelcheck.report.diagrams.data_flow import unrelated_steps
from modelcheck.report.step_table import ElidedSteps, elide_steps
from modelcheck.report.traces.projection import parse_projection
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.trace import Step, Trace

Runner: TypeAlias = Callable[[str, str, int], str]

LEASE: Final = """
MAX = 3
class S(Spec):
    now: int = 0
    expires: int | None = None
    probe: bool = False
    EXTRA
    @action(fair="weak")
    def tick(self):
        require(self.now < MAX)
        self.now += 1
    @action
    def grant(self):
        require(self.expires is None)
        self.expires = self.now + 1
    @action(fair="weak")
    def expire(self):
        require(self.expires is not None and self.now >= self.expires)
        self.expires = None
    @action(fair="weak")  # sweep
    def sweep(self):
        self.probe = not self.probe
    @temporal
    def released(self):
        return leads_to(lambda: self.expires is not None, lambda: self.expires is None)
"""
STUTTERING: Final = LEASE.replace('(fair="weak")  # sweep', "")

NODES: Final = """
class Id(Symmetric, size=2): ...
@dataclass
class Node:
    term: int = 0
    votes: int = 0
class S(Spec):
    nodes: dict[Id, Node] = {i: Node() for i in Id}
    EXTRA
    @action
    def elect(self, i: Id):
        self.nodes[i].term += 1
        self.nodes[i].votes += 1
    @invariant
    def idle(self):
        return any(self.nodes[i].term == 0 for i in Id)
"""

PING: Final = """
class Ping(NamedTuple):
    n: int
class S(Spec):
    stage: int = 0
    network: set[Ping] = set()
    done: bool = False
    EXTRA
    @action
    def send(self):
        self.network.add(Ping(1))
    @action
    def receive(self, m: Ping):
        require(m in self.network)
        self.done = True
    @invariant
    def waiting(self):
        return not self.done
"""


@pytest.fixture(params=["", "ratio: float = 0.5"], ids=["compiled", "python_tier"])
def output_of(
    request: pytest.FixtureRequest,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    mc: Mc,
    write: Write,
) -> Runner:
    monkeypatch.chdir(tmp_path)

    def output(source: str, command: str, exit_code: int) -> str:
        imports = "from dataclasses import dataclass\nfrom typing import NamedTuple\n"
        text = f"{imports}from modelcheck.lang import *\n{source}"
        write("s.py", text.replace("EXTRA", request.param))
        name, *flags = command.split()
        flags += ["--engine", "python"] if name == "check" else []
        done = mc(name, "s.py", *flags)
        assert done.code == exit_code
        return done.flat

    return output


@pytest.mark.thorough
def test_a_lasso_names_a_disabled_action_and_a_constraint_that_works(output_of: Runner) -> None:
    text = output_of(LEASE, "check", 13)
    assert "disabled throughout the loop" in text
    assert "self.now < MAX is false: 3 < 3" in text
    assert "sweep()" not in text
    (body,) = re.findall(r"`--within`: (return \S+ \S+ \S+)", text)
    fixed = LEASE.replace("require(self.now < MAX)", "")
    fixed += f"    @constraint\n    def bounded(self):\n        {body}\n"
    assert "holds within" in output_of(fixed, "check --within bounded", 0)


@pytest.mark.thorough
def test_the_page_of_a_lasso_has_the_advice(output_of: Runner) -> None:
    assert "<li>tick is stopped by `self.now &lt; MAX`" in output_of(
        LEASE, "check --report html", 13
    )


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("guard", ["MAX > self.now", "not self.now >= MAX"])
def test_stuttering_at_a_bound_does_not_advise_fairness(output_of: Runner, guard: str) -> None:
    text = output_of(STUTTERING.replace("self.now < MAX", guard), "check", 13)
    assert "return self.now <= MAX help" in text
    assert 'add `fair="weak"`' not in text


@pytest.mark.mostly_thorough
def test_a_guard_that_an_unfair_step_makes_true_is_no_bound(output_of: Runner) -> None:
    text = output_of(STUTTERING.replace("self.probe = not self.probe", "self.now = 0"), "check", 13)
    assert "@constraint" not in text
    assert 'add `fair="weak"`' in text


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check", "simulate", "replay run.json"])
def test_show_selects_an_attribute_and_refuses_unknown_names(
    output_of: Runner, command: str
) -> None:
    output_of(NODES, "check --report json -o run.json", 12)
    exit_code = 0 if "replay" in command else 12
    for show, count in (("nodes.term", 2), ("nodes[Id2].term", 1)):
        table = output_of(NODES, f"{command} --show {show}", exit_code).partition("what changes")[2]
        assert table.count("].term: 0 -> 1") == count
        assert "].votes" not in table
    assert "did you mean `term`" in output_of(NODES, f"{command} --show nodes.trem", 2)
    assert "did you mean `nodes`" in output_of(NODES, f"{command} --show node", 2)


@pytest.mark.thorough
def test_a_long_trace_keeps_the_middle_steps_that_the_violation_needs(output_of: Runner) -> None:
    chain = "".join(
        f"    @action\n    def a{n}(self):\n        require(self.stage == {n})\n"
        f"        self.stage = {n + 1}\n"
        for n in range(35)
    )
    source = PING.replace("def send(self):", "def send(self):\n        require(self.stage == 35)")
    text = output_of(source + chain, "check", 12)
    assert all(f" a{n} " in text for n in range(35))


def test_a_step_is_unrelated_unless_its_data_reaches_the_claim(output_of: Runner) -> None:
    source = f"{PING}    @action\n    def idle(self):\n        self.stage = 1 - self.stage\n"
    output_of(source, "check", 12)
    spec = prepare_single_spec("s.py", ())
    module, ping = spec.loaded.module, Record("Ping", ("n",), (1,))
    empty, sent = frozenset[Record](), frozenset({ping})
    extra = () if module.has_bodies else (None,)
    steps = [
        Step(None, (), (), (0, empty, False, *extra)),
        Step("idle", (), (), (1, empty, False, *extra)),
        Step("send", (), (), (1, sent, False, *extra)),
        Step("idle", (), (), (0, sent, False, *extra)),
        Step("receive", (("m", ping),), (), (0, sent, True, *extra)),
    ]
    claim = module.claims[0].function
    assert unrelated_steps(module, spec.loaded.sources, Trace((*steps,)), claim) == {1, 3}


def test_only_the_steps_around_a_needed_one_are_omitted() -> None:
    rows = elide_steps([f"a{n}" for n in range(41)], 1, 40, {15})
    assert rows == [*range(1, 9), ElidedSteps(9, 14), 15, ElidedSteps(16, 28), *range(29, 41)]


LEAK: Final = """
class S(Spec):
    used: int = 0
    held: bool = False
    EXTRA
    @action(fair="weak")
    def acquire(self):
        require(not self.held and self.used < 2)
        self.used += 1
        self.held = True
    @action(fair="weak")
    def release(self):
        if self.held and oneof([True, False]):
            self.used -= 1
        self.held = False
    @temporal
    def served(self):
        return leads_to(lambda: not self.held, lambda: self.held)
"""


@pytest.mark.thorough
def test_a_counter_that_is_also_decremented_is_no_bound(output_of: Runner) -> None:
    assert "@constraint" not in output_of(LEAK, "check", 13)
    assert "@constraint" in output_of(LEAK.replace("self.used -= 1", "pass"), "check", 13)


RECORD_KEYS: Final = """
class Key(NamedTuple):
    a: int
    b: int
    c: int = 0
class S(Spec):
    hits: dict[Key, int] = {Key(1, 2): 0}
    EXTRA
    @action
    def hit(self):
        self.hits[Key(1, 2)] += 1
    @invariant
    def unused(self):
        return self.hits[Key(1, 2)] == 0
"""


@pytest.mark.parametrize("key", ["Key(1,2,0)", "Key(a=1,b=2)"])
def test_show_accepts_a_record_key_by_position_or_by_name(output_of: Runner, key: str) -> None:
    assert "hits[Key(a=1, b=2)]: 0 -> 1" in output_of(RECORD_KEYS, f"check --show hits[{key}]", 12)


def test_show_escapes_an_absent_key(output_of: Runner) -> None:
    assert "\a" not in output_of(RECORD_KEYS, "check --show hits[\a]", 12)


@pytest.mark.thorough
def test_the_page_of_a_lasso_folds_the_disabled_actions_but_not_the_advice(
    output_of: Runner,
) -> None:
    page = output_of(LEASE, "check --report html", 13)
    assert re.search(r"<details><summary>disabled throughout the loop", page)
    visible = re.sub(r"<details>.*?</details>", "", page)
    assert "MAX is false" not in visible
    assert "<li>tick is stopped by" in visible


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check", "check --report html"])
def test_a_lasso_lists_calls_with_the_same_false_guard_once(
    output_of: Runner, command: str
) -> None:
    source = f"""class Id(Symmetric, size=2): ...{LEASE}
    owners: set[Id] = set()
    @action(fair="weak")
    def same(self, i: Id):
        require(self.now < 0)
        self.owners.add(i)
    @action(fair="weak")
    def different(self, i: Id):
        require(i in self.owners)
        self.owners.remove(i)
"""
    text = output_of(source, command, 13).partition("<summary>Text report")[0]
    assert "same(Id1), same(Id2) s.py:" in text
    assert text.count("self.owners is false") == 2


def test_an_early_return_is_explained_without_a_second_conjunction(output_of: Runner) -> None:
    body = "if self.done:\n            return False\n        return True"
    assert "because since" not in output_of(PING.replace("return not self.done", body), "check", 12)


def test_a_projection_shows_the_object_behind_a_reference() -> None:
    fields = [SimpleNamespace(name=name, type=None) for name in ("bag", "alias")]
    bag = BagValue([(1, 2)])
    state = bag, Atom("reference", "<self.bag>", 0)
    assert parse_projection(fields, "alias,alias[1],alias[7]").project(state) == (bag, 2, 0)
    assert parse_projection(fields, None).project(state) == state
