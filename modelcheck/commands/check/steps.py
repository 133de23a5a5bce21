"""The steps of one check, in order.  `docs/architecture.md` describes them under the same numbers.

Each step returns a value.  Between steps, a callback is only for what cannot wait until the search
ends: the user sees progress and early violations, and the hunt receives the compiled code.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.commands.check.plan import Plan, plan_spec, plan_variant
from modelcheck.commands.check.watched_search import WatchedSearch, watched_search
from modelcheck.host.interrupts import current_latch
from modelcheck.limits import Deadline
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import (
    Advice,
    Reason,
    Result,
    Violated,
    relative_to_constraints,
)
from modelcheck.runner import spec_loading
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.search import cross_checked
from modelcheck.runner.spec_runner import SpecContext, SpecRun

if TYPE_CHECKING:
    from modelcheck.results.analyses import StateGraph
    from modelcheck.results.outcome import HistoryNote
    from modelcheck.runner.drivers.searched import Remains

_MIN_PROFILED_STATES: Final = 100
"""Fewer states do not show what makes a model large."""


def check_class(request: CheckRequest, context: SpecContext, *, as_variant: bool) -> Outcome:
    """Check one spec or variant.

    The first two steps are shared by all classes of a file, and give the arguments: 1. parsing the
    command gives `request`, and 2. loading the file gives `context`.
    Raises: `Misspeculation` and the like, if `Speculation` must start again at step 3.
    """
    # 3. Lower the class to the IR, and evaluate its assumptions.
    run = _lower(request, context, as_variant=as_variant)
    if not (request.regardless or run.should_search):
        return run.skipped_outcome()
    # 4. Plan: select the claims, options and resources.
    plan = (plan_variant if as_variant else plan_spec)(request, context, run.spec)
    with run.searching():
        graph = _build_graph(plan)
        # 5. Search: select an engine, compile, explore, and settle the verdicts.
        with watched_search(plan) as found:
            # 6. Cross-check the verdicts against a live instance of the class.
            result = _cross_check(plan, found)
            # 7. Advise, while the states are still stored.
            result = _advise(plan, found, result)
            remains = _remains(found)
        del found  # Its hunt holds memory too.
        # 8. Restart with compressed states, if memory was full.
        result = _restart(plan, result, remains)
        # 9. Explain.
        run.context = replace(context, refunded_s=result.profile_s)
        plan = replace(plan, context=run.context)
        result = _add_points_of_no_return(plan, result)
        graph = _complete_graph(plan, result, graph)
    lemmas = _search_with_all_lemmas(plan, run)
    result, notes = _add_scope(plan, result)
    # 10. Report: the outcome has the exit code, and all that any format shows.
    hides_witnesses = plan.request.presentation.is_text and not request.properties
    outcome = run.outcome(result, lemmas, hides_witnesses=hides_witnesses)
    return replace(outcome, graph=graph, history_notes=notes)


def _lower(request: CheckRequest, context: SpecContext, *, as_variant: bool) -> SpecRun:
    ends_early = not (as_variant or request.flags.keep_going or request.properties)
    return SpecRun(context, spec_loading.relevant_lemmas(context.spec) if ends_early else None)


def _build_graph(plan: Plan) -> StateGraph | None:
    """Return the graph of `--graph`.

    It comes before the search, so that a refusal is quick, and has half of the time.
    """
    request, context = plan.request, plan.context
    if not request.presentation.has_graph:
        return None
    from modelcheck.commands.check.state_graph import build_state_graph  # slow to load

    limits = context.remaining(request.limits)
    half = limits.remaining_after((limits.seconds or 0) / 2)
    options, engine = replace(plan.options, limits=half, on_violation=None), request.engine_options
    with current_latch().shield(is_on=False):
        return build_state_graph(plan.spec, request.show, options, engine, context.on_progress)


def _cross_check(plan: Plan, found: WatchedSearch) -> Result:
    """Return the verdicts of the search, and of the hunt beside it, that CPython confirms."""
    result = cross_checked(plan.spec, found.search, found.options, found.observer)
    return found.add_hunted_violations(result)


def _advise(plan: Plan, found: WatchedSearch, result: Result) -> Result:
    """Add the dead code of a spec that passes, the fields that grow, and the profile."""
    searched, shown = found.search.searched, plan.request.presentation
    is_green = result.is_search_finished and not result.violations
    if is_green and searched and not (plan.as_variant or result.dead_messages):
        from modelcheck.runner.dead_code.finder import with_dead_code  # not needed before

        limits = found.search.remaining(found.options.limits)
        result = with_dead_code(plan.spec.loaded, result, searched[0], limits)
    result = found.add_growth(result)
    stored = next(reversed(found.search.stored), None)
    # The short profile explains why a limit has left no verdict.
    is_cut_off = not (result.is_search_finished or result.violations or result.unconfirmed)
    is_large = result.statistics.distinct >= _MIN_PROFILED_STATES
    if not (shown.has_profile or (shown.has_short_profile and stored and is_large and is_cut_off)):
        return result
    from modelcheck.commands.check.profile.sampling import build_profile  # seldom needed

    start = time.perf_counter()
    profile = build_profile(stored, result, is_full=shown.has_profile)
    return replace(result, profile=profile, profile_s=time.perf_counter() - start)


def _remains(found: WatchedSearch) -> Remains | None:
    """Return the little that a restart needs of the states, which are released before it."""
    return found.search.stored[-1].remains if found.search.stored else None


def _restart(plan: Plan, result: Result, remains: Remains | None) -> Result:
    is_full = result.stopped is Reason.MEMORY
    if not (plan.request.restart and remains and is_full) or result.dead_messages:
        return result
    from modelcheck.commands.check import restart  # seldom needed

    if not restart.can_decide_more(result, plan.options, remains.monitored):
        return result
    options = replace(plan.remaining_options(), remains=remains)
    engine = replace(plan.engine, drops_dead_messages=False)
    return restart.restart_compressed(plan.spec, result, options, engine, plan.context.on_progress)


def _add_points_of_no_return(plan: Plan, result: Result) -> Result:
    """For diagrams, give each counterexample the step after which the violation is unavoidable.

    Those that are left at a limit, or at the end of the budget, stay as they are.
    """
    request, spec = plan.request, plan.spec
    # The analysis uses the engine, which may be unable to follow a trace of the cross-check.
    can_follow = not (result.is_refuted or spec.has_path_states or request.is_bounded)
    if not (request.presentation.has_diagrams and can_follow):
        return result
    from modelcheck.traces.why.explainer import first_doomed_step  # slow to import

    deadline = Deadline.start(plan.remaining_options().limits, plan.context.on_progress)
    deadline.advice.open(0, 0, is_limited=plan.options.limits_advice)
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


def _complete_graph(plan: Plan, result: Result, graph: StateGraph | None) -> StateGraph | None:
    """Mark the lassos in `graph`, or build the one that `--report dot` shows without a trace."""
    request = plan.request
    if not (request.presentation.has_graph or request.presentation.has_dot_report):
        return None
    from modelcheck.commands.check import state_graph  # slow to load

    if graph is not None:
        return state_graph.mark_liveness_violations(graph, plan.spec, request.show, result)
    rest = replace(plan.options, limits=plan.context.remaining(request.limits), on_violation=None)
    return state_graph.graph_in_place_of_trace(plan.spec, result, rest, request.engine_options)


def _search_with_all_lemmas(first: Plan, run: SpecRun) -> Result | None:
    """Return the verdicts of a second search, if the report lists lemmas that the first omitted."""
    request, spec = first.request, run.with_all_lemmas
    if not (first.spec.omits_lemmas and request.presentation.lists_lemmas) or request.hunt:
        return None
    plan = plan_spec(request, first.context, spec)
    with run.searching():
        with watched_search(plan) as found:
            result, remains = _cross_check(plan, found), _remains(found)
        del found
        result = _add_points_of_no_return(plan, _restart(plan, result, remains))
    return relative_to_constraints(result, spec.loaded.module, request.within)


def _add_scope(plan: Plan, result: Result) -> tuple[Result, tuple[HistoryNote, ...]]:
    """Say what a pass covers: the accepted constraints, and the guarantees never exercised."""
    request, spec = plan.request, plan.spec
    result = relative_to_constraints(result, spec.loaded.module, request.within)
    is_exhaustive = not (request.is_bounded or request.hunt or spec.has_path_states)
    if plan.as_variant or not (spec.loaded.module.histories and is_exhaustive):
        return result, ()
    from modelcheck.commands.check.history_notes import history_notes  # seldom needed

    return history_notes(plan.context, spec, result, request)
