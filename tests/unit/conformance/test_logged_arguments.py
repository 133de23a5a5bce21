"""A parameter needs no domain if the log has its argument; no verdict rests on a missing one."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import modelcheck
from modelcheck.cli.main import run
from modelcheck.commands import conform as command
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.source.diagnostic import SpecError

BANK = """\
from dataclasses import dataclass
from typing import Annotated, NamedTuple
from annotated_types import Interval
from modelcheck import *

class Teller(Symmetric, size=1): ...

class Slip(NamedTuple):
    cents: Annotated[int, Interval(ge=0, le=10**6)]
    branch: Annotated[int, Interval(ge=0, le=10**6)]

@dataclass(frozen=True)
class Cheque:
    cents: int
    payer: str

@dataclass
class Till:
    cents: int

class Bank(Spec):
    balance: int = 0
    owner: str = "nobody"

    @action
    def deposit(self, amount: {type}) -> None:
        {body}

    @action
    def audit(self, teller: Teller) -> None:
        require(self.balance >= 0)
"""
KINDS = [
    ("int", "self.balance += amount", 250),
    ("int | None", "self.balance += 0 if amount is None else amount", 250),
    ("str", "self.owner = amount; self.balance += 250 if amount != 'x' else 0", "ann"),
    ("Slip", "self.balance += amount.cents", {"cents": 250, "branch": 7}),
    ("Cheque", "self.balance += amount.cents", {"cents": 250, "payer": "ann"}),
    ("float", "self.balance += int(amount * 100)", 2.5),
    ("tuple[int, ...]", "self.balance += sum(amount)", [200, 50]),
]
INT = BANK.format(type="int", body="self.balance += amount")
AUDIT = {"event": "audit", "teller": "a", "balance": 250}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


def check(spec: str, *events: dict, tail: str = "", **fields):
    Path("spec.py").write_text(spec)
    Path("a.jsonl").write_text("".join(f"{json.dumps(event)}\n" for event in events) + tail)
    (result,) = command.conform(ConformRequest("spec.py", ("a.jsonl",), **fields))
    return result


@pytest.mark.thorough
@pytest.mark.parametrize(("type_", "body", "amount"), KINDS)
def test_a_logged_argument_decides_the_verdict(type_: str, body: str, amount: object) -> None:
    spec, deposit = BANK.format(type=type_, body=body), {"event": "deposit", "amount": amount}
    assert check(spec, deposit, AUDIT, {**AUDIT, "teller": "b"}).verdict.value == "conforms"
    assert check(spec, {**deposit, "balance": 251}).verdict.value == "differs"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(("type_", "body"), [KINDS[0][:2], KINDS[2][:2]])
def test_an_argument_that_would_have_to_be_enumerated_is_inconclusive(
    type_: str, body: str
) -> None:
    spec = BANK.format(type=type_, body=body)
    for result in (
        check(spec, {"event": "deposit", "balance": 250}),
        check(spec, AUDIT, options=LogOptions(hidden=("deposit",))),
    ):
        assert result.verdict.value == "inconclusive"
        assert "`amount` is not logged" in result.reason


def test_the_lost_end_of_a_log_may_have_had_any_argument() -> None:
    Path("spec.py").write_text(INT)
    Path("a.jsonl").write_text('{"event": "audit", "teller": "a"}\n{"event": "depo')
    Path("b.jsonl").write_text(json.dumps(AUDIT) + "\n")
    (result,) = command.conform(ConformRequest("spec.py", ("a.jsonl", "b.jsonl")))
    assert result.verdict.value == "inconclusive"


def test_a_logged_string_beside_a_mutable_argument_does_not_differ() -> None:
    body = "require(till in self.tills); till.cents += len(amount)"
    spec = BANK.format(type="str, till: Till", body=body) + "    tills: list[Till] = [Till(0)]\n"
    result = check(spec, {"event": "deposit", "amount": "ann"})
    assert result.verdict.value == "inconclusive"
    assert "takes a mutable object" in result.reason


@pytest.mark.parametrize(
    "member",
    [
        "@action(timeout=True)\n    def close(self) -> None: self.balance = 0",
        "@invariant\n    def is_open(self) -> bool: return possible(self.deposit)",
        "@step_invariant\n    def is_paid(self) -> bool: return happened(self.deposit)",
        "@invariant\n    def differs(self, n: int) -> bool: return self.balance != n * n",
    ],
)
def test_a_spec_that_needs_every_value_is_refused(member: str) -> None:
    with pytest.raises(SpecError) as raised:
        check(f"{INT}    {member}\n", AUDIT)
    assert {diagnostic.code for diagnostic in raised.value.diagnostics} == {"MC161"}


@pytest.mark.thorough
def test_the_api_accepts_the_spec_that_check_refuses(capsys) -> None:
    check(INT, {"event": "deposit", "amount": 250}, AUDIT)
    assert modelcheck.conform("spec.py", "a.jsonl", parameters={"Teller": 2}).verdict == "conforms"
    assert run(["check", "spec.py"]) == 150
    assert "MC161" in capsys.readouterr().err
