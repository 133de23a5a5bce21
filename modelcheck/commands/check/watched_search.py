"""Run the search of a plan, with the watchers that use its progress reports.

A long search is probed for growing fields (`growth.py`), hunted for deep violations
(`hunt_watch.py`), and sampled for dead messages (`dead_message_watch.py`).  Each watcher wraps the
progress observer, and works while the search waits in it.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager, nullcontext
from dataclasses import replace

from modelcheck.commands.check.dead_message_watch import advising_to_drop
from modelcheck.commands.check.growth import GrowthWatch
from modelcheck.commands.check.hunt_watch import HuntWatch
from modelcheck.commands.check.plan import Plan
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.host.interrupts import sigterm_as_interrupt
from modelcheck.limits import Progress, ProgressObserver
from modelcheck.report.phrases import cycle_shift_text, steps_text
from modelcheck.results.verdict import (
    Result,
    Violated,
)
from modelcheck.runner.histories import with_events
from modelcheck.runner.search import Search, search
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.trace import format_binding
from modelcheck.source.frozen import frozen


def _unchanged(result: Result) -> Result:
    return result


@frozen
class WatchedSearch:
    """A search that has ended, and how to add the findings of its watchers to a result."""

    search: Search
    options: Options
    """Those with which it started."""
    observer: ProgressObserver | None
    add_hunted_violations: Callable[[Result], Result] = _unchanged
    add_growth: Callable[[Result], Result] = _unchanged


@contextmanager
def watched_search(plan: Plan) -> Generator[WatchedSearch]:
    """Search as planned, in the time that remains, and keep the states during the block."""
    request, spec, engine = plan.request, plan.spec, plan.engine
    options, observer = plan.remaining_options(), plan.context.on_progress
    # These two store no states, and cross-check their traces themselves.
    if request.is_bounded:
        from modelcheck.commands.bmc import run_bmc  # loads z3

        result = run_bmc(spec, options, observer, engine.cross_check)
        yield WatchedSearch(Search(result), options, observer)
        return
    if request.hunt:
        from modelcheck.runner.hunt.driver import run_hunt  # slow to load

        result = run_hunt(spec, options, request.engine_options, request.seed, observer)
        yield WatchedSearch(Search(result), options, observer)
        return
    add_hunted = add_growth = _unchanged
    if not spec.has_path_states:  # The watchers need copies of states.
        growth = GrowthWatch(spec, options.limits, observer)
        observer = _with_violation_notes(spec, engine, growth.observe)
        add_growth = growth.add_growth
        if not (engine.drops_dead_messages or engine.is_sharded):
            observer = advising_to_drop(spec.program, observer)
        limits = options.limits
        if request.hunt is None and limits.states is None and limits.depth is None:
            hunt = HuntWatch(spec, options, engine, request.seed, observer)
            options = replace(options, on_compiled=hunt.share)
            observer, add_hunted = hunt.observe, hunt.add_violations
    with (
        sigterm_as_interrupt() if engine.is_sharded else nullcontext(),
        search(spec, options, engine, observer, is_profiled=True) as found,
    ):
        yield WatchedSearch(found, options, observer, add_hunted, add_growth)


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
