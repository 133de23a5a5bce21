"""A test on many made-up specs."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from support.thoroughness import IS_FULL, made_up

from fuzz.source.draw import Pen, roll_of
from fuzz.source.specs import MadeUp, written


def try_specs(
    test: Callable[[MadeUp], None], usual: int, which: int, *, shrinks: bool = False
) -> None:
    """Run a test on so many made-up specs, the same every time: `which` of all that there are.

    Where all is compared, they are others every time, and Hypothesis draws them, which takes longer
    than to write them; if it `shrinks`, it makes one that fails smaller.
    """
    if not IS_FULL:
        for number in range(usual):
            test(written(Pen(roll_of(which, number))))
        return
    chosen = settings(
        max_examples=made_up(usual),
        deadline=None,
        database=None,
        suppress_health_check=[
            HealthCheck.too_slow,
            HealthCheck.filter_too_much,
            HealthCheck.data_too_large,
        ],
        phases=(Phase.generate, Phase.shrink) if shrinks else (Phase.generate,),
        derandomize=False,
    )
    chosen(given(_specs())(test))()


def _specs() -> st.SearchStrategy[MadeUp]:
    """Make specs up.

    Decisions come from a `Random` that Hypothesis is behind: it makes a failing spec smaller
    all the same, but does not make one spec of parts of another, so that all are different.
    """

    def made(random: Random) -> MadeUp:
        return written(Pen(random.randint))

    return st.randoms(use_true_random=False).map(made)
