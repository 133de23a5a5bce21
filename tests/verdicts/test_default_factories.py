"""A field's `default_factory` gives its value before `@init`, with or without `@dataclass`."""

import json

import pytest

from modelcheck.cli.main import run

SPEC = """
from dataclasses import dataclass, field
from modelcheck import Spec, action, init, invariant, oneof

class Base:
    {inherited}

{decorator}
class Votes(Base, Spec):
    voted: set[int] = field(default_factory={factory})
    leader: int = 0

    {init}
    def start(self):
        self.leader = oneof(range(2))

    @action
    def vote(self):
        self.voted.add(self.leader)

    @invariant
    def few_votes(self):
        return self.voted <= {{0, 1}}
"""
PARTS = {"inherited": "pass", "decorator": "@dataclass", "factory": "set", "init": "@init"}
CHOOSING = "lambda: {oneof([0, 1])}"


@pytest.fixture
def check(tmp_path, capsys):
    def report(**parts: str):
        (path := tmp_path / "s.py").write_text(SPEC.format_map(PARTS | parts), "utf-8")
        run(["check", str(path), "--json", "--cross-check", "all"])
        return json.loads(capsys.readouterr().out)

    return report


@pytest.mark.thorough
@pytest.mark.parametrize("parts", [{}, {"decorator": ""}, {"inherited": "voted = {7}"}])
def test_init_runs_after_the_factory(check, parts):
    report = check(**parts)
    assert (report["verdict"], report["distinct"]) == ("holds", 4)


@pytest.mark.thorough
def test_without_init_only_the_constructor_calls_the_factory(check):
    report = check(init="@action", factory=CHOOSING)
    assert (report["verdict"], report["distinct"]) == ("holds", 6)  # 3 sets, 2 leaders


@pytest.mark.parametrize("factory", [CHOOSING, "lambda: {1 // 0}"])
def test_a_factory_that_chooses_or_raises_before_init_is_refused(check, factory):
    assert "the default of `voted`" in check(factory=factory)["findings"][0]["message"]
