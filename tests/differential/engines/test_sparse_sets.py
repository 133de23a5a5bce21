"""The native engine's sorted-array sets agree with the Python engine."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from compare_engines import compare_all
from support.engines import explore_native, load_program
from support.oracles.engine_comparison import compare_engines_sparse
from support.thoroughness import fuzz_spec_count

from modelcheck.explicit.engines.python_engine import Options, explore
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.ir.sparse import sparsify
from modelcheck.semantics.results.verdict import Holds, Limits, Violated

MESSAGES: Final = Path(__file__).parents[1] / "specs/many/messages.py"
SPECS: Final = fuzz_spec_count(40)


@pytest.mark.parametrize("name", ["Exchange", "Chattering"])
@pytest.mark.parametrize("states", [17, 700])
def test_the_engines_agree_on_sparse_sets_of_messages(name: str, states: int) -> None:
    program = load_program(MESSAGES, name)
    options = Options(Limits(states=states), keep_going=True)
    result = explore_native(program, options, 1)
    assert result == explore(program, options)
    assert result.statistics.distinct == states


def test_temporal_claims_may_read_sparse_sets() -> None:
    program = load_program(MESSAGES, "Delivery")
    result = explore_native(program, Options(), 1, opt_levels=(OptLevel.NONE,))
    assert result == explore(program, Options())
    verdicts = {each.name: type(each.verdict) for each in result.properties}
    assert verdicts == {"one_is_heard": Holds, "all_stay": Violated}


def test_the_engines_agree_on_generated_specs_with_sparse_sets() -> None:
    tally = compare_all(seed=0, specs=SPECS, compare=compare_engines_sparse)
    assert tally["different"] == 0  # failing specs are printed
    assert tally["equal"] >= SPECS // 2


def test_a_spec_without_large_sets_is_unchanged() -> None:
    module = load_program(MESSAGES.parents[1] / "orders.py", "Lists").module
    assert sparsify(module) is module
