"""All methods report a claim that raises as an evaluation error, only if it is evaluated.

A step claim raises in the successor state. A `@final` predicate is evaluated only in states without
successors. No binding is evaluated after the first that violates a claim, and no cover after it is
reached.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.certificates import all_obligations
from support.fixtures import Write

from modelcheck.commands.bmc import run_bmc
from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Limits, Result, Verdict, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import (
    PreparedSpec,
    Target,
    applicable_parameters,
    load_target,
    prepare_spec,
)

pytestmark = pytest.mark.thorough_except(
    "test_bmc_reports_the_same_exceptions_as_the_python_engine[final_states]"
)

HEAD: Final = '''
from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import (
    Spec, action, constraint, cover, final, init, invariant, old, require, step_invariant,
)

Digit = Annotated[int, Interval(ge=0, le=3)]


class Made(Spec):
    """Counts to three."""

    x: Digit
    known: dict[Digit, bool]

    @init
    def start(self) -> None:
        self.x = 0
        self.known = {0: True, 1: True}

    @action
    def up(self) -> None:
        require(self.x < 3)
        self.x += 1
'''

A_STEP_INVARIANT: Final = """
    @step_invariant
    def claimed(self) -> bool:
        return self.known[self.x] or old(self).x < self.x
"""

A_CONSTRAINT: Final = """
    @constraint
    def claimed(self) -> bool:
        return self.x < 2 or self.known[self.x]
"""

FINAL_STATES: Final = """
    @final
    def claimed(self) -> bool:
        return self.known[self.x]
"""

A_COVER_BEFORE: Final = """
    @cover
    def claimed(self) -> bool:
        return self.known[self.x] and self.x == 3
"""

STATES_THAT_ARE_NOT_THE_LAST: Final = """
    @invariant
    def fine(self) -> bool:
        return self.x < 4

    @final
    def claimed(self) -> bool:
        return 6 // (self.x - 2) == 6
"""

A_SECOND_BINDING: Final = """
    @final
    def end(self) -> bool:
        return self.x == 3

    @invariant
    def claimed(self, b: Annotated[int, Interval(ge=1, le=2)]) -> bool:
        return self.x < b or 5 // (b - 2) > 9
"""

A_COVER_AFTER: Final = """
    @final
    def end(self) -> bool:
        return self.x == 3

    @cover
    def claimed(self) -> bool:
        return 3 // (3 - self.x) == 1
"""

RAISING: Final = {
    "a_step_invariant": A_STEP_INVARIANT,
    "a_constraint": A_CONSTRAINT,
    "final_states": FINAL_STATES,
    "a_cover_before": A_COVER_BEFORE,
}
QUIET: Final = {
    "states_that_are_not_the_last": STATES_THAT_ARE_NOT_THE_LAST,
    "a_second_binding": A_SECOND_BINDING,
}
EVERY: Final = {**RAISING, **QUIET, "a_cover_after": A_COVER_AFTER}


def prepare_from_file(path: Path) -> PreparedSpec:
    target = Target(path, "Made")
    file, (spec_class,) = load_target(target, ())
    return prepare_spec(target, applicable_parameters((), spec_class), file, spec_class)


def verdict_summary(result: Result) -> dict[str, tuple[type[Verdict], int | None]]:
    """Return each claim's verdict type and counterexample length."""
    return {
        each.name: (
            type(each.verdict),
            each.verdict.trace.depth if isinstance(each.verdict, Violated) else None,
        )
        for each in result.properties
    }


def induction_verdicts(path: Path) -> dict[str, Verdict]:
    (outcome,) = prove_all(ProveRequest(str(path), k=4))
    assert isinstance(outcome, Outcome)
    return {each.name: each.verdict for each in outcome.result.properties}


@pytest.mark.parametrize("name", EVERY)
def test_bmc_reports_the_same_exceptions_as_the_python_engine(name: str, write: Write) -> None:
    spec = prepare_from_file(write("made.py", HEAD + EVERY[name]))
    bounded = verdict_summary(run_bmc(spec, Options(Limits(depth=5), keep_going=True)))
    assert bounded == verdict_summary(explore(spec.program, Options(keep_going=True)))
    assert ("evaluation" in bounded) == (name in RAISING)


@pytest.mark.parametrize("name", RAISING)
def test_induction_finds_claims_that_raise(name: str, write: Write) -> None:
    path = write("made.py", HEAD + RAISING[name])
    verdict = induction_verdicts(path)["evaluation"]
    assert isinstance(verdict, Violated)
    explored = verdict_summary(explore(prepare_from_file(path).program, Options(keep_going=True)))
    assert verdict.trace.depth == explored["evaluation"][1]


@pytest.mark.parametrize("name", QUIET)
def test_induction_ignores_exceptions_in_claims_that_are_never_evaluated(
    name: str, write: Write
) -> None:
    assert isinstance(induction_verdicts(write("made.py", HEAD + QUIET[name]))["evaluation"], Holds)


OF_EVERY_SIZE: Final = """
from typing import Annotated, Final

from annotated_types import Interval
from modelcheck.lang import Spec, action, assume, init, old, require, step_invariant

N: Final[int] = 3


class Made(Spec):
    x: Annotated[int, Interval(ge=0, le=N)]

    @init
    def start(self) -> None:
        self.x = 0

    @action
    def up(self) -> None:
        require(self.x < N)
        self.x += 1

    @step_invariant
    def claimed(self) -> bool:
        return N // (self.x - {least}) >= 0 or old(self).x < self.x

    @assume
    def some(self) -> bool:
        return N >= 2
"""


@pytest.mark.parametrize("least", [0, 2])
def test_evaluation_is_proved_for_all_sizes_only_if_a_step_claim_never_raises(
    least: int, tmp_path: Path
) -> None:
    path = tmp_path / "made.py"
    path.write_text(OF_EVERY_SIZE.format(least=least), encoding="utf-8")
    (outcome,) = prove_all(ProveRequest(str(path), for_all=("N",), wants_certificate=True))
    assert isinstance(outcome, Outcome)
    certificate = outcome.result.certificate
    assert certificate is not None
    assert ("evaluation" in certificate.claims) == (least == 0)
    proof = tmp_path / "proof.json"
    proof.write_text(serialize_certificate(certificate), encoding="utf-8")
    assert recheck_certificate(proof, str(path), None).undecided is None
    assert all("BitVec" not in one.smtlib for one in all_obligations(certificate))
