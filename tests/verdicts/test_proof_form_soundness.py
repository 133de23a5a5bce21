"""Split loops, counters and derived claims prove nothing false, and lose no earlier proof.

A claim named `true...` holds at every size, and one named `false...` fails with three processes.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from textwrap import dedent, indent

import pytest

from modelcheck.cli.main import run
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.verification_conditions import DERIVATION
from modelcheck.proofs.every_size.solving.certificate_obligations import (
    generate_scripts,
    proof_outline,
)
from modelcheck.proofs.one_size.induction.certificate_obligations import InvalidCertificateError
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.results.proof import Hints, InductionProof, Obligation
from modelcheck.runner.spec_loading import prepare_single_spec

SPEC = """\
from collections import Counter
from typing import Annotated, NamedTuple
from annotated_types import Interval
from modelcheck import *
IS_BROKEN = False
class P(Symmetric, size=2): ...
class Vote(NamedTuple):
    voter: P
    round: int
class S(Spec):
    todo: set[P] = set()
    x: int = 0
    @action
    def add(self, p: P):
        self.todo.add(p)
{members}
"""
DRAIN = """
    @action
    def drain(self):
        while self.todo:
            self.todo.remove(oneof(self.todo))
            self.x += 1
"""


@pytest.fixture
def write_spec(write):
    def fill_in(*members: str) -> Path:
        text = "".join(indent(dedent(part), "    ") + "\n" for part in members)
        return write("split.py", SPEC.format(members=text))

    return fill_in


def prover_for(path: Path) -> ParameterizedProver:
    """Return a prover without the searches that would hide a false proof."""
    spec = prepare_single_spec(str(path), ())
    return ParameterizedProver(spec, ("P",), Deadline.after(60), is_trial=True)


def claim(name: str, condition: str, decorator: str = "invariant") -> str:
    return f"@{decorator}\ndef {name}(self):\n    return {condition}\n"


# --- Claims about steps


def test_a_step_invariant_is_not_proved_from_the_iterations(write_spec):
    step = claim("false", "self.x <= old(self).x + 2", "step_invariant")
    path = write_spec(DRAIN, step, claim("true", "self.x >= 0"))
    assert prover_for(path).proved_names() == {"true", "evaluation"}


@pytest.mark.thorough
@pytest.mark.parametrize("decorator", ["step_invariant", "cover", "constraint"])
def test_a_claim_that_raises_only_on_a_whole_step_keeps_evaluation_unproved(write_spec, decorator):
    condition = "self.x <= old(self).x + 2 or all(self.empty[p] for p in P)"
    members = "empty: dict[P, bool] = {}\n", claim("true", "self.x >= 0")
    path = write_spec(DRAIN, *members, claim("raises", condition, decorator))
    assert prover_for(path).proved_names() == {"true"}


def test_a_claim_that_raises_on_no_two_states_leaves_evaluation_proved(write_spec):
    fields = "full: dict[P, bool] = {p: True for p in P}\n"
    cover = claim("step", "all(old(self).full[p] for p in self.todo)", "cover")
    assert prover_for(write_spec(DRAIN, fields, cover)).proved_names() == {"evaluation"}


# --- What lives from one iteration to the next


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("start", "update", "test"),
    [
        ("local: Counter[P] = Counter()", "local[q] -= 1", "local[q] < -2"),
        ("local: Counter[P] = Counter()", "local[q] -= 1", "local.total() < -2"),
        ("local = []", "local.append(q)", "len(local) > 2"),
        ("local = {}", "local[p] = 0", "len(local) > 1 and q not in local"),
        ("local = 0", "local += 1", "local > 2"),
    ],
)
def test_a_local_has_any_value_after_a_loop(write_spec, start, update, test):
    action = f"""
        @action
        def drain(self, q: P):
            {start}
            while self.todo:
                p = oneof(self.todo)
                self.todo.remove(p)
                {update}
            if {test}:
                self.x = 1
    """
    claims = claim("false", "self.x == 0"), claim("true", "self.x <= 1")
    assert prover_for(write_spec(action, *claims)).proved_names() == {"true", "evaluation"}


@pytest.mark.thorough
def test_a_field_may_exceed_its_bounds_between_iterations(write_spec):
    members = """
        count: Annotated[int, Interval(ge=0, le=2)] = 0
        @action
        def drain(self):
            while self.todo:
                self.todo.remove(oneof(self.todo))
                self.count += 1
            if self.count > 2:
                self.x = 1
            self.count = 0
    """
    assert not prover_for(write_spec(members, claim("false", "self.x == 0"))).proved_names()


@pytest.mark.thorough
def test_the_cross_check_makes_a_choice_in_the_iterable_only_once(write_spec):
    action = """
        @action
        def repeat(self):
            for k in reversed(range(oneof((1, 2)))):
                self.x = (self.x + self.x + k) % 4
    """
    path = write_spec(action, claim("true", "self.x < 4"))
    assert run(["prove", str(path), "--for-all", "P"]) == 0


@pytest.mark.thorough
def test_the_cross_check_runs_an_empty_loop_that_binds_a_local(write_spec):
    action = """
        xs: list[int] = [0, 3, 1]
        @action
        def scan(self):
            last = 1
            for n in self.xs:
                if n != last:
                    for last in [n]:
                        pass
                    self.x = min(n, 3)
    """
    path = write_spec(action, claim("true", "self.x < 4"))
    assert run(["prove", str(path), "--for-all", "P"]) == 0


# --- Specs that need no pass


def test_a_loop_that_a_constant_skips_is_not_split(write_spec):
    action = """
        @action
        def step(self):
            if IS_BROKEN:
                while self.todo:
                    self.todo.remove(oneof(self.todo))
    """
    path = write_spec(action, claim("true", "self.todo >= old(self).todo", "step_invariant"))
    assert prover_for(path).proved_names() == {"true", "evaluation"}


LOG = """
    log: list[P] = []
    @action
    def append(self, p: P):
        self.log.append(p)
"""


def test_a_count_in_a_cover_adds_no_field_that_a_released_certificate_lacks(write_spec):
    cover = claim("twice", "any(sum(1 for q in self.log if q == p) == 2 for p in P)", "cover")
    prover = prover_for(write_spec(LOG, cover))
    assert not prover.encoding.form.counters
    assert prover.proved_names() == {"evaluation"}


@pytest.mark.parametrize(
    ("comparison", "proved"),
    [("<= 2", {"true"}), ("== 0", {"true", "evaluation"})],
    ids=["no encoding", "encoded as absence"],
)
def test_a_count_of_sets_leaves_out_only_its_claim(write_spec, comparison, proved):
    members = """
        log: list[frozenset[P]] = []
        @action
        def append(self):
            self.log.append(frozenset(self.todo))
    """
    false = claim("false", f"self.log.count(frozenset(P)) {comparison}")
    path = write_spec(members, false, claim("true", "self.x == 0"))
    assert prover_for(path).proved_names() == proved


# --- Counting


@pytest.mark.thorough
def test_list_counters_follow_appending_and_clearing(write_spec):
    def step(name: str, comparison: str) -> str:
        condition = f"all(old(self).log.count(p) {comparison} self.log.count(p) for p in P)"
        return claim(name, condition, "step_invariant")

    clear = "@action\ndef clear(self):\n    self.log.clear()\n"
    claims = step("false_up", "<="), step("false_down", ">="), step("true", "+ 1 >=")
    assert prover_for(write_spec(LOG, clear, *claims)).proved_names() == {"true", "evaluation"}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("guard", "expected"),
    [("True", set()), ("all(v.voter != p for v in self.votes)", {"unique", "few"})],
)
def test_records_are_counted_by_a_field_only_if_it_is_unique(write_spec, guard, expected):
    members = f"""
        votes: set[Vote] = set()
        @action
        def vote(self, p: P):
            require({guard})
            self.votes.add(Vote(p, self.x))
            self.x += 1
    """
    unique = "all(v.voter != w.voter or v == w for v in self.votes for w in self.votes)"
    path = write_spec(members, claim("unique", unique), claim("few", "len(self.votes) <= len(P)"))
    assert prover_for(path).proved_names() == {*expected, "evaluation"}


# --- Derived claims


def test_claims_are_not_derived_from_each_other(write_spec):
    action = "@action\ndef count(self):\n    self.x = len(self.todo)\n"
    names = "false_when_quiet", "false_too_when_quiet"
    prover = prover_for(write_spec(action, *(claim(name, "self.x <= 2") for name in names)))
    assert prover.proved_names() == {"evaluation"}

    (template, *_) = proof_outline(prover.conditions, prover.prove().results)[0].obligations
    obligations: list[Obligation] = [
        replace(template, name=f"{name}: {DERIVATION}", hints=Hints((other,), ()))
        for name, other in (names, names[::-1])
    ]
    forged = InductionProof(names, 1, tuple(obligations))
    with pytest.raises(InvalidCertificateError):
        generate_scripts(prover.conditions, [forged], never_cancel)


@pytest.mark.thorough
@pytest.mark.parametrize("jump", ["break", "return"])
def test_a_generator_is_not_evaluated_after_its_loop_has_ended(write_spec, jump):
    members = f"""
        sizes: dict[int, int] = {{0: 2}}
        wanted: list[int] = [0, 1]
        lacks_key: bool = False
        @action
        def fill(self):
            self.lacks_key = 1 in self.wanted and 1 not in self.sizes
            for size in (self.sizes[k] for k in self.wanted):
                self.x = max(self.x, size)
                if self.x >= 2:
                    {jump}
    """
    path = write_spec(members, claim("true", "self.x >= 0"), claim("false", "not self.lacks_key"))
    assert prover_for(path).proved_names() == {"true"}
    assert run(["prove", str(path), "--for-all", "P", "--property", "true"]) == 0
