"""A spec that is compiled on a presumption has the result of CPython, even if that is false."""

from __future__ import annotations

from typing import Final

import pytest
from support.fixtures import Write

import modelcheck
from modelcheck.cli.main import run
from modelcheck.commands.check.command import check
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Violated
from modelcheck.runner.request import CheckRequest

TICKETS: Final = """\
from modelcheck import Spec, action, final, invariant, require

FIRST = 0
LAST = 3
STEP = 1

def name(number):
    return f"job-{number}"

class Tickets(Spec):
    number: int = FIRST
    issued: set[str] = set()

    @action
    def issue(self):
        require(self.number != LAST)
        self.issued.add(name(self.number))
        self.number += STEP

    @final
    def done(self):
        return self.number == LAST

    @invariant
    def fresh(self):
        return name(self.number) not in self.issued

    @invariant
    def never_bad(self):
        return "job-9" not in self.issued
"""

RELAY: Final = """\
from typing import NamedTuple

from modelcheck import Spec, action, require

IS_GUARDED = True

class Message(NamedTuple):
    to: str

class Relay(Spec):
    leader: str | None = None
    term: int = 0
    last: str = ""
    sent: set[Message] = set()
    votes: dict[str, int] = {}

    def chosen(self) -> str:
        return self.leader

    @action
    def elect(self):
        self.leader, self.term = "a", 1

    @action
    def send(self):
        require(self.term == 1 or not IS_GUARDED)
        self.sent.add(Message(self.leader))
        self.votes[self.leader] = 1
        self.last = self.chosen()
        require(self.term < 2)
"""

REFINEMENT: Final = """\
from modelcheck import Spec, action, refines

class Lock(Spec):
    owner: str = "a"

    @action
    def keep(self):
        self.owner = "a"

class Leases(Spec):
    holder: str | None = "a"

    @action
    def expire(self):
        self.holder = None

    @refines(Lock)
    def owner(self, abstract: Lock) -> None:
        abstract.owner = self.holder
"""

MANIFEST: Final = """\
[models.default]
time = "fast"
result = "success"
distinctStates = 10
totalStates = 10
stateDepth = 9
holds = ["fresh", "never_bad"]
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("last", "step", "engine", "is_compiled"),
    [
        (3, 1, "python", True),
        (-12, -1, "python", True),
        (1300, 100, "python", False),
        pytest.param(40, 2, "native", True, marks=pytest.mark.thorough),
        pytest.param(1300, 100, "auto", False, marks=pytest.mark.thorough),
    ],
)
def test_a_table_grows_until_it_is_too_large(
    last: int, step: int, engine: str, is_compiled: bool, write: Write
) -> None:
    parameters = {"LAST": last, "STEP": step}
    result = modelcheck.check(write("spec.py", TICKETS), parameters=parameters, engine=engine)
    assert (result.verdict, result.figures.distinct) == ("holds", last // step + 1)
    assert bool(result.not_compiled) != is_compiled


@pytest.mark.thorough
def test_a_string_that_is_never_stored_causes_no_vacuity_report(write: Write) -> None:
    text = TICKETS.replace("self.issued.add(name(self.number))", "pass").replace(
        "name(self.number) not in self.issued", 'name(self.number) != "job-9" or self.number == 9'
    )
    result = modelcheck.check(
        write("spec.py", text), parameters={"LAST": 10}, claims=["fresh"], engine="python"
    )
    assert (result.verdict, result.untested, result.not_compiled) == ("holds", (), ())


def test_a_violation_outside_the_table_is_reported(write: Write) -> None:
    text = TICKETS.replace("self.issued.add(name(self.number))", "pass").replace(
        "name(self.number) not in self.issued", 'name(self.number) != "job-9"'
    )
    result = modelcheck.check(write("spec.py", text), parameters={"LAST": 10}, engine="python")
    assert result.claims["fresh"].verdict == "violated"


@pytest.mark.thorough
def test_a_bounded_check_finds_a_violation_beyond_the_first_table(write: Write) -> None:
    parameters = (("FIRST", "6"), ("LAST", "12"))
    path = str(write("spec.py", TICKETS))
    (outcome,) = check(CheckRequest(path, parameters, is_bounded=True), in_process=True)
    assert isinstance(outcome, Outcome)
    verdicts = {claim.name: claim.verdict for claim in outcome.result.properties}
    assert isinstance(verdicts["never_bad"], Violated)
    assert verdicts["never_bad"].trace.depth == 4


@pytest.mark.thorough
def test_a_bounded_check_evaluates_a_temporal_claim_beyond_the_table(write: Write) -> None:
    text = TICKETS.partition("    @invariant")[0].replace("self.issued.add(name(self.number))", "")
    text = text.replace("final, invariant", "always, eventually, final, temporal") + (
        "    @temporal\n    def moves_on(self):\n"
        '        return eventually(always(lambda: name(self.number) != "job-9"))\n'
    )
    parameters = (("FIRST", "8"), ("LAST", "9"))
    request = CheckRequest(str(write("spec.py", text)), parameters, is_bounded=True)
    (outcome,) = check(request, in_process=True)
    assert isinstance(outcome, Outcome)
    assert [*outcome.result.violated] == ["moves_on"]


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["python", pytest.param("auto", marks=pytest.mark.thorough)])
@pytest.mark.parametrize(("is_guarded", "states"), [(True, 3), (False, 6)])
def test_a_stored_none_sends_the_spec_to_the_python_tier(
    is_guarded: bool, states: int, engine: str, write: Write
) -> None:
    parameters = {"IS_GUARDED": is_guarded}
    result = modelcheck.check(write("spec.py", RELAY), parameters=parameters, engine=engine)
    assert (result.verdict, result.figures.distinct) == ("holds", states)
    assert bool(result.not_compiled) != is_guarded


@pytest.mark.thorough
def test_none_in_an_abstract_state_violates_the_refinement(write: Write) -> None:
    path = write("spec.py", REFINEMENT)
    result = modelcheck.check(f"{path}::Leases", engine="python")
    assert result.claims["owner"].verdict == "violated"


@pytest.mark.thorough
def test_a_comparison_of_dict_items_is_left_to_the_python_tier(write: Write) -> None:
    text = RELAY.replace("self.term < 2", "self.votes.items() == self.votes.items()")
    result = modelcheck.check(write("spec.py", text), engine="python")
    assert (result.verdict, result.figures.distinct) == ("holds", 3)


@pytest.mark.thorough
@pytest.mark.parametrize("proved", ["", 'proved = ["never_bad"]'], ids=["search", "proof"])
@pytest.mark.parametrize("guard", ["self.number != LAST", "0 <= self.number < LAST"])
def test_the_gate_grows_a_table_and_proves_a_claim_only_if_no_lookup_misses(
    proved: str, guard: str, capsys: pytest.CaptureFixture[str], write: Write
) -> None:
    text = TICKETS.replace("LAST = 3", "LAST = 9").replace("self.number != LAST", guard)
    path = write("spec.py", text)
    path.with_suffix(".toml").write_text(MANIFEST + proved, encoding="utf-8")
    status = run(["gate", str(path), "--workers", "1"])
    output = "".join(capsys.readouterr())
    assert (status != 0) == ("not 1-inductive" in output) == (bool(proved) and "!=" in guard)
    assert "not compiled" not in output
