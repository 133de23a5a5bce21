"""`@refines`: matching steps against the abstract spec, and reporting those that do not match."""

from __future__ import annotations

import io
import json
from contextlib import redirect_stdout
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from support.engines import load_program, native_options

from modelcheck.cli.main import run
from modelcheck.commands.check.command import check
from modelcheck.commands.debug import prepare_breakpoint
from modelcheck.commands.replay.command import find_trace
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.printer.modules import show_typed
from modelcheck.liveness.result import LivenessResult, merge_results
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.outcome import Outcome
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import (
    AbstractActionCoverage,
    Completeness,
    Holds,
    Inconclusive,
    Limits,
    Method,
    PropertyResult,
    Reason,
    Result,
    Statistics,
    Verdict,
    Violated,
)
from modelcheck.runner.drivers.native import explore as explore_natively
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.drivers.simulation import simulate
from modelcheck.runner.request import CheckRequest
from modelcheck.source.diagnostic import SpecError
from modelcheck.traces.debugger_setup import DebugCall

COUNTERS = '''
"""Votes, counted."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, invariant, refines, require

N: Final[int] = 9


class Side(Enum):
    """What to vote for."""

    YES = "yes"
    NO = "no"


class Closing(Spec):
    """Something is closed once."""

    closed: bool

    @init
    def start(self) -> None:
        self.closed = False

    @action
    def close(self) -> None:
        require(not self.closed)
        self.closed = True


class Counted(Spec):
    """Votes are counted until the vote is closed."""

    votes: dict[Side, Annotated[int, Interval(ge=0, le=N)]]
    closed: bool

    @init
    def start(self) -> None:
        self.votes = {side: 0 for side in Side}
        self.closed = False

    @action
    def vote(self, side: Side) -> None:
        """A vote is counted, if there may be more."""
        require(not self.closed and sum(self.votes.values()) < N)
        self.votes[side] += 1

    @action
    def close(self) -> None:
        require(not self.closed)
        self.closed = True

    @action
    def overflow(self) -> None:
        """Always an evaluation error."""
        self.votes[Side.YES] += N + 1

    @refines(Closing)
    def ends(self, abstract: Closing) -> None:
        abstract.closed = self.closed
'''

VOTE = '''
"""Everybody votes once."""

from __future__ import annotations

from typing import Final

from counters import Counted, Side

from modelcheck.lang import (
    Spec, Symmetric, action, final, init, invariant, oneof, refines, require, variant,
)

N: Final[int] = 3


class Voter(Symmetric, size=N):
    """Somebody who votes."""


class Vote(Spec):
    """Everybody votes once."""

    voted: dict[Voter, Side]
    closed: bool
    watched: bool

    @init
    def start(self) -> None:
        self.voted = {}
        self.closed = False
        self.watched = False

    @action
    def vote(self, v: Voter, side: Side) -> None:
        require(v not in self.voted and not self.closed)
        self.voted[v] = side

    @action
    def close(self) -> None:
        require(not self.closed)
        self.closed = True

    @action
    def watch(self) -> None:
        """Nothing that is counted."""
        require(not self.watched)
        self.watched = True

    @final
    def over(self) -> bool:
        return self.closed

    @invariant
    def few(self) -> bool:
        return len(self.voted) <= N

    @refines(Counted)
    def counted(self, abstract: Counted) -> None:
        """Count who has voted so."""
        abstract.votes = {side: sum(1 for v in Voter if self.voted.get(v) == side) for side in Side}
        abstract.closed = self.closed


@variant(breaks="counted")
class Late(Vote):
    """Vote after the end."""

    @action
    def vote(self, v: Voter, side: Side) -> None:
        require(v not in self.voted)
        self.voted[v] = side


@variant(breaks="few")
class Unnamed(Vote):
    """Violate a claim, and also the refinement, which is not declared."""

    @action
    def close(self) -> None:
        require(not self.closed)
        self.closed = True
        self.voted = {v: Side.YES for v in Voter}

    @invariant
    def few(self) -> bool:
        return len(self.voted) < N


@variant(breaks="counted")
class Begun(Vote):
    """Begin with a vote."""

    @init
    def start(self) -> None:
        self.voted = {}
        if oneof((True, False)):
            self.voted = {v: Side.YES for v in Voter}
        self.closed = False
        self.watched = False


@variant(breaks="counted")
class Blind(Vote):
    """Map every state to the same one."""

    @refines(Counted)
    def counted(self, abstract: Counted) -> None:
        abstract.votes = {side: 0 for side in Side}
        abstract.closed = False


@variant(breaks="evaluation")
class Beyond(Vote):
    """Map states to none: too many votes."""

    @refines(Counted)
    def counted(self, abstract: Counted) -> None:
        abstract.votes = {side: N * len(self.voted) for side in Side}
        abstract.closed = self.closed


@variant(breaks="evaluation")
class Raising(Vote):
    """Map a state by looking for what may not be there."""

    @refines(Counted)
    def counted(self, abstract: Counted) -> None:
        abstract.votes = {
            side: sum(1 for v in Voter if len(self.voted) == 2 and self.voted[v] == side)
            for side in Side
        }
        abstract.closed = self.closed
'''


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("votes")
    (folder / "counters.py").write_text(COUNTERS, encoding="utf-8")
    (folder / "vote.py").write_text(VOTE, encoding="utf-8")
    return folder / "vote.py"


KEEP_GOING = Options(keep_going=True)


cached_program = cache(load_program)  # no file is changed after it was read


def explore_in_python(path: Path, name: str, options: Options = KEEP_GOING) -> Result:
    return explore(cached_program(path, name), options)


def explore_with_symmetry(path: Path, name: str, options: Options = KEEP_GOING) -> Result:
    return explore_natively(cached_program(path, name), options, native_options())


def verdict_on(result: Result, name: str) -> Verdict:
    return next(each.verdict for each in result.properties if each.name == name)


def test_a_spec_whose_steps_match_or_stutter_refines_the_abstract_spec(path: Path) -> None:
    result = explore_in_python(path, "Vote")
    assert verdict_on(result, "counted") == Holds(Completeness(result.method, None))
    assert [each.kind for each in result.properties if each.name == "counted"] == [
        ClaimKind.REFINEMENT
    ]


@pytest.mark.thorough
def test_abstract_actions_that_are_never_matched_are_reported(path: Path) -> None:
    matched = (AbstractActionCoverage("counted", "Counted", ("vote", "close"), ("overflow",)),)
    assert explore_in_python(path, "Vote").refinement_coverage == matched
    assert explore_with_symmetry(path, "Vote").refinement_coverage == matched


def test_a_mapping_that_only_stutters_holds_and_matches_nothing(path: Path) -> None:
    result = explore_in_python(path, "Blind")
    assert verdict_on(result, "counted") == Holds(Completeness(result.method, None))
    assert result.refinement_coverage == (
        AbstractActionCoverage("counted", "Counted", (), ("vote", "close", "overflow")),
    )


def test_the_abstract_spec_has_the_parameters_of_the_spec(path: Path) -> None:
    for size in ("1", "4"):
        sized = cached_program(path, "Vote", N=size)
        assert dict(sized.abstract["counted"].module.parameters) == {"N": int(size)}


def test_refinement_is_checked_only_against_the_directly_named_spec(path: Path) -> None:
    assert not cached_program(path, "Vote").abstract["counted"].module.refinements


def test_an_unmatched_step_ends_a_shortest_counterexample(path: Path) -> None:
    verdict = verdict_on(explore_in_python(path, "Late"), "counted")
    assert isinstance(verdict, Violated)
    assert [each.action for each in verdict.trace.steps] == [None, "close", "vote"]
    unmatched = verdict.unmatched
    assert unmatched is not None
    assert unmatched.before is not None
    assert unmatched.before[1:] == unmatched.after[1:] == (True,)
    assert unmatched.before[0] != unmatched.after[0]
    assert unmatched.allowed == (("vote", ()), ("close", ()), ("overflow", ()))


def test_an_initial_state_must_map_to_an_abstract_initial_state(path: Path) -> None:
    verdict = verdict_on(explore_in_python(path, "Begun"), "counted")
    assert isinstance(verdict, Violated)
    assert verdict.trace.depth == 0
    assert verdict.unmatched is not None
    assert verdict.unmatched.before is None
    ((start, (begin,)),) = verdict.unmatched.allowed
    assert start == "start"
    assert begin[1:] == verdict.unmatched.after[1:]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("variant", "depth", "message"),
    [("Beyond", 2, "counted gives no abstract state: votes[YES] is 6"), ("Raising", 2, "KeyError")],
)
def test_a_mapping_that_gives_no_valid_state_is_an_evaluation_error(
    path: Path, variant: str, depth: int, message: str
) -> None:
    for result in (explore_in_python(path, variant), explore_with_symmetry(path, variant)):
        assert verdict_on(result, "counted") != Holds(Completeness(result.method, None))
        verdict = verdict_on(result, "evaluation")
        assert isinstance(verdict, Violated)
        assert (verdict.trace.depth, verdict.raising_claim) == (depth, "counted")
        assert message in (verdict.message or "")


@pytest.mark.thorough
def test_symmetry_reduction_is_disabled_if_the_mapping_raises(path: Path) -> None:
    result = explore_with_symmetry(path, "Raising")
    assert result.symmetry.group_order == 1
    assert Effect.NO_SYMMETRY in result.slowdowns[0].effects
    assert "raises KeyError" in result.slowdowns[0].cause.reason


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", ["Vote", "Late", "Unnamed", "Begun", "Blind"])
def test_symmetry_reduction_does_not_change_the_refinement_verdict(path: Path, name: str) -> None:
    reduced, full = explore_with_symmetry(path, name), explore_in_python(path, name)
    assert reduced.symmetry.group_order == 6
    assert reduced.statistics.distinct < full.statistics.distinct
    assert reduced.refinement_coverage == full.refinement_coverage
    depths = [
        [(each.name, isinstance(each.verdict, Violated)) for each in actual.properties]
        for actual in (reduced, full)
    ]
    assert depths[0] == depths[1]
    one, other = (verdict_on(actual, "counted") for actual in (reduced, full))
    if isinstance(one, Violated) and isinstance(other, Violated):
        assert one.trace.depth == other.trace.depth


@pytest.mark.thorough
def test_by_default_the_search_stops_at_the_level_of_the_unmatched_step(path: Path) -> None:
    assert explore_in_python(path, "Late", Options()).stopped is Reason.STOPPED
    assert (
        explore_in_python(path, "Late", Options()).statistics
        == explore_without_symmetry(path, "Late").statistics
    )


def explore_without_symmetry(path: Path, name: str) -> Result:
    return explore_natively(
        cached_program(path, name), Options(), native_options(is_symmetric=False)
    )


def test_a_refinement_that_is_not_selected_is_not_checked(path: Path) -> None:
    result = explore_in_python(
        path, "Late", Options(keep_going=True, properties=frozenset({"few"}))
    )
    assert [each.name for each in result.properties] == ["few"]
    assert not result.refinement_coverage


def test_a_refinement_is_inconclusive_under_a_limit(path: Path) -> None:
    options = Options(limits=Limits(depth=1))
    for actual in (
        explore_in_python(path, "Vote", options),
        explore_with_symmetry(path, "Vote", options),
    ):
        assert verdict_on(actual, "counted") == Inconclusive(Reason.DEPTH)


def test_simulation_finds_the_unmatched_step(path: Path) -> None:
    result = simulate(cached_program(path, "Late"), SimulationOptions(50, 6, seed=1))
    verdict = verdict_on(result, "counted")
    assert isinstance(verdict, Violated)
    assert verdict.unmatched is not None
    initial = verdict_on(
        simulate(cached_program(path, "Begun"), SimulationOptions(50, 6, seed=1)), "counted"
    )
    assert isinstance(initial, Violated)
    assert initial.trace.depth == 0


def test_the_typed_form_shows_the_mapping(path: Path) -> None:
    text = show_typed(lower(load_spec_file(path, {}), "Vote").module)
    assert "\nrefines Counted by counted()" in text
    assert "\n  abstract.closed: bool = closed\n" in text


TWICE = '''
from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, refines, require, variant


class Count(Spec):
    n: Annotated[int, Interval(ge=0, le=5)]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def count(self) -> None:
        require(self.n < 5)
        self.n += 1

    @action
    def begin_again(self) -> None:
        require(self.n == 5)
        self.n = 0


class Light(Spec):
    is_on: bool

    @init
    def start(self) -> None:
        self.is_on = False

    @action
    def switch(self) -> None:
        self.is_on = not self.is_on


class Slow(Count):
    """Count in two steps."""

    is_halfway: bool

    @init
    def start(self) -> None:
        super().start()
        self.is_halfway = False

    @action
    def count(self) -> None:
        require(self.n < 5 and not self.is_halfway)
        self.is_halfway = True

    @action
    def finish(self) -> None:
        require(self.is_halfway)
        self.is_halfway = False
        self.n += 1

    @refines(Count)
    def counts(self, abstract: Count) -> None:
        abstract.n = self.n

    @refines(Light)
    def blinks(self, abstract: Light) -> None:
        abstract.is_on = self.n % 2 == 1


@variant(breaks="counts")
class Leaping(Slow):
    """Count two at once, which the light does not see."""

    @action
    def finish(self) -> None:
        require(self.is_halfway and self.n < 4)
        self.is_halfway = False
        self.n += 2
'''


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "expected"), [("Slow", []), ("Leaping", ["counts"])])
def test_a_spec_may_refine_several_specs_including_its_base_class(
    tmp_path: Path, name: str, expected: list[str]
) -> None:
    path = tmp_path / "twice.py"
    path.write_text(TWICE, encoding="utf-8")
    options = Options(keep_going=True, properties=frozenset({"counts", "blinks"}))
    results = [explore_in_python(path, name, options), explore_with_symmetry(path, name, options)]
    for result in results:
        assert {each.name for each in result.properties} == {"counts", "blinks"}
        violated = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
        assert violated == expected
    assert results[0].refinement_coverage == results[1].refinement_coverage
    if not expected:
        assert [each.missed for each in results[0].refinement_coverage] == [(), ()]
    report, _ = run_cli_json("check", f"{path}::{name}", "--keep-going")
    assert [each["abstract"] for each in report["refinements"]] == ["Count", "Light"]
    assert report["refinement"] == report["refinements"][0]


DOOR = """
from __future__ import annotations

from enum import Enum

from modelcheck.lang import Spec, action, init


class State(Enum):
    OPEN = "open"
    SHUT = "shut"


class Door(Spec):
    state: State

    @init
    def start(self) -> None:
        self.state = State.SHUT

    @action
    def open(self) -> None:
        self.state = State.OPEN

    @action
    def shut(self) -> None:
        self.state = State.SHUT
"""
LATCH = """
from __future__ import annotations

from enum import Enum

import door
from door import Door

from modelcheck.lang import Spec, action, init, refines, require


class State(Enum):
    LATCHED = "latched"
    SHUT = "shut"
    OPEN = "open"


class Latch(Spec):
    state: State
    seen: door.State

    @init
    def start(self) -> None:
        self.state = State.LATCHED
        self.seen = door.State.SHUT

    @action
    def lift(self) -> None:
        require(self.state == State.LATCHED)
        self.state = State.SHUT

    @action
    def push(self) -> None:
        require(self.state == State.SHUT)
        self.state = State.OPEN
        self.seen = door.State.OPEN

    @action
    def shut(self) -> None:
        require(self.state == State.OPEN)
        self.state = State.LATCHED
        self.seen = door.State.SHUT

    @refines(Door)
    def door(self, abstract: Door) -> None:
        abstract.state = FOUND
"""


@pytest.mark.thorough
@pytest.mark.parametrize(("seen", "holds"), [("self.seen", True), ("door.State.OPEN", False)])
def test_two_modules_may_have_classes_with_the_same_name(
    tmp_path: Path, seen: str, holds: bool
) -> None:
    path = tmp_path / "latch.py"
    (tmp_path / "door.py").write_text(DOOR, encoding="utf-8")
    path.write_text(LATCH.replace("FOUND", seen), encoding="utf-8")
    for result in (explore_in_python(path, "Latch"), explore_with_symmetry(path, "Latch")):
        assert isinstance(verdict_on(result, "door"), Holds) == holds
    assert "door.State" in show_typed(lower(load_spec_file(path, {}), "Latch").module)


FAIR = """
from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, Symmetric, action, fair, happened, init, refines, require, variant


class Voter(Symmetric, size=2): ...


class Tally(Spec):
    votes: Annotated[int, Interval(ge=0, le=2)]
    is_open: bool

    @init
    def start(self) -> None:
        self.votes = 0
        self.is_open = True

    @action
    def vote(self) -> None:
        require(self.is_open and self.votes < 2)
        self.votes += 1

    @action
    def turn(self) -> None:
        self.is_open = not self.is_open

    FAIRNESS


class Ballots(Spec):
    sent: set[Voter]
    counted: set[Voter]
    is_open: bool

    @init
    def start(self) -> None:
        self.sent = set()
        self.counted = set()
        self.is_open = True

    @action(fair="weak")
    def send(self, v: Voter) -> None:
        require(v not in self.sent)
        self.sent.add(v)

    @action(fair="strong")
    def count(self, v: Voter) -> None:
        require(v in self.sent and v not in self.counted and self.is_open)
        self.counted.add(v)

    @action
    def turn(self) -> None:
        self.is_open = not self.is_open

    @refines(Tally, fair=True)
    def tally(self, abstract: Tally) -> None:
        abstract.votes = len(self.counted)
        abstract.is_open = self.is_open


@variant(breaks="tally")
class Weaker(Ballots):
    \"""Count what may be counted always, which it may not while votes open and close.\"""

    @action(fair="weak")
    def count(self, v: Voter) -> None:
        super().count(v)


@variant(breaks="tally")
class Idle(Ballots):
    \"""Nobody has to count.\"""

    @action
    def count(self, v: Voter) -> None:
        super().count(v)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("kind", "expected"), [("weak", ["Idle"]), ("strong", ["Weaker", "Idle"]), (None, [])]
)
@pytest.mark.parametrize("by", ["action", "method"])
def test_a_fair_refinement_requires_the_abstract_fairness_constraints(
    tmp_path: Path, kind: str | None, expected: list[str], by: str
) -> None:
    method = f"""@fair("{kind}")
    def votes_are_counted(self) -> bool:
        return happened(self.vote)"""
    text = FAIR.replace("FAIRNESS", method if kind and by == "method" else "")
    if kind and by == "action":
        text = text.replace("@action\n    def vote", f'@action(fair="{kind}")\n    def vote')
    path = tmp_path / "fair.py"
    path.write_text(text, encoding="utf-8")
    options = Options(properties=frozenset({"tally"}))
    for name in ("Ballots", "Weaker", "Idle"):
        for result in (
            explore_in_python(path, name, options),
            explore_with_symmetry(path, name, options),
        ):
            (actual,) = result.properties
            assert (actual.name, actual.kind) == ("tally", ClaimKind.REFINEMENT)
            assert isinstance(actual.verdict, Violated) == (name in expected)
            if isinstance(actual.verdict, Violated):
                assert actual.verdict.loop is not None
                assert (actual.verdict.message or "").startswith("seen as Tally, vote")


def test_an_inconclusive_fairness_check_makes_the_refinement_inconclusive() -> None:
    def actual(verdict: Verdict) -> PropertyResult:
        return PropertyResult("tally", ClaimKind.REFINEMENT, verdict)

    holds, outside = Holds(Completeness(Method.EXHAUSTIVE, None)), Inconclusive(Reason.CONSTRAINT)
    late = Inconclusive(Reason.TIME)
    for steps, liveness, both in [
        (holds, holds, holds),
        (holds, late, late),
        (outside, holds, outside),
        (outside, late, late),
        (late, outside, late),
    ]:
        figures = Statistics(1, 1, 0)
        result = Result(Method.EXHAUSTIVE, figures, True, None, (actual(steps),), (), (), ())
        assert merge_results(result, LivenessResult((actual(liveness),))).properties == (
            actual(both),
        )


@pytest.mark.thorough
def test_a_lasso_that_is_unfair_in_the_abstract_spec_is_reported_and_replays(
    tmp_path: Path,
) -> None:
    path, saved = tmp_path / "fair.py", tmp_path / "run.json"
    text = FAIR.replace("FAIRNESS", "").replace(
        "@action\n    def vote", '@action(fair="weak")\n    def vote'
    )
    path.write_text(text, encoding="utf-8")
    text, code = run_cli("check", f"{path}::Idle")
    assert code == 13
    sentence = "seen as Tally, vote is enabled continuously from step 2 on, and never taken"
    assert sentence in " ".join(text.split())
    saved.write_text(run_cli("check", f"{path}::Idle", "--json")[0], encoding="utf-8")
    assert "tally is not violated by it" in run_cli("replay", f"{path}::Ballots", str(saved))[0]
    explained = " ".join(run_cli("why", str(saved))[0].split())
    assert sentence in explained
    assert "lost" not in explained


# Reports on the command line


def run_cli(*arguments: str) -> tuple[str, int]:
    stream = io.StringIO()
    with redirect_stdout(stream):
        code = run(list(arguments))
    return stream.getvalue(), code


def run_cli_json(*arguments: str) -> tuple[dict[str, Any], int]:
    text, code = run_cli(*arguments, "--json")
    actual: dict[str, Any] = json.loads(text.splitlines()[-1])
    return actual, code


@pytest.mark.thorough
def test_an_abstract_action_that_is_never_taken_is_exit_code_14(path: Path) -> None:
    text, code = run_cli("check", f"{path}::Vote")
    assert code == 14
    assert "not matched  overflow of Counted: counted may be vacuous" in text
    report, _ = run_cli_json("check", f"{path}::Vote")
    assert report["reason"] == "never taken in Counted: overflow"
    assert report["verdict"] == "holds"
    assert report["refinement"] == {
        "name": "counted",
        "abstract": "Counted",
        "actions": [
            {"name": "vote", "matched": True},
            {"name": "close", "matched": True},
            {"name": "overflow", "matched": False},
        ],
    }


@pytest.mark.thorough
def test_an_unmatched_step_is_reported_with_exit_code_12(path: Path) -> None:
    text, code = run_cli("check", f"{path}::Late")
    assert code == 12
    assert text.split("model")[0].splitlines()[1:] == [
        "because    mapped to Counted, the step goes",
        "             from  votes = {YES: 0, NO: 0}",
        "                   closed = True",
        "             by    votes[YES]: 0 -> 1",
        "           and no action of Counted matches it:",
        "             vote      disabled",
        "             close     disabled",
        "             overflow  disabled",
    ]
    report, _ = run_cli_json("check", f"{path}::Late")
    (actual,) = [each for each in report["properties"] if each["name"] == "counted"]
    assert actual["kind"] == "refinement"
    assert actual["depth"] == 2
    assert actual["abstract"]["spec"] == "Counted"
    assert actual["abstract"]["before"] != actual["abstract"]["after"]
    assert [each["action"] for each in actual["abstract"]["instead"]] == [
        "vote",
        "close",
        "overflow",
    ]


@pytest.mark.thorough
def test_an_unmatched_initial_state_is_reported(path: Path) -> None:
    text, code = run_cli("check", f"{path}::Begun")
    assert code == 12
    assert text.split("model")[0].splitlines()[1:] == [
        "because    mapped to Counted, the initial state is",
        "             votes = {YES: 3, NO: 0}",
        "             closed = False",
        "           which is not an initial state of Counted:",
        "             start  votes = {YES: 0, NO: 0}, closed = False",
    ]


@pytest.mark.thorough
def test_a_variant_may_but_need_not_declare_that_it_violates_the_refinement(path: Path) -> None:
    for name, actual in (("Late", ["counted"]), ("Begun", ["counted"]), ("Unnamed", ["few"])):
        report, _ = run_cli_json("check", f"{path}::Vote", "--variant", name)
        assert report["variant"] == {"breaks": actual, "found": actual, "as_declared": True}
    report, code = run_cli_json("check", f"{path}::Vote", "--variant", "Blind")
    assert code == 14
    assert report["variant"]["as_declared"] is False


@pytest.mark.thorough
def test_a_counterexample_to_a_refinement_replays(path: Path, tmp_path: Path) -> None:
    saved = tmp_path / "run.json"
    _, code = run_cli("check", f"{path}::Late", "--report", "json", "-o", str(saved))
    assert code == 12
    text, code = run_cli("replay", f"{path}::Late", str(saved))
    assert code == 0
    assert text.startswith("allowed    2 steps of Late\n")


@pytest.mark.thorough
def test_a_mapping_that_raises_can_be_debugged(path: Path) -> None:
    actual = find_trace(f"{path}::Raising", (), "evaluation")
    assert actual.raiser == "counted"
    entry = prepare_breakpoint(actual, None).entry
    assert isinstance(entry, DebugCall)
    with pytest.raises(KeyError):
        entry.context.run(entry.method, *entry.arguments)


# Sorts shared by both specs

COURT = '''
"""A court: its chair speaks last."""

from __future__ import annotations

from typing import Final

from modelcheck.lang import Spec, Symmetric, action, init, one, require


class Judge(Symmetric, size=3):
    """A judge."""


CHAIR: Final = one(Judge)


class Court(Spec):
    """Judges speak, the chair last."""

    heard: set[Judge]

    @init
    def start(self) -> None:
        self.heard = set()

    @action
    def speak(self, judge: Judge) -> None:
        require(judge not in self.heard)
        require(judge != CHAIR or len(self.heard) == len(Judge) - 1)
        self.heard.add(judge)
'''

TALK = '''
"""Judges speak in any order, as nobody tells them who has the chair."""

from __future__ import annotations

from court import Court, Judge

from modelcheck.lang import Spec, action, final, init, refines, require


class Talk(Spec):
    """Judges speak once, three of them."""

    silent: set[Judge]

    @init
    def start(self) -> None:
        self.silent = set(Judge)

    @action
    def speak(self, judge: Judge) -> None:
        require(judge in self.silent)
        self.silent.remove(judge)

    @final
    def over(self) -> bool:
        return len(self.silent) == 0

    @refines(Court)
    def court(self, court: Court) -> None:
        court.heard = {judge for judge in Judge if judge not in self.silent}
'''


@pytest.mark.thorough
def test_the_symmetry_group_fixes_the_constants_of_the_abstract_spec(tmp_path: Path) -> None:
    (tmp_path / "court.py").write_text(COURT, encoding="utf-8")
    (tmp_path / "talk.py").write_text(TALK, encoding="utf-8")
    reduced, full = (
        explore_with_symmetry(tmp_path / "talk.py", "Talk"),
        explore_in_python(tmp_path / "talk.py", "Talk"),
    )
    assert (
        reduced.symmetry.group_order,
        reduced.statistics.distinct,
        full.statistics.distinct,
    ) == (
        2,
        6,
        8,
    )
    for actual in (reduced, full):
        verdict = verdict_on(actual, "court")
        assert isinstance(verdict, Violated)
        assert verdict.trace.depth == 1


def test_mutating_an_abstract_field_through_an_alias_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "court.py").write_text(COURT, encoding="utf-8")
    line = "        court.heard = {judge for judge in Judge if judge not in self.silent}\n"
    shared = TALK.replace(line, f"{line.replace('court.heard', 'heard')}{SHARED}")
    (tmp_path / "talk.py").write_text(shared, encoding="utf-8")
    with pytest.raises(SpecError) as error:
        lower(load_spec_file(tmp_path / "talk.py", {}), "Talk")
    (diagnostic,) = error.value.diagnostics
    assert diagnostic.code == "MC181"
    assert diagnostic.message.startswith("`court.heard` is read after its alias `heard` ")


SHARED = """        court.heard = heard
        heard.clear()
"""


@pytest.mark.thorough
def test_a_false_assumption_of_the_abstract_spec_is_noted(tmp_path: Path) -> None:
    assumed = """
    @assume
    def small(self) -> bool:
        return len(Judge) < 3
"""
    court = COURT.replace("action, init, one", "action, assume, init, one")
    (tmp_path / "court.py").write_text(f"{court}{assumed}", encoding="utf-8")
    (tmp_path / "talk.py").write_text(TALK, encoding="utf-8")
    (actual,) = check(CheckRequest(str(tmp_path / "talk.py")))
    assert isinstance(actual, Outcome)
    assert actual.result.note == "what is claimed of Court may be false here: it assumes small"
    (tmp_path / "court.py").write_text(f"{court}{assumed.replace('3', '4')}", encoding="utf-8")
    (actual,) = check(CheckRequest(str(tmp_path / "talk.py")))
    assert isinstance(actual, Outcome)
    assert actual.result.note is None
