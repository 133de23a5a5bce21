"""The work of a check stays in proportion to the spec.  Calls are counted, never timed."""

from __future__ import annotations

import dis
from pathlib import Path
from textwrap import dedent, indent

import pytest
from growth import long_spec
from support.engines import load_program

from modelcheck.commands.check.command import check
from modelcheck.crosscheck.arguments import ArgumentGuesser
from modelcheck.crosscheck.lockstep import CrossChecker
from modelcheck.engines.native.capacities import widening
from modelcheck.engines.native.capacities.bounded_module import Extents
from modelcheck.engines.options import ALL_TRANSITIONS, Engine, EngineOptions
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.sharded.spec_code import SlowPath
from modelcheck.liveness.lasso_finder import PythonLassoFinder
from modelcheck.loader.lints import methods
from modelcheck.passes import field_promotion
from modelcheck.runner.cross_check.engine_views import EngineView
from modelcheck.runner.request import CheckRequest
from modelcheck.semantics.interpreter import operations, transition_system


@pytest.fixture
def spy(monkeypatch: pytest.MonkeyPatch):
    """Return a function that starts a list of the keyword arguments of each call of a function."""

    def spy(owner, name):
        calls, original = [], getattr(owner, name)

        def record(*arguments, **keywords):
            calls.append(keywords)
            return original(*arguments, **keywords)

        monkeypatch.setattr(owner, name, record)
        return calls

    return spy


@pytest.fixture
def run(tmp_path: Path):
    def run(source, engine=Engine.NATIVE, budget=None):
        (path := tmp_path / f"spec{len(source)}.py").write_text(source, encoding="utf-8")
        options = EngineOptions(engine, workers=1, cross_check=budget)
        (outcome,) = check(CheckRequest(str(path), engine_options=options))
        assert not outcome.result.violated
        return outcome.result

    return run


@pytest.fixture
def load(tmp_path: Path):
    def load(source):
        (path := tmp_path / f"spec{len(source)}.py").write_text(source, encoding="utf-8")
        return load_program(path, "Long")

    return load


def one_action(body: str, parameters: str = "") -> str:
    head = "from modelcheck import *\nclass Long(Spec):\n    n: int = 0\n    @action\n"
    return f"{head}    def step(self, {parameters}):\n{indent(dedent(body), ' ' * 8)}\n"


def ring(actions: int) -> str:
    step = "    @action\n    def step{0}(self, p: int):\n"
    step += "        require(p in (0,) and self.n == {0})\n        self.n = {1}\n"
    steps = (step.format(index, (index + 1) % actions) for index in range(actions))
    return "from modelcheck import *\nclass Long(Spec):\n    n: int = 0\n" + "".join(steps)


def test_promotion_analyses_a_long_action_once(load, spy) -> None:
    (action,) = load(long_spec("branches", 8)).module.actions
    analyses = spy(field_promotion, "infer_local_bounds")
    field_promotion.promote_fields(action.function)
    assert len(analyses) == 1


@pytest.mark.thorough
def test_the_lints_of_a_long_action_are_linear(run, spy) -> None:
    visits = spy(methods, "bound_names")
    uncompiled = "    pad: float = 0.5\n"  # Only the Python tier has these lints.
    run(long_spec("branches", 2) + uncompiled, Engine.PYTHON)
    few = len(visits)
    run(long_spec("branches", 20) + uncompiled, Engine.PYTHON)
    assert len(visits) - few <= 12 * few


@pytest.mark.thorough
@pytest.mark.parametrize(("actions", "budget"), [(49, 10), (50, None), (50, ALL_TRANSITIONS)])
@pytest.mark.full_cross_check
def test_short_specs_and_tours_guess_for_every_action(run, spy, actions, budget) -> None:
    states, walks = spy(CrossChecker, "inspect"), spy(CrossChecker, "start")
    guesses = spy(ArgumentGuesser, "guess")
    run(ring(actions), Engine.PYTHON, budget)
    assert len(guesses) >= actions * (len(states) - len(walks)) > 0  # Walks start without a state.


@pytest.mark.thorough
@pytest.mark.full_cross_check
def test_a_deep_path_guesses_for_a_sample_of_many_actions(run, spy) -> None:
    states, guesses = spy(CrossChecker, "inspect"), spy(ArgumentGuesser, "guess")
    disassemblies = spy(dis, "get_instructions")
    run(ring(140), Engine.PYTHON, 15)
    assert len(guesses) <= 30 * len(states)
    assert len(disassemblies) <= 3 * 140


@pytest.mark.thorough
def test_without_dead_code_a_witness_runs_only_its_own_action(run, spy) -> None:
    expansions = spy(TransitionSystem, "sample_successors")
    assert not run(ring(70), budget=1).dead_code  # deeper than any walk
    assert sum("only" not in keywords for keywords in expansions) < 40


@pytest.mark.thorough
def test_the_locations_of_a_long_process_have_different_hashes(load) -> None:
    system = TransitionSystem(load(long_spec("labels", 40)))
    with use_context(system.context):
        (step,) = system.initial_transitions()
        for _ in range(30):
            step, *_ = system.successors(step.target)
    for table in system.instances._fields:
        assert len({*map(hash, table.values)}) == len(table.values)


def test_the_interpreter_lists_the_options_of_a_choice_once(load, spy) -> None:
    module = load(one_action("self.n = len(oneof(subsets(range(oneof([1, 2])))))")).module
    listings = spy(operations, "subsets")
    sizes = [step.state[0] for step in transition_system.successors(module, (0,))]
    assert sizes == [0, 1, 0, 1, 1, 2]
    module = load(one_action("self.n = len(oneof(subsets(range(5))))")).module
    listings.clear()
    assert len([*transition_system.successors(module, (0,))]) == 32
    assert len(listings) == 1


def test_sampling_runs_an_action_once_in_a_state(load, spy) -> None:
    program, runs = load(one_action("self.n = 1 - self.n")), spy(TransitionSystem, "_run_once")
    widening.sample_walks(TransitionSystem(program), Extents())
    assert len(runs) == 3


@pytest.mark.parametrize(
    "source",
    [
        one_action("require(oneof(range(500)) < self.n)"),
        one_action("require(p in range(500) and p < self.n)", "p: int"),
    ],
    ids=["choices", "arguments"],
)
def test_sampling_stops_within_a_step(load, spy, monkeypatch, source) -> None:
    program, runs, counts = load(source), spy(TransitionSystem, "_run_once"), []
    for work in range(1000, 30_000, 1000):  # Python versions count it differently.
        monkeypatch.setattr(widening, "_MAX_WALK_WORK", work)
        runs.clear()
        widening.sample_walks(TransitionSystem(program), Extents())
        counts.append(len(runs))
    assert any(1 < count < 500 for count in counts)


COSTLY = """
from modelcheck import Spec, action, constraint, init

def fib(k: int) -> int:
    return k if k < 2 else fib(k - 1) + fib(k - 2)

class Costly(Spec):
    n: int

    def total(self, k: int) -> int:
        return sum(i * j % 2 for i in range(k) for j in range(k))

    @init
    def start(self) -> None:
        self.n = {init}

    @action
    def step(self) -> None:
        self.n = {step}

    @constraint
    def small(self) -> bool:
        return {constraint} < 9
"""


@pytest.mark.parametrize("cost", ["self.total(300)", "fib(24)"])
@pytest.mark.parametrize("place", ["init", "step", "constraint"])
def test_sampling_stops_within_a_costly_method(tmp_path, monkeypatch, place, cost) -> None:
    monkeypatch.setattr(widening, "_MAX_WALK_WORK", 50_000, raising=False)
    parts = {"init": "0", "step": "1", "constraint": "0", place: f"{cost} % 2 + 2"}
    (path := tmp_path / "costly.py").write_text(COSTLY.format(**parts), encoding="utf-8")
    program, finished = load_program(path, "Costly"), []
    owner = program.spec_class
    name = {"init": "start", "step": "step", "constraint": "small"}[place]
    method = getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda self: finished.append(method(self)) or finished[-1])
    widening.sample_walks(TransitionSystem(program), Extents())
    assert not finished


def test_a_spec_is_checked_although_its_sample_is_empty(run, monkeypatch) -> None:
    monkeypatch.setattr(widening, "_MAX_WALK_WORK", 0)
    source = COSTLY.format(init="1000 * self.total(2)", step="self.n // 10", constraint="0")
    assert run(source).statistics.distinct == 5


DEEP = "def depth(k: int) -> int:\n    return 0 if k == 0 else 1 + depth(k - 1) // 2\n"
"""Compiled code bails out of this recursion, whatever the capacities."""


@pytest.mark.thorough
def test_the_slow_path_interprets_few_of_its_states(run, spy, monkeypatch) -> None:
    monkeypatch.setattr(widening, "_MAX_INTERPRETED", 10, raising=False)
    runs = spy(widening, "execute")
    result = run(DEEP + one_action("self.n = (self.n + depth(30 + self.n % 2)) % 100"))
    assert result.statistics.distinct == 100
    assert 0 < len(runs) < 20


@pytest.mark.thorough
def test_an_init_that_rejects_most_choices_is_interpreted_briefly(run, spy, monkeypatch) -> None:
    monkeypatch.setattr(widening, "_MAX_INTERPRETED", 100, raising=False)
    start = """
    @init
    def start(self):
        k = oneof(range(1200))
        require(k > 1197)
        self.n = depth(30 + k % 2)
"""
    runs = spy(widening, "execute")
    assert run(DEEP + one_action("self.n = 0") + start).statistics.distinct == 2
    assert 0 < len(runs) <= 100


@pytest.mark.thorough
@pytest.mark.parametrize("later_budget", [150, 1], ids=["same build", "smaller budget"])
def test_a_sharded_search_meets_an_intermediate_overflow_again(later_budget, tmp_path, monkeypatch):
    explain, explained = SlowPath.explain_obstacle, []

    def explain_later(*arguments):
        monkeypatch.setattr(widening, "_MAX_INTERPRETED", later_budget)
        explained.append(explain(*arguments))
        return explained[-1]

    monkeypatch.setattr(widening, "_MAX_INTERPRETED", 150)
    monkeypatch.setattr(SlowPath, "explain_obstacle", explain_later)
    body = """
    k = self.n
    for i in range(40):
        self.n = i
    if k == 2:
        self.n = depth(30 + k % 2)
    if k == 3:
        self.n = (k + 1000) * (k + 1000) * 1000
    self.n = (k + 1) % 5"""
    (path := tmp_path / "spec.py").write_text(DEEP + one_action(body), encoding="utf-8")
    options = EngineOptions(workers=1, cross_check=0, store=tmp_path / "store")
    (outcome,) = check(CheckRequest(str(path), engine_options=options))
    assert outcome.result.statistics.distinct == 5
    assert explained


@pytest.mark.thorough
def test_an_intermediate_value_late_in_a_long_step_is_found_in_the_end(run, monkeypatch) -> None:
    monkeypatch.setattr(widening, "_MAX_INTERPRETED", 30)
    body = """
    k = self.n
    for i in range(20):
        self.n = i
    self.n = (k + 1000) * (k + 1000) * 1000
    self.n = (k + 1) % 500"""
    result = run(one_action(body), budget=0)
    assert sum(slowdown.steps for slowdown in result.slowdowns) < 100


@pytest.mark.thorough
def test_the_steps_that_paths_to_witnesses_share_are_looked_up_once(run, spy) -> None:
    lookups = spy(EngineView, "steps_of")
    assert run(ring(70), budget=20).statistics.distinct >= len(lookups)


@pytest.mark.thorough
@pytest.mark.parametrize("unfair", [None, 66])
def test_liveness_is_native_with_more_fair_actions_than_a_word_has_bits(tmp_path, spy, unfair):
    source = ring(70).replace("@action", "@action(fair='weak')")
    source = source.replace(f"(fair='weak')\n    def step{unfair}(", f"\n    def step{unfair}(")
    source += "    @action(fair='weak')\n    def idle(self):\n        self.n = self.n\n"
    source += "    @temporal\n    def returns(self):\n"
    source += "        return leads_to(lambda: self.n == 65, lambda: self.n == 0)\n"
    (path := tmp_path / "spec.py").write_text(source, encoding="utf-8")
    fallbacks = spy(PythonLassoFinder, "find")
    options = EngineOptions(Engine.NATIVE, workers=1, cross_check=0)
    (outcome,) = check(CheckRequest(str(path), engine_options=options))
    assert not fallbacks
    (claim,) = (claim for claim in outcome.result.properties if claim.name == "returns")
    if unfair:
        assert claim.has_violation
    else:
        assert claim.verdict.fair == tuple((f"step{n}", "weak") for n in range(65, 70))


@pytest.mark.thorough
def test_a_long_elif_chain_compiles_and_takes_its_first_true_branch(run) -> None:
    # Each test would divide by zero if it were evaluated after the first true one.
    arms = (f"if 1 // ({n - 1} - self.n) and self.n <= {n}:\n    k = {n + 1}\n" for n in range(211))
    result = run(one_action("el".join(arms) + "else:\n    k = 0\nself.n = k"))
    assert (result.engine, result.statistics.distinct) == ("native", 212)
    assert not result.slowdowns
    assert not result.dead_code


def elif_chain(tests: list[str]) -> str:
    arms = (f"if {test}:\n    self.n = {n + 1}\n" for n, test in enumerate(tests))
    return one_action("el".join(arms) + "else:\n    self.n = 0")


@pytest.mark.thorough
def test_a_chain_that_barely_overflows_the_stack_compiles(load) -> None:
    assert load(elif_chain([f"self.n == {n}" for n in range(194)])).runtime is None


@pytest.mark.thorough
def test_a_test_in_a_long_chain_may_choose_or_assign(run) -> None:
    tests = [f"self.n == {n}" for n in range(200)]
    tests[50], tests[100] = "self.n == oneof([50, -1])", "(k := self.n) == 100 and k > 0"
    statistics = run(elif_chain(tests), budget=0).statistics
    assert (statistics.distinct, statistics.depth) == (201, 200)
