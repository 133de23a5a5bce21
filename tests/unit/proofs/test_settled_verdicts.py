"""No limit, Ctrl-C or crashed search takes a settled verdict from `mc prove` or `mc bmc`."""

from __future__ import annotations

import re
import signal
import time
from collections.abc import Callable
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Final
from unittest.mock import patch

import pytest

from modelcheck.commands import bmc
from modelcheck.commands.prove import all_sizes, command, inference, trial_proofs
from modelcheck.engines.options import Options
from modelcheck.host.interrupts import latch_interrupts
from modelcheck.limits import CancelledError, Deadline, Progress, StageProgress, TimeLimitExceeded
from modelcheck.proofs.every_size.liveness.ranking_search import RankingSearch
from modelcheck.proofs.find import all_sizes_search
from modelcheck.proofs.find.spacer.spacer import solve_chc
from modelcheck.proofs.prove import errors
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.preparation import generalised_spec
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.side_conditions.encoding_limits import EncodingLimits
from modelcheck.proofs.prove.verdicts import proved_names
from modelcheck.proofs.smt import cancellation
from modelcheck.proofs.smt.solver import Solver, Unknown
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.verdict import Advice, CutShort, Limits, Reason, Result
from modelcheck.runner import spec_runner
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

SPECS: Final = """\
from collections import Counter
from modelcheck import Spec, Symmetric, action, always, eventually, final, invariant, require
from modelcheck import temporal

class P(Symmetric, size=2): ...

class Chain(Spec):
    a: set[P] = set()
    b: set[P] = set()
    c: set[P] = set()

    @action
    def first(self, p: P) -> None:
        self.a.add(p)

    @action
    def second(self, p: P) -> None:
        require(p in self.a)
        self.b.add(p)

    @action
    def third(self, p: P) -> None:
        require(p in self.b)
        self.c.add(p)

    @invariant(lemma=True)
    def given(self) -> bool:
        return self.c <= self.b

    @invariant
    def easy(self) -> bool:
        return not self.c or bool(self.b)

    @invariant
    def hard(self) -> bool:
        return self.c <= self.a

    @invariant
    def wrong(self) -> bool:
        return not self.a

class Tally(Chain):
    seen: Counter[P] = Counter()

    @action
    def see(self, p: P) -> None:
        require(self.seen[p] == 0)
        self.seen[p] += 1

class Live(Chain):
    @action(fair="weak")
    def first(self, p: P) -> None:
        self.a.add(p)

    @temporal
    def live(self, p: P):
        return eventually(lambda: p in self.a)

class Crowd(Chain):
    @invariant
    def wrong(self, p: P, q: P, r: P) -> bool:
        return p == q or q == r or p == r or p not in self.a

class Count(Spec):
    n: int = 0

    @action
    def grow(self) -> None:
        self.n = 100 * self.n + 1

    @invariant
    def wrong(self) -> bool:
        return self.n < 1

N = 3

class Capped(Spec):
    n: int = 0

    @action
    def grow(self) -> None:
        require(self.n < N)
        self.n += 1

    @invariant
    def small(self) -> bool:
        return self.n < 5

class Once(Spec):
    done: bool = False

    @action
    def finish(self) -> None:
        require(not self.done)
        self.done = True

    @final
    def is_over(self) -> bool:
        return self.done

    @temporal
    def trivial(self):
        return always(lambda: self.done or not self.done)
"""
LIMITS: Final = Limits(depth=3, seconds=1000)
FOR_ALL: Final = {"for_all": ("P",)}
each_limit = pytest.mark.parametrize("reason", [Reason.TIME, Reason.MEMORY, Reason.INTERRUPTED])


@pytest.fixture(autouse=True)
def _specs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("s.py").write_text(SPECS, encoding="utf-8")


@pytest.fixture(scope="module")
def prover_alone() -> None:
    """Keep the first search, which the other tests in this folder turn off."""


@dataclass
class Stopper:
    """Reaches a limit when the phase with this index begins."""

    reason: Reason
    index: int
    phases: list[str] = field(default_factory=list)

    def has_reached(self, reason: Reason) -> bool:
        return self.reason is reason and len(self.phases) > self.index

    def observe(self, progress: Progress) -> None:
        is_named = isinstance(progress, StageProgress)
        if is_named and progress.stage.startswith(("sampling", "inferring lemmas with")):
            return  # the many rounds of one phase
        self.phases.append(progress.stage if is_named else f"depth {progress.depth}")
        if len(self.phases) == self.index + 1 and self.reason is Reason.INTERRUPTED:
            signal.raise_signal(signal.SIGINT)

    def run(self, work: Callable[..., Result], **options) -> Result:
        clock = SimpleNamespace(monotonic=lambda: LIMITS.seconds * self.has_reached(Reason.TIME))
        watchdog = nullcontext(lambda: self.has_reached(Reason.MEMORY))
        with (
            latch_interrupts(),
            patch("modelcheck.limits.time", clock),
            patch.object(cancellation, "memory_watchdog", return_value=watchdog),
            patch.object(bmc, "memory_watchdog", return_value=watchdog),
        ):
            return work(self.observe, limits=LIMITS, **options)


def prove(observer=None, name: str = "Chain", **options) -> Result:
    (outcome,) = command.prove_all(ProveRequest(f"s.py::{name}", **{"k": 1, **options}), observer)
    return outcome.result


def run_bmc(observer=None, name: str = "Count", limits: Limits = LIMITS) -> Result:
    spec = prepare_single_spec(f"s.py::{name}", ())
    return bmc.run_bmc(spec, Options(limits, keep_going=True), observer)


def raising(error: BaseException) -> Callable[..., None]:
    def fail(*_: object, **__: object) -> None:
        raise error

    return fail


@pytest.mark.thorough
@each_limit
@pytest.mark.parametrize(
    ("options", "settled_by"),
    [
        ({}, {"given": "proving the lemmas", "easy": "proving the claims"}),
        (FOR_ALL, {"easy": "proving the claims"}),
        ({"find": True}, {"easy": "inferring lemmas", "hard": "inferring lemmas"}),
        pytest.param(
            {"find": True, **FOR_ALL},
            {"easy": "trying the spec's own lemmas", "hard": "trying lemmas"},
            marks=[pytest.mark.thorough, pytest.mark.no_cover],
        ),
    ],
)
def test_a_proof_stopped_in_any_phase_keeps_its_verdicts(options, settled_by, reason) -> None:
    for index in count(1):
        stopper = Stopper(reason, index)
        result = stopper.run(prove, wants_certificate=True, cross_check=4, **options)
        finished = [
            re.sub(r"\d+ (lemmas) for every size", r"\1", x) for x in stopper.phases[:index]
        ]
        settled = {name for name, phase in settled_by.items() if phase in finished}
        assert proved_names(result) & {"easy", "hard", *settled_by} == settled, finished
        assert [*result.violated] == ["wrong"], finished
        assert not settled or result.cross_check.steps
        if stopper.phases[index] == "cross-checking":
            break
    assert settled == {*settled_by}


@pytest.mark.thorough
@each_limit
def test_a_bounded_check_stopped_in_any_phase_keeps_its_violation(reason: Reason) -> None:
    for index in count(3):
        stopper = Stopper(reason, index)
        assert [*stopper.run(run_bmc).violated] == ["wrong"], stopper.phases
        if stopper.phases[index] == "cross-checking":
            break
    assert stopper.phases.count("depth 0") > 1  # it has started again with larger bounds


@pytest.mark.thorough
@pytest.mark.no_cover
def test_side_conditions_are_settled_before_anything_is_explained() -> None:
    stopper, phase = Stopper(Reason.TIME, 0), "explaining the results"
    stopper.has_reached = lambda reason: reason is Reason.TIME and phase in stopper.phases
    options = {"find": True, "properties": ("easy", "hard"), "cross_check": 4, **FOR_ALL}
    assert proved_names(stopper.run(prove, name="Tally", **options)) == {"easy", "hard"}


@pytest.mark.thorough
def test_side_conditions_that_time_out_on_new_lemmas_leave_an_earlier_proof(monkeypatch) -> None:
    stopper = Stopper(Reason.TIME, 1000)

    def expire(*arguments) -> EncodingLimits:
        stopper.index = 0
        return EncodingLimits(*arguments)

    monkeypatch.setattr(trial_proofs, "EncodingLimits", expire)
    options = {"find": True, "properties": ("easy",), "cross_check": 4, **FOR_ALL}
    assert proved_names(stopper.run(prove, name="Tally", **options)) == {"easy"}


def interrupt_before(monkeypatch, owner: object, name: str) -> None:
    original = getattr(owner, name)

    def interrupted(*arguments, **options):
        signal.raise_signal(signal.SIGINT)
        return original(*arguments, **options)

    monkeypatch.setattr(owner, name, interrupted)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("owner", "name"), [(all_sizes, "proof_outline"), (spec_runner, "explain_result")]
)
def test_ctrl_c_after_a_proof_leaves_its_violation(monkeypatch, owner, name: str) -> None:
    interrupt_before(monkeypatch, owner, name)
    violated = []
    with latch_interrupts(), suppress(KeyboardInterrupt):
        violated += prove(name="Crowd", cross_check=0, **FOR_ALL).violated
    assert violated == ["wrong"]


def test_ctrl_c_between_the_phases_of_a_bounded_check_leaves_its_violation(monkeypatch) -> None:
    interrupt_before(monkeypatch, bmc, "_check_liveness")
    violated = []
    with latch_interrupts(), suppress(KeyboardInterrupt):
        violated += run_bmc().violated
    assert violated == ["wrong"]


@pytest.mark.thorough
def test_spacer_stops_at_the_memory_limit(monkeypatch) -> None:
    def solve(query, deadline: Deadline):
        return solve_chc(query, replace(deadline, is_out_of_memory=lambda: True))

    monkeypatch.setattr("modelcheck.proofs.find.spacer.invariant_inference.solve_chc", solve)
    monkeypatch.setattr(counterexamples, "_SEARCH_STAGES", ())
    assert prove(name="Capped", find=True, for_all=("N",)).stopped is Reason.MEMORY


def test_unfinished_vacuity_leaves_the_verdict_of_a_bounded_check(monkeypatch) -> None:
    time_out = raising(CancelledError(Reason.TIME))
    monkeypatch.setattr("modelcheck.proofs.bmc.liveness._vacuous_claims", time_out)
    result = run_bmc(name="Once")
    assert proved_names(result) == {"trivial"}
    assert result.cut_short == (CutShort(Advice.VACUITY, Reason.TIME),)


@pytest.mark.thorough
def test_a_violation_without_time_for_its_replay_is_still_named(monkeypatch) -> None:
    monkeypatch.setattr(Deadline, "run_past_limit", raising(TimeLimitExceeded()))
    monkeypatch.setattr(counterexamples, "_SEARCH_STAGES", ())
    for result in (prove(name="Count", k=2), run_bmc()):
        assert not result.violated
        assert result.unconfirmed["wrong"].unconfirmed_depth == 1


@pytest.mark.thorough
@pytest.mark.parametrize("check", ["side conditions", "cross-check"])
def test_a_recorded_proof_does_not_count_without_its_checks(monkeypatch, check: str) -> None:
    interrupt = raising(KeyboardInterrupt())
    monkeypatch.setattr(all_sizes, "search_lemmas", interrupt)
    if check == "side conditions":
        monkeypatch.setattr(EncodingLimits, "withdraw", interrupt)
    else:
        monkeypatch.setattr(
            "modelcheck.proofs.prove.cross_check.comparison.walk_encodings", interrupt
        )
    result = prove(find=True, **FOR_ALL)
    assert (proved_names(result), [*result.violated]) == (set(), ["wrong"])


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("owner", "search", "options"),
    [(all_sizes_search, "try_clause_lemmas", FOR_ALL), (inference, "UniformSearch", {})],
)
def test_a_crashed_search_is_noted_and_the_next_runs(monkeypatch, owner, search, options) -> None:
    monkeypatch.setattr(owner, search, raising(KeyError("q1")))
    with pytest.raises(KeyError):
        prove(find=True, **options)
    monkeypatch.delenv("MODELCHECK_STRICT")
    (outcome,) = command.prove_all(ProveRequest("s.py::Chain", k=1, find=True, **options))
    assert "hard" in proved_names(outcome.result)
    assert "internal error (KeyError: 'q1')" in outcome.internal_errors[0]


@pytest.mark.thorough
@pytest.mark.parametrize("options", [{}, FOR_ALL])
def test_the_wall_clock_does_not_matter_without_a_time_limit(monkeypatch, options) -> None:
    clock = SimpleNamespace(monotonic=lambda: 1e9 * time.monotonic())
    monkeypatch.setattr("modelcheck.limits.time", clock)
    result = prove(find=True, **options)
    assert "hard" in proved_names(result)
    assert [*result.violated] == ["wrong"]


@pytest.mark.thorough
def test_a_search_that_its_budget_ends_says_so(monkeypatch) -> None:
    monkeypatch.setattr("modelcheck.limits.BUDGET_FACTOR", 0)
    assert prove().note == counterexamples.OVER_BUDGET_NOTE


def test_a_budget_ends_a_long_query() -> None:
    pigeons = z3.BitVecs([f"p{index}" for index in range(31)], 5)
    solver = Solver(Deadline(None).with_processor_budget(0.02), finite=True)
    solver.add(z3.Distinct(pigeons), *(z3.ULT(pigeon, 30) for pigeon in pigeons))
    assert solver.check() == Unknown(Reason.TIME, "")


@pytest.mark.thorough
def test_safety_is_proved_before_a_ranking_is_sought(monkeypatch) -> None:
    monkeypatch.setattr(RankingSearch, "run", raising(CancelledError(Reason.TIME)))
    result = prove(name="Live", liveness=True, cross_check=4, **FOR_ALL)
    assert proved_names(result) == {"given", "easy", "evaluation"}


@pytest.mark.thorough
def test_lemmas_for_safety_are_found_before_liveness_is_tried() -> None:
    stopper, phase = Stopper(Reason.MEMORY, 0), "trying the temporal claims"
    stopper.has_reached = lambda reason: reason is Reason.MEMORY and phase in stopper.phases
    result = stopper.run(prove, name="Live", find=True, liveness=True, cross_check=4, **FOR_ALL)
    assert proved_names(result) == {"given", "easy", "hard", "evaluation"}
    assert result.lemmas


@pytest.mark.thorough
def test_a_trial_does_not_count_if_its_lemmas_differ_at_other_sizes(monkeypatch) -> None:
    def interrupt(*_: object) -> None:
        refusal = ConfigError(errors.NotAnInvariant("Chain", "any diagnostic"))
        monkeypatch.setattr(generalised_spec, "check_uniform", raising(refusal))
        raise KeyboardInterrupt

    monkeypatch.setattr(trial_proofs.TrialProof, "adopt", interrupt)
    result = prove(find=True, cross_check=0, **FOR_ALL)
    assert proved_names(result) == {"given", "easy", "evaluation"}
