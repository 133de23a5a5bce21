"""Run the jobs of a hunt on the accelerator of a spec.

A hunt (`mc check --hunt`) looks for bugs with many short searches, its *jobs*. A spec that the
compiler rejects runs on the Python tier, which is slow, but it may have an *accelerator*: a
compiled stand-in (see `runner/accelerator/search.py`). `hunt/driver.py` then uses `AcceleratedJobs`
in place of `NativeJobs`, whose interface it has.

Only the tier defines what the spec means. So however `run` ends, the tally must not keep a trace
that the tier has not confirmed. For example, a job violates `safe` after 40 steps. `run` takes that
finding out of the tally, has the tier repeat the 40 steps and evaluate `safe`, and puts the tier's
trace back. If the tier disagrees, the finding stays out and `run` returns `None`, so that the
driver goes on in Python. All exceptions in `HAND_OVERS` have that effect.

Tests: `tests/differential/engines/test_accelerator.py`, and `test_accelerated_lassos.py` beside it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.engines.hunt.jobs import Finding, Job, Tally, Targets
from modelcheck.engines.native.abi.claim_bits import spec_to_compile
from modelcheck.engines.native.jit.tiered_compilation import SharedCode
from modelcheck.engines.options import EngineOptions
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import LassoLoop, Violated
from modelcheck.runner.accelerator.interpreted import HAND_OVERS, interpreted
from modelcheck.runner.accelerator.tier_replay import TierReplay
from modelcheck.runner.hunt.native_jobs import NativeJobs


class AcceleratedJobs:
    """Runs jobs as `NativeJobs` does, and replaces each trace by that of the Python tier."""

    engine = NativeJobs.engine
    strategies = NativeJobs.strategies
    first_budget = NativeJobs.first_budget
    max_budget = NativeJobs.max_budget
    slowdowns: tuple[()] = ()
    """None are reported, since they would describe the accelerator and not the user's spec."""

    def __init__(self, native: NativeJobs, tier: TierReplay) -> None:
        self._native, self._tier = native, tier
        self.workers, self.has_all_initial_states = native.workers, native.has_all_initial_states

    def follow(self, shared: SharedCode | None, *, may_compile: bool) -> None:
        """Switch to the search's newer code.  A failure is ignored: only `run` hands over."""
        with suppress(*HAND_OVERS):
            self._native.follow(shared, may_compile=may_compile)

    def run(
        self, todo: Iterable[Job], targets: Targets, total: Tally, poll: Callable[[], None]
    ) -> int | None:
        """Run jobs until one finds a goal of the hunt; return how many came before that one.

        Their counts and findings are added to `total`, as in `NativeJobs.run`. The result is `None`
        if only the Python tier can go on.
        """
        # `Tally.add` never replaces a finding, so only new names need to be confirmed.
        known = {*total.findings}
        with suppress(*HAND_OVERS):
            try:
                return self._native.run(todo, targets, total, poll)
            finally:  # A limit ends the jobs with an exception, but also leaves findings.
                # A hand-over here replaces that exception. The stop is not lost, since `poll`
                # tests the interrupt, the clock and the memory again in the next job.
                self._confirm_new_findings(total, known)
        return None

    def _confirm_new_findings(self, total: Tally, known: set[str]) -> None:
        # Remove them all first, so that none stays unconfirmed if a replay raises.
        new = {name: total.findings.pop(name) for name in [*total.findings] if name not in known}
        for name, finding in new.items():
            total.findings[name] = self._replay(name, finding)

    def _replay(self, name: str, finding: Finding) -> Finding:
        """Return the finding for the claim `name` with the tier's trace, or raise a hand-over."""
        hit, trace = finding.hit, finding.trace
        if hit.kind is ClaimKind.TEMPORAL:  # The lassos of a hunt stutter in their last state.
            lasso = Violated(trace, hit.binding, loop=LassoLoop(trace.depth))
            return Finding(hit, self._tier.replay_temporal(name, lasso).trace)
        trace, hit = self._tier.replay(trace, hit.kind, name)
        return Finding(hit, trace)


def accelerated_jobs(
    program: Program,
    accelerator: LoadedSpec,
    names: frozenset[str] | None,
    temporal: frozenset[str],
    engine: EngineOptions,
    shared: SharedCode | None,
) -> AcceleratedJobs | None:
    """Compile the accelerator of `program` for a hunt; return `None` if that is impossible.

    `program` is the spec on the Python tier. `names` selects the claims, or all if it is `None`,
    and `temporal` names the temporal ones among them. `shared` is code that a search has already
    compiled for the same accelerator, which the hunt then borrows.
    """
    with suppress(*HAND_OVERS):
        # Where the jobs need Python, they must interpret the IR and not call the class.
        stand_in = replace(
            interpreted(accelerator), module=spec_to_compile(accelerator.module, names)
        )
        native = NativeJobs(stand_in, names, temporal, engine, shared)
        return AcceleratedJobs(native, TierReplay(program, accelerator.module))
    return None
