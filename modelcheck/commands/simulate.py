"""The work of `mc simulate`: random runs of each spec."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass

from modelcheck.commands.engines import simulated
from modelcheck.commands.examining import Checked, Opened, check_names, each_spec, outcome_of
from modelcheck.commands.opening import (
    Ready,
    Tell,
    lemmas_shown_first,
    tell_nobody,
)
from modelcheck.explicit.reference.simulate import Runs
from modelcheck.explicit.reference.watch import (
    Observer,
)
from modelcheck.manifests.given import Given
from modelcheck.report.outcome import Outcome
from modelcheck.semantics.verdict import (
    NO_LIMITS,
    Limits,
    Result,
)


@dataclass(frozen=True)
class SimulateRequest:
    """What `mc simulate` is asked for."""

    spec: str
    runs: int
    length: int
    seed: int
    given: Given = ()
    limits: Limits = NO_LIMITS
    properties: tuple[str, ...] = ()
    tell: Tell = tell_nobody
    lists_lemmas: bool = True


def simulate(request: SimulateRequest, observer: Observer | None = None) -> Iterator[Checked]:
    """Take random runs of what the request names; a false assumption is only reported."""
    names = frozenset(request.properties) if request.properties else None

    def work(one: Opened) -> Iterator[Outcome]:
        def engine(spec: Ready) -> Result:
            check_names(spec, request.properties)
            limits = request.limits.after(time.perf_counter() - one.start)
            options = Runs(request.runs, request.length, request.seed, limits, names)
            return simulated(spec, options, observer)

        lemmas = None if request.properties else lemmas_shown_first(one.spec)
        yield outcome_of(
            one, engine, regardless=True, lemmas=lemmas, lists_lemmas=request.lists_lemmas
        )

    yield from each_spec(request, work)
