"""Repeat a search that has filled the memory as a sharded one, whose states are compressed.

The native engine keeps whole states, and can build a state graph. The sharded engine fits more
states into the same memory, but is slower and has no graph. So when the first search runs out of
memory, `commands/check/steps.py` releases its states, asks `can_decide_more`, and calls
`restart_compressed`, which starts from the initial states again.

The user did not ask for the second search, so it must never leave them with less than the first
found. If it fails or gets no further, the first result is returned with the reason. Otherwise the
first one's counterexamples and witnesses are merged into the second.

For example, with `--keep-going` the first search violates the invariant `a` and fills the memory,
while the invariant `b` and the liveness claim `c` are open. The second search finishes. The result
has a trace for `a`, says that `b` holds, and leaves `c` inconclusive for lack of memory.

The second search writes nothing to disk, and shares the limits of the first. All the successors of
a level must fit in memory, so a model whose levels still grow fast gains little. It has no hunt
beside it, and reports no dead code. Its cross-check aims at the branches that the first search took
in its first 1,000 levels, and counts only those. The profile describes the first search too. A spec
that is not compiled never restarts.

Tests: `tests/cli/test_restart.py`.
"""

from __future__ import annotations

import gc
from dataclasses import replace
from typing import Final

from modelcheck.commands.check.growth import CUT_OFFS
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.host.interrupts import current_latch
from modelcheck.host.supervisor import keep
from modelcheck.limits import STOP_EXCEPTIONS, Progress, ProgressObserver, stop_reason
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.report.profile import add_profile
from modelcheck.report.terminal import LabeledRows, RenderOptions
from modelcheck.results import verdict as verdicts
from modelcheck.results.verdict import Inconclusive, Reason, Restart, Result
from modelcheck.runner.engine_selection import NEEDS_PYTHON
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.environment import Misspeculation, UntestedOrder
from modelcheck.source.diagnostic import SpecError

_CHAIN_DEPTH: Final = 100_000
_CHAIN_WIDTH: Final = 100
"""A search of more levels, with fewer states in each on average, is not worth repeating.

A sharded search spends about a millisecond on a level, so a counter that fills the memory in
seconds would take hours to get as far again.
"""


def can_decide_more(first: Result, options: Options, monitored: tuple[str, ...]) -> bool:
    """Return whether a restart is affordable, and some open claim needs no state graph.

    `monitored` names the temporal claims that the first search was checking without a graph.
    """
    if first.violations and not options.keep_going:
        return False
    depth = first.statistics.depth
    if depth > _CHAIN_DEPTH and first.statistics.distinct < _CHAIN_WIDTH * depth:
        return False
    # "deadlock" and "evaluation" are the built-in checks. `options.properties` has the names that
    # the user has selected, or is `None` for all.
    decidable = {"deadlock", "evaluation", *monitored, *(cover.name for cover in first.covers)}
    decidable |= {claim.name for claim in first.properties if claim.kind.is_safety}
    decidable -= {*first.violated, *first.cover_depths}
    return options.properties is None or not decidable.isdisjoint(options.properties)


def restart_compressed(
    spec: PreparedSpec,
    first: Result,
    options: Options,
    engine: EngineOptions,
    observer: ProgressObserver | None,
) -> Result:
    """Search again, and return the merged result, or else `first` with why the restart failed.

    Requires: nothing refers to the states of the first search any more, and the time limit in
    `options` is what that search has left over.
    Raises: `Misspeculation` (the compiler's guess about the spec was wrong), if the caller should
    compile the spec again and repeat both searches.
    """
    if observer is not None:
        note = _announcement(spec.loaded.module.name, first)
        start = Progress(distinct=0, generated=0, frontier=0, depth=0, seconds=0.0)
        observer(replace(start, note=note, sharding=verdicts.Sharding()))
    # The supervisor reports this result if the second search gets the process killed.
    keep(replace(first, restart=Restart(first.statistics.distinct, "its process was killed")))
    gc.collect()  # The shards get only the memory that is free when they are created.
    engine = replace(engine, is_compressed=True)
    try:
        second = search_and_cross_check(spec, options, engine, observer)
    except STOP_EXCEPTIONS as error:
        why = inconclusive_reason_text(stop_reason(error))
    except Misspeculation as error:
        # `text` shows integers that a compiled table of strings lacks, and `site` is a `try` whose
        # handler was left out. With either, the spec may compile on a better guess, and after an
        # untested order as an accelerator. Starting over discards the first result, so time must be
        # unlimited, and that result must have no violation, not even an `unconfirmed` one.
        can_recompile = error.text or error.site or isinstance(error, UntestedOrder)
        has_violations = first.violations or first.unconfirmed
        if can_recompile and not has_violations and options.limits.seconds is None:
            raise
        why = "a later step needs the spec to be compiled differently"
    except SpecError as error:
        diagnostic = error.diagnostics[0]
        span = diagnostic.span
        why = f"{span.path}:{span.line}: {diagnostic.message} [{diagnostic.code}]"
    except Exception as error:  # noqa: BLE001  # No failure may cost the first result.
        why = f"{type(error).__name__}: {error}"
    else:
        if second.stopped is None or _is_further(second, first):
            return _merge(first, second)
        is_refused = second.stopped is Reason.NOT_SHARDED or second.note == NEEDS_PYTHON
        why = NEEDS_PYTHON if is_refused else inconclusive_reason_text(second.stopped)
    stopped = Reason.INTERRUPTED if current_latch().is_set else first.stopped
    return replace(first, stopped=stopped, restart=Restart(first.statistics.distinct, why))


def _announcement(name: str, first: Result) -> str:
    """Return the notice of the restart, with the figures that help to decide whether to wait."""
    rows = LabeledRows(RenderOptions(width=80))
    if first.growth is not None:
        rows.add_wrapped("growing", first.growth.summary)
    if first.profile is not None:
        add_profile(rows, replace(first.profile, is_full=False), first)
    return (
        f"{name}: memory is full after {first.statistics.distinct:,} states.\n"
        "Starting again with compressed states, which can take over ten times as long;\n"
        f"press Ctrl-C for the report so far, or use `--no-restart`.\n\n{rows.text()}"
    ).rstrip() + "\n"


def _is_further(second: Result, first: Result) -> bool:
    """Return whether a second search that has stopped still says more than the first."""
    violated = {claim.name for claim in second.properties if claim.has_violation}
    has_new_violation = bool(violated - first.violated.keys())
    # A search that has visited all states within the constraints, or that disagrees with plain
    # CPython, must be reported however few states it has.
    has_ended = second.stopped in {Reason.CONSTRAINT, Reason.CROSS_CHECK}
    return has_new_violation or has_ended or second.statistics.distinct > first.statistics.distinct


def _merge(first: Result, second: Result) -> Result:
    """Return `second` with the traces that only `first` has, and its profile if that is of use."""
    result = verdicts.with_earlier_violations(second, [first], Reason.MEMORY)
    for claim in result.properties:
        # `NOT_SHARDED` means that shards cannot check the claim. The user did not ask for shards,
        # so the cause to report is the memory that the first search lacked.
        if claim.verdict == Inconclusive(Reason.NOT_SHARDED):
            result = result.with_verdict(claim.name, Inconclusive(Reason.MEMORY))
    count, profile = first.statistics.distinct, first.profile
    # The full profile was requested.  The short one only explains the lack of a verdict.
    has_verdict = result.is_search_finished or result.violations
    if profile and (profile.is_full or not has_verdict):
        note = f"these figures are of the {count:,} states before the restart"
        result = replace(result, profile=replace(profile, notes=(*profile.notes, note)))
    # The state space may still be infinite, so keep the first diagnosis of what grows.
    if result.stopped in CUT_OFFS:
        result = replace(result, growth=first.growth)
    reached = {cover.name: cover for cover in first.covers if cover.witness is not None}
    covers = tuple(reached.get(cover.name, cover) for cover in result.covers)
    return replace(
        result, covers=covers, engine=first.engine, sharding=None, restart=Restart(count)
    )
