"""Run a short explicit-state search for counterexamples before attempting a proof."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from modelcheck.commands.common.engine_options import DEFAULT_ENGINE_OPTIONS, Engine, EngineOptions
from modelcheck.commands.common.engines import explore
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.explicit.engines.reference import Options
from modelcheck.semantics.results.verdict import Limits, PropertyResult, Reason, Violated
from modelcheck.symbolic.smt.solver import Deadline

SEARCH_TIMEOUT_S: Final = 5.0
"""How long the explorer looks at most."""
_SEARCH_STAGES: Final = (
    (EngineOptions(Engine.PYTHON), 300, 0.5),
    (DEFAULT_ENGINE_OPTIONS, 200_000, SEARCH_TIMEOUT_S),
)
"""What explores, how many states, and for how long: few are seen before code is compiled."""


@dataclass(frozen=True)
class CounterexampleSearch:
    """The claims that a run breaks, each with a shortest one.

    With `is_complete`, every state that a run reaches was seen: no run breaks the others.
    """

    broken: Mapping[str, PropertyResult]
    is_complete: bool


def find_counterexamples(
    spec: PreparedSpec, names: Iterable[str], clock: Deadline
) -> CounterexampleSearch:
    """Look for runs that break the claims named, until the clock is over.

    Raises: `KeyboardInterrupt` after Ctrl-C.
    """
    open_, broken = [*names], dict[str, PropertyResult]()
    for means, states, most_seconds in _SEARCH_STAGES:
        if clock.is_over:
            break
        limits = Limits(states=states, seconds=min(most_seconds, clock.seconds))
        options = Options(limits, keep_going=True, properties=frozenset(open_))
        found = explore(spec, options, means)
        if found.stopped is Reason.INTERRUPTED:
            raise KeyboardInterrupt
        violated = (each for each in found.properties if isinstance(each.verdict, Violated))
        broken |= {each.name: each for each in violated if each.name in open_}
        open_ = [each for each in open_ if each not in broken]
        if found.complete or not open_:
            return CounterexampleSearch(broken, found.complete)
    return CounterexampleSearch(broken, is_complete=False)
