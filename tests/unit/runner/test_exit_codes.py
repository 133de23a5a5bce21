"""Mapping a result to its verdict, reason and exit code."""

from __future__ import annotations

from dataclasses import replace

import pytest

from modelcheck.ir.claims import ClaimKind
from modelcheck.results.outcome import OverallVerdict
from modelcheck.results.verdict import (
    Completeness,
    CoverResult,
    Holds,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    Result,
    Statistics,
    Violated,
)
from modelcheck.runner.exit_status import (
    compare_violations,
    spec_status,
    variant_status,
    worst_exit_code,
)
from modelcheck.semantics.trace import Step, Trace
from modelcheck.source.exit_codes import ExitCode

TRACE = Trace((Step(None, (), (), ()),))
HOLDING = Result(
    method=Method.EXHAUSTIVE,
    statistics=Statistics(1, 1, 0),
    complete=True,
    stopped=None,
    properties=(
        PropertyResult("safe", ClaimKind.INVARIANT, Holds(Completeness(Method.EXHAUSTIVE, None))),
    ),
    covers=(CoverResult("seen", TRACE, ()),),
    actions=(),
    assumptions=(),
)


def violating(*violations: tuple[str, ClaimKind]) -> Result:
    properties = (PropertyResult(name, kind, Violated(TRACE, ())) for name, kind in violations)
    return replace(HOLDING, properties=tuple(properties))


def ended_early(reason: Reason, result: Result = HOLDING) -> Result:
    return replace(result, complete=False, stopped=reason)


SAFE = ("safe", ClaimKind.INVARIANT)
STEP = ("step", ClaimKind.STEP_INVARIANT)
DEADLOCK = ("deadlock", ClaimKind.DEADLOCK)
EVALUATION = ("evaluation", ClaimKind.EVALUATION)


@pytest.mark.parametrize(
    ("violations", "code"),
    [
        ((SAFE,), 12),
        ((STEP,), 12),
        ((DEADLOCK,), 11),
        ((EVALUATION,), 75),
        ((DEADLOCK, SAFE), 12),
        ((SAFE, DEADLOCK, EVALUATION), 75),
    ],
)
def test_the_most_severe_violation_determines_the_exit_code(
    violations: tuple[tuple[str, ClaimKind], ...], code: int
) -> None:
    assert spec_status(violating(*violations)) == (OverallVerdict.VIOLATED, None, code)


def test_a_result_that_holds_exits_with_zero() -> None:
    assert spec_status(HOLDING) == (OverallVerdict.HOLDS, None, 0)


def test_an_unreached_cover_is_named_and_the_claims_still_hold() -> None:
    result = replace(HOLDING, covers=(CoverResult("seen", None, ()), CoverResult("met", None, ())))
    assert spec_status(result) == (OverallVerdict.HOLDS, "unreached cover: seen, met", 14)


def test_a_search_that_ended_early_is_inconclusive_whatever_was_covered() -> None:
    result = replace(ended_early(Reason.TIME), covers=(CoverResult("seen", None, ()),))
    assert spec_status(result) == (OverallVerdict.INCONCLUSIVE, "time", 20)


def test_a_false_assumption_has_a_code_of_its_own() -> None:
    assert spec_status(ended_early(Reason.ASSUMPTION)) == (
        OverallVerdict.INCONCLUSIVE,
        "assumption",
        10,
    )


def test_an_inconclusive_claim_makes_the_result_inconclusive() -> None:
    open_ = PropertyResult("safe", ClaimKind.INVARIANT, Inconclusive(Reason.CONSTRAINT))
    assert spec_status(replace(HOLDING, properties=(open_,))).reason == "constraint"


@pytest.mark.parametrize(
    ("breaks", "result", "code"),
    [
        (("safe",), violating(SAFE), 0),
        (("deadlock",), violating(DEADLOCK), 0),
        (("safe",), HOLDING, 14),
        (("safe",), violating(SAFE, DEADLOCK), 14),
        (("safe", "step"), violating(SAFE), 14),
        (("safe",), ended_early(Reason.TIME), 20),
        (("safe", "step"), ended_early(Reason.TIME, violating(SAFE)), 20),
        (("safe",), ended_early(Reason.TIME, violating(DEADLOCK)), 14),
        (("safe",), replace(violating(SAFE), covers=(CoverResult("seen", None, ()),)), 0),
        ((), HOLDING, 0),
        ((), violating(SAFE), 14),
        ((), replace(HOLDING, covers=(CoverResult("seen", None, ()),)), 14),
    ],
)
def test_a_variant_must_violate_exactly_the_claims_it_declares(
    breaks: tuple[str, ...], result: Result, code: int
) -> None:
    assert variant_status(result, compare_violations(breaks, result)).exit_code == code


@pytest.mark.parametrize(
    ("breaks", "result", "code"),
    [
        (("safe",), violating(SAFE, STEP), 0),
        (("safe",), violating(STEP), 14),
        (("step",), violating(STEP), 0),
        (("safe", "step"), violating(SAFE), 14),
    ],
)
def test_a_variant_may_violate_a_lemma_and_must_if_it_declares_it(
    breaks: tuple[str, ...], result: Result, code: int
) -> None:
    declared = compare_violations(breaks, result, frozenset({"step"}))
    assert variant_status(result, declared).exit_code == code


@pytest.mark.parametrize(
    ("result", "reason"),
    [
        (HOLDING, "does not break safe, step"),
        (violating(SAFE), "does not break step"),
        (violating(SAFE, DEADLOCK), "breaks deadlock, undeclared; does not break step"),
        (ended_early(Reason.TIME, violating(DEADLOCK)), "breaks deadlock, undeclared"),
    ],
)
def test_the_reason_names_only_the_deviations_from_the_declaration(
    result: Result, reason: str
) -> None:
    assert variant_status(result, compare_violations(("safe", "step"), result)).reason == reason


def test_exit_codes_are_in_the_documented_order_of_severity() -> None:
    order = [255, 150, 2, 75, 12, 11, 13, 14, 10, 20, 0]
    assert [int(code) for code in ExitCode] == order
    assert worst_exit_code([0, 20, 14, 75]) == 75
    assert worst_exit_code([]) == 0
