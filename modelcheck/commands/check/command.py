"""`mc check` and `mc bmc`: validate the request, and go through its files, specs and variants.

`steps.check_class` checks each of them.  Read that function first.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path

from modelcheck.commands.check.steps import check_class
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.host.interrupts import current_latch
from modelcheck.limits import ProgressObserver
from modelcheck.loader.spec_file import SpecClass
from modelcheck.manifests.parameters import RawParameters
from modelcheck.results.outcome import Outcome
from modelcheck.runner import spec_loading, spec_runner
from modelcheck.runner.dropping_option import validate_dropping
from modelcheck.runner.engine_selection import preload_engines
from modelcheck.runner.errors import ExclusiveOptions
from modelcheck.runner.exit_status import compare_violations, variant_status
from modelcheck.runner.request import CheckRequest, with_hunt_time
from modelcheck.runner.side_by_side import in_order
from modelcheck.runner.spec_runner import SpecContext, SpecResult
from modelcheck.runner.speculation import Speculation
from modelcheck.source.diagnostic import ConfigError, SpecError


def check(
    request: CheckRequest, observer: ProgressObserver | None = None, *, in_process: bool = False
) -> Iterator[SpecResult]:
    """Check each requested spec in turn, followed by its selected variants.

    With `in_process`, a single file is never checked in a child.
    Raises: `ConfigError` if the request itself is invalid.
    """
    _validate_sharding(request.engine_options)
    _validate_graph(request)
    has_graph = request.presentation.has_graph
    validate_dropping(request.engine_options, is_hunt=bool(request.hunt), has_graph=has_graph)
    if request.hunt:
        _validate_hunt(request)
        request = replace(request, limits=with_hunt_time(request.limits))
    if request.properties and request.variant is not None:
        reason = "a variant is checked against all claims"
        raise ConfigError(ExclusiveOptions("--property", "--variant", reason))
    if request.is_bounded:
        import_module("modelcheck.commands.bmc")  # z3 loads once, and before the clock starts
    elif Path(request.spec).is_dir():
        preload_engines()
    isolates = (request.limits.bounds_resources or request.flags.keep_going) and not in_process
    return spec_runner.for_each_spec(
        request,
        _check_one_of_file,
        observer,
        isolates=isolates,
        selects_each=request.selects_each,
        processes=_max_processes(request),
    )


def _max_processes(request: CheckRequest) -> int:
    """Return how many specs may run at a time.  Limits and stores assume the whole machine."""
    engine = request.engine_options
    is_stored = request.may_have_store or engine.is_sharded
    is_alone = request.limits.bounds_resources or is_stored or request.is_bounded
    return 1 if is_alone else engine.threads


def _validate_hunt(request: CheckRequest) -> None:
    engine, limits = request.engine_options, request.limits
    conflicts = (
        (limits.states is not None, "--max-states", "a hunt counts no states; use `--time`"),
        (limits.depth is not None, "--max-depth", "a hunt chooses its own depths; use `--time`"),
        (engine.store is not None, "--store", "a hunt stores no states"),
        (engine.cluster is not None, "--cluster", "run a hunt with another `--seed` on each node"),
        (request.presentation.has_graph, "--graph", "a hunt builds no state graph"),
        (request.presentation.has_profile, "--profile", "a hunt stores no states"),
        (request.flags.needs_fairness, "--needs-fairness", "that needs the whole state graph"),
    )
    for is_present, other, reason in conflicts:
        if is_present:
            raise ConfigError(ExclusiveOptions("--hunt", other, reason))


def _validate_graph(request: CheckRequest) -> None:
    engine, has_variant = request.engine_options, request.variant is not None
    conflicts = (
        (Path(request.spec).is_dir(), request.spec, "a graph shows one spec, not a folder"),
        (has_variant, "--variant", "a graph shows one class, as in `spec.py::Name`"),
        (engine.store is not None, "--store", "a graph is built in memory"),
        (engine.cluster is not None, "--cluster", "a graph is built in memory"),
    )
    for is_present, other, reason in conflicts:
        if request.presentation.has_graph and is_present:
            raise ConfigError(ExclusiveOptions("--graph", other, reason))


def _check_one_of_file(request: CheckRequest, context: SpecContext) -> Iterator[SpecResult]:
    """Check a spec, with the part of the request that applies to it if its file has others."""
    file, spec = context.file, context.spec
    if context.target.selects_each and sum(x.variant is None for x in file.specs) > 1:
        from modelcheck.commands.check import siblings  # seldom needed

        specs = file.main_specs()
        if spec is specs[0]:
            for note in spec_loading.skipped_base_notes(file):
                request.on_note(note)
        if len(specs) > 1 or file.incomplete_bases:
            if share := siblings.share_of_request(request, context, specs):
                yield from _check_spec_and_variants(share.request, context, share.variants)
            return
    variants = spec_loading.select_variants(context.target.path, file, spec, request.variant)
    yield from _check_spec_and_variants(request, context, variants)


def _check_spec_and_variants(
    request: CheckRequest, context: SpecContext, variants: list[SpecClass]
) -> Iterator[SpecResult]:
    def check_spec(observer: ProgressObserver | None) -> Iterator[SpecResult]:
        own = replace(context, on_progress=observer)
        outcome, note = _check_speculatively(request, own, as_variant=False), None
        if request.variant is not None and not (variants or context.target.is_from_folder):
            name = context.spec.name
            note = f"{name} declares no variant: nothing shows that its claims can fail"
        yield _with_model_and_note(outcome, request, note)

    def check_variant(
        variant: SpecClass, observer: ProgressObserver | None
    ) -> Iterator[SpecResult]:
        try:
            own = replace(context.for_variant(variant), on_progress=observer)
            outcome = _check_speculatively(request, own, as_variant=True)
            outcome = _apply_expected_violations(outcome, variant)
        except (SpecError, ConfigError) as error:
            yield spec_loading.RejectedSpec(
                f"{context.target.path}::{variant.name}", error, is_variant=True
            )
            return
        note = _note_overridden_parameters(variant, request.parameters)
        yield _with_model_and_note(outcome, request, note)

    jobs = [partial(check_variant, variant) for variant in variants]
    first = [] if request.variants_only else [check_spec]
    return in_order([*first, *jobs], context.on_progress, context.processes)


def _check_speculatively(
    request: CheckRequest, context: SpecContext, *, as_variant: bool
) -> Outcome:
    """Check a spec or a variant, and start again whenever a presumption of the compiler fails."""
    engine = request.engine_options
    # Only the native engine's search tries every order.
    tests_orders = engine.engine is not Engine.PYTHON and not request.hunt
    speculation = Speculation(keeps_counts=engine.keeps_counts, presumes_any_order=tests_orders)
    while True:
        with speculation.attempt(context) as presumed, current_latch().shield():
            return check_class(request, presumed, as_variant=as_variant)


def _with_model_and_note(outcome: Outcome, request: CheckRequest, note: str | None) -> Outcome:
    result = replace(outcome.result, note=outcome.result.note or note)
    return replace(outcome, model=request.model, result=result, has_siblings=request.has_siblings)


def _note_overridden_parameters(variant: SpecClass, overrides: RawParameters) -> str | None:
    """Return a note if the variant overrides parameters that were set on the command line."""
    own = spec_loading.variant_parameters(variant)
    kept = [f"{name}={own[name]}" for name, text in overrides if own.get(name, text) != text]
    return f"{variant.name} keeps {', '.join(kept)}, which it sets itself" if kept else None


def _apply_expected_violations(outcome: Outcome, variant: SpecClass) -> Outcome:
    exempt = set(outcome.module.lemma_names())
    exempt |= {refinement.name for refinement in outcome.module.refinements}
    breaks = outcome.module.claim_names().resolve_all(variant.breaks)
    declared = compare_violations(breaks, outcome.result, frozenset(exempt))
    verdict, reason, exit_code = variant_status(outcome.result, declared)
    return replace(outcome, verdict=verdict, reason=reason, exit_code=exit_code, declared=declared)


def _validate_sharding(options: EngineOptions) -> None:
    """Raise `ConfigError` (MC312) if a store or a cluster is requested of the Python engine."""
    if options.is_sharded and options.engine is Engine.PYTHON:
        flag = "--cluster" if options.store is None else "--store"
        reason = "only compiled code can run a sharded search"
        raise ConfigError(ExclusiveOptions("--engine python", flag, reason))
