"""Probe a spec for growing fields once its search is long, or a limit has ended it."""

from __future__ import annotations

import math
import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.monotonic import monotonic_sorts
from modelcheck.limits import Progress, ProgressObserver, StageProgress
from modelcheck.results.verdict import Growth, Limits, Reason, Result
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.semantics.state_measures import may_grow

if TYPE_CHECKING:
    from modelcheck.runner.spec_loading import PreparedSpec

PROBE_AFTER_S: Final = 2.0
_GRAPH_PROBE_AFTER_S: Final = 30.0
_FULL_PROBE_AFTER_S: Final = 10.0
"""The search pauses for a probe, so an earlier one is quick."""

_MIN_PROBE_S, _MAX_PROBE_S = 0.3, 2.0
"""The probe may take a quarter of the time limit, within this range."""

_UNLIMITED_PROBE_S: Final = 30.0
"""Without a time limit the probe's budget is processor time, so that its result does not depend on
the machine's load.  This only ends a step that hangs.
"""

_OVERTIME_S: Final = 0.3
"""How long after the time limit the probe must end."""

_LIMITS: Final = frozenset({Reason.TIME, Reason.MEMORY, Reason.STATES, Reason.DEPTH})
CUT_OFFS: Final = _LIMITS | {Reason.INTERRUPTED}
"""The ends of a search that leave open whether the state space is finite."""


class GrowthWatch:
    """Wraps the progress observer of one search.  A quick probe may precede the full one."""

    def __init__(
        self, spec: PreparedSpec, limits: Limits, observer: ProgressObserver | None
    ) -> None:
        self._spec, self._observer = spec, observer
        quarter = _MAX_PROBE_S if limits.seconds is None else limits.seconds / 4
        limited_s = max(_MIN_PROBE_S, min(_MAX_PROBE_S, quarter))
        self._budget_s = _UNLIMITED_PROBE_S if limits.seconds is None else limited_s
        allowed_s = math.inf if limits.seconds is None else limits.seconds
        self._end = time.monotonic() + _OVERTIME_S + allowed_s
        self._half_time_s = (limits.seconds or math.inf) / 2
        self._due_s = PROBE_AFTER_S
        self._first_report_s = math.inf
        """The time before the search first reports is compilation, which is no sign of growth."""
        if spec.loaded.options.graph_cause is not None:  # A probe takes longer than a small search.
            self._due_s = _GRAPH_PROBE_AFTER_S
        self._is_pending = any(may_grow(field.type) for field in spec.loaded.module.fields)
        self._growth: Growth | None = None

    def observe(self, progress: Progress) -> None:
        """Pass on a progress report, with a note if the probe has just found growth."""
        is_searching = progress.note is None and not isinstance(progress, StageProgress)
        if self._is_pending and is_searching and (growth := self._probe_if_due(progress.seconds)):
            advice = f"The search goes on; {growth.advice}"
            lines = (f"    {line}".rstrip() for line in growth.constraint.lines())
            head = f"{self._spec.loaded.module.name}: {growth.summary}. {advice}"
            progress = replace(progress, note="\n".join([head, "", *lines, ""]))
        if self._observer is not None:
            self._observer(progress)

    def add_growth(self, result: Result) -> Result:
        """Return `result` with the growing fields, if a limit or Ctrl-C ended the search."""
        if self._is_pending and result.stopped in _LIMITS:
            with suppress(KeyboardInterrupt, Misspeculation):  # no time is left to start again
                self._probe(is_quick=False)
        return replace(result, growth=self._growth) if result.stopped in CUT_OFFS else result

    def _probe_if_due(self, elapsed_s: float) -> Growth | None:
        if elapsed_s >= self._half_time_s:
            return self._probe(is_quick=False)
        self._first_report_s = min(self._first_report_s, elapsed_s)
        searched_s = elapsed_s - self._first_report_s
        if searched_s < self._due_s:
            return None
        return self._probe(is_quick=searched_s < _FULL_PROBE_AFTER_S)

    def _probe(self, *, is_quick: bool) -> Growth | None:
        from modelcheck.commands.check.growth_probe import find_growth
        from modelcheck.engines.python.spec_model import spec_model  # slow to load

        self._is_pending, program = False, self._spec.program
        if monotonic_sorts(program.module):
            from modelcheck.traces.shifted_traces import NormalisedProgram

            program = NormalisedProgram(program).program
        if (seconds := min(self._budget_s, self._end - time.monotonic())) > 0:
            model = spec_model(program)
            self._growth = find_growth(
                model, program.module, seconds, processor_s=_MAX_PROBE_S, is_quick=is_quick
            )
        self._is_pending, self._due_s = is_quick and self._growth is None, _FULL_PROBE_AFTER_S
        return self._growth
