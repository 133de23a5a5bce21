"""Search a spec on the Python tier with its accelerator (`compiler/accelerator.py`).

A spec that the compiler rejects runs on CPython, which is called the *Python tier*. If it was
rejected only because an iteration order may matter, the compiler can still build an *accelerator*:
a compiled imitation of the spec. `runner/engine_selection.py` then calls `search_accelerated`.

This is speculative execution with a fallback. The native engine searches the accelerator, and one
of three things happens:

1. The accelerator cannot imitate the spec. Its result is discarded, and the tier searches instead.
   A needless fallback only costs time, so it is the right answer to any doubt.
2. A check passes vacuously, and the model is small. The tier searches as well, because most
   warnings about vacuity are reported only from the tier. Its result is normally the one returned.
3. Otherwise the native result is returned. If it has such warnings, they are removed, and the
   report says that their analysis was cut short. That changes no verdict.

An accelerator tries every order of a set.  If two differ, the spec is rejected, as the tier would
reject it.  If there are too many, a second accelerator tries two, and the report says so.

Soundness rests on three guarantees of other modules:

- For `holds`: the accelerator has the tier's states and steps, or else an evaluation error
  (`compiler/accelerator.py`). `test_a_generated_spec_has_the_result_of_the_tier` checks this.
- For `violated`: `TierReplay.adopt` replays every trace on the tier. It raises `HandOver`, the
  signal to fall back, if a trace does not replay or ends in an evaluation error.
- For the cross-check, which compares stored states with plain CPython: `HeldSearch` passes on the
  states of a search only when `accept` is called, so it never sees those of a discarded search.

The tier also searches again after a stuck process or a violation of a recoverable claim.  Hunts use
the accelerator too, but simulations do not.

Tests: `tests/differential/engines/test_accelerator.py`, and `test_accelerated_lassos.py` beside it.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from modelcheck.compiler.accelerator import compile_accelerator
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.engines.native.abi.claim_bits import spec_to_compile
from modelcheck.engines.native.jit.tiered_compilation import SharedCode
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.engines.python.tier.state.errors import SetOrderDependence
from modelcheck.engines.settlement import keep_violations
from modelcheck.ir.module import Module
from modelcheck.ir.values import format_value
from modelcheck.limits import PYTHON_STEP_COST, RESOURCE_LIMITS, Progress, ProgressObserver
from modelcheck.results import vacuity
from modelcheck.results.verdict import Advice, Reason, Result
from modelcheck.runner.accelerator.held_search import HeldSearch
from modelcheck.runner.accelerator.interpreted import HAND_OVERS, HandOver, interpreted
from modelcheck.runner.accelerator.tier_replay import TierReplay
from modelcheck.runner.accelerator.tier_trial import with_order_note
from modelcheck.runner.drivers import native
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.environment import UntestedOrder
from modelcheck.semantics.interpreter.every_order import find_order_dependences, new_budget
from modelcheck.source.diagnostic import SpecError

_BUILT_IN_ANALYSES: Final = {"deadlock": Advice.HIDDEN_DEADLOCK, "stuck": Advice.STUCK}
"""The analysis that warns about each built-in check.  For a user's claim it is `Advice.VACUITY`."""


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

    Raises: `SpecError` if the tier rejects a step of a trace, or the order of a set matters.
    """
    start = time.monotonic()
    try:
        return _search(spec, accelerator, options, engine_options, observer, search_on_tier)
    except UntestedOrder as untested:
        _reject_set_order(spec_to_compile(accelerator.module, options.properties), untested)
    options = replace(options, limits=options.limits.remaining_after(time.monotonic() - start))
    try:
        accelerator = compile_accelerator(
            spec.loaded, keeps_counts=engine_options.keeps_counts, tries_every_order=False
        )
    except SpecError:
        return search_on_tier(options)
    return _search(spec, accelerator, options, engine_options, observer, search_on_tier)


def _reject_set_order(module: Module, untested: UntestedOrder) -> None:
    """Raise `SpecError` if the order of a set changes a result, in a way that no spec may."""
    # The search evaluates the other claims only in some states, such as a cover until it is hit.
    module = replace(module, claims=module.invariants())
    found = find_order_dependences(
        module, new_budget(), untested.state, untested.before, is_lenient=True
    )
    for function, binding, span, is_certain in found:
        if is_certain:
            arguments = ", ".join(format_value(value) for _, value in binding)
            name = module.init_label() if function is module.init else function.name
            raise SpecError(SetOrderDependence(f"{name}({arguments})", span=span))


def _search(
    spec: PreparedSpec,
    accelerator: LoadedSpec,
    options: Options,
    engine_options: EngineOptions,
    observer: ProgressObserver | None,
    search_on_tier: Callable[[Options], Result],
) -> Result:
    """Like `search_accelerated`, with this accelerator only.  Raises: `UntestedOrder`."""
    with closing(_NativeSearch(spec, accelerator, options)) as native_search:
        result = native_search.run(engine_options, observer)
        if result is None:
            native_search.close()  # The tier may need that memory.
            return search_on_tier(options)

        advice_start = time.monotonic()
        warnings = _VacuityWarnings.of(result)
        if engine_options.engine is Engine.NATIVE:  # The user has ruled out a search in Python.
            result = warnings.trim(result, cutoff=Reason.NOT_ENCODABLE)
        elif warnings.justify_tier_search(result, options):
            tier_search = HeldSearch(options)  # A search in Python needs no closing.
            tier_result = search_on_tier(tier_search.options)
            if _supersedes(tier_result, result):
                tier_search.accept()
                return replace(tier_result, has_untried_orders=accelerator.tries_two_orders)
            result = warnings.trim(result, cutoff=tier_result.cutoff)
        else:
            result = warnings.trim(result, cutoff=None)
        # Time spent on warnings is given back to later work on verdicts under `--time`.
        result = replace(result, advice_s=result.advice_s + time.monotonic() - advice_start)
        native_search.accept()
    return with_order_note(result, spec, accelerator)


def _supersedes(tier_result: Result, native_result: Result) -> bool:
    """Return whether the tier had enough resources for its search, or has found something new."""
    has_new_violation = bool(tier_result.violated.keys() - native_result.violated.keys())
    return tier_result.cutoff not in RESOURCE_LIMITS or has_new_violation


class _NativeSearch:
    """A search of the accelerator, which keeps unconfirmed findings from the caller's callbacks.

    Call `run` once, then `accept` if its result is used, and `close` in any case. A new callback
    in `Options` that receives traces or states must be intercepted in `run`, or in `HeldSearch`.
    """

    def __init__(self, spec: PreparedSpec, accelerator: LoadedSpec, options: Options) -> None:
        self._accelerator = accelerator
        self._caller_options = options
        self._replay = TierReplay(spec.program, accelerator.module)
        self._held = HeldSearch(options)

    def run(self, engine: EngineOptions, observer: ProgressObserver | None) -> Result | None:
        """Return the result with the tier's traces, or `None` if the tier must search instead."""
        options = replace(
            self._held.options, on_violation=self._on_violation, on_compiled=self._on_compiled
        )
        on_progress = partial(self._on_progress, observer) if observer else None
        try:
            # Where the engine needs Python, it must run the accelerator's IR and not the class.
            program = interpreted(self._accelerator)
            return self._replay.adopt(native.explore(program, options, engine, on_progress))
        except UntestedOrder:
            raise
        except HAND_OVERS:
            return None

    def accept(self) -> None:
        """Pass the stored states to the caller's `on_searched` and `on_stored`."""
        self._held.accept(self._replay.as_searched)

    def close(self) -> None:
        """Release the states that `accept` has not passed on.  A second call does nothing."""
        self._held.close()

    @staticmethod
    def _on_progress(observer: ProgressObserver, progress: Progress) -> None:
        """Report progress without naming violations, which the tier may yet refute."""
        observer(replace(progress, violations=()))

    def _on_violation(self, so_far: Result) -> None:
        """Save the violations that the tier confirms, in case the search is killed later."""
        for claim in so_far.properties:
            with suppress(HandOver):  # `run` replays the final result, and falls back then.
                confirmed = self._replay.adopt_claim(claim)
                keep_violations(self._caller_options, confirmed, counts=so_far.statistics)

    def _on_compiled(self, code: SharedCode) -> None:
        """Offer compiled code for reuse, if it is that of the module that a hunt would compile."""
        options = self._caller_options
        whole = spec_to_compile(self._accelerator.module, options.properties)
        if code.declared == whole and options.on_compiled is not None:
            options.on_compiled(code)


class _VacuityWarnings(NamedTuple):
    """The entries of the native `Result.untested`, divided by whether they can be reported."""

    reportable: tuple[vacuity.VacuousPass, ...]
    """The warnings that no state satisfies `@final`, which need no explanation from the tier."""
    tier_only: tuple[str, ...]
    """The names of the claims and built-in checks that have any other warning."""

    @classmethod
    def of(cls, result: Result) -> _VacuityWarnings:
        reportable: list[vacuity.VacuousPass] = []
        tier_only: list[str] = []
        for entry in result.untested:
            if isinstance(entry.cause, vacuity.NeverFinal):
                reportable.append(entry)
            else:
                tier_only.append(entry.name)
        return cls(tuple(reportable), tuple(tier_only))

    def justify_tier_search(self, result: Result, options: Options) -> bool:
        """Return whether the tier should repeat the search, to give the `tier_only` warnings.

        The search must fit into `result.advice_steps`, the remaining budget for work that changes
        no verdict, unless the user has selected claims and a built-in check has a warning.
        """
        is_about_built_in = not _BUILT_IN_ANALYSES.keys().isdisjoint(self.tier_only)
        is_requested = options.properties is not None and is_about_built_in
        is_affordable = result.statistics.generated * PYTHON_STEP_COST <= result.advice_steps
        return bool(self.tier_only) and (is_requested or is_affordable)

    def trim(self, result: Result, *, cutoff: Reason | None) -> Result:
        """Return `result` without the `tier_only` warnings, and list their analyses as cut short.

        The report gives `cutoff` as the cause, or the budget for advice if it is `None`.
        """
        result = replace(result, untested=self.reportable)
        for name in self.tier_only:
            result = result.without_advice(_BUILT_IN_ANALYSES.get(name, Advice.VACUITY), cutoff)
        return result
