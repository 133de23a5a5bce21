"""One exhaustive search of a spec, and the cross-check of its result.

`search` applies the reductions that stand above the engines, and leaves the choice of an engine to
`engine_selection.py`.  It yields a `Search`, which has the result and the states behind it.  The
states may fill the memory, or live in other processes, so they are released when the block ends.

`search_and_cross_check` is for callers that need only the result.
"""

from __future__ import annotations

import time
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from dataclasses import field, replace
from typing import TYPE_CHECKING

from modelcheck.engines.options import EngineOptions, Options
from modelcheck.ir.claims import STUCK, ClaimKind
from modelcheck.ir.monotonic import monotonic_sorts, sorts_in
from modelcheck.limits import (
    RESOURCE_LIMITS,
    STOP_EXCEPTIONS,
    Progress,
    ProgressObserver,
    stop_reason,
)
from modelcheck.results.verdict import (
    Advice,
    Inconclusive,
    Limits,
    PropertyResult,
    Reason,
    Result,
    with_earlier_violations,
)
from modelcheck.runner.engine_selection import native_unavailable_reason, select_engine_and_search
from modelcheck.semantics.interpreter.environment import UntestedOrder
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.engines.python.loaded_spec import Program
    from modelcheck.ir.module import Module
    from modelcheck.runner.drivers.searched import Searched, StoredSearch
    from modelcheck.runner.spec_loading import PreparedSpec


@frozen
class Search:
    """A search that has ended.  With only a `result`, it has no states and needs no cross-check."""

    result: Result
    searched: Sequence[Searched] = ()
    """The states for the cross-check: of the main search, and then of those for single claims."""
    stored: Sequence[StoredSearch] = ()
    """The states for the profile.  The last entry is that of the final search."""
    cross_check_budget: int | None = 0
    """As `EngineOptions.cross_check`."""
    start: float = field(default_factory=time.monotonic)

    def remaining(self, limits: Limits) -> Limits:
        """Return what is left now of the `limits` with which the search started."""
        return limits.remaining_after(time.monotonic() - self.start)


def search_and_cross_check(
    spec: PreparedSpec,
    options: Options,
    engine_options: EngineOptions,
    observer: ProgressObserver | None = None,
) -> Result:
    """Return the result of `search`, after `cross_checked`."""
    with search(spec, options, engine_options, observer) as found:
        return cross_checked(spec, found, options, observer)


@contextmanager
def search(
    spec: PreparedSpec,
    options: Options,
    engine: EngineOptions,
    observer: ProgressObserver | None,
    *,
    is_profiled: bool = False,
) -> Generator[Search]:
    """Search `spec` exhaustively with the selected engine, and keep its states during the block.

    If `auto` falls back to Python, the result's `slowdowns` say why. Running out of memory or an
    interrupt before the search starts gives an empty, inconclusive result.
    Raises: `ConfigError` (MC303) if the native engine is required but cannot be used; `SpecError`
    if that is because the spec is outside the compiled subset.
    """
    start, searched, stored = time.monotonic(), list["Searched"](), list["StoredSearch"]()
    if is_profiled:
        options = replace(options, on_stored=stored.append)
    try:
        if spec.has_path_states:
            from modelcheck.runner.drivers.paths import search_paths  # seldom needed

            yield Search(search_paths(spec, options, observer), stored=stored)
            return
        if engine.cross_check != 0:
            options = replace(options, on_searched=searched.append)
        result = _search_states(spec, options, engine, observer)
        yield Search(result, searched, stored, engine.cross_check, start)
    finally:
        for each in searched:
            each.close()
        searched.clear()
        stored.clear()


def cross_checked(
    spec: PreparedSpec, found: Search, options: Options, observer: ProgressObserver | None
) -> Result:
    """Return the result of a search with `options`, less the verdicts that CPython contradicts.

    Raises: `UntestedOrder` if the difference may be one of iteration orders.
    """
    if (budget := found.cross_check_budget) == 0:
        return found.result
    from modelcheck.runner.cross_check.comparison import cross_check  # not needed before

    limits, main = found.remaining(options.limits), next(iter(found.searched), None)
    result = cross_check(spec, found.result, limits, main, options.properties, budget, observer)
    # A hunt beside the search tries one order, and the live instance may have another.
    if result.stopped is Reason.CROSS_CHECK and spec.loaded.module.has_order_sites:
        raise UntestedOrder
    return result


def _search_states(
    spec: PreparedSpec, options: Options, engine: EngineOptions, observer: ProgressObserver | None
) -> Result:
    """Search, and keep the violations of every pass if a limit ends a later one."""
    earlier: list[Result] = []

    def keep(so_far: Result) -> None:
        earlier.append(so_far)
        if options.on_violation is not None:
            options.on_violation(so_far)

    try:
        run = _search_reduced if engine.drops_dead_messages else _search_as_usual
        result = run(spec, replace(options, on_violation=keep), engine, observer)
    except STOP_EXCEPTIONS as error:
        from modelcheck.runner.drivers.python import empty_result  # slow to load

        result = empty_result(spec.program, options, stop_reason(error))
    for reason in (result.stopped, result.liveness_cutoff):
        if reason is not None and reason in RESOURCE_LIMITS:
            result = with_earlier_violations(result, earlier, reason)
    if options.checks_stuck(spec.loaded.module):
        result = _with_unchecked_stuck(result, options)
    return result


def _search_as_usual(
    spec: PreparedSpec, options: Options, engine: EngineOptions, observer: ProgressObserver | None
) -> Result:
    if _has_monotonic_values(spec.loaded.module):
        return _search_modulo_shifts(spec, options, engine, observer)
    return select_engine_and_search(spec, options, engine, observer)


def _search_reduced(
    spec: PreparedSpec, options: Options, engine: EngineOptions, observer: ProgressObserver | None
) -> Result:
    """Search without dead messages; if the spec does not qualify, say so and search as usual."""
    start, reason = time.monotonic(), native_unavailable_reason()
    if reason is None:
        from modelcheck.runner.dead_messages import networks  # loads LLVM
        from modelcheck.runner.dead_messages import search as reduced

        try:
            return reduced.search_without_dead_messages(spec.program, options, engine, observer)
        except networks.Unfit as unfit:
            reason = str(unfit)
    note = f"{spec.loaded.module.name} is searched with its dead messages: {reason}"
    if observer is not None:
        observer(Progress(0, 0, 0, 0, 0.0, note))
    limits = options.limits.remaining_after(time.monotonic() - start)
    result = _search_as_usual(spec, replace(options, limits=limits), engine, observer)
    return replace(result, note=result.note or note)


def _with_unchecked_stuck(result: Result, options: Options) -> Result:
    """Account for `stuck` after a search that was sharded, or that never started."""
    if options.properties is None:
        is_skipped = result.sharding and result.is_search_finished and not result.violations
        reason = Reason.NOT_SHARDED if options.remains is None else Reason.MEMORY
        return result.without_advice(Advice.STUCK, reason) if is_skipped else result
    if any(claim.kind is ClaimKind.STUCK for claim in result.properties):
        return result
    stopped = None if result.is_search_finished else result.stopped
    claim = PropertyResult(STUCK, ClaimKind.STUCK, Inconclusive(stopped or Reason.NOT_SHARDED))
    return replace(result, properties=(*result.properties, claim))


def _has_monotonic_values(module: Module) -> bool:
    parameters = (parameter.type for claim in module.temporal for parameter in claim.parameters)
    return bool(monotonic_sorts(module) or sorts_in(*parameters))


def _search_modulo_shifts(
    spec: PreparedSpec,
    options: Options,
    engine_options: EngineOptions,
    observer: ProgressObserver | None,
) -> Result:
    """Search one or more transformed programs, in which monotonic values stay small."""
    from modelcheck.runner.shifted_search import search_modulo_shifts  # slow to load

    def run(program: Program, own: Options, watcher: ProgressObserver | None) -> Result:
        transformed = replace(spec, transformed=program)
        return select_engine_and_search(transformed, own, engine_options, watcher)

    options = replace(options, on_violation=None)  # its traces are of a transformed program
    return search_modulo_shifts(
        run, spec.program, options, observer, is_sharded=engine_options.is_sharded
    )
