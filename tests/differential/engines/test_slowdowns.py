"""Whatever leaves compiled code, or turns symmetry reduction off, has a line and a reason."""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from pathlib import Path
from typing import Final
from unittest.mock import patch

import pytest
from support.engines import load_program, native_options

from modelcheck.api.result_conversion import to_check_result
from modelcheck.commands.check.command import check as check_file
from modelcheck.engines.native.abi.bailouts import Bailout
from modelcheck.engines.options import Options, OptLevel
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.results.outcome import Outcome
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import Result
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.native_simulation import simulate_natively
from modelcheck.runner.drivers.python import explore as explore_in_python
from modelcheck.runner.request import CheckRequest

pytestmark = pytest.mark.thorough_except(
    "test_a_local_counter_keeps_symmetry",
    "test_an_update_that_is_checked_afterwards_stays_on_the_fast_path",
    "test_a_constant_that_leaves_no_symmetry_is_named",
    "test_a_simulation_reports_the_same_causes",
)

SPECS: Final = '''"""Specs that are slow to check."""

from collections import Counter
from typing import Annotated, Final

from annotated_types import Interval, MaxLen

from modelcheck.lang import *


class Node(Symmetric, size=3): ...


WEIGHT: Final = each(Node, (1, 2, 3))


class Phases(Spec):
    n: Annotated[int, Interval(ge=0, le=7)]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def tick(self) -> None:
        require(self.n < 7)
        if self.n == 1:
            self.overshoot()
        if self.n in {2, 3}:
            require(self.n * 2**62 > 0)  # overflow
        if self.n == 4:
            for _ in range(70):
                require(oneof([True]))  # choices
        self.n += 1

    def overshoot(self) -> None:
        self.n += 8  # bounds
        self.n -= 8

    @invariant
    def positive(self) -> bool:
        return self.n != 6 or (self.n + 1) * 2**62 > 0  # claim

    @final
    def done(self) -> bool:
        return 14 // self.n == 2  # final


class Votes(Spec):
    votes: dict[Node, bool]

    @init
    def start(self) -> None:
        self.votes = {}

    @action(fair="weak")
    def vote(self, n: Node) -> None:
        self.votes[n] = True


class Skipped(Votes):
    @step_invariant
    def known(self) -> bool:
        new = [n for n in self.votes if n not in old(self).votes]
        return any([True][i] for _ in Node for i in [0, len(new)])  # skipped


class Raising(Votes):
    @action
    def revoke(self, n: Node) -> None:
        require(len(self.votes) == 1)
        del self.votes[n]  # raises


class Weighted(Votes):
    @invariant
    def light(self) -> bool:
        return sum(WEIGHT[n] for n in self.votes) <= 6  # constant


class Tally(Votes):
    @action
    def count(self, v: bool) -> None:
        tally = Counter(self.votes.values())
        tally[v] += 1
        require(tally[v] >= 4)


class Checked(Spec):
    sent: dict[Node, Annotated[int, Interval(ge=0, le=2)]]
    recent: Annotated[list[bool], MaxLen(1)]

    @init
    def start(self) -> None:
        self.sent = {n: 0 for n in Node}
        self.recent = []

    @action
    def send(self, n: Node) -> None:
        self.sent[n] += 1
        require(self.sent[n] <= 2)

    @action
    def log(self, v: bool) -> None:
        self.recent.append(v)
        if len(self.recent) == 1:
            return
        if len(self.recent) > 1:
            self.recent.pop(0)


class Live(Votes):
    @temporal
    def ends(self) -> Formula:
        return eventually(lambda: len(self.votes) * 2**62 > 2**62)  # atom


class Many(Spec):
    n: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.n = oneof(range(10)) * 2**62 // 2**62  # initial

    @action
    def stay(self) -> None:
        self.n = self.n
'''

ALL: Final = Options(keep_going=True)


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("slow") / "slow.py"
    path.write_text(SPECS, encoding="utf-8")
    return path


def check(path: Path, name: str, workers: int = 1, *, is_symmetric: bool = True) -> Result:
    native = native_options(workers, is_symmetric=is_symmetric, opt_level=OptLevel.NONE)
    return explore(load_program(path, name), ALL, native)


def by_comment(result: Result) -> dict[str, tuple[str, tuple[Effect, ...], int]]:
    """Return each slowdown under the comment on its line."""
    lines = SPECS.splitlines()
    return {
        lines[each.cause.span.line - 1].partition("# ")[2]: (
            each.cause.reason,
            each.effects,
            each.steps,
        )
        for each in result.slowdowns
    }


def test_each_cause_has_its_line_and_its_steps(path: Path) -> None:
    result, slow = check(path, "Phases"), (Effect.SLOW_PATH,)
    assert by_comment(result) == {
        "final": (Bailout.DIVISION.value[0], slow, 1),
        "bounds": (Bailout.BOUNDS.value[0], slow, 1),
        "overflow": (Bailout.OVERFLOW.value[0], slow, 2),
        "choices": (Bailout.CHOICES.value[0], slow, 1),
        "claim": (Bailout.OVERFLOW.value[0], slow, 1),
    }
    assert check(path, "Phases", workers=3).slowdowns == result.slowdowns
    assert replace(result, engine="python") == explore_in_python(load_program(path, "Phases"), ALL)


def test_a_simulation_reports_the_same_causes(path: Path) -> None:
    walk, native = SimulationOptions(1, 10, seed=1), native_options(opt_level=OptLevel.NONE)
    steps = by_comment(simulate_natively(load_program(path, "Phases"), walk, native))
    assert {name: each[2] for name, each in steps.items()} == {
        "final": 1,
        "bounds": 1,
        "overflow": 2,
        "choices": 1,
        "claim": 1,
    }


def test_an_error_that_depends_on_the_order_turns_symmetry_off(path: Path) -> None:
    expected = Bailout.INDEX.value[0], (Effect.NO_SYMMETRY,), 0
    assert by_comment(check(path, "Skipped")) == {"skipped": expected}


def test_an_evaluation_error_is_one_cause_with_both_effects(path: Path) -> None:
    ((comment, (reason, effects, steps)),) = by_comment(check(path, "Raising")).items()
    assert (comment, reason.partition(":")[0]) == ("raises", "KeyError")
    # Three states have one vote; each has three votes and one revocation that does not raise.
    assert (effects, steps) == ((Effect.NO_SYMMETRY, Effect.SLOW_PATH), 12)


def test_a_constant_that_leaves_no_symmetry_is_named(path: Path) -> None:
    reason = "with this constant, no two elements of `Node` are interchangeable"
    assert by_comment(check(path, "Weighted")) == {"constant": (reason, (Effect.NO_SYMMETRY,), 0)}


def test_a_local_counter_keeps_symmetry(path: Path) -> None:
    result = check(path, "Tally")
    assert (result.statistics.distinct, result.slowdowns) == (4, ())


def test_an_update_that_is_checked_afterwards_stays_on_the_fast_path(path: Path) -> None:
    result = check(path, "Checked")
    # Ten multisets of three counts from 0 to 2, and three lists.
    assert (result.statistics.distinct, result.slowdowns) == (30, ())


def test_a_bailout_in_a_temporal_claim_has_its_line(path: Path) -> None:
    with patch("modelcheck.liveness.native.checker._NATIVE_THRESHOLD", 0):
        result = check(path, "Live", is_symmetric=False)
    assert by_comment(result) == {"atom": (Bailout.OVERFLOW.value[0], (Effect.LIVENESS,), 0)}


def test_a_bailout_in_init_has_its_line(path: Path) -> None:
    with patch("modelcheck.engines.native.search.initial_states.JIT_THRESHOLD", 0):
        result = check(path, "Many")
    expected = Bailout.OVERFLOW.value[0], (Effect.INITIAL_STATES,), 0
    assert (by_comment(result), result.statistics.distinct) == ({"initial": expected}, 10)


def test_the_note_the_json_and_the_api_agree(path: Path) -> None:
    (outcome,) = check_file(CheckRequest(f"{path}::Phases"))
    assert isinstance(outcome, Outcome)
    result = to_check_result(outcome, ())
    report, line = (
        json.loads(result.report("json")),
        1 + SPECS[: SPECS.index("# overflow")].count("\n"),
    )
    assert (report["slow_path"], result.slow_path_share) == ({"steps": 6, "share": 0.75}, 0.75)
    assert report["slowdowns"] == [
        asdict(each) | {"effects": [*each.effects]} for each in result.slowdowns
    ]
    assert (
        f"Phases: 2 of 8 steps (25%) took the slow path: {path}:{line}: "
        "an integer exceeds the 64 bits of compiled code"
    ) in str(result.note)


@pytest.mark.parametrize(
    "options",
    [
        "{(1, 0), (0, 1), (-1, 0)}",
        "{(1, 0)} | {(0, 1)} | {(-1, 0)}",
        "{(min(s), max(s)) for s in {frozenset({1, 2}), frozenset({2, 3}), frozenset({3, 4})}}",
        "{1: (1, 0), 2: (0, 1), 3: (-1, 0)}.values()",
    ],
)
def test_a_literal_with_compound_items_stays_compiled(options, tmp_path):
    path = tmp_path / "moves.py"
    path.write_text(
        "from modelcheck import *\n"
        "class Moves(Spec):\n"
        "    last: tuple[int, int] = (0, 0)\n"
        "    @action\n"
        "    def move(self):\n"
        f"        self.last = oneof({options})\n"
    )
    result = check(path, "Moves")
    assert (result.statistics.distinct, by_comment(result)) == (4, {})
