"""Implementation of `mc check`: model-check each spec and its variants."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TypeAlias

from modelcheck.commands.common.check_request import CheckRequest
from modelcheck.commands.common.early_lassos import with_lasso_notes
from modelcheck.commands.common.engines import explore, preload_engines
from modelcheck.commands.common.errors import ExclusiveOptions
from modelcheck.commands.common.exit_status import compare_violations, variant_status
from modelcheck.commands.common.growth_watch import GrowthWatch
from modelcheck.commands.common.loader import (
    PreparedSpec,
    applicable_parameters,
    relevant_lemmas,
    select_variants,
    variant_parameters,
)
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.common.spec_runner import (
    SpecContext,
    SpecResult,
    compute_outcome,
    for_each_spec,
    validate_claim_names,
    validate_constraint_names,
    violation_keeper,
)
from modelcheck.commands.common.store_selection import select_resources, validate_sharding
from modelcheck.explicit.options import Options
from modelcheck.frontend.loader.loader import SpecClass
from modelcheck.host.interrupts import sigterm_as_interrupt
from modelcheck.host.supervisor import ProgressCallback
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, ProgressObserver
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.holds_within import relative_to_constraints
from modelcheck.semantics.results.state_graph import StateGraph
from modelcheck.semantics.results.verdict import Limits, Result, Violated
from modelcheck.source.diagnostic import ConfigError, SpecError

Search: TypeAlias = Callable[[PreparedSpec, Options, ProgressCallback | None], Result]
"""A search engine: checks a spec with the given options."""


def check(
    request: CheckRequest, observer: ProgressObserver | None = None, *, in_process: bool = False
) -> Iterator[SpecResult]:
    """Check each requested spec in turn, followed by its selected variants.

    With `in_process`, a single file is never checked in a child.
    Raises: `ConfigError` if the request itself is invalid.
    """
    validate_sharding(request.engine_options)
    _validate_graph(request)
    if Path(request.spec).is_dir():
        preload_engines()
    search = partial(_explicit_search, request)
    return check_with_search(request, search, observer, in_process=in_process)


def _validate_graph(request: CheckRequest) -> None:
    conflicts = (
        (Path(request.spec).is_dir(), request.spec, "a graph shows one spec, not a folder"),
        (
            request.variant is not None,
            "--variant",
            "a graph shows one class, as in `spec.py::Name`",
        ),
        (request.engine_options.store is not None, "--store", "a graph is built in memory"),
        (request.engine_options.cluster is not None, "--cluster", "a graph is built in memory"),
    )
    for is_present, other, reason in conflicts:
        if request.has_graph and is_present:
            raise ConfigError(ExclusiveOptions("--graph", other, reason))


def _explicit_search(
    request: CheckRequest, spec: PreparedSpec, options: Options, observer: ProgressObserver | None
) -> Result:
    start = time.perf_counter()
    store, cluster, memory_bytes = select_resources(request, spec)
    engine_options = replace(request.engine_options, store=store, cluster=cluster)
    options = replace(options, limits=replace(options.limits, memory_bytes=memory_bytes))
    watch = GrowthWatch(spec, options.limits, observer)
    with sigterm_as_interrupt() if engine_options.is_sharded else nullcontext():
        observe = with_lasso_notes(spec.loaded.module, watch.observe)
        result = watch.add_growth(explore(spec, options, engine_options, observe))
    if not request.has_diagrams or result.is_refuted:
        return result
    limits = options.limits.remaining_after(time.perf_counter() - start)
    return _add_points_of_no_return(spec, result, limits)


def _add_points_of_no_return(spec: PreparedSpec, result: Result, limits: Limits) -> Result:
    """Annotate each counterexample with the step after which the violation is unavoidable.

    Those that are left when a limit is reached stay as they are.
    """
    from modelcheck.explicit.explanation.explainer import first_doomed_step  # slow to import

    properties = list(result.properties)

    def annotate() -> None:
        for index, each in enumerate(result.properties):
            if isinstance(verdict := each.verdict, Violated):
                step = first_doomed_step(spec.program, each, verdict)
                properties[index] = replace(each, verdict=replace(verdict, point_of_no_return=step))

    if limits.seconds != 0:
        with suppress(*STOP_EXCEPTIONS):
            Deadline.start(limits).run_with_limits(annotate)
    return replace(result, properties=tuple(properties))


def check_with_search(
    request: CheckRequest,
    search: Search,
    on_progress: ProgressCallback | None = None,
    *,
    in_process: bool = False,
) -> Iterator[SpecResult]:
    """Like `check`, but with a custom `search`; the request's engine options are ignored."""
    if request.properties and request.variant is not None:
        reason = "a variant is checked against all claims"
        raise ConfigError(ExclusiveOptions("--property", "--variant", reason))
    work = partial(_check_spec_and_variants, request=request, search=search)
    isolates = (request.limits.bounds_resources or request.keep_going) and not in_process
    yield from for_each_spec(request, work, request.model, on_progress, isolates=isolates)


def _check_spec_and_variants(
    context: SpecContext, request: CheckRequest, search: Search
) -> Iterator[SpecResult]:
    options = Options(
        request.limits,
        request.keep_going,
        frozenset(request.properties) if request.properties else None,
        request.needs_fairness,
        request.has_diagrams,
    )
    variants = select_variants(context.target.path, context.file, context.spec, request.variant)

    graphs: list[StateGraph | None] = []

    def engine(spec: PreparedSpec) -> Result:
        validate_claim_names(spec, request.properties)
        validate_constraint_names(spec, request.within)

        def run() -> Result:
            own = _with_remaining_time(options, context)
            keeper = violation_keeper(spec, request.engine_options.cross_check)
            return search(spec, replace(own, on_violation=keeper), context.on_progress)

        if (request.has_graph or request.has_dot_report) and not graphs:
            from modelcheck.commands.state_graph import search_with_graph  # slow to load

            own = _with_remaining_time(options, context)
            outcome, graph = search_with_graph(spec, request, own, run, context.on_progress)
            graphs.append(graph)
        else:
            outcome = run()
        return relative_to_constraints(outcome, spec.loaded.module, request.within)

    if not request.variants_only:
        regardless = request.regardless or context.spec.variant is not None
        ends_early = not (request.keep_going or request.properties)
        lemmas = relevant_lemmas(context.spec) if ends_early else None
        outcome = compute_outcome(
            context, engine, regardless=regardless, lemmas=lemmas, lists_lemmas=request.lists_lemmas
        )
        outcome = replace(outcome, model=request.model, graph=next(iter(graphs), None))
        if request.variant is not None and not (variants or context.target.is_from_folder):
            note = (
                f"{context.spec.name} declares no variant: nothing shows that its claims can fail"
            )
            outcome = replace(
                outcome, result=replace(outcome.result, note=outcome.result.note or note)
            )
        yield outcome

    for variant in variants:
        parameters = applicable_parameters(context.parameters, variant)
        variant_context = replace(
            context, parameters=parameters, spec=variant, start=time.perf_counter()
        )
        variant_engine = partial(_search_exhaustively, variant_context, request, search)
        try:
            outcome = _apply_expected_violations(
                compute_outcome(variant_context, variant_engine, regardless=True), variant
            )
        except (SpecError, ConfigError) as error:
            yield RejectedSpec(f"{context.target.path}::{variant.name}", error, is_variant=True)
            continue
        result = replace(
            outcome.result,
            note=outcome.result.note or _note_overridden_parameters(variant, request.parameters),
        )
        yield replace(outcome, model=request.model, result=result)


def _search_exhaustively(
    context: SpecContext, request: CheckRequest, search: Search, spec: PreparedSpec
) -> Result:
    """Search without stopping at a violation, as the verdict on a variant requires."""
    options = _with_remaining_time(Options(request.limits, keep_going=True), context)
    result = search(spec, options, context.on_progress)
    return relative_to_constraints(result, spec.loaded.module, request.within)


def _with_remaining_time(options: Options, context: SpecContext) -> Options:
    """Deduct the time already spent on this spec from the time limit."""
    elapsed = time.perf_counter() - context.start
    return replace(options, limits=options.limits.remaining_after(elapsed))


def _note_overridden_parameters(variant: SpecClass, overrides: RawParameters) -> str | None:
    """Return a note if the variant overrides parameters that were set on the command line."""
    own = variant_parameters(variant)
    kept = [f"{name}={own[name]}" for name, text in overrides if own.get(name, text) != text]
    return f"{variant.name} keeps {', '.join(kept)}, which it sets itself" if kept else None


def _apply_expected_violations(outcome: Outcome, variant: SpecClass) -> Outcome:
    breaks = variant.variant.breaks if variant.variant is not None else ()
    exempt = {each.name for each in outcome.module.claims if each.lemma}
    exempt |= {each.name for each in outcome.module.refinements}
    declared = compare_violations(breaks, outcome.result, frozenset(exempt))
    verdict, reason, exit_code = variant_status(outcome.result, declared)
    return replace(outcome, verdict=verdict, reason=reason, exit_code=exit_code, declared=declared)
