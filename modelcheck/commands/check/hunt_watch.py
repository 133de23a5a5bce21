"""Hunt for deep violations beside a long search, whenever that reports its progress.

Once the hunt has a violation, the search gets as much work again to find a shortest trace. A search
with `--keep-going`, `--store` or `--cluster` is never ended by its hunt.

This hunt is in none of the report's counts, and its memory does not count against `--memory`. It
tells steps apart only by their position, so its delays are less effective than those of `--hunt`.
There is none with `--no-hunt`, `--max-states` or `--max-depth`, or in the gate.
"""

from __future__ import annotations

import math
import time
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.engines.settlement import keep_violations
from modelcheck.host.resources import resident_bytes
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.limits import CancelledError, Deadline, Progress, TimeLimitExceeded
from modelcheck.results.verdict import (
    Inconclusive,
    Limits,
    PropertyResult,
    Reason,
    Result,
    Statistics,
)
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from modelcheck.engines.native.jit.tiered_compilation import SharedCode
    from modelcheck.engines.options import EngineOptions, Options
    from modelcheck.limits import ProgressObserver
    from modelcheck.runner.hunt.driver import Hunt
    from modelcheck.runner.spec_loading import PreparedSpec

LONG_STATES: Final = 1_000_000
LONG_S: Final = 10.0
"""A search is long from either of these on.  Before `LONG_S`, the hunt only borrows its code."""
_SEARCH_PER_HUNT: Final = 10
"""From then on, the search gets this many times the successors of the hunt, and the time."""
_SET_UP_S: Final = 0.25
"""The hunt saves up this much time before it starts, for loading or compiling its kernel."""
_MAX_OVERDRAFT_S: Final = 10.0
_MAX_BYTES: Final = 96 << 20
"""One turn of the hunt may take this much, in addition to its share of the time."""
_MAX_THREADS: Final = 8
"""More would not fit in `_MAX_BYTES`."""
_REPLAY_S: Final = 1.0
"""The time in which a live instance replays the trace, after a limit."""
MIN_SHORTEST_STEPS: Final = 10_000_000
"""The compiled steps that any search may take after the hunt's find: a few seconds' worth."""


class HuntWatch:
    """Wraps the progress observer of one search.  It ends its hunt at the first violation."""

    def __init__(
        self,
        spec: PreparedSpec,
        options: Options,
        engine: EngineOptions,
        seed: int,
        observer: ProgressObserver,
    ) -> None:
        self._spec, self._options, self._seed = spec, options, seed
        if engine.workers is not None:
            engine = replace(engine, workers=min(engine.workers, _MAX_THREADS))
        self._engine = engine
        self._observer, self._start = observer, time.monotonic()
        self._deadline = Deadline.start(Limits(seconds=options.limits.seconds))
        self._shared: SharedCode | None = None
        self._hunt: Hunt | None = None
        self._is_over = False
        self._violations: tuple[PropertyResult, ...] = ()
        self._last: tuple[int, float] | None = None
        """The search's successors and the clock when it last went on, once it is long."""
        self._credit = self._credit_s = 0.0
        """The successors and the time that the hunt has earned, and not yet spent."""
        self._generated = self._steps = 0
        """The last count of the search, and the compiled steps of all its passes so far."""
        self._max_steps = math.inf
        self._has_ended_search = False

    def share(self, shared: SharedCode) -> None:
        """Take note of the code that the search is running, unless that is of another module."""
        from modelcheck.engines.native.abi.claim_bits import spec_to_compile  # it is loaded by now

        module = self._spec.program.module  # Without bodies, the code is its accelerator's.
        if not module.has_bodies or shared.declared == spec_to_compile(
            module, self._options.properties
        ):
            self._shared = shared

    def observe(self, progress: Progress) -> None:
        """Pass on a progress report, run the jobs that are due, and announce a violation.

        Raises: `TimeLimitExceeded`, which ends any engine's search, once that has had its steps.
        """
        self._observer(progress)
        if progress.depth:  # The reports of other phases have no counts.
            self._count_steps(progress)
        # At depth 0 the initial states may not all fit the layout yet.
        if self._is_over or not progress.depth:
            return
        now = time.monotonic()
        may_compile = now - self._start >= LONG_S
        if self._last is not None:
            self._credit += max(0, progress.generated - self._last[0]) / _SEARCH_PER_HUNT
            self._credit_s += (now - self._last[1]) / _SEARCH_PER_HUNT
            self._spend_within_bounds(progress, now, may_compile=may_compile)
            if self._violations:
                counts = Statistics(progress.distinct, progress.generated, progress.depth)
                keep_violations(self._options, *self._violations, counts=counts)
                self._observer(replace(progress, note=None, violations=self._violations))
                if not (self._options.keep_going or self._engine.is_sharded):
                    self._max_steps = self._steps + max(self._steps, MIN_SHORTEST_STEPS)
        elif not (may_compile or (self._shared is not None and progress.distinct >= LONG_STATES)):
            return
        self._last = progress.generated, time.monotonic()

    def _count_steps(self, progress: Progress) -> None:
        # The count falls when a search starts again.
        self._steps += max(0, progress.generated - self._generated) * progress.step_cost
        self._generated = progress.generated
        if self._steps > self._max_steps and not progress.violations:
            self._has_ended_search = True
            raise TimeLimitExceeded

    def _spend_within_bounds(self, progress: Progress, start: float, *, may_compile: bool) -> None:
        """Call `_spend`.  Whatever goes wrong in it ends the hunt, and leaves the search alone.

        A deep state may be far costlier than any that the search will meet, or may be rejected.
        """
        if self._credit_s <= (_SET_UP_S if self._hunt is None else 0):
            return
        seconds = _MAX_OVERDRAFT_S + (start - self._start) / _SEARCH_PER_HUNT
        bounds = Deadline.start(Limits(seconds=seconds, memory_bytes=resident_bytes() + _MAX_BYTES))
        try:
            bounds.run_with_limits(lambda: self._spend(start, may_compile=may_compile))
        except (CancelledError, LimitExceeded, MemoryError, Misspeculation, SpecError, ConfigError):
            self._is_over = True  # The search notices its own limits.
        except Exception as error:  # noqa: BLE001  # No fault of the hunt may cost the search.
            self._observer(replace(progress, note=f"the hunt has failed, which is a bug: {error}"))
            self._is_over = True
        if self._is_over:
            self._hunt = None  # The search may need its memory.

    def _spend(self, start: float, *, may_compile: bool) -> None:
        """Run a job on each worker while the credit lasts.  The last of them may overdraw it."""
        from modelcheck.runner.hunt.driver import Hunt  # slow to load

        names, shared = self._options.properties, self._shared
        hunt = self._hunt = self._hunt or Hunt(self._spec, names, self._engine, self._seed, shared)
        hunt.runner.follow(shared, may_compile=may_compile)
        while not hunt.violated and time.monotonic() - start < self._credit_s:
            jobs = hunt.runner.workers
            if self._credit < jobs * hunt.schedule.job(hunt.next_job).budget:
                break
            before = hunt.total.successors
            hunt.advance(jobs, self._deadline.check_cancelled, seeks_covers=False)
            self._credit -= hunt.total.successors - before
        self._credit_s -= time.monotonic() - start
        if hunt.violated:
            self._is_over = True
            # A limit may end the shortening, and the search with it.
            self._violations = tuple(map(hunt.violation, hunt.violated))
            hunt.shorten(self._deadline.check_cancelled)
            self._violations = tuple(map(hunt.violation, hunt.violated))

    def add_violations(self, result: Result) -> Result:
        """Return `result` with the hunt's violations of the claims that the search left open.

        A search that stops at a violation keeps its result, which no clock has affected.
        """
        found = {claim.name: claim for claim in self._violations}
        is_decided = result.stopped is Reason.STOPPED or found.keys() <= result.violated.keys()
        if self._has_ended_search:
            result = _stopped_at_violation(result)
        if is_decided:
            return result
        claims = {claim.name: claim for claim in result.properties}
        claims |= {name: claim for name, claim in found.items() if name not in result.violated}
        merged = replace(result, properties=tuple(claims.values()))
        if self._engine.cross_check == 0:
            return merged
        from modelcheck.runner.cross_check.comparison import cross_check  # not needed before

        return cross_check(self._spec, merged, Limits(seconds=_REPLAY_S))


def _stopped_at_violation(result: Result) -> Result:
    """Return `result` with the violation in place of the time limit as the reason for its end."""
    claims = tuple(
        replace(claim, verdict=Inconclusive(Reason.STOPPED))
        if claim.verdict == Inconclusive(Reason.TIME)
        else claim
        for claim in result.properties
    )
    stopped = Reason.STOPPED if result.stopped is Reason.TIME else result.stopped
    cutoff = Reason.STOPPED if result.liveness_cutoff is Reason.TIME else result.liveness_cutoff
    return replace(
        result, properties=claims, stopped=stopped, liveness_cutoff=cutoff, safe_depth=None
    )
