"""Implementation of `mc simulate`: run random simulations of each spec."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass

from modelcheck.commands.common.engines import run_simulation
from modelcheck.commands.common.loader import (
    NoteCallback,
    PreparedSpec,
    ignore_note,
    lemmas_shown_first,
)
from modelcheck.commands.common.runner import (
    SpecContext,
    SpecResult,
    check_names,
    for_each_spec,
    outcome_of,
)
from modelcheck.explicit.engines.random_walk import SimulationOptions
from modelcheck.explicit.limits import (
    Observer,
)
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.verdict import (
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
    given: RawParameters = ()
    limits: Limits = NO_LIMITS
    properties: tuple[str, ...] = ()
    tell: NoteCallback = ignore_note
    lists_lemmas: bool = True


def simulate(request: SimulateRequest, observer: Observer | None = None) -> Iterator[SpecResult]:
    """Take random runs of what the request names; a false assumption is only reported."""
    names = frozenset(request.properties) if request.properties else None

    def work(one: SpecContext) -> Iterator[Outcome]:
        def engine(spec: PreparedSpec) -> Result:
            check_names(spec, request.properties)
            limits = request.limits.after(time.perf_counter() - one.start)
            options = SimulationOptions(request.runs, request.length, request.seed, limits, names)
            return run_simulation(spec, options, observer)

        lemmas = None if request.properties else lemmas_shown_first(one.spec)
        yield outcome_of(
            one, engine, regardless=True, lemmas=lemmas, lists_lemmas=request.lists_lemmas
        )

    yield from for_each_spec(request, work)
