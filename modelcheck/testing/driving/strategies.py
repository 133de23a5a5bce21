"""The values of `drive(runs=...)`: how the sequences of steps are chosen."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

_MAX_RANDOM_STEPS: Final = 1000
"""Hypothesis limits the size of an example."""


@dataclass(frozen=True)
class TourRuns:
    """The result of `transitions`."""

    depth: int | None
    limit: int
    tries: int


@dataclass(frozen=True)
class RandomRuns:
    """The result of `hypothesis`."""

    steps: int
    examples: int | None
    seed: int | None


def transitions(*, depth: int | None = None, limit: int = 100_000, tries: int = 20) -> TourRuns:
    """Take every transition of the spec, or every one within `depth` steps of an initial state.

    More than `limit` transitions are an error.  Where the implementation chooses among several
    outcomes, a step is repeated up to `tries` times to see them all.
    """
    check_count("depth", 1 if depth is None else depth)
    check_count("limit", limit)
    check_count("tries", tries)
    return TourRuns(depth, limit, tries)


def hypothesis(
    *, steps: int = 30, examples: int | None = None, seed: int | None = None
) -> RandomRuns:
    """Let Hypothesis choose `examples` sequences of at most `steps` steps.

    The number of examples and the seed default to Hypothesis's own settings.
    """
    check_count("steps", steps)
    check_count("examples", 1 if examples is None else examples)
    if steps > _MAX_RANDOM_STEPS:
        message = f"`steps` is {steps}, and must be at most {_MAX_RANDOM_STEPS}"
        raise ValueError(message)
    return RandomRuns(steps, examples, seed)


def check_count(name: str, value: object, minimum: int = 1) -> None:
    """Raise `ValueError` unless the argument `name` is an integer of at least `minimum`."""
    if type(value) is not int or value < minimum:
        message = f"`{name}` is {value!r}, and must be an integer of at least {minimum}"
        raise ValueError(message)
