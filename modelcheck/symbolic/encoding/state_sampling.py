"""Sample reachable states by seeded random walks, to rule out constant variables."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from math import prod
from random import Random
from typing import Final

from modelcheck.ir.module import GuardedCommand, NormalModule
from modelcheck.semantics.interpreter.guarded_commands import (
    normal_initial_states,
    normal_successors,
)
from modelcheck.semantics.trace import State, Step
from modelcheck.symbolic.encoding.operators import constant_ranges
from modelcheck.symbolic.values.algebra import MAX_UNROLLED

_WALKS: Final = 6
_MAX_WALK_LENGTH: Final = 24
_MAX_SUCCESSORS: Final = 16
"""The number of successors taken per action; choices can produce arbitrarily many."""


def sample_states(normal: NormalModule) -> Iterator[State]:
    """Yield the states of a few deterministic random walks, without stuttering."""
    random = Random(0)  # noqa: S311  # not for security
    starts = _first_states(normal_initial_states(normal)) if _is_quick(normal.init) else []
    single_action_specs = [replace(normal, actions=(x,)) for x in normal.actions if _is_quick(x)]
    for _ in range(_WALKS if starts else 0):
        state = random.choice(starts)
        for _ in range(_MAX_WALK_LENGTH):
            yield state
            # Lazy: the first enabled action wins, and the others are not evaluated.
            successors_by_action = (
                [each for each in _first_states(normal_successors(spec, state)) if each != state]
                for spec in random.sample(single_action_specs, len(single_action_specs))
            )
            successors = next(filter(None, successors_by_action), None)
            if successors is None:
                break
            state = random.choice(successors)


def _is_quick(step: GuardedCommand) -> bool:
    """Return whether a step's ranges are short, even if nested; the encoder may refuse others."""
    return prod(length for length, _ in constant_ranges(step)) <= MAX_UNROLLED


def _first_states(steps: Iterator[Step]) -> list[State]:
    first_steps = islice(steps, _MAX_SUCCESSORS)
    return [each.state for each in first_steps if each.state is not None and each.error is None]
