"""The cross-check finds where a search and CPython differ, and applies the language's own rules.

`DIFFERS` is true only in the module of the live instance.  A spec that reads it stands for an
engine that is wrong about that line.
"""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent, indent

import pytest

from modelcheck.commands.check.command import check
from modelcheck.crosscheck.instance import LiveModule
from modelcheck.crosscheck.lockstep import CrossChecker
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.limits import TimeLimitExceeded
from modelcheck.results.verdict import Holds, Reason, Violated
from modelcheck.runner.cross_check.engine_views import CodeView
from modelcheck.runner.request import CheckRequest

SPECS = Path(__file__).parent / "specs"
HEADER = """
from collections import Counter
from dataclasses import dataclass
from modelcheck.components import PerfectLinks
from modelcheck.lang import *

DIFFERS = "__live__" in globals()
LIMIT = 3

class P(Symmetric, size=3): ...
class Round(Monotonic, period=2): ...

class S(Spec):
    @final
    def done(self):
        return True
"""
TIERS = pytest.mark.parametrize("tier", ["", "pad: float = 0.5\n"], ids=["compiled", "python"])


@pytest.fixture
def run(tmp_path: Path):
    def run(body, *, engine=Engine.PYTHON, budget=None, store=None, **request):
        header = HEADER if "Round" in body else HEADER.replace("class Round", "# ")
        path = tmp_path / "s.py"
        path.write_text(header + indent(body, "    "), encoding="utf-8")
        options = EngineOptions(engine, workers=1, cross_check=budget, store=store)
        (outcome,) = check(CheckRequest(str(path), engine_options=options, **request))
        return outcome

    return run


def counter(step="self.n += 1", guard="self.n < LIMIT", claim="self.n <= LIMIT"):
    return dedent(f"""
        n: int = 0
        seen: Ghost[int] = 0

        @action
        def step(self):
            require({guard})
            {step}

        @invariant
        def small(self):
            return {claim}
    """)


def disagreement(outcome):
    assert outcome.exit_code == 20
    assert outcome.result.stopped is Reason.CROSS_CHECK
    assert not any(isinstance(claim.verdict, Holds) for claim in outcome.result.properties)
    found = outcome.result.cross_check.disagreement
    return found.steps, found.subject, found.checker, found.python


def violations(outcome):
    verdicts = {claim.name: claim.verdict for claim in outcome.result.properties}
    return {name: v.trace.depth for name, v in verdicts.items() if isinstance(v, Violated)}


def assert_agrees(outcome):
    assert outcome.exit_code == 0
    assert outcome.result.cross_check.steps >= 20


@pytest.mark.thorough
@TIERS
def test_another_successor_is_inconclusive_with_the_steps_and_both_values(run, tier):
    outcome = run(tier + counter("self.n += 2 if DIFFERS and self.n == 1 else 1"))
    assert disagreement(outcome) == (("start", "step()", "step()"), "n", "2", "3")
    span = outcome.result.cross_check.disagreement.span
    assert "def step" in Path(span.path).read_text(encoding="utf-8").splitlines()[span.line - 1]


def test_ghost_fields_are_compared(run):
    outcome = run(counter("self.n += 1; self.seen = 1 if DIFFERS else 0"))
    assert disagreement(outcome) == (("start", "step()"), "seen", "0", "1")


@pytest.mark.mostly_thorough
@TIERS
def test_a_claim_that_the_live_instance_violates_is_the_result(run, tier):
    outcome = run(tier + counter(claim="self.n < 2 or not DIFFERS"))
    assert (outcome.exit_code, violations(outcome)) == (12, {"small": 2})


def test_an_exception_of_the_live_instance_is_the_result(run):
    outcome = run(counter("self.n += 1; assert not DIFFERS"))
    assert (outcome.exit_code, violations(outcome)) == (75, {"evaluation": 1})


@pytest.mark.thorough
def test_a_step_that_only_one_side_has_is_inconclusive(run):
    lost = run(counter(guard="self.n < (2 if DIFFERS else 1)"))
    assert disagreement(lost)[2:] == ("no such step", "enabled")
    invented = run(counter(guard="self.n < (1 if DIFFERS else 2)"))
    assert disagreement(invented)[2:] == ("enabled", "disabled")


def test_arguments_do_not_come_only_from_the_guard_that_the_engine_read(run):
    body = """
n: int = 0

@action
def put(self, k: int):
    require(0 <= k < (3 if DIFFERS else 2))
    self.n = k
"""
    assert disagreement(run(body))[0] == ("start", "put(2)")


def test_an_exception_for_arguments_outside_the_guard_is_no_error(run):
    body = """
table: dict[int, int] = {1: 0}

@action
def bump(self, k: int):
    count = self.table[k]
    require(k in self.table)
    self.table[k] = 1 - count
"""
    assert_agrees(run(body))


def test_an_option_that_the_engine_lacks_is_found(run):
    outcome = run(counter("self.n = oneof(range(3 if DIFFERS else 2))"))
    assert disagreement(outcome)[0] == ("start", "step() choosing 2")


def test_a_counterexample_that_cpython_does_not_take_is_withdrawn(run):
    outcome = run(counter(claim="self.n < 2 or DIFFERS"))
    assert disagreement(outcome)[1] == "small"
    assert violations(outcome) == {}


def test_a_witness_that_cpython_does_not_take_is_withdrawn(run):
    outcome = run(counter() + "@cover\ndef far(self):\n    return self.n == 2 and not DIFFERS\n")
    assert disagreement(outcome)[1] == "far"
    assert outcome.result.covers[0].witness is None


@pytest.mark.thorough
def test_old_is_the_instance_one_step_earlier(run):
    claim = "@step_invariant\ndef rises(self):\n    return self.n == old(self).n + {}\n"
    assert_agrees(run(counter() + claim.format(1)))
    assert violations(run(counter() + claim.format("(0 if DIFFERS else 1)"))) == {"rises": 1}


@pytest.mark.thorough
def test_unselected_claims_and_excluded_states_are_left_alone(run):
    wrong = counter(claim="self.n < 3 or not DIFFERS")
    assert_agrees(run(wrong, properties=("deadlock",)))
    assert_agrees(run(wrong + "@constraint(within=True)\ndef low(self):\n    return self.n < 2\n"))


def test_parameters_reach_the_live_instance(run):
    assert_agrees(run(counter(), parameters=(("LIMIT", "5"),)))


@pytest.mark.thorough
@TIERS
def test_choices_are_matched_by_value_whatever_the_order_of_a_dict(run, tier):
    body = """
votes: dict[int, int] = {2: 0, 1: 0}

@action
def vote(self):
    self.votes = {k: oneof(range(k + 1)) for k in self.votes}
"""
    assert_agrees(run(tier + body))


@pytest.mark.mostly_thorough
@TIERS
def test_zero_counts_are_dropped_and_timeouts_wait(run, tier):
    body = """
bag: Counter[int] = Counter()
expired: bool = False

@action
def take(self):
    require(self.bag[1] > 0)
    self.bag[1] -= 1

@action(timeout=True)
def refill(self):
    self.expired = len(self.bag) == 0
    self.bag[1] += 1
"""
    assert_agrees(run(tier + body))


@pytest.mark.thorough
@pytest.mark.parametrize("engine", [Engine.PYTHON, Engine.NATIVE])
def test_monotonic_values_agree_up_to_a_shift(run, engine):
    body = """
round: Round = Round(5)
votes: set[Round] = set()

@action
def vote(self):
    self.votes = {self.round}

@action
def advance(self, r: Round):
    require(r in self.votes)
    self.round = r + 1
"""
    assert_agrees(run(body, engine=engine))


LINKS = """
links: PerfectLinks[P, bool]
got: set[P]

@init
def start(self):
    self.got = set()
    self.links = PerfectLinks(P, deliver=self.deliver)

def deliver(self, p: P, q: P, m: bool):
    self.got.add({receiver})

@action
def send(self, p: P, q: P):
    require(not self.links.pending())
    self.links.send(p, q, True)
"""


@pytest.mark.thorough
def test_the_actions_of_components_are_compared(run):
    outcome = run(LINKS.format(receiver="q if DIFFERS else p"))
    assert disagreement(outcome)[0][-1].startswith("links.receive(")


@pytest.mark.thorough
@pytest.mark.parametrize("is_sharded", [False, True])
def test_a_native_search_also_has_its_stored_states_compared(run, tmp_path, is_sharded):
    store = tmp_path / "store" if is_sharded else None
    outcome = run(LINKS.format(receiver="p"), engine=Engine.NATIVE, store=store, budget=120)
    summary = outcome.result.cross_check
    assert (outcome.exit_code, summary.steps, summary.stored_states) == (0, 120, 10)


@pytest.mark.thorough
def test_a_step_that_compiled_code_lacks_is_found(run, monkeypatch):
    successors = CodeView.successors
    monkeypatch.setattr(
        CodeView, "successors", lambda *call: {*sorted(successors(*call), key=str)[1:]}
    )
    outcome = run(LINKS.format(receiver="p"), engine=Engine.NATIVE)
    assert disagreement(outcome)[2] == "no such step"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("representative", "python"),
    [(lambda _, packed: packed, "one per orbit"), (lambda *_: 0, "not a permutation")],
    ids=["splits an orbit", "merges orbits"],
)
def test_a_wrong_representative_is_found(run, monkeypatch, representative, python):
    monkeypatch.setattr(CodeView, "representative", representative)
    outcome = run(LINKS.format(receiver="p"), engine=Engine.NATIVE)
    assert python in disagreement(outcome)[3]
    assert outcome.result.cross_check.disagreement.state


def test_off_compares_nothing(run):
    outcome = run(counter(claim="not DIFFERS"), budget=0)
    assert (outcome.exit_code, outcome.result.cross_check) == (0, None)


def test_a_time_limit_does_not_turn_a_finding_into_holds(run, monkeypatch):
    def time_out(*_):
        raise TimeLimitExceeded

    monkeypatch.setattr(CrossChecker, "_repeat", time_out)
    outcome = run(
        counter("self.n += 2 if DIFFERS and self.n == 25 else 1"), parameters=(("LIMIT", "30"),)
    )
    assert outcome.result.cross_check.steps > 20
    assert (outcome.exit_code, outcome.reason) == (20, "time")
    assert "the search finished, but its cross-check did not" in outcome.result.note


@pytest.mark.thorough
@pytest.mark.parametrize("path", sorted(SPECS.glob("*.py")), ids=lambda path: path.stem)
def test_unusual_python_raises_no_alarm(path):
    def result(budget):
        options = EngineOptions(workers=1, cross_check=budget)
        return next(check(CheckRequest(str(path), engine_options=options))).result

    assert result(None) == result(0)


@pytest.mark.thorough
def test_a_long_search_earns_a_larger_sample_if_its_states_are_wide(run, monkeypatch):
    monkeypatch.setattr(
        "modelcheck.runner.cross_check.comparison._STEPS_PER_EXTRA_CALL", {"native": 1}
    )

    def steps(bits):
        fields = "".join(f"{name}: int = {(1 << bits) - 1}\n" for name in "abcdefgh")
        outcome = run(fields + counter(), engine=Engine.NATIVE, parameters=(("LIMIT", "20000"),))
        return outcome.result.cross_check.steps

    assert 20 < steps(bits=1) < steps(bits=60)


@pytest.mark.thorough
@pytest.mark.parametrize(("parameter", "member"), [("int", "{}"), ("tuple[int]", "({},)")])
def test_the_constants_are_not_scanned_for_each_argument(tmp_path, monkeypatch, parameter, member):
    scans = []

    class Parts(list):
        def __iter__(self):
            scans.append(len(self))
            return super().__iter__()

    parts = LiveModule.constant_parts.func
    monkeypatch.setattr(LiveModule, "constant_parts", property(lambda self: Parts(parts(self))))
    body = f"""
    pad: float = 0.5
    todo: set = {{{member.format("n")} for n in range(3)}}

    @action
    def take(self, item: {parameter}):
        require(item in self.todo)
        self.todo.remove(item)
    """
    path = tmp_path / "s.py"
    path.write_text(HEADER.replace("class Round", "TABLE = [*range(999)]  # ") + body)
    (outcome,) = check(CheckRequest(str(path)))
    assert outcome.exit_code == 0
    assert 1 <= len(scans) <= 2
