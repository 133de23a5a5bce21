"""Large sets, of which compiled code keeps the members: the class says the same of them."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from compare_engines import compare_all
from support.engines import natively, program_of
from support.oracles.engine_comparison import compare_sparse
from support.thoroughness import made_up

from modelcheck.explicit.codegen.sparse_set import sparsify_sets
from modelcheck.explicit.engines.reference import Options, explore
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.semantics.results.verdict import Holds, Limits, Violated

MESSAGES: Final = Path(__file__).parents[1] / "specs/many/messages.py"
SPECS: Final = made_up(40)


@pytest.mark.parametrize("name", ["Exchange", "Chattering"])
@pytest.mark.parametrize("states", [17, 700])
def test_sets_of_messages_say_what_the_class_says(name: str, states: int) -> None:
    program = program_of(MESSAGES, name)
    options = Options(Limits(states=states), keep_going=True)
    found = natively(program, options, 1)
    assert found == explore(program, options)
    assert found.figures.distinct == states


def test_claims_about_whole_runs_may_ask_of_large_sets() -> None:
    program = program_of(MESSAGES, "Delivery")
    found = natively(program, Options(), 1, cares=(OptLevel.QUICK,))
    assert found == explore(program, Options())
    verdicts = {each.name: type(each.verdict) for each in found.properties}
    assert verdicts == {"one_is_heard": Holds, "all_stay": Violated}


def test_made_up_sets_say_what_their_classes_say() -> None:
    tally = compare_all(seed=0, specs=SPECS, compare=compare_sparse)
    assert tally["different"] == 0  # the specs are printed
    assert tally["alike"] >= SPECS // 5  # others have sets in sets, or choose among all subsets


def test_a_spec_without_large_sets_is_unchanged() -> None:
    module = program_of(MESSAGES.parents[1] / "orders.py", "Lists").module
    assert sparsify_sets(module, 8) is module
