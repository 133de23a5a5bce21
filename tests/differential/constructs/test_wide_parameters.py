"""A parameter with a huge type ranges over what the state holds, if a guard says so."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import explore_native, load_program

from modelcheck.engines.options import Options, OptLevel
from modelcheck.results.verdict import Holds
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import prepare_single_spec

pytestmark = pytest.mark.thorough_except("test_a_claim_takes_them_on_the_python_tier")

SPECS = '''"""Numbers are removed."""

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, final, init, invariant, require

Big = Annotated[int, Interval(ge=0, le=10**9)]


class Drain(Spec):
    held: set[int]
    pairs: set[tuple[Big, Big]]

    @init
    def start(self) -> None:
        self.held = {-1, 5, 10**9, 10**9 + 1}
        self.pairs = {(7, 10**8)}

    @action
    def drop(self, x: Big) -> None:
        require(x in self.held)
        self.held.remove(x)

    @action
    def unpair(self, x: Big, y: Big) -> None:
        require((x, y) in self.pairs)
        self.pairs.remove((x, y))

    @final
    def done(self) -> bool:
        return self.held == {-1, 10**9 + 1}


class Claimed(Drain):
    @invariant
    def positive(self, x: Big) -> bool:
        return x not in self.held or x > 0
'''


@pytest.fixture
def path(tmp_path: Path) -> Path:
    (tmp_path / "drain.py").write_text(SPECS, encoding="utf-8")
    return tmp_path / "drain.py"


def test_an_action_takes_the_members_within_its_bounds(path: Path) -> None:
    program = load_program(path, "Drain")
    result = explore_native(program, Options(), 1, (OptLevel.NONE,))
    # Two numbers and one pair go independently.
    assert (result.statistics.distinct, result.properties) == (8, ())
    assert result == explore(program)


def test_a_claim_takes_them_on_the_python_tier(path: Path) -> None:
    spec = prepare_single_spec(f"{path}::Claimed", ())
    (reason,) = spec.loaded.reasons
    assert reason.help.endswith("`all(... for x in self.held)`")
    result = explore(spec.program)
    assert result.statistics.distinct == 8
    assert [type(each.verdict) for each in result.properties] == [Holds]
