"""Implementation of `mc check` and `mc bmc`: model-check each spec and its variants."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.commands.check.dead_message_watch import advising_to_drop
from modelcheck.commands.check.growth import GrowthWatch
from modelcheck.commands.check.hunt_watch import HuntWatch
from modelcheck.engines.options import Engine, EngineOptions, Options, ShownCovers
from modelcheck.host.interrupts import current_latch, sigterm_as_interrupt
from modelcheck.limits import Deadline, Progress, ProgressObserver
from modelcheck.loader.spec_file import SpecClass
from modelcheck.manifests.manifest import Resources
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.phrases import cycle_shift_text, steps_text
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import (
    Advice,
    Reason,
    Result,
    Violated,
    relative_to_constraints,
)
from modelcheck.runner import spec_loading, spec_runner
from modelcheck.runner.dropping_option import validate_dropping, with_dropping_of_model
from modelcheck.runner.engine_selection import preload_engines, search_and_cross_check
from modelcheck.runner.errors import ExclusiveOptions
from modelcheck.runner.exit_status import compare_violations, variant_status
from modelcheck.runner.histories import with_events
from modelcheck.runner.progress_log import ViolationsFound
from modelcheck.runner.request import CheckRequest, with_hunt_time
from modelcheck.runner.side_by_side import in_order
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.spec_runner import SpecContext, SpecResult
from modelcheck.runner.speculation import Speculation
from modelcheck.semantics.trace import format_binding
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from modelcheck.results.analyses import StateGraph
    from modelcheck.runner.drivers.searched import StoredSearch

TIER_TRIAL_STEPS = 6000
"""So many steps on the Python tier cost a little less than generating machine code."""

_MIN_PROFILED_STATES: Final = 100
"""Fewer states do not show what makes a model large."""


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
            if as_variant:
                return _check_variant(request, presumed)
            return _check_spec(request, presumed)


def _check_spec(request: CheckRequest, context: SpecContext) -> Outcome:
    ends_early = not (request.flags.keep_going or request.properties)
    run = spec_runner.SpecRun(
        context, spec_loading.relevant_lemmas(context.spec) if ends_early else None
    )
    if not (request.regardless or run.should_search):
        return run.skipped_outcome()
    spec, graph, second = run.spec, None, None
    names = spec_runner.resolve_claim_names(
        spec, request.properties, allows_stuck=not request.is_bounded
    )
    request = replace(request, properties=names)
    shown = ShownCovers.ALL if request.presentation.has_diagrams else ShownCovers.SELECTED
    options = replace(
        request.search_options(),
        shown_covers=shown,
        finds_dead_code=True,
        tier_trial_steps=0 if request.presentation.has_profile else TIER_TRIAL_STEPS,
        warns_of_stuck=not request.is_bounded,
    )
    with run.searching():
        spec_runner.validate_constraint_names(spec, request.within)
        if request.presentation.has_graph or request.presentation.has_dot_report:
            result, graph = _search_with_graph(request, context, spec, options)
        else:
            result = _search(request, context, spec, options)
    run.context = context = replace(context, refunded_s=result.profile_s)
    if spec.omits_lemmas and request.presentation.lists_lemmas and not request.hunt:
        # Only the verdicts of this search are reported.
        plain = replace(request.presentation, has_profile=False, has_short_profile=False)
        unprofiled = replace(request, presentation=plain)
        options = replace(options, finds_dead_code=False)
        with run.searching():
            second = _search(unprofiled, context, run.with_all_lemmas, options)
        second = relative_to_constraints(second, run.with_all_lemmas.loaded.module, request.within)
    result = relative_to_constraints(result, spec.loaded.module, request.within)
    notes = ()
    if spec.loaded.module.histories and not (
        request.is_bounded or request.hunt or spec.has_path_states
    ):
        from modelcheck.commands.check.history_notes import history_notes  # seldom needed

        result, notes = history_notes(context, spec, result, request)
    hides_witnesses = request.presentation.is_text and not request.properties
    outcome = run.outcome(result, second, hides_witnesses=hides_witnesses)
    return replace(outcome, graph=graph, history_notes=notes)


def _check_variant(request: CheckRequest, context: SpecContext) -> Outcome:
    """Search without stopping at a violation, and compare the violations with those declared."""
    run = spec_runner.SpecRun(context)
    options = replace(request.search_options(), keep_going=True, needs_fairness=False)
    if request.hunt and context.spec.breaks:  # It could not show that the others hold.
        breaks = spec_runner.resolve_claim_names(run.spec, context.spec.breaks, allows_stuck=True)
        options = replace(options, properties=frozenset(breaks))
    with run.searching():
        result = _search(request, context, run.spec, options)
    outcome = run.outcome(relative_to_constraints(result, run.spec.loaded.module, request.within))
    return _apply_expected_violations(outcome, context.spec)


def _search_with_graph(
    request: CheckRequest, context: SpecContext, spec: PreparedSpec, options: Options
) -> tuple[Result, StateGraph | None]:
    """Return the result of the search, and the graph that `--graph` or `--report dot` needs."""
    from modelcheck.commands.check import state_graph  # slow to load

    engine, show = request.engine_options, request.show
    if not request.presentation.has_graph:
        result = _search(request, context, spec, options)
        context = replace(context, refunded_s=result.profile_s)
        rest = replace(options, limits=context.remaining(options.limits))
        return result, state_graph.graph_in_place_of_trace(spec, result, rest, engine)
    # The graph comes first, so that a refusal is quick, and has half of the time.
    limits = context.remaining(options.limits)
    half = replace(options, limits=limits.remaining_after((limits.seconds or 0) / 2))
    with current_latch().shield(is_on=False):
        graph = state_graph.build_state_graph(spec, show, half, engine, context.on_progress)
    result = _search(request, context, spec, options)
    return result, state_graph.mark_liveness_violations(graph, spec, show, result)


def _search(
    request: CheckRequest, context: SpecContext, spec: PreparedSpec, options: Options
) -> Result:
    """Run the requested engine on `spec`, in the time that remains."""
    cross_check, observer = request.engine_options.cross_check, context.on_progress
    limits = context.remaining(options.limits)
    keeper = spec_runner.violation_keeper(spec, cross_check)
    if observer is not None and not (spec.is_variant or request.is_bounded or request.hunt):
        keeper = partial(_announce_and_keep, spec, observer, keeper)
    options = replace(options, limits=limits, on_violation=keeper)
    if request.is_bounded:
        from modelcheck.commands.bmc import run_bmc  # loads z3

        return run_bmc(spec, options, observer, cross_check)
    store, cluster, memory_bytes = select_resources(request, spec)
    options = replace(options, limits=replace(limits, memory_bytes=memory_bytes))
    if request.hunt:
        from modelcheck.runner.hunt.driver import run_hunt  # slow to load

        result = run_hunt(spec, options, request.engine_options, request.seed, observer)
    else:
        engine_options = with_dropping_of_model(
            replace(request.engine_options, store=store, cluster=cluster),
            context.target.path,
            request.model,
            is_hunt=False,
            has_graph=request.presentation.has_graph,
        )
        result = _search_and_restart(request, context, spec, options, engine_options)
    # The analysis uses the engine, which may be unable to follow a trace of the cross-check.
    if not request.presentation.has_diagrams or result.is_refuted or spec.has_path_states:
        return result
    context = replace(context, refunded_s=context.refunded_s + result.profile_s)
    limits = replace(context.remaining(request.limits), memory_bytes=memory_bytes)
    deadline = Deadline.start(limits, observer)
    deadline.advice.open(0, 0, is_limited=options.limits_advice)
    return _add_points_of_no_return(spec, result, deadline)


def _announce_and_keep(
    spec: PreparedSpec,
    observer: ProgressObserver,
    keeper: Callable[[Result], None] | None,
    so_far: Result,
) -> None:
    """Report the replayed violations of a search that has not ended, and pass it to `keeper`."""
    if claims := tuple(so_far.violated):
        observer(ViolationsFound(0, 0, 0, 0, 0.0, spec=spec.loaded.module.name, claims=claims))
    if keeper is not None:
        keeper(so_far)


def _search_and_restart(
    request: CheckRequest,
    context: SpecContext,
    spec: PreparedSpec,
    options: Options,
    engine: EngineOptions,
) -> Result:
    """Search and profile `spec`.  If memory is full, the request may allow a compressed search."""
    shown, stored = request.presentation, list["StoredSearch"]()
    recording = replace(options, on_stored=stored.append)
    with sigterm_as_interrupt() if engine.is_sharded else nullcontext():
        result = _search_exhaustively(request, spec, recording, engine, context.on_progress)
    if shown.has_profile or shown.has_short_profile:
        result = _with_profile(result, stored[-1] if stored else None, is_full=shown.has_profile)
    remains = stored[-1].remains if stored else None
    stored.clear()  # This releases the states.
    if (
        not (request.restart and remains and result.stopped is Reason.MEMORY)
        or result.dead_messages
    ):
        return result
    from modelcheck.commands.check import restart  # seldom needed

    if not restart.can_decide_more(result, options, remains.monitored):
        return result
    limits = replace(options.limits, seconds=context.remaining(request.limits).seconds)
    options = replace(options, limits=limits, remains=remains)
    engine = replace(engine, drops_dead_messages=False)
    return restart.restart_compressed(spec, result, options, engine, context.on_progress)


def _with_profile(result: Result, search: StoredSearch | None, *, is_full: bool) -> Result:
    """Add the full profile, or else the short one if a limit has left no verdict."""
    is_cut_off = not (result.is_search_finished or result.violations or result.unconfirmed)
    is_large = result.statistics.distinct >= _MIN_PROFILED_STATES
    if not (is_full or (search and is_large and is_cut_off)):
        return result
    from modelcheck.commands.check.profile.sampling import build_profile  # seldom needed

    start = time.perf_counter()
    profile = build_profile(search, result, is_full=is_full)
    return replace(result, profile=profile, profile_s=time.perf_counter() - start)


def _search_exhaustively(
    request: CheckRequest,
    spec: PreparedSpec,
    options: Options,
    engine: EngineOptions,
    observer: ProgressObserver | None,
) -> Result:
    """Search `spec`.  If that takes long, also probe it for growth, and hunt."""
    if spec.has_path_states:  # Both need copies of states.
        return search_and_cross_check(spec, options, engine, observer)
    growth, limits = GrowthWatch(spec, options.limits, observer), options.limits
    observe = _with_violation_notes(spec, engine, growth.observe)
    if not (engine.drops_dead_messages or engine.is_sharded):
        observe = advising_to_drop(spec.program, observe)
    if request.hunt is False or limits.states is not None or limits.depth is not None:
        return growth.add_growth(search_and_cross_check(spec, options, engine, observe))
    watch = HuntWatch(spec, options, engine, request.seed, observe)
    sharing = replace(options, on_compiled=watch.share)
    return growth.add_growth(
        watch.add_violations(search_and_cross_check(spec, sharing, engine, watch.observe))
    )


def _add_points_of_no_return(spec: PreparedSpec, result: Result, deadline: Deadline) -> Result:
    """Annotate each counterexample with the step after which the violation is unavoidable.

    Those that are left at a limit, or at the end of the budget, stay as they are.
    """
    from modelcheck.traces.why.explainer import first_doomed_step  # slow to import

    properties = list(result.properties)

    def annotate() -> None:
        for index, claim in enumerate(result.properties):
            if isinstance(verdict := claim.verdict, Violated):
                with deadline.advice.abandonable():
                    step = first_doomed_step(spec.program, claim, verdict)
                properties[index] = replace(
                    claim, verdict=replace(verdict, point_of_no_return=step)
                )

    if result.violations:
        deadline.advise(Advice.TRACES, annotate)
    if deadline.advice.stopped is not None:
        result = result.without_advice(Advice.TRACES, deadline.advice.stopped)
    return replace(result, properties=tuple(properties))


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


def _with_violation_notes(
    spec: PreparedSpec, engine: EngineOptions, observer: ProgressObserver
) -> ProgressObserver:
    """Return an observer that passes on each violation in a progress report as a note."""

    def observe(progress: Progress) -> None:
        if not progress.violations:
            observer(progress)
        for violation in progress.violations:
            if isinstance(violation.verdict, Violated):
                note = _violation_note(spec, engine, violation.name, violation.verdict)
                observer(replace(progress, note=note, violations=()))

    return observe


def _violation_note(
    spec: PreparedSpec, engine: EngineOptions, name: str, violation: Violated
) -> str:
    # slow to load
    from modelcheck.report.explanations.liveness import lasso_length_text
    from modelcheck.report.terminal import RenderOptions
    from modelcheck.report.text.plain import steps_or_plain

    module, loop = spec.loaded.module, violation.loop_start
    trace = with_events(spec, violation.trace)
    binding = format_binding(violation.binding)
    length = (
        steps_text(trace.depth)
        if loop is None
        else lasso_length_text(trace, loop, cycle_shift_text(module, trace, loop))
    )
    seeks_shortest = violation.hunt_seed is not None and not engine.drops_dead_messages
    shortest = " for a shortest trace" if seeks_shortest else ""
    return (
        f"{module.name} violates `{name}`{f' for {binding}' if binding else ''}: {length}\n\n"
        f"{steps_or_plain(module, trace, RenderOptions(), loop)}\n\n"
        f"The search goes on{shortest}; press Ctrl-C to stop it and see the full report.\n"
    )


def _validate_sharding(options: EngineOptions) -> None:
    """Raise `ConfigError` (MC312) if a store or a cluster is requested of the Python engine."""
    if options.is_sharded and options.engine is Engine.PYTHON:
        flag = "--cluster" if options.store is None else "--store"
        reason = "only compiled code can run a sharded search"
        raise ConfigError(ExclusiveOptions("--engine python", flag, reason))


def _model_resources(request: CheckRequest, path: Path) -> Resources:
    if request.model is None:
        return Resources()
    from modelcheck.manifests.parser import get_model, read_manifest  # seldom needed

    return get_model(read_manifest(path), request.model).resources


def select_resources(request: CheckRequest, spec: PreparedSpec) -> Resources:
    """Return the resources for the search of `spec`: the request's, or else its model's."""
    file, _, name = spec.spec.rpartition("::")
    path, options = Path(file), request.engine_options
    model = _model_resources(request, path)
    if options.engine is Engine.PYTHON or options.drops_dead_messages:
        model = Resources(memory_bytes=model.memory_bytes)
    store = options.store or model.store
    # A store holds one search, so a command that runs several gives each a subfolder.
    if store is not None:
        from modelcheck.engines.sharded.store.folder import require_only_stores  # slow to load

        require_only_stores(store, str(store))  # The search may open only a subfolder.
        if Path(request.spec).is_dir():
            store = store / path.relative_to(request.spec).with_suffix("") / name
        elif request.variant is not None and spec.is_variant:
            store = store / "variants" / name
        elif request.has_siblings:
            store /= name
        if spec.omits_lemmas:
            store /= "without-lemmas"
    memory_bytes = request.limits.memory_bytes or model.memory_bytes
    cluster = model.cluster if options.cluster is None else options.cluster
    if cluster is not None:
        from modelcheck.engines.sharded.ray.address import parse_address

        parse_address(cluster)  # Refuse it before a store is created.
    return Resources(store, cluster, memory_bytes)
