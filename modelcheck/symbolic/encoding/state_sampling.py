"""Sample reachable states by seeded random walks, to rule out constant variables."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from random import Random
from typing import Final

from modelcheck.ir.module import NormalModule
from modelcheck.semantics.interpreter.guarded_commands import (
    normal_initial_states,
    normal_successors,
)
from modelcheck.semantics.trace import State, Step

_WALKS: Final = 6
_MAX_WALK_LENGTH: Final = 24
_MAX_SUCCESSORS: Final = 16
"""How many steps of an action are looked at: choices may make any number of them."""


def sample_states(normal: NormalModule) -> Iterator[State]:
    """Give states of a few random runs, always the same ones; none twice in a row."""
    random = Random(0)  # noqa: S311  # no secret: it only saves work
    starts = _states(normal_initial_states(normal))
    alone = [replace(normal, actions=(each,)) for each in normal.actions]
    for _ in range(_WALKS if starts else 0):
        state = random.choice(starts)
        for _ in range(_MAX_WALK_LENGTH):
            yield state
            # What other actions do is not found out once one of them leads on.
            ways = (
                [each for each in _states(normal_successors(one, state)) if each != state]
                for one in random.sample(alone, len(alone))
            )
            after = next(filter(None, ways), None)
            if after is None:
                break
            state = random.choice(after)


def _states(steps: Iterator[Step]) -> list[State]:
    found = islice(steps, _MAX_SUCCESSORS)
    return [each.state for each in found if each.state is not None and each.error is None]
