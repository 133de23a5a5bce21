"""`--time` bounds every phase of a check, and the partial result is reported.

Each spec would take hours, so the outcome does not depend on the machine's speed.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Generator
from pathlib import Path

import pytest

from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.results.verdict import Inconclusive, Limits, Reason, Result
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.simulation import simulate
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec

HEAD = """
from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, Symmetric, action, init, invariant, oneof, require
"""

CHOICES = f'''{HEAD}

class Runner(Ordered, size=12):
    """Somebody with a number."""


class Race(Spec):
    number: dict[Runner, Annotated[int, Interval(ge=1, le=12)]]

    @init
    def start(self) -> None:
        self.number = {{r: oneof(range(1, 13)) for r in Runner}}
        require(all(r == s or self.number[r] != self.number[s] for r in Runner for s in Runner))

    @action
    def win(self, r: Runner) -> None:
        self.number[r] = 1

    @invariant
    def numbers(self, r: Runner) -> bool:
        return self.number[r] > 0
'''

ELEMENTS = f'''{HEAD}

class P(Ordered, size=1000):
    """Many."""


class Large(Spec):
    on: set[P]

    @init
    def start(self) -> None:
        self.on = set()

    @action
    def add(self, p: P, q: P) -> None:
        require(p not in self.on and p != q)
        self.on.add(p)

    @invariant
    def numbers(self, p: P, q: P) -> bool:
        return p == q or p not in self.on or len(self.on) < 1000
'''


SHORT_LIMIT = Limits(seconds=0.1)


def run_native(spec: PreparedSpec) -> Result:
    return search_and_cross_check(spec, Options(SHORT_LIMIT), EngineOptions(Engine.NATIVE))


def run_python(spec: PreparedSpec) -> Result:
    return search_and_cross_check(spec, Options(SHORT_LIMIT), EngineOptions(Engine.PYTHON))


def run_simulation(spec: PreparedSpec) -> Result:
    return simulate(spec.program, SimulationOptions(1_000_000_000, 100, 1, SHORT_LIMIT))


@pytest.fixture(autouse=True)
def _no_callbacks() -> Generator[None]:
    """Disable garbage collection: an exception raised in Hypothesis's GC callback would be lost."""
    gc.disable()
    yield
    gc.enable()


@pytest.mark.thorough
@pytest.mark.parametrize("text", [CHOICES, ELEMENTS], ids=["choices", "elements"])
@pytest.mark.parametrize("engine", [run_native, run_python, run_simulation])
def test_every_engine_stops_at_the_time_limit(
    text: str, engine: Callable[[PreparedSpec], Result], tmp_path: Path
) -> None:
    path = tmp_path / "slow.py"
    path.write_text(text, encoding="utf-8")
    result = engine(prepare_single_spec(str(path), ()))
    assert result.stopped is Reason.TIME
    assert [each.verdict for each in result.properties] == [Inconclusive(Reason.TIME)]
