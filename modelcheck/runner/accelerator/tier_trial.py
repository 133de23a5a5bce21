"""A short search on the Python tier, before machine code is generated for a spec's accelerator.

The Python tier runs the specs that the compiler rejects. Some of those have an *accelerator*, a
compiled stand-in (see `search.py`). But the tier finds a shallow bug, or finishes a small model,
sooner than LLVM compiles. So `runner/engine_selection.py` calls `try_tier` first, and uses the
accelerator only if that returns `None`.

For example, a model of 50 states ends within the budget, and no machine code is generated. For one
of a million states, the queue soon predicts more than `Options.tier_trial_steps`. The trial is then
dropped, and the accelerator starts from the beginning.

The trial may change how soon the answer comes, but not the answer. It is therefore skipped or
dropped wherever the accelerator would report other counts, get further within a limit, or allow a
wider cross-check. Its budget counts steps and lines, so without `--time` the same engine answers on
every machine.

`mc check` allows 6,000 steps.  If the trial answers, the JSON report's `engine` is `python`.  There
is no trial with `--engine native`, `--keep-going`, `--memory`, `--profile`, or `--cross-check` with
a number or `all`.

Tests: `tests/verdicts/test_avoided_work.py`.
"""

from __future__ import annotations

import math
import sys
import time
from collections.abc import Callable, Container, Generator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from types import FrameType
from typing import Final, cast

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.ir.expr import Happened, Possible
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.limits import Prefix
from modelcheck.results.verdict import Reason, Result
from modelcheck.runner.accelerator.held_search import HeldSearch
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.structure import PyObject

_MIN_BUDGET_SHARE: Final = 1 / 8
"""The share of the steps that is spent on shallow bugs, however fast the queue grows."""
_MAX_TIME_SHARE: Final = 1 / 4
"""The share of `--time` that the trial may take from the accelerator."""
_MAX_LINES: Final = 6_000_000
"""This ends the trial of a spec with long loops, or with many disabled bindings for each step."""
_LINES_PER_CALL: Final = 200
"""The tier's own overhead for each call of the spec's code, as a number of lines."""
_TRACING_PERIOD: Final = 31
"""Tracing is slow, so only one call in this many is traced, and its lines count this many times.

It is prime, so that the traced calls do not keep falling on the same action.
"""


class _GiveUp(BaseException):  # The engine takes an `Exception` for an evaluation error.
    """The accelerator is to search instead."""


class _LineMeter:
    """Wraps `inner`, and estimates the `lines` that it runs in `paths` by tracing some calls."""

    def __init__(self, inner: Callable[..., PyObject], paths: Container[str]) -> None:
        self._inner, self._paths = inner, paths
        self.lines = self._calls = 0

    def call(self, *arguments: PyObject) -> PyObject:
        self._calls += 1
        self.lines += _LINES_PER_CALL
        # The tier has its own tracer while it locates an error.
        if self._calls % _TRACING_PERIOD or sys.gettrace() is not None:
            return self._inner(*arguments)
        sys.settrace(self._trace)
        try:
            return self._inner(*arguments)
        finally:
            sys.settrace(None)

    def _trace(self, frame: FrameType, _event: str, _argument: object) -> PyObject:
        if frame.f_code.co_filename not in self._paths:
            return None
        self.lines += _TRACING_PERIOD
        return self._trace


@contextmanager
def _metered(loaded: LoadedSpec) -> Generator[_LineMeter]:
    """Put a meter around `StepControl.call`, through which the tier runs the spec's code."""
    control = cast("SpecDescription", loaded.description).control
    original = control.call
    meter = _LineMeter(original, loaded.sources)
    control.call = meter.call
    try:
        yield meter
    finally:  # Replay and any later search use the same control.
        control.call = original


class _Budget:
    """The limits on the steps, lines and time of one trial.  Creating it starts the clock."""

    def __init__(self, meter: _LineMeter, accelerator: Module, options: Options) -> None:
        self._meter = meter
        self._max_steps = options.tier_trial_steps
        self._deadline = time.monotonic() + (options.limits.seconds or math.inf) * _MAX_TIME_SHARE
        # The tier tries only two orders of a set.
        self._may_finish = not (_has_graph_claims(accelerator) or accelerator.has_order_sites)
        """Whether the trial may report a complete search, and not only a shallow bug."""

    def check(self, counts: Prefix, has_violation: bool, /) -> None:
        """Raise `_GiveUp` if the trial is to end.  This is the search's `Options.on_poll`.

        `engines/sequential_bfs.py` calls it after each state that it expands. It must also do so
        after the last one, or a trial could finish although `_may_finish` is false.
        """
        is_finished = counts.expanded == counts.stored
        if is_finished and not self._may_finish:
            raise _GiveUp
        # After a violation the search only finishes its level, so most of the queue costs nothing.
        ignores_queue = has_violation or counts.generated <= self._max_steps * _MIN_BUDGET_SHARE
        steps = counts.generated if ignores_queue else _estimated_steps(counts)
        is_spent = steps > self._max_steps or self._meter.lines > _MAX_LINES
        if is_spent or time.monotonic() > self._deadline:
            raise _GiveUp


def _estimated_steps(counts: Prefix) -> float:
    """Return the likely number of steps once all states stored so far are expanded.

    A dropped trial is wasted, so it should end early.  If 100 states have taken 800 steps, and 900
    more are queued, the estimate is 8,000.  It is never less than the steps already taken, so the
    budget holds.  A wrong estimate only changes which engine answers.
    """
    growth = max(1, counts.stored) / max(1, counts.expanded)
    return counts.generated * growth


def _has_graph_claims(module: Module) -> bool:
    """Return whether a claim needs more than the states of a single path to be evaluated.

    The tier's cross-check follows single paths on a plain instance of the class, so it cannot
    confirm that such a claim holds. That needs compiled code to compare the tier with.
    """
    nodes = (node for claim in module.claims for node in walk_with_callees(*claim.function.body))
    asks_about_steps = not {Happened, Possible}.isdisjoint(map(type, nodes))
    return any((asks_about_steps, module.temporal, module.refinements))


def try_tier(
    spec: PreparedSpec, accelerator: LoadedSpec, options: Options, engine: EngineOptions
) -> Result | None:
    """Return the tier's result, if it comes soon and can replace that of the accelerator.

    `options.on_searched` and `options.on_stored` are called only if a result is returned.
    `options.on_violation` is not held back, since a violation on the tier is real in any case.

    Raises: `SpecError` if the tier rejects a step.
    """
    if _needs_accelerator(accelerator, options, engine):
        return None
    with _metered(spec.loaded) as meter:
        budget = _Budget(meter, accelerator.module, options)
        held = HeldSearch(replace(options, on_poll=budget.check))
        try:
            result = explore(spec.program, held.options)
        except _GiveUp:
            return None
    # Compiled code may get further, and its typed states give a better profile.
    if result.stopped in {Reason.STATES, Reason.DEPTH, Reason.MEMORY}:
        return None
    held.accept()
    return with_order_note(replace(result, slowdowns=()), spec, accelerator)


def _needs_accelerator(accelerator: LoadedSpec, options: Options, engine: EngineOptions) -> bool:
    """Return whether it is known in advance that the tier's result would not do."""
    obstacles = (
        engine.engine is not Engine.AUTO,  # The user has chosen the engine.
        engine.is_compressed,  # This is a restart, after the states have filled the memory.
        engine.cross_check,  # An explicit budget also asks for compiled code to be compared.
        options.keep_going,  # A shallow bug would not end the search.
        options.limits.memory_bytes,  # The tier's states would stay, and count against it.
        accelerator.merges_tier_states,  # The two would report different counts.
    )
    return any(obstacles)


def with_order_note(result: Result, spec: PreparedSpec, accelerator: LoadedSpec) -> Result:
    """Mark `result` as accelerated, and note where the spec may depend on an iteration order.

    A trial's result gets the same note, so that it does not depend on which engine answered.
    """
    reasons = spec.loaded.reasons
    places = dict.fromkeys(
        f"{Path(reason.span.path).name}:{reason.span.line} [{reason.code}]" for reason in reasons
    )
    note = (
        "no symmetry reduction, and fewer vacuity checks: an iteration order may matter at "
        f"{', '.join(places)}"
    )
    result = replace(result, note=result.note or note, obstacles=reasons, is_accelerated=True)
    return replace(result, has_untried_orders=accelerator.tries_two_orders)
