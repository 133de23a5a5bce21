"""The native engine gives exactly the result of the Python engine.

Verdicts, counts, traces, bindings and messages are all compared.
`tests/campaigns/compare_engines.py` checks more generated specs.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from itertools import permutations
from pathlib import Path
from typing import Final

import pytest
from campaigns.compare_engines import compare_all
from support.engines import explore_native, load_program, sample_opt_levels
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.initial_states import initial_states
from support.oracles.engine_comparison import compare_engines_temporal
from support.spec_library import lower_cached_spec, main_spec_name, spec_names

from modelcheck.engines.native.abi.packing import unpack_state
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.jit.tiered_compilation import compile_spec
from modelcheck.engines.native.search.bfs import parallel_bfs
from modelcheck.engines.native.search.initial_states import enumerate_initial_states
from modelcheck.engines.native.search.interface import SearchConfig
from modelcheck.engines.native.search.memory import max_budget_bytes
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem, successors
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP
from modelcheck.host.cache import Cache
from modelcheck.results.verdict import Limits
from modelcheck.runner import spec_loading
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python
from modelcheck.semantics.trace import State

pytestmark = pytest.mark.thorough_except("test_the_engines_report_the_same_first_exception[2]")

ROOT: Final = Path(__file__).parents[3]
SPECS: Final = fuzz_spec_count(24)
"""The number of generated specs."""
TEMPORAL_SPECS: Final = fuzz_spec_count(8)
"""The number of generated specs with temporal claims."""
MAX_UNSUPPORTED: Final = 0.05
"""The largest fraction that the native engine may not support."""
MIN_COMPARED: Final = 0.8
"""The smallest fraction that must have an initial state and be compared."""
FILES: Final = (
    "specs/isis.py",
    "specs/two_phase_commit.py",
    "tests/catalogue/specs/isis_by_state.py",
    "tests/differential/specs/enabledness.py",
    "tests/differential/specs/record_classes.py",
    "tests/differential/specs/empties.py",
    "tests/differential/specs/temporal_captures.py",
    "tests/differential/specs/orderings.py",
    "tests/differential/specs/matrix.py",
    "tests/differential/specs/mixed.py",
    "tests/differential/specs/groups.py",
    "tests/differential/specs/orders.py",
    "tests/differential/specs/pairs.py",
    "tests/differential/specs/enumerated_items.py",
    "tests/differential/specs/repeats.py",
    "tests/differential/specs/zipped_lists.py",
    "tests/differential/specs/raising_fairness.py",
)
CLASSES: Final = [(path, name) for path in FILES for name in spec_names(ROOT / path)]
STATE_LIMIT: Final = Limits(states=None if IS_FUZZING else 500)


@pytest.mark.parametrize(("path", "name"), CLASSES)
@pytest.mark.parametrize(
    "options",
    [
        Options(STATE_LIMIT, keep_going=True),
        Options(STATE_LIMIT),
        Options(Limits(states=9), keep_going=True),
    ],
)
def test_the_engines_give_equal_results(path: str, name: str, options: Options) -> None:
    program = spec_loading.build_program(lower_cached_spec(ROOT / path, name))
    expected = explore_in_python(program, options)
    opt_levels = sample_opt_levels(program)
    assert explore_native(program, options, workers=1, opt_levels=opt_levels) == expected
    assert explore_native(program, options, workers=2, opt_levels=opt_levels[:1]) == expected


def reachable_state_set(program: Program) -> set[State]:
    seen = {step.state for step in initial_states(program) if step.state is not None}
    pending = list(seen)
    while pending:
        for step in successors(program, pending.pop()):
            if step.error is None and step.state is not None and step.state not in seen:
                seen.add(step.state)
                pending.append(step.state)
    return seen


@pytest.mark.parametrize("path", ["specs/isis.py", "specs/two_phase_commit.py"])
def test_the_engines_visit_the_same_states(path: str) -> None:
    program = spec_loading.build_program(
        lower_cached_spec(ROOT / path, main_spec_name(ROOT / path))
    )
    module = Capacities(program).module
    code = compile_spec(module, TRIVIAL_GROUP, Cache(None), max_budget_bytes(None))
    system = TransitionSystem(program)
    with use_context(system.context):
        reference = PythonFallback(system, code.layout, code.bits, None)
        initial = enumerate_initial_states(reference, Cache(None)).batches()
        config = SearchConfig(actions=len(program.module.actions), workers=2)
        result = parallel_bfs(code.kernel, code.bits.masks(None), initial, reference, config)
        visited = [unpack_state(state, code.layout) for state in result.states()]
    assert len(visited) == len(set(visited))
    assert set(visited) == reachable_state_set(program)


def test_switching_to_the_optimised_kernel_mid_search_changes_nothing() -> None:
    program = load_program(ROOT / "specs/isis.py", "Isis")
    code = compile_spec(
        Capacities(program).module, TRIVIAL_GROUP, Cache(None), max_budget_bytes(None)
    )
    assert code.compile_optimised is not None  # this spec is large enough for tiering
    better = cache(code.compile_optimised)
    system = TransitionSystem(program)
    with use_context(system.context):
        reference = PythonFallback(system, code.layout, code.bits, None)
        initial = list(enumerate_initial_states(reference, Cache(None)).batches())
        meaning = code.bits.masks(None)
        config = SearchConfig(actions=len(program.module.actions), tier_up_s=0.0, initial_work=100)
        quick = parallel_bfs(code.kernel, meaning, initial, reference, config)
        mixed = parallel_bfs(
            code.kernel, meaning, initial, reference, config, optimised_kernel=better
        )
        best = parallel_bfs(better(), meaning, initial, reference, config)
    assert list(quick.states()) == list(mixed.states()) == list(best.states())
    assert quick.generated == mixed.generated == best.generated


def test_the_engines_agree_on_generated_specs() -> None:
    tally = compare_all(seed=0, specs=SPECS)
    assert tally["different"] == 0  # failing specs are printed
    assert tally["unsupported"] <= MAX_UNSUPPORTED * SPECS
    assert tally["equal"] >= MIN_COMPARED * SPECS
    for answers in ("counterexamples", "cover witnesses", "cut by --max-states"):
        assert tally[answers] >= SPECS // 20, answers


def test_the_engines_agree_on_generated_temporal_claims() -> None:
    tally = compare_all(
        seed=0, specs=TEMPORAL_SPECS, compare=compare_engines_temporal, with_temporal=True
    )
    assert tally["different"] == 0  # failing specs are printed
    assert tally["equal"] >= MIN_COMPARED * TEMPORAL_SPECS
    assert tally["counterexamples"] >= TEMPORAL_SPECS // 2


RAISERS: Final = '''
"""Steps and claims that raise, each for one value."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import (
    Spec, action, cover, fail, final, init, invariant, old, require, step_invariant,
)


class Made(Spec):
    n: Annotated[int, Interval(ge=0, le=4)]

    @init
    def start(self) -> None:
        self.n = 0

{actions}
    @invariant
    def state_raises(self) -> bool:
        return 1 // (self.n - 2) < 9

    @cover
    def cover_raises(self) -> bool:
        return self.n > 2 or 1 // (self.n - 1) > 9

    @cover
    def step_cover_raises(self) -> bool:
        return self.n - old(self).n > 3 or 1 // (self.n - old(self).n - 2) > 9

    @step_invariant
    def step_raises(self) -> bool:
        return 1 // (self.n - 3 - old(self).n) < 9

    @final
    def end_raises(self) -> bool:
        return self.n == 0 or 1 // (self.n - 4) < 9
'''


RAISING: Final = """
    @action
    def go_to_{n}(self) -> None:
        require(self.n == 0)
        self.n = {n}
        if self.n == 1:
            fail("one is too many")
"""


# Pairs show which exception comes first; the full orders show that nothing else matters.
ORDERS: Final = [*permutations("1234", 2), *permutations("1234", 4)]


@pytest.mark.parametrize("order", [*ORDERS, *"1234"])
def test_the_engines_report_the_same_first_exception(order: Sequence[str], tmp_path: Path) -> None:
    path = tmp_path / "made.py"
    actions = "".join(RAISING.format(n=each) for each in order)
    path.write_text(RAISERS.format(actions=actions), encoding="utf-8")
    program = load_program(path, "Made")
    for options in (Options(), Options(keep_going=True)):
        result = explore_native(program, options, workers=1, opt_levels=sample_opt_levels(program))
        assert result == explore_in_python(program, options)


BACK: Final = '''
from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import Spec, action, cover, init, old, require, step_invariant


class Made(Spec):
    """Every step raises, and one of them, to a state that is known, is all that a cover wants."""

    n: Annotated[int, Interval(ge=0, le=1)]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def up(self) -> None:
        require(self.n == 0)
        self.n = 1

    @action
    def down(self) -> None:
        require(self.n == 1)
        self.n = 0

    @step_invariant
    def raising(self) -> bool:
        return 1 // min(self.n, 0) < 9

    @cover
    def went_down(self) -> bool:
        return old(self).n > self.n
'''


def test_a_step_to_a_visited_state_reaches_its_cover_although_a_claim_raises(
    tmp_path: Path,
) -> None:
    path = tmp_path / "made.py"
    path.write_text(BACK, encoding="utf-8")
    program = load_program(path, "Made")
    result = explore_in_python(program, Options(keep_going=True))
    assert [each.name for each in result.covers if each.witness] == ["went_down"]
    assert explore_native(program, Options(keep_going=True), workers=1) == result


STUCK: Final = '''
from modelcheck.lang import Spec, action, init, invariant, require


class Stuck(Spec):
    """A lamp that is switched on, and then nothing."""

    on: bool

    @init
    def start(self) -> None:
        self.on = False

    @action
    def switch_on(self) -> None:
        require(not self.on)
        self.on = True

    @invariant
    def dark(self) -> bool:
        return not self.on

    @invariant
    def lamp(self) -> bool:
        return self.on or not self.on
'''


@pytest.mark.parametrize("asked", ["dark", "lamp", "deadlock"])
def test_a_deadlock_is_reported_only_if_selected(asked: str, tmp_path: Path) -> None:
    path = tmp_path / "stuck.py"
    path.write_text(STUCK, encoding="utf-8")
    program = load_program(path, "Stuck")
    for keep_going in (False, True):
        options = Options(keep_going=keep_going, properties=frozenset({asked}))
        assert explore_native(program, options, workers=1) == explore_in_python(program, options)


BEYOND: Final = '''
from modelcheck.lang import Spec, action, init, invariant, oneof


class Begin(Spec):
    """A claim raises in the second of two initial states."""

    n: bool

    @init
    def start(self) -> None:
        self.n = oneof([False, True])

    @action
    def stay(self) -> None:
        self.n = self.n

    @invariant
    def raising(self) -> bool:
        return 1 // (0 if self.n else 1) > 0
'''


@pytest.mark.parametrize("states", [1, 2])
def test_an_exception_beyond_the_state_limit_is_not_reported(states: int, tmp_path: Path) -> None:
    path = tmp_path / "begin.py"
    path.write_text(BEYOND, encoding="utf-8")
    program = load_program(path, "Begin")
    options = Options(Limits(states=states))
    assert explore_native(program, options, workers=1) == explore_in_python(program, options)
