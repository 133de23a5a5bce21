"""A timeout action means the same as its guard written out by hand, in every engine."""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest
from support.engines import explore_native, load_program
from support.initial_states import initial_states
from support.oracles.tlc import needs_tlc, run_tlc
from support.python_tier import check, declared_program

from modelcheck.cli.main import run
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.transition_system import successors
from modelcheck.ir.digest import module_digest
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.report.text.replay import refusal_lines
from modelcheck.results.verdict import Holds, Result, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.semantics.interpreter import transition_system as interpreter
from modelcheck.semantics.trace import State, Step
from modelcheck.traces.disabled_actions import explain_refused_step

pytestmark = pytest.mark.thorough_except(
    "test_a_fair_timeout_never_fires_while_an_ordinary_action_is_enabled",
    "test_the_native_engine_agrees",
    "test_the_export_guards_only_the_timeouts",
    "test_the_python_tier_agrees",
)

SPEC = Path(__file__).parents[1] / "specs" / "timeouts.py"


def summary(result: Result) -> object:
    verdicts = {each.name: type(each.verdict) for each in result.properties}
    taken = {each.name: each.taken for each in result.actions}
    return result.statistics.distinct, result.statistics.depth, taken, verdicts


@cache
def by_hand() -> Result:
    result = explore(load_program(SPEC, "ByHand"))
    assert all(isinstance(each.verdict, Holds) for each in result.properties)
    return result


def test_the_python_engine_and_the_interpreter_have_the_steps_of_the_guard_by_hand() -> None:
    program, expected = load_program(SPEC, "Retry"), load_program(SPEC, "ByHand")
    worklist: list[State] = [each.state or () for each in initial_states(program)]
    for state in worklist:
        steps = successors(program, state)
        assert set(steps) == set(successors(expected, state))
        assert steps == list(interpreter.successors(program.module, state))
        worklist += {each.state or () for each in steps}.difference(worklist)
    assert len(worklist) == by_hand().statistics.distinct


def test_the_native_engine_agrees() -> None:
    result = explore_native(load_program(SPEC, "Retry"), Options(), 1, [OptLevel.NONE])
    assert summary(result) == summary(by_hand())
    assert not result.slowdowns


def test_the_python_tier_agrees() -> None:
    program = build_program(declare(load_spec_file(SPEC, {}), "Retry"))
    assert summary(explore(program)) == summary(by_hand())


def test_a_fair_timeout_never_fires_while_an_ordinary_action_is_enabled() -> None:
    result = explore(load_program(SPEC, "Starved"))
    assert isinstance({each.name: each.verdict for each in result.properties}["stops"], Violated)
    assert result.statistics.distinct == 2


def test_a_proof_can_rely_on_the_guard() -> None:
    assert run(["prove", f"{SPEC}::Retry", "--property", "one_in_flight"]) == 0


@needs_tlc
def test_tlc_agrees(tmp_path: Path) -> None:
    assert run(["export", f"{SPEC}::Retry", "-o", str(tmp_path), "--symmetry", "off"]) == 0
    answer = run_tlc(tmp_path, "Retry.tla", "Retry.cfg")
    assert (answer.verdict, answer.distinct) == (Holds, by_hand().statistics.distinct)


def test_the_export_guards_only_the_timeouts(capsys) -> None:
    assert run(["export", f"{SPEC}::Retry"]) == 0
    text = capsys.readouterr().out
    assert text.count("/\\ Timeout\n") == 2
    guard = text.partition("Timeout ==")[2].partition("\n\n")[0]
    assert guard.count("ENABLED") == 2
    assert "<<notice>>" in guard
    assert "<<channel_deliver(" in guard


def test_an_action_that_raises_disables_timeouts() -> None:
    text = """
    class S(Spec):
        n: int = 0
        @action(timeout=True)
        def expire(self): self.n = 1
        @action
        def divide(self): self.n = 1 // self.n
    """
    assert check(text).statistics.distinct == 1
    assert declared_program(text).module.timeouts() == {"expire"}


def test_a_disabled_timeout_is_explained_by_the_enabled_action() -> None:
    program = load_program(SPEC, "Starved")
    state = initial_states(program)[0].state or ()
    lines = refusal_lines(explain_refused_step(program, state, Step("stop", (), (), None)), 100)
    assert lines == ["stop is a timeout, and slow_down is enabled"]


def test_the_digest_covers_the_option() -> None:
    module = load_program(SPEC, "Retry").module
    actions = tuple(replace(each, timeout=False) for each in module.actions)
    assert module_digest(replace(module, actions=actions)) != module_digest(module)
