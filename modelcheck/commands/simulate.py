"""Implementation of `mc simulate`: run random simulations of each spec."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.host.supervisor import keep
from modelcheck.limits import ProgressObserver
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Method, Result
from modelcheck.runner import spec_runner
from modelcheck.runner.cross_check.comparison import cross_check
from modelcheck.runner.engine_selection import run_simulation
from modelcheck.runner.request import SpecRequest
from modelcheck.runner.spec_loading import PreparedSpec, relevant_lemmas, restarted
from modelcheck.runner.spec_runner import SpecContext
from modelcheck.runner.speculation import unless_announced
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.frozen import frozen


@frozen(kw_only=True)
class SimulateRequest(SpecRequest):
    """The arguments of `mc simulate`."""

    runs: int
    length: int
    seed: int
    lists_lemmas: bool = True
    traces: int = 0
    """How many of the random traces to include in the result."""
    replays: bool = True
    """Whether a live instance replays the counterexamples."""


def simulate(
    request: SimulateRequest, observer: ProgressObserver | None = None
) -> Iterator[spec_runner.SpecResult]:
    """Simulate each requested spec. A false assumption is reported but does not stop it."""
    isolates = request.limits.bounds_resources
    return spec_runner.for_each_spec(request, _simulate_spec, observer, isolates=isolates)


def _simulate_spec(request: SimulateRequest, context: SpecContext) -> Iterator[Outcome]:
    try:
        yield _outcome(request, context)
    except SpecError as error:
        options = restarted(context.options, error)
        observer = context.on_progress and partial(unless_announced, context.on_progress)
        yield from _simulate_spec(request, replace(context, options=options, on_progress=observer))


def _outcome(request: SimulateRequest, context: SpecContext) -> Outcome:
    run = spec_runner.SpecRun(
        context, None if request.properties else relevant_lemmas(context.spec)
    )
    names = spec_runner.resolve_claim_names(run.spec, request.properties)
    request = replace(request, properties=names)
    with run.searching():
        keep(Method.SIMULATION)
        result, second = _simulate(request, context, run.spec), None
    if run.spec.omits_lemmas and request.lists_lemmas:
        with run.searching():
            second = _simulate(request, context, run.with_all_lemmas)
    return run.outcome(result, second)


def _simulate(request: SimulateRequest, context: SpecContext, spec: PreparedSpec) -> Result:
    names, limits = frozenset(request.properties) or None, context.remaining(request.limits)
    options = SimulationOptions(
        request.runs, request.length, request.seed, limits, names, request.traces
    )
    result = run_simulation(spec, options, context.on_progress)
    if not request.replays:
        return result
    return cross_check(spec, result, context.remaining(request.limits))
