"""Search a spec on the Python tier with its accelerator (`compiler/accelerator.py`).

The Python *tier* runs the specs that the compiler rejects. If the only obstacle is that an
iteration order may matter, the compiler can build an *accelerator*: IR that has the tier's states
and steps, or else an evaluation error. `engine_selection.py` then calls `search_accelerated`, to
get the tier's result at the speed of the native engine.

The tier still defines what the spec means, so the search has three stages:

1. The native engine searches the accelerator, and `TierReplay` repeats each trace on the tier.
2. If either raises one of `HAND_OVERS`, the result is dropped and the tier searches. A needless
   *hand-over* only costs time, so it is the right answer to any doubt.
3. `Result.untested` lists the checks that passed vacuously. That is *advice*, which changes no
   verdict. Most of it is reported only from the tier, so the tier searches too if that is cheap.
   Otherwise the advice is marked as cut short.

For example, an action takes `next(iter(self.waiting))` from a dict, and the native engine finds
that `safe` holds, but only vacuously. In a small model the tier searches again, and its result is
returned. In a large one the native `holds` is returned, with the vacuity check marked as not run.

Invariant: the caller and its callbacks get only traces that the tier has confirmed, and only the
states of the search whose result is returned.

Tests: `tests/differential/engines/test_accelerator.py`, and `test_accelerated_lassos.py` beside it.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import replace
from typing import Final

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.engines.native.abi.claim_bits import spec_to_compile
from modelcheck.engines.native.jit.tiered_compilation import SharedCode
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.engines.settlement import keep_violations
from modelcheck.limits import PYTHON_STEP_COST, RESOURCE_LIMITS, ProgressObserver
from modelcheck.runner.drivers import native
from modelcheck.runner.drivers.held_search import HeldSearch
from modelcheck.runner.drivers.interpreted_accelerator import HAND_OVERS, HandOver, interpreted
from modelcheck.runner.drivers.tier_replay import TierReplay
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.tier_trial import with_order_note
from modelcheck.semantics.results import vacuity
from modelcheck.semantics.results.verdict import Advice, Reason, Result

_ADVICE: Final = {"deadlock": Advice.HIDDEN_DEADLOCK, "stuck": Advice.STUCK}
"""The analysis behind an `untested` entry for a built-in check.  For a claim, it is vacuity."""


def search_accelerated(
    spec: PreparedSpec,
    accelerator: LoadedSpec,
    options: Options,
    engine_options: EngineOptions,
    observer: ProgressObserver | None,
    search_on_tier: Callable[[Options], Result],
) -> Result:
    """Return the result that the Python tier would give, if need be from `search_on_tier`.

    `search_on_tier` is called at most once. `options.on_searched` gets only the search whose result
    is returned, so that the cross-check tests the right one.

    Raises: `SpecError` if the tier rejects a step of a trace.
    """
    tier = TierReplay(spec.program, accelerator.module)
    with closing(HeldSearch(options)) as held:
        result = _NativeSearch(accelerator, tier, held.options).run(engine_options, observer)
        if result is None:
            held.close()  # The tier may need that memory.
            return search_on_tier(options)

        advice_start = time.monotonic()
        advice_cutoff = None
        if engine_options.engine is Engine.NATIVE:  # The user has ruled out a search in Python.
            advice_cutoff = Reason.NOT_ENCODABLE
        elif _should_repeat_for_advice(result, options):
            repeated = HeldSearch(options)  # A search in Python needs no closing.
            on_tier = search_on_tier(repeated.options)
            if _supersedes(on_tier, result):
                repeated.accept()
                return on_tier
            advice_cutoff = on_tier.cutoff
        result = _without_unexplained(result, advice_cutoff)
        result = replace(result, advice_s=result.advice_s + time.monotonic() - advice_start)
        held.accept(tier.as_searched)
    return with_order_note(result, spec)


class _NativeSearch:
    """A search of the accelerator, which keeps unconfirmed findings from the caller's callbacks."""

    def __init__(self, accelerator: LoadedSpec, tier: TierReplay, options: Options) -> None:
        self._accelerator, self._tier, self._options = accelerator, tier, options

    def run(self, engine: EngineOptions, observer: ProgressObserver | None) -> Result | None:
        """Return the result with the tier's traces, or `None` for a hand-over."""
        options = replace(self._options, on_violation=self._keep_confirmed, on_compiled=self._share)
        watcher = observer and (lambda progress: observer(replace(progress, violations=())))
        with suppress(*HAND_OVERS):
            result = native.explore(interpreted(self._accelerator), options, engine, watcher)
            return self._tier.adopt(result)
        return None

    def _keep_confirmed(self, so_far: Result) -> None:
        """Save the violations that the tier confirms, in case the search is killed later."""
        for claim in so_far.properties:
            with suppress(HandOver):
                confirmed = self._tier.adopt_claim(claim)
                keep_violations(self._options, confirmed, counts=so_far.statistics)

    def _share(self, code: SharedCode) -> None:
        """Offer compiled code for reuse, if it is that of the whole accelerator."""
        whole = spec_to_compile(self._accelerator.module, self._options.properties)
        if code.declared == whole and self._options.on_compiled is not None:
            self._options.on_compiled(code)


def _supersedes(on_tier: Result, accelerated: Result) -> bool:
    """Return whether the tier had enough resources for its search, or has found something new."""
    has_new_violation = bool(on_tier.violated.keys() - accelerated.violated.keys())
    return on_tier.cutoff not in RESOURCE_LIMITS or has_new_violation


def _should_repeat_for_advice(result: Result, options: Options) -> bool:
    """Return whether the tier should search too, to explain the checks that hold vacuously.

    Of the entries of `result.untested`, only a `NeverFinal` can be taken over from the accelerator.
    It just says that no state satisfies `@final`. For the others the tier searches if that fits the
    rest of the budget for advice. The budget is ignored if the user has selected claims and one of
    the entries is about a built-in check.
    """
    unexplained = {
        entry.name for entry in result.untested if not isinstance(entry.cause, vacuity.NeverFinal)
    }
    is_requested = options.properties is not None and not unexplained.isdisjoint(_ADVICE)
    is_affordable = result.statistics.generated * PYTHON_STEP_COST <= result.advice_steps
    return bool(unexplained) and (is_requested or is_affordable)


def _without_unexplained(result: Result, limit: Reason | None) -> Result:
    """Drop the advice that only the tier can explain, and mark it as cut short by `limit`.

    A `limit` of `None` is reported as the budget for advice.
    """
    trimmed = replace(result, untested=())
    for entry in result.untested:
        if isinstance(entry.cause, vacuity.NeverFinal):
            trimmed = replace(trimmed, untested=(*trimmed.untested, entry))
        else:
            trimmed = trimmed.without_advice(_ADVICE.get(entry.name, Advice.VACUITY), limit)
    return trimmed
