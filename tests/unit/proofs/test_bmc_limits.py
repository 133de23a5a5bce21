"""Bounded model checking keeps its partial results when it stops early."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.commands.bmc import run_bmc
from modelcheck.limits import Progress
from modelcheck.results.verdict import Inconclusive, Limits, Reason, Violated
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.spec_loading import (
    PreparedSpec,
    load_target,
    prepare_spec,
    resolve_single_target,
)

SPEC = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, invariant


class Counter(Spec):
    x: Annotated[int, Interval(ge=0, le=100)]

    @init
    def start(self) -> None:
        self.x = 0

    @action
    def go(self) -> None:
        self.x += 1

    @invariant
    def below_one(self) -> bool:
        return self.x < 1

    @invariant
    def below_fifty(self) -> bool:
        return self.x < 50
"""


@pytest.fixture
def counter(tmp_path: Path) -> PreparedSpec:
    path = tmp_path / "counter.py"
    path.write_text(SPEC, encoding="utf-8")
    target = resolve_single_target(str(path))
    file, (spec_class,) = load_target(target, ())
    return prepare_spec(target, (), file, spec_class)


@pytest.mark.parametrize(
    ("error", "reason"),
    [(MemoryError, Reason.MEMORY), (KeyboardInterrupt, Reason.INTERRUPTED)],
)
def test_violations_found_before_an_early_stop_are_reported(
    counter: PreparedSpec, error: type[BaseException], reason: Reason
) -> None:
    def on_progress(progress: Progress) -> None:
        if progress.depth == 3:
            raise error

    result = run_bmc(counter, Options(Limits(depth=10), keep_going=True), on_progress)
    verdicts = {each.name: each.verdict for each in result.properties}
    assert result.stopped is reason
    assert isinstance(verdicts["below_one"], Violated)
    assert verdicts["below_fifty"] == Inconclusive(reason)


def test_a_ctrl_c_swallowed_by_z3_still_stops_the_search(
    counter: PreparedSpec, monkeypatch: pytest.MonkeyPatch
) -> None:
    def always_interrupted(_: object) -> bool:
        return True

    monkeypatch.setattr(
        "modelcheck.host.interrupts.InterruptLatch.was_interrupted", always_interrupted
    )
    assert run_bmc(counter, Options(Limits(depth=10))).stopped is Reason.INTERRUPTED
