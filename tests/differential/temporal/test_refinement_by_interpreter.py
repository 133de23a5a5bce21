"""Refinement checking agrees with a search that uses only the IR interpreter."""

from __future__ import annotations

from collections import deque
from pathlib import Path

import pytest
from support.engines import load_program

from modelcheck.ir.module import Typed
from modelcheck.results.verdict import Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.semantics.interpreter.evaluation import execute
from modelcheck.semantics.interpreter.transition_system import claim_env, initial_states, successors
from modelcheck.semantics.trace import State

pytestmark = pytest.mark.thorough_except("srikanth_toueg_broadcast-SrikanthTouegBroadcast")

SPECS = Path(__file__).parents[3] / "specs"
OTHERS = ("EchoesForgotten", "ThreeProcesses")
"""Variants that the other spec has an equivalent of."""


def abstract_state(module: Typed, state: State) -> State:
    """Return the abstract state for `state`, by interpreting the refinement mapping."""
    (refinement,) = module.refinements
    env, _ = execute(refinement.function.body, claim_env(module, (), state))
    fields = refinement.abstract.fields
    return tuple(env.locals[f"{refinement.mapped}.{each.name}"] for each in fields)


def check_refinement_by_interpreter(module: Typed) -> tuple[int | None, set[str]]:
    """Return the depth of the first unmatched step, and the abstract actions that matched."""
    (refinement,) = module.refinements
    abstract = refinement.abstract
    initial = {each.state for each in initial_states(abstract)}
    queue = deque(dict.fromkeys(each.state for each in initial_states(module)))
    depths = dict.fromkeys(queue, 0)
    images = {state: abstract_state(module, state) for state in queue if state is not None}
    unmatched = [0 for each in images.values() if each not in initial]
    taken: set[str] = set()
    abstract_steps: dict[State, list[tuple[str | None, State | None]]] = {}
    while queue:
        state = queue.popleft()
        assert state is not None
        before, depth = images[state], depths[state] + 1
        if before not in abstract_steps:
            steps = successors(abstract, before)
            abstract_steps[before] = [
                (each.action, each.state) for each in steps if each.error is None
            ]
        for step in successors(module, state):
            assert step.state is not None
            if step.state not in depths:
                depths[step.state] = depth
                images[step.state] = abstract_state(module, step.state)
                queue.append(step.state)
            after = images[step.state]
            names = {
                name for name, to in abstract_steps[before] if to == after and name is not None
            }
            if after != before:
                taken |= names
                unmatched += [] if names else [depth]
    return min(unmatched, default=None), taken


@pytest.mark.parametrize(
    ("stem", "name"),
    [
        ("srikanth_toueg_broadcast", "SrikanthTouegBroadcast"),
        ("srikanth_toueg_broadcast", "EchoOfOne"),
        ("srikanth_toueg_broadcast", "AcceptanceOfTwo"),
        ("srikanth_toueg_broadcast", "InitiatorsForgotten"),
        ("srikanth_toueg_broadcast", "ThreeProcesses"),
        *(("bracha_broadcast", name) for name in ("BrachaBroadcast", *OTHERS)),
    ],
)
def test_the_interpreter_agrees_with_the_python_engine(stem: str, name: str) -> None:
    program = load_program(SPECS / f"{stem}.py", name)
    mapping = frozenset({"counted"})
    result = explore(program, Options(keep_going=True, properties=mapping))
    (refinement,) = result.properties
    depth = refinement.verdict.trace.depth if isinstance(refinement.verdict, Violated) else None
    (matched,) = result.refinement_coverage
    assert (depth, set(matched.taken)) == check_refinement_by_interpreter(program.module)
