"""Search a spec with monotonic sorts modulo shifts, and report the result in real numbers."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.engines.native.search.interface import NONDETERMINISTIC_STOPS
from modelcheck.engines.options import Options
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.ir.monotonic import monotonic_sorts
from modelcheck.ir.temporal import Temporal
from modelcheck.limits import STOP_EXCEPTIONS, Progress, ProgressObserver, stop_reason
from modelcheck.liveness.checker import (
    PARTIAL_GRAPH_REASONS,
    unchecked_liveness_result,
)
from modelcheck.liveness.result import LivenessResult, merge_results
from modelcheck.passes.parameter_tracking import Untrackable, monotonic_positions
from modelcheck.passes.shift_normalisation import can_normalise
from modelcheck.results.verdict import Reason, Result
from modelcheck.traces.shifted_traces import NormalisedProgram

_UNSHIFTED_NOTE: Final = (
    "a refinement with `fair=True` maps monotonic values, so shifted states are not identified and"
    " the search may not end; select the other claims with `--property`"
)


Search: TypeAlias = Callable[[Program, Options, ProgressObserver | None], Result]
"""An exhaustive search by the selected engine."""


def search_modulo_shifts(
    search: Search,
    program: Program,
    options: Options,
    observer: ProgressObserver | None,
    *,
    is_sharded: bool,
) -> Result:
    """Run `search` on the normalised spec, and again for each claim with a monotonic parameter."""
    start, module = time.monotonic(), program.module
    ordinary = tuple(claim for claim in module.temporal if not monotonic_positions(claim))
    main = replace(program, module=Typed(replace(module, temporal=ordinary)))
    if can_normalise(module, options.properties):
        result = _search_normalised(search, NormalisedProgram(main), options, observer)
    else:
        if observer is not None and monotonic_sorts(module):
            observer(Progress(0, 0, 0, 0, 0.0, _UNSHIFTED_NOTE))
        result = search(main, options, observer)
    stopped = Reason.NOT_SHARDED if is_sharded else result.stopped
    kinds = {claim.kind for claim, _ in result.violations}
    if stopped is Reason.STOPPED and kinds == {ClaimKind.TEMPORAL}:  # nothing was left to find
        stopped = None
    for claim in filter(monotonic_positions, module.liveness_claims(options.properties)):
        names = frozenset({claim.name})
        if stopped is None or stopped in PARTIAL_GRAPH_REASONS:
            limits = options.limits.remaining_after(time.monotonic() - start - result.advice_s)
            own = replace(options, limits=limits, properties=names, keep_going=True, on_stored=None)
            liveness, second = _check_for_all_values(search, program, claim, own, observer)
            if second is not None:
                result = replace(result, advice_s=result.advice_s + second.advice_s)
                for entry in second.cut_short:
                    result = result.without_advice(entry.advice, entry.reason)
            if liveness.cutoff in NONDETERMINISTIC_STOPS:
                stopped = liveness.cutoff
        else:
            liveness = unchecked_liveness_result(module, names, stopped)
        cutoff = result.liveness_cutoff or liveness.cutoff
        result = merge_results(result, replace(liveness, cutoff=cutoff))
    return result


def _check_for_all_values(
    search: Search,
    program: Program,
    claim: Temporal,
    options: Options,
    observer: ProgressObserver | None,
) -> tuple[LivenessResult, Result | None]:
    """Return the verdict on `claim`, and the result of the search that gave it, if any."""
    try:
        result = _search_normalised(search, NormalisedProgram(program, claim), options, observer)
    except Untrackable:
        unchecked = unchecked_liveness_result(program.module, options.properties, Reason.UNTRACKED)
        return replace(unchecked, cutoff=None), None
    except STOP_EXCEPTIONS as end:
        return unchecked_liveness_result(program.module, options.properties, stop_reason(end)), None
    if result.stopped is not None and all(found.name != claim.name for found in result.properties):
        # A search that stops before its first state lists no temporal claims.
        return unchecked_liveness_result(program.module, options.properties, result.stopped), None
    untested = tuple(entry for entry in result.untested if entry.name == claim.name)
    return LivenessResult(result.properties, untested, cutoff=result.liveness_cutoff), result


def _search_normalised(
    search: Search,
    normalised: NormalisedProgram,
    options: Options,
    observer: ProgressObserver | None,
) -> Result:
    def observe(progress: Progress) -> None:
        if observer is not None:
            observer(replace(progress, violations=normalised.to_real(progress.violations)))

    return normalised.to_real(search(normalised.program, options, observer and observe))
