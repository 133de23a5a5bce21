"""Runs of one class, taken by another: what is followed, and what is said of it."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Final

import pytest

from modelcheck.commands.cross_replay import ClaimStatus, CrossReplay
from modelcheck.commands.replay import load_or_cross_replay
from modelcheck.explicit.traces.replay import ActionDisabled, UnknownAction, WrongArguments
from modelcheck.source.diagnostic import ConfigError

SPEC: Final = '''"""Clients ask, and are served."""

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula, Ordered, Spec, action, init, invariant, leads_to, oneof, require, temporal
)


class Client(Ordered, size=2):
    """Those who wait."""


class Service(Spec):
    """Serves whoever waits."""

    waiting: set[Client]

    @init
    def start(self) -> None:
        self.waiting = set()

    @action
    def ask(self, c: Client) -> None:
        require(c not in self.waiting)
        self.waiting.add(c)

    @action
    def serve(self, c: Client) -> None:
        require(c in self.waiting)
        self.waiting.remove(c)

    @invariant
    def one_at_a_time(self) -> bool:
        return len(self.waiting) <= 1

    @temporal
    def served(self, c: Client) -> Formula:
        return leads_to(lambda: c in self.waiting, lambda: c not in self.waiting)


class Fair(Service):
    """Puts nothing off for ever."""

    @action(fair="weak")
    def serve(self, c: Client) -> None:
        require(c in self.waiting)
        self.waiting.remove(c)


class Counting(Service):
    """Has a field and a parameter of its own."""

    asked: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.waiting = set()
        self.asked = oneof((3, 0))

    @action
    def ask(self, other: Client, c: Client) -> None:
        self.waiting.add(other)
        self.asked += 1
'''


def step(action: str | None, who: str | None, waiting: list[str] | None) -> dict[str, Any]:
    state = {} if waiting is None else {"waiting": waiting}
    return {"action": action, "arguments": {} if who is None else {"c": who}, "state": state}


START = step(None, None, [])
TWO = [START, step("ask", "Client1", ["Client1"]), step("ask", "Client2", ["Client1", "Client2"])]


@pytest.fixture
def taken(tmp_path: Path) -> Any:
    """Give what a class makes of a run that another class was saved with."""
    spec = tmp_path / "service.py"
    spec.write_text(SPEC, encoding="utf-8")

    def take(name: str, claim: str, steps: list[dict[str, Any]], **more: object) -> CrossReplay:
        entry = {"name": claim, "trace": steps, **more}
        report = {"schema": "modelcheck/1", "spec": "old.py::Old", "properties": [entry]}
        path = tmp_path / "run.json"
        path.write_text(json.dumps(report), encoding="utf-8")
        found = load_or_cross_replay(f"{spec}::{name}", (), path, None)
        assert isinstance(found, CrossReplay)
        return found

    return take


def test_a_claim_is_asked_again_of_a_run_that_is_allowed(taken: Any) -> None:
    found = taken("Service", "one_at_a_time", TWO)
    assert (found.attempted.refused, found.attempted.apart) == (None, None)
    assert found.standing is ClaimStatus.BROKEN
    assert taken("Service", "one_at_a_time", TWO[:2]).standing is ClaimStatus.HOLDS
    assert taken("Service", "of_the_other", TWO).standing is ClaimStatus.UNKNOWN


def test_fields_and_parameters_of_its_own_are_free(taken: Any) -> None:
    found = taken("Counting", "one_at_a_time", TWO)
    assert found.attempted.refused is None
    assert found.attempted.apart is None, "some guess leads to the state that was saved"
    last = found.attempted.trace.steps[-1].state
    assert last is not None
    assert last[1] in {2, 5}


def test_a_run_is_followed_beyond_the_first_difference(taken: Any) -> None:
    steps = [START, step("ask", "Client1", ["Client2"]), step("serve", "Client1", [])]
    found = taken("Service", "one_at_a_time", steps).attempted
    assert found.refused is None
    assert found.apart is not None
    assert (found.apart.step, found.trace.depth) == (1, 2)


@pytest.mark.parametrize(
    ("last", "why"),
    [
        (step("serve", "Client2", []), ActionDisabled),
        (step("pay", "Client2", []), UnknownAction),
        ({"action": "ask", "arguments": {"who": "Client2"}}, WrongArguments),
    ],
)
def test_the_first_step_that_is_not_allowed_ends_it(
    taken: Any, last: dict[str, Any], why: type
) -> None:
    found = taken("Service", "one_at_a_time", [*TWO[:2], last, *TWO])
    assert found.attempted.refused is not None
    assert (found.attempted.refused.step, type(found.attempted.refused.why)) == (2, why)
    assert found.standing is None


@pytest.mark.parametrize(("name", "standing"), [("Service", "BROKEN"), ("Fair", "HOLDS")])
def test_a_run_without_end_breaks_a_claim_only_if_it_is_fair(
    taken: Any, name: str, standing: str
) -> None:
    run = [*TWO, step("serve", "Client2", ["Client1"])]
    found = taken(name, "served", run, loop=1, binding={"c": "Client1"})
    assert found.standing is ClaimStatus[standing]
    assert (
        taken(name, "served", run, loop=2, binding={"c": "Client1"}).standing is ClaimStatus.HOLDS
    )


def test_a_run_of_another_protocol_is_refused(taken: Any) -> None:
    with pytest.raises(ConfigError, match="a report for Old, not for Service"):
        taken("Service", "entered", [{"action": None, "state": {"open": True}}])
