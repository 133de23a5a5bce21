"""The end of time ends the making of formulas, not only the questions about them."""

from __future__ import annotations

from contextlib import suppress
from itertools import count
from pathlib import Path

import pytest

from modelcheck.commands.common.loader import prepare_single_spec
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.encoding.encoder import encode_system
from modelcheck.symbolic.smt.cancellation import CancelledError
from modelcheck.symbolic.smt.integers import BitVectorEncoding
from modelcheck.symbolic.smt.solver import Deadline

SPECS = Path(__file__).parents[3] / "specs"


def looks(deadline: float) -> int:
    """Make the formulas of a spec; count how often a clock was read that each look moves on."""
    moments = count()
    normal = normalise(prepare_single_spec(str(SPECS / "two_phase_commit.py"), ()).loaded.module)
    clock = Deadline(deadline, now=lambda: float(next(moments)))
    with suppress(CancelledError):
        encode_system(normal, BitVectorEncoding(), tick=clock.tick)
    return next(moments)


def test_formulas_are_made_under_the_eyes_of_the_clock() -> None:
    assert looks(1e9) > 500
    assert looks(100.0) == 101


def test_a_clock_that_somebody_stops_is_told_from_one_that_runs_out() -> None:
    with pytest.raises(KeyboardInterrupt):
        Deadline(0.0, is_interrupted=lambda: True).tick()
    with pytest.raises(CancelledError) as stopped:
        Deadline(None, is_full=lambda: True).tick()
    assert stopped.value.reason is Reason.MEMORY
