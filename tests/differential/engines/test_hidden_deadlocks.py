"""A reported hidden deadlock is a real deadlock once the masking action is removed."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native, load_program, native_options

from modelcheck.engines.native.search import hidden_deadlock
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.vacuity import MaskedDeadlock
from modelcheck.results.verdict import Result, Violated
from modelcheck.runner.drivers.native import explore as explore_natively
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.semantics.trace import State

pytestmark = pytest.mark.thorough_except("many-Deadline")

SPEC: Final = Path(__file__).parents[1] / "specs" / "hidden_deadlocks.py"


@pytest.fixture(params=[hidden_deadlock.NATIVE_THRESHOLD, 1], ids=["few", "many"], autouse=True)
def _native_threshold(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Also test the native analysis, which normally runs only on large state spaces."""
    monkeypatch.setattr(hidden_deadlock, "NATIVE_THRESHOLD", request.param)


def masked_deadlock(result: Result) -> MaskedDeadlock | None:
    return next(
        (each.cause for each in result.untested if isinstance(each.cause, MaskedDeadlock)), None
    )


def explore_in_both_engines(name: str) -> Result:
    """Explore a spec, asserting that both engines agree, with and without symmetry."""
    program = load_program(SPEC, name)
    result = explore(program, Options(keep_going=True))
    assert explore_native(program, Options(keep_going=True), workers=2) == result
    symmetric = masked_deadlock(
        explore_natively(program, Options(keep_going=True), native_options())
    )
    actual = masked_deadlock(result)
    assert (actual and actual.actions) == (symmetric and symmetric.actions)
    assert (actual and actual.trace.depth) == (symmetric and symmetric.trace.depth)
    return result


def deadlock_depth_and_state(result: Result) -> tuple[int, State | None]:
    """Return the length and last state of the shortest trace to a deadlock."""
    (trace,) = (
        each.verdict.trace
        for each in result.properties
        if each.kind is ClaimKind.DEADLOCK and isinstance(each.verdict, Violated)
    )
    return trace.depth, trace.steps[-1].state


@pytest.mark.parametrize(
    ("name", "without", "actions"),
    [
        ("Safe", "SafeWithoutClock", ("clock",)),
        ("Poll", "PollWithoutLooking", ("poll",)),
        ("Table", "TableWithoutClock", ("clock",)),
    ],
)
def test_the_masking_action_is_reported_with_the_trace_to_the_deadlock(
    name: str, without: str, actions: tuple[str, ...]
) -> None:
    actual = masked_deadlock(explore_in_both_engines(name))
    assert actual is not None
    assert actual.actions == actions
    assert (actual.trace.depth, actual.trace.steps[-1].state) == deadlock_depth_and_state(
        explore_in_both_engines(without)
    )


@pytest.mark.parametrize(
    "name", ["PatientSafe", "PoliteTable", "Deadline", "Gossip", "Leader", "Lamp"]
)
def test_a_spec_that_keeps_making_progress_has_no_hidden_deadlock(name: str) -> None:
    assert masked_deadlock(explore_in_both_engines(name)) is None


def test_a_state_whose_final_predicate_raises_is_not_final() -> None:
    actual = explore_in_both_engines("Shelf")
    assert [each.name for each in actual.untested] == ["all_read"]
