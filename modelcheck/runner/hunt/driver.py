"""Run a hunt: schedule its jobs, shorten what they find, and build the result.

A hunt is outside what a verdict trusts.  It can only add a violation that the class has replayed.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Final

from modelcheck.engines.hunt import jobs
from modelcheck.engines.hunt.jobs import Finding, Job, Schedule, Tally, Targets
from modelcheck.engines.hunt.walks import Walker
from modelcheck.engines.model import target_states
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.replay import RejectedStep, complete_by_replay, replay_transitions
from modelcheck.engines.settlement import confirm_violation
from modelcheck.engines.shrinking import Shrinker, Transitions
from modelcheck.host.resources import usable_cpus
from modelcheck.host.supervisor import keep
from modelcheck.ir.claims import IMPLICIT_CLAIMS, STUCK, ClaimKind
from modelcheck.limits import STOP_EXCEPTIONS, CancelledError, Deadline, StageProgress, stop_reason
from modelcheck.liveness.lasso_validation import validate_lasso
from modelcheck.passes.parameter_tracking import monotonic_positions
from modelcheck.results import verdict as verdicts
from modelcheck.results.slowdown import Effect, Slowdown
from modelcheck.results.verdict import PropertyResult, Reason, Result, Violated
from modelcheck.runner import engine_selection
from modelcheck.runner.cross_check.comparison import cross_check
from modelcheck.runner.drivers.python import empty_result
from modelcheck.runner.hunt.stuttering import FairStuttering
from modelcheck.runner.progress_log import announce_one_worker, announce_python_tier
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from modelcheck.engines.native.jit.tiered_compilation import SharedCode
    from modelcheck.engines.python.loaded_spec import Program
    from modelcheck.limits import ProgressObserver
    from modelcheck.runner.hunt.accelerated_jobs import AcceleratedJobs
    from modelcheck.runner.hunt.native_jobs import NativeJobs
    from modelcheck.runner.spec_loading import PreparedSpec

_SHORTER_ROUNDS: Final = 5
_WORKER_BYTES: Final = 12 << 20
_WORKER_MEMORY_SHARE: Final = 1 / 4
"""The rest of the budget is for the compiler, and for states with very many successors."""
_MAX_SHORTER_HUNTS: Final = 8
"""Shortening hunts again below the length found, for that many rounds, at most this often."""
_SOME_STARTS: Final = "the initial states are so many that the hunt started from only some of them"
_MIN_REPORT_S: Final = 2.0
"""The time for replaying the traces, even after a limit."""


class PythonJobs:
    """Runs jobs on the Python engine, as `NativeJobs` does, but only those that are walks."""

    engine, workers = "python", 1
    strategies: Sequence[jobs.Strategy] = jobs.WALKS
    first_budget, max_budget = 1 << 7, 1 << 15
    slowdowns: tuple[Slowdown, ...] = ()

    def __init__(
        self, program: Program, names: frozenset[str] | None, temporal: frozenset[str]
    ) -> None:
        self._program, self._names, self._temporal = program, names, temporal
        self.has_all_initial_states = True

    def follow(self, shared: SharedCode | None, *, may_compile: bool) -> None:
        """Do nothing: no compiled code is used."""

    def run(
        self, todo: Iterable[Job], targets: Targets, total: Tally, poll: Callable[[], None]
    ) -> int:
        """See `NativeJobs.run`."""
        finished, walker, model, interned = 0, None, spec_model(self._program), 0
        for job in todo:
            if interned >= self.max_budget:  # A model keeps every value that it has seen.
                walker, model, interned = None, model.fresh_copy(), 0
            tally = Tally()
            with model.activate():
                temporal = self._temporal & targets.goals
                stuttering = FairStuttering(model.system, temporal) if temporal else None
                walker = walker or Walker(model, self._names, stuttering)
                self.has_all_initial_states = walker.has_all_initial_states
                try:
                    walker.run(job, targets, tally, poll)
                finally:
                    total.add(tally)
            if tally.has_goal:
                break
            finished, interned = finished + 1, interned + tally.successors
            targets = targets.without(tally.findings)
        return finished


class Hunt:
    """A hunt that can be paused between jobs."""

    def __init__(
        self,
        spec: PreparedSpec,
        names: frozenset[str] | None,
        engine: EngineOptions,
        seed: int = 0,
        shared: SharedCode | None = None,
    ) -> None:
        """Prepare to look for the claims and covers in `names`, or all.  This compiles the spec.

        With the `shared` code of a search, it does not; see `NativeJobs`.
        """
        self._program, self._names, self._seed = spec.program, names, seed
        module = spec.program.module
        selected = {
            name: kind
            for name, kind in module.claim_kinds().items()
            if kind.is_selectable and (names is None or name in names)
        }
        untracked = {claim.name for claim in module.temporal if monotonic_positions(claim)}
        self.untested = [
            name
            for name, kind in selected.items()
            if kind is ClaimKind.RECOVERABLE or name in untracked
        ]
        tested = {name: kind for name, kind in selected.items() if name not in self.untested}
        self._temporal = frozenset(x for x, kind in tested.items() if kind is ClaimKind.TEMPORAL)
        self.covers = [name for name, kind in tested.items() if kind is ClaimKind.COVER]
        self.claims = {name: kind for name, kind in selected.items() if kind.has_counterexamples}
        self.goals = {name for name in tested if names is not None or name not in self.covers}
        """The selected claims that are tested, and the covers that are selected by name."""
        self.goals |= IMPLICIT_CLAIMS.keys() & (names or ())
        self._implicit = {*IMPLICIT_CLAIMS} if names is None else {ClaimKind.EVALUATION.value}
        self.slowdowns: tuple[Slowdown, ...] = ()
        self.runner = self._select_runner(spec, engine, shared)
        self.schedule = self._new_schedule()
        self.total = Tally()
        self.next_job = 0
        self._shortened: set[str] = set()

    def _select_runner(
        self, spec: PreparedSpec, engine: EngineOptions, shared: SharedCode | None
    ) -> PythonJobs | NativeJobs | AcceleratedJobs:
        program, names = self._program, self._names
        python = PythonJobs(program, names, self._temporal)
        accelerator, self.obstacles = engine_selection.find_accelerator(spec, engine)
        if accelerator:
            from modelcheck.runner.hunt.accelerated_jobs import accelerated_jobs  # loads LLVM

            return (
                accelerated_jobs(program, accelerator, names, self._temporal, engine, shared)
                or python
            )
        if engine.engine is Engine.PYTHON or spec.loaded.reasons:
            return python
        if unavailable := engine_selection.native_unavailable_reason():
            cause = engine_selection.fallback_cause(unavailable, spec, engine)
        else:
            from modelcheck.engines.native.abi.bailouts import Unsupported
            from modelcheck.engines.native.abi.claim_bits import spec_to_compile
            from modelcheck.engines.native.search.initial_states import INVALID_INITIAL_STATE
            from modelcheck.runner.hunt.native_jobs import NativeJobs  # loads LLVM

            try:
                program = replace(program, module=spec_to_compile(program.module, names))
                return NativeJobs(program, names, self._temporal, engine, shared)
            except Unsupported as unsupported:
                if unsupported.reason == INVALID_INITIAL_STATE:
                    return python  # which reports the error
                cause = engine_selection.fallback_cause(unsupported, spec, engine)
        self.slowdowns = (Slowdown(cause, (Effect.PYTHON_ENGINE,)),)
        return python

    def _new_schedule(self) -> Schedule:
        runner = self.runner
        return Schedule(self._seed, runner.strategies, runner.first_budget, runner.max_budget)

    @property
    def violated(self) -> list[str]:
        """The claims that have a counterexample."""
        findings = self.total.findings.items()
        return [name for name, finding in findings if finding.hit.kind.has_counterexamples]

    def advance(
        self, job_count: int | None, poll: Callable[[], None], *, seeks_covers: bool = True
    ) -> None:
        """Run this many jobs, or any number, up to the first that finds a new goal.

        That job is the next one again, for the other goals.  Raises: what `poll` raises.
        """
        first = self.next_job
        numbers = count(first) if job_count is None else range(first, first + job_count)
        goals = frozenset(self.goals | self._implicit)
        targets = Targets(goals, frozenset(self.covers))
        if not seeks_covers:
            targets = Targets(goals.difference(self.covers))
        targets = targets.without(self.total.findings)
        finished = self.runner.run(map(self.schedule.job, numbers), targets, self.total, poll)
        if finished is None:  # An accelerator hands over to the Python tier.
            self.runner, self.next_job = PythonJobs(self._program, self._names, self._temporal), 0
            self.schedule = self._new_schedule()
        else:
            self.next_job += finished

    def shorten(self, poll: Callable[[], None]) -> None:
        """Shrink the trace to each new goal, and hunt again below its length while that pays."""
        findings = self.total.findings
        for name in [x for x in findings if x in self.goals | self._implicit]:
            if name in self._shortened:
                continue
            self._shortened.add(name)
            findings[name] = best = self._shrink(findings[name])
            for attempt in range(1, _MAX_SHORTER_HUNTS + 1):
                if not best.trace.depth:
                    break
                seed = self._seed * (_MAX_SHORTER_HUNTS + 1) + attempt
                schedule = replace(self.schedule, seed=~seed, max_depth=best.trace.depth - 1)
                todo = map(schedule.job, range(_SHORTER_ROUNDS * len(schedule.strategies)))
                self.runner.run(todo, Targets(frozenset({name})), tally := Tally(), poll)
                shorter = self._shrink(tally.findings[name]) if tally.findings else best
                if shorter.trace.depth >= best.trace.depth:
                    break
                findings[name] = best = shorter

    def _shrink(self, finding: Finding) -> Finding:
        model, hit = spec_model(self._program), finding.hit
        path = replay_transitions(model, finding.trace)
        if isinstance(path, RejectedStep):
            message = f"step {path.step} of a hunt's trace: {path.reason.message}"
            raise InternalError(message)
        with model.activate():
            if hit.kind is ClaimKind.TEMPORAL:
                stuttering, claims = FairStuttering(model.system, [hit.name]), model.claims(None)

                def is_violated(candidate: Transitions) -> bool:
                    states = target_states(candidate)
                    before = states[-2] if len(states) > 1 else None
                    is_complete = len(states) == len(candidate)
                    is_included = not claims.excludes_step_or_state(before, states[-1])
                    return is_complete and is_included and bool(stuttering.hits(states))

                path = Shrinker(model).shrink_while(path, is_violated)
                (hit,) = stuttering.hits(target_states(path))
            else:
                path = Shrinker(model).shrink(path, hit)
            return Finding(hit, Trace(tuple(map(model.to_step, path))))

    def violation(self, name: str) -> PropertyResult:
        """Return the verdict on a violated claim, with its trace replayed on a fresh model."""
        return PropertyResult(name, self.total.findings[name].hit.kind, self._counterexample(name))

    def _counterexample(self, name: str) -> Violated:
        finding, model = self.total.findings[name], spec_model(self._program)
        hit, trace = finding.hit, finding.trace
        if hit.kind is not ClaimKind.TEMPORAL:
            trace, hit = complete_by_replay(model, trace, hit)
            verdict = hit.violation(trace)
        elif isinstance(replay_transitions(model, trace), RejectedStep):
            verdict = None
        else:
            verdict = validate_lasso(self._program, name, hit.binding, trace, trace.depth)
        if not isinstance(verdict, Violated):
            message = f"the hunt's trace is not a fair counterexample to {name}"
            raise InternalError(message)
        return replace(verdict, hunt_seed=self._seed)

    def result(self, stopped: Reason, deadline: Deadline) -> Result:
        """Return the violations, and what was exercised.  Every other claim is inconclusive."""
        module, total = self._program.module, self.total
        claims = {
            name: PropertyResult(
                name,
                kind,
                verdicts.Inconclusive(Reason.NOT_HUNTED if name in self.untested else stopped),
            )
            for name, kind in self.claims.items()
        }
        if module.has_stuck_check(self._names):
            unknown = verdicts.Inconclusive(Reason.NOT_HUNTED)
            claims[STUCK] = PropertyResult(STUCK, ClaimKind.STUCK, unknown)
        for name in self.violated:
            finding, replay = total.findings[name], partial(self._counterexample, name)
            verdict = confirm_violation(deadline, name, finding.trace.depth, replay)
            claims[name] = PropertyResult(name, finding.hit.kind, verdict)
        try:
            grace = deadline.after_limit(_MIN_REPORT_S, math.inf)
            covers = grace.run_with_time_limit(lambda: tuple(map(self._cover, self.covers)))
        except STOP_EXCEPTIONS as error:
            stopped = stop_reason(error)
            covers = tuple(verdicts.CoverResult(name, None, ()) for name in self.covers)
        actions = enumerate(module.actions)
        return Result(
            method=verdicts.Method.HUNT,
            statistics=verdicts.Statistics(0, total.successors, total.depth),
            complete=False,
            stopped=stopped,
            properties=tuple(claims.values()),
            covers=covers,
            actions=tuple(verdicts.ActionCount(x.name, total.actions[n]) for n, x in actions),
            assumptions=check_assumptions(self._program),
            engine=self.runner.engine,
            slowdowns=(*self.slowdowns, *self.runner.slowdowns),
            note=None if self.runner.has_all_initial_states or self.violated else _SOME_STARTS,
            seed=self._seed,
        )

    def _cover(self, name: str) -> verdicts.CoverResult:
        if (finding := self.total.findings.get(name)) is None:
            return verdicts.CoverResult(name, None, (), hits=0)
        trace, hit = complete_by_replay(spec_model(self._program), finding.trace, finding.hit)
        return verdicts.CoverResult(name, trace, hit.binding, self.total.covers[name])


def run_hunt(
    spec: PreparedSpec,
    options: Options,
    engine: EngineOptions,
    seed: int,
    observer: ProgressObserver | None = None,
) -> Result:
    """Hunt until a violation or a limit; with `keep_going`, until every selected claim has one.

    Raises: `ConfigError` or `SpecError` if the native engine is required, and cannot be used.
    """
    start, deadline = time.monotonic(), Deadline.start(options.limits, observer)
    engine_selection.require_engine(spec, engine)
    keep(verdicts.Method.HUNT)
    workers = MemoryBudget.available(options.limits.memory_bytes).affordable_workers(
        engine.workers or usable_cpus(), _WORKER_BYTES, _WORKER_MEMORY_SHARE
    )
    requested, engine = engine.workers, replace(engine, workers=workers)
    try:
        hunt = deadline.run_with_limits(partial(Hunt, spec, options.properties, engine, seed))
    except STOP_EXCEPTIONS as error:
        result = empty_result(spec.program, options, stop_reason(error))
        return replace(result, method=verdicts.Method.HUNT, seed=seed)
    if isinstance(hunt.runner, PythonJobs):
        announce_python_tier(spec, observer, hunt.obstacles, is_exhaustive=False)
        announce_one_worker(requested, observer)
    else:
        deadline.report_workers(hunt.runner.workers, requested)

    def progress(seconds: float) -> StageProgress:
        stage = f"hunting: {hunt.total.steps:,} steps, depth {hunt.total.depth}"
        return StageProgress(0, 0, 0, 0, seconds, stage="shortening" if hunt.violated else stage)

    def poll() -> None:
        if (reason := deadline.poll(progress)) is not None:
            raise CancelledError(reason)

    def work() -> Reason:
        if options.properties is not None and not hunt.goals:  # It tests none of them.
            return Reason.NOT_HUNTED
        while True:
            hunt.advance(None, poll)
            hunt.shorten(poll)
            if hunt.violated and not options.keep_going:
                return Reason.STOPPED
            if hunt.goals and hunt.goals <= hunt.total.findings.keys():
                return Reason.HUNT

    try:
        stopped = deadline.run_with_limits(work)
    except (CancelledError, *STOP_EXCEPTIONS) as error:
        limit = stop_reason(error)
        stopped = Reason.HUNT if limit is Reason.TIME else limit  # Time is how a hunt ends.
    result = hunt.result(stopped, deadline)
    if engine.cross_check == 0:
        return result
    return cross_check(spec, result, options.limits.remaining_after(time.monotonic() - start))
