"""Implementation of `mc simulate`: run random simulations of each spec."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

from modelcheck.commands.common.cross_check import cross_check
from modelcheck.commands.common.engines import run_simulation
from modelcheck.commands.common.loader import (
    NoteCallback,
    PreparedSpec,
    ignore_note,
    relevant_lemmas,
)
from modelcheck.commands.common.spec_runner import (
    SpecContext,
    SpecResult,
    compute_outcome,
    for_each_spec,
    validate_claim_names,
)
from modelcheck.explicit.engines.random_walk import SimulationOptions
from modelcheck.host.supervisor import keep
from modelcheck.limits import ProgressObserver
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.verdict import (
    NO_LIMITS,
    Limits,
    Method,
    Result,
)


@dataclass(frozen=True)
class SimulateRequest:
    """The arguments of `mc simulate`."""

    spec: str
    runs: int
    length: int
    seed: int
    parameters: RawParameters = ()
    limits: Limits = NO_LIMITS
    properties: tuple[str, ...] = ()
    on_note: NoteCallback = ignore_note
    lists_lemmas: bool = True
    traces: int = 0
    """How many of the random traces to include in the result."""
    replays: bool = True
    """Whether a live instance replays the counterexamples."""


def simulate(
    request: SimulateRequest, observer: ProgressObserver | None = None
) -> Iterator[SpecResult]:
    """Simulate each requested spec. A false assumption is reported but does not stop it."""
    work = partial(_simulate_spec, request)
    return for_each_spec(request, work, None, observer, isolates=request.limits.bounds_resources)


def _simulate_spec(request: SimulateRequest, context: SpecContext) -> Iterator[Outcome]:
    names = frozenset(request.properties) if request.properties else None

    def engine(spec: PreparedSpec) -> Result:
        validate_claim_names(spec, request.properties)
        keep(Method.SIMULATION)
        start = time.perf_counter()
        limits = request.limits.remaining_after(start - context.start)
        options = SimulationOptions(
            request.runs, request.length, request.seed, limits, names, request.traces
        )
        result = run_simulation(spec, options, context.on_progress)
        remaining = limits.remaining_after(time.perf_counter() - start)
        return cross_check(spec, result, remaining) if request.replays else result

    lemmas = None if request.properties else relevant_lemmas(context.spec)
    yield compute_outcome(
        context, engine, regardless=True, lemmas=lemmas, lists_lemmas=request.lists_lemmas
    )
