"""Compare the Python tier's memoised transitions with those of runs without cache and views."""

from __future__ import annotations

from modelcheck.engines.model import StepError, Transition, target_states
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.tier.memo.bindings import Callee
from modelcheck.engines.python.tier.system import PythonTierRuntime


def _comparable(transitions: list[Transition]) -> list[object]:
    return [
        (*step[:3], step.target.message if isinstance(step.target, StepError) else step.target)
        for step in transitions
    ]


def compare_views(program: Program, limit: int) -> int:
    """Compare the transitions of the first `limit` states, in order; return how many there were."""
    assert isinstance(program.runtime, PythonTierRuntime)
    runner = program.runtime.steps
    states = [*dict.fromkeys(target_states(runner.transitions(None)))]
    seen = set(states)
    for number, state in enumerate(states):
        if number == limit:
            return limit
        memoised = runner.transitions(state)
        for index, action in enumerate(program.module.actions):
            own = [step for step in memoised if step[0] == index]
            if own or not action.timeout:  # A timeout is enabled only when nothing else is.
                plain = runner.selected_transitions(state, index, Callee.bindings)
                assert _comparable(own) == _comparable(plain), action.name
        for after in target_states(memoised):
            if after not in seen:
                seen.add(after)
                states.append(after)
    return len(states)
