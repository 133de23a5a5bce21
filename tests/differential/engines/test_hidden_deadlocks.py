"""A deadlock that is said to be hidden is one in the same spec without the step that hides it."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.engines import means, natively, program_of

from modelcheck.explicit.engines.native import explore as explore_natively
from modelcheck.explicit.engines.reference import Options, explore
from modelcheck.explicit.vacuity import native_hidden_deadlock
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.vacuity import MaskedDeadlock
from modelcheck.semantics.results.verdict import Result, Violated
from modelcheck.semantics.trace import State

SPEC: Final = Path(__file__).parents[1] / "specs" / "resting.py"


@pytest.fixture(
    params=[native_hidden_deadlock.NATIVE_THRESHOLD, 1], ids=["few", "many"], autouse=True
)
def _many(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Let compiled code look at what a search noted, too, as it does where that is much."""
    monkeypatch.setattr(native_hidden_deadlock, "NATIVE_THRESHOLD", request.param)


def hidden(result: Result) -> MaskedDeadlock | None:
    return next(
        (each.why for each in result.untested if isinstance(each.why, MaskedDeadlock)), None
    )


def explored(name: str) -> Result:
    """Explore a class by both engines, which must agree; and with symmetry, where it matters."""
    program = program_of(SPEC, name)
    result = explore(program, Options(keep_going=True))
    assert natively(program, Options(keep_going=True), workers=2) == result
    symmetric = hidden(explore_natively(program, Options(keep_going=True), means()))
    found = hidden(result)
    assert (found and found.actions) == (symmetric and symmetric.actions)
    assert (found and found.trace.depth) == (symmetric and symmetric.trace.depth)
    return result


def deadlock(result: Result) -> tuple[int, State | None]:
    """Give the length of the shortest run to a deadlock, and its last state."""
    (run,) = (
        each.verdict.trace
        for each in result.properties
        if each.kind is ClaimKind.DEADLOCK and isinstance(each.verdict, Violated)
    )
    return run.depth, run.steps[-1].state


@pytest.mark.parametrize(
    ("name", "without", "actions"),
    [
        ("Safe", "SafeWithoutClock", ("clock",)),
        ("Poll", "PollWithoutLooking", ("poll",)),
        ("Table", "TableWithoutClock", ("clock",)),
    ],
)
def test_what_hides_a_deadlock_is_named_with_the_run_to_it(
    name: str, without: str, actions: tuple[str, ...]
) -> None:
    found = hidden(explored(name))
    assert found is not None
    assert found.actions == actions
    assert (found.trace.depth, found.trace.steps[-1].state) == deadlock(explored(without))


@pytest.mark.parametrize(
    "name", ["PatientSafe", "PoliteTable", "Deadline", "Gossip", "Leader", "Lamp"]
)
def test_a_spec_that_goes_on_or_may_be_meant_to_hides_no_deadlock(name: str) -> None:
    assert hidden(explored(name)) is None


def test_where_what_is_said_of_the_end_raises_nothing_is_final() -> None:
    found = explored("Shelf")
    assert [each.name for each in found.untested] == ["all_read"]
