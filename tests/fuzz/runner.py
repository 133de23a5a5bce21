"""Run a test on many generated specs."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from support.thoroughness import IS_FULL, made_up

from fuzz.source.draw import Pen, roll_of
from fuzz.source.specs import MadeUp, written


def try_specs(
    test: Callable[[MadeUp], None], default_count: int, which: int, *, shrinks: bool = False
) -> None:
    """Run `test` on `default_count` specs, generated deterministically from `seed`.

    With `FUZZ_SPECS` set, Hypothesis draws new specs on every run instead, which is slower. If
    `shrinks`, it also shrinks a failing spec.
    """
    if not IS_FULL:
        for number in range(default_count):
            test(written(Pen(roll_of(which, number))))
        return
    chosen = settings(
        max_examples=made_up(default_count),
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
    """Return a strategy for specs.

    Decisions come from a Hypothesis-backed `Random`. Failures still shrink, but examples are not
    spliced from earlier ones, so all are different.
    """

    def generate(random: Random) -> MadeUp:
        return written(Pen(random.randint))

    return st.randoms(use_true_random=False).map(generate)
