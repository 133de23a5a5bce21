"""Plan the search of one class: turn a request into its claims, options and resources."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from modelcheck.engines.options import Engine, EngineOptions, Options, ShownCovers
from modelcheck.limits import ProgressObserver
from modelcheck.manifests.manifest import Resources
from modelcheck.results.verdict import (
    Result,
)
from modelcheck.runner import spec_runner
from modelcheck.runner.dropping_option import with_dropping_of_model
from modelcheck.runner.progress_log import ViolationsFound
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.spec_runner import SpecContext
from modelcheck.source.frozen import frozen

TIER_TRIAL_STEPS = 6000
"""So many steps on the Python tier cost a little less than generating machine code."""


@frozen
class Plan:
    """What one search is asked to do, and with which means."""

    request: CheckRequest
    """For a spec, its `properties` are full names."""
    context: SpecContext
    spec: PreparedSpec
    options: Options
    """With the whole time limit; see `remaining_options`."""
    engine: EngineOptions
    as_variant: bool
    """Whether the violations will be compared with those that the class declares."""

    def remaining_options(self) -> Options:
        """Return `options` with the time that is left now."""
        return replace(self.options, limits=self.context.remaining(self.options.limits))


def plan_spec(request: CheckRequest, context: SpecContext, spec: PreparedSpec) -> Plan:
    """Plan the search for the claims that `request` selects.

    Raises: `ConfigError` if it names a claim or a constraint that `spec` lacks.
    """
    names = spec_runner.resolve_claim_names(
        spec, request.properties, allows_stuck=not request.is_bounded
    )
    spec_runner.validate_constraint_names(spec, request.within)
    request = replace(request, properties=names)
    shown = ShownCovers.ALL if request.presentation.has_diagrams else ShownCovers.SELECTED
    options = replace(
        request.search_options(),
        shown_covers=shown,
        tier_trial_steps=0 if request.presentation.has_profile else TIER_TRIAL_STEPS,
        warns_of_stuck=not request.is_bounded,
    )
    return _with_means(
        Plan(request, context, spec, options, request.engine_options, as_variant=False)
    )


def plan_variant(request: CheckRequest, context: SpecContext, spec: PreparedSpec) -> Plan:
    """Plan a search that does not stop at a violation, and so finds all that a variant has."""
    options = replace(request.search_options(), keep_going=True, needs_fairness=False)
    if request.hunt and context.spec.breaks:  # It could not show that the others hold.
        breaks = spec_runner.resolve_claim_names(spec, context.spec.breaks, allows_stuck=True)
        options = replace(options, properties=frozenset(breaks))
    # A variant's report has no state graph, and shows every witness.
    shown = replace(request.presentation, has_dot_report=False, is_text=False)
    request = replace(request, presentation=shown)
    return _with_means(
        Plan(request, context, spec, options, request.engine_options, as_variant=True)
    )


def _with_means(plan: Plan) -> Plan:
    """Add the receiver of early violations, and the resources that the request or its model has."""
    request, context, spec = plan.request, plan.context, plan.spec
    keeper = spec_runner.violation_keeper(spec, plan.engine.cross_check)
    observer = context.on_progress
    if observer is not None and not (spec.is_variant or request.is_bounded or request.hunt):
        keeper = partial(_announce_and_keep, spec, observer, keeper)
    options = replace(plan.options, on_violation=keeper)
    if request.is_bounded:
        return replace(plan, options=options)
    store, cluster, memory_bytes = select_resources(request, spec)
    engine = with_dropping_of_model(
        replace(plan.engine, store=store, cluster=cluster),
        context.target.path,
        request.model,
        is_hunt=bool(request.hunt),
        has_graph=request.presentation.has_graph,
    )
    limits = replace(options.limits, memory_bytes=memory_bytes)
    return replace(plan, options=replace(options, limits=limits), engine=engine)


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


def _model_resources(request: CheckRequest, path: Path) -> Resources:
    if request.model is None:
        return Resources()
    from modelcheck.manifests.parser import get_model, read_manifest  # seldom needed

    return get_model(read_manifest(path), request.model).resources
