"""Implementation of `mc simulate`: run random simulations of each spec."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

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
    """The arguments of `mc simulate`."""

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
    """Simulate each requested spec. A false assumption is reported but does not stop it."""
    return for_each_spec(request, partial(_simulate_spec, request), on_progress=observer)


def _simulate_spec(request: SimulateRequest, context: SpecContext) -> Iterator[Outcome]:
    names = frozenset(request.properties) if request.properties else None

    def engine(spec: PreparedSpec) -> Result:
        check_names(spec, request.properties)
        limits = request.limits.after(time.perf_counter() - context.start)
        options = SimulationOptions(request.runs, request.length, request.seed, limits, names)
        return run_simulation(spec, options, context.on_progress)

    lemmas = None if request.properties else lemmas_shown_first(context.spec)
    yield outcome_of(
        context, engine, regardless=True, lemmas=lemmas, lists_lemmas=request.lists_lemmas
    )
