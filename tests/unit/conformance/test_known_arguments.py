"""Binding known arguments, and replaying in place, agree with enumerating every transition."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any, Final

import pytest
from support.fuzzing import example_count
from support.spec_library import SPECS, load_cached_file, lower_cached_spec, main_spec_name

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.conformance.search.plain_instances import PlainSpec
from modelcheck.conformance.search.problem import Move, Problem
from modelcheck.conformance.search.witness import replay_witness
from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.logs.events import ANY, matches
from modelcheck.runner.spec_loading import build_program

ROOT: Final = Path(__file__).parents[3]
SAMPLES: Final = ROOT / "tests/differential/specs"
ALL: Final = [*SPECS, *(each for each in sorted(SAMPLES.glob("*.py")) if each.stem != "rounds")]


def blurred(value: Any, random: Random) -> Any:  # any object of a spec
    """Return `value` with some of its parts replaced by `ANY`."""
    if random.random() < 0.4:
        return ANY
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return type(value)(*(blurred(each, random) for each in value))
    return value


def completed(transitions: list[Transition]) -> list[Transition]:
    return [each for each in transitions if not isinstance(each[3], StepError)]


@pytest.mark.thorough
@pytest.mark.parametrize("is_compiled", [True, False], ids=["compiled", "python"])
@pytest.mark.parametrize("path", ALL, ids=lambda path: path.stem)
def test_random_walks_have_the_same_matching_steps_and_replay_in_place(
    path: Path, *, is_compiled: bool
) -> None:
    file = load_cached_file(path)
    name = next(each.name for each in file.specs if each.variant is None)
    name = main_spec_name(path) if path in SPECS else name
    program = build_program(lower_cached_spec(path, name) if is_compiled else declare(file, name))
    model, random = spec_model(program), Random(1)  # noqa: S311  # not for secrets
    actions = range(len(model.signature.actions))
    with model.activate():
        walk = [random.choice(completed([*model.initial_transitions()]))]
        seen: list[Transition] = []
        for _ in range(example_count(8, 40)):
            state = walk[-1].target
            enabled = completed([*model.successors(state)])
            seen += random.sample(enabled, min(2, len(enabled)))
            queries = [(a, (ANY,) * len(model.signature.actions[a].parameters)) for a in actions]
            for action, arguments, _, _ in seen[-10:]:
                queries += [
                    (action, arguments),
                    (action, tuple(blurred(e, random) for e in arguments)),
                ]
            for action, patterns in queries:
                expected = [e for e in enabled if e[0] == action and matches(patterns, e[1])]
                assert completed([*model.matching_successors(action, patterns, state)]) == expected
            if not enabled:
                break
            walk.append(random.choice(enabled))
        steps = tuple(map(model.to_step, walk))
    moves = [Move(None, *each[:3]) for each in walk]
    assert replay_witness(program, Problem((), (*actions,)), moves).failure is None
    plain = PlainSpec(program, len(moves), is_thorough=False)
    with plain.activate():
        for (action, arguments, choices, _), step in zip(walk, steps, strict=True):
            plain.run(action, arguments, choices)
            assert plain.system.to_step((action, arguments, choices, plain.state())) == step
