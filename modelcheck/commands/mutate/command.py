"""Implementation of `mc mutate`: check each spec's mutants in parallel.

A mutant is the spec with one small change, which its claims should notice. The command line and
`mc gate --all` call `mutate`, which has two phases:

1. Plan: check each unchanged spec, and list its mutations (`operators.py`).
2. Check the mutants (`runner.py`) in batches, each in a child process. A child sends every finished
   mutant to the parent at once, with `supervisor.keep`.

A mutant may hang or crash its process. Even so, every mutation must get exactly one result, or
the run would seem interrupted. A child works in order, so the number of results that it has sent
identifies the culprit. For example, the child for positions 12 to 23 dies after 3 results. Then
mutant 15 is recorded as undecided, and 16 to 23 form a batch of the next round. That batch is
smaller, so the rounds end. A child also ends after a mutant that has run out of time or memory,
since that may have left LLVM at work, or a large heap.

Results are reported by position, so their order does not depend on the scheduling.

Tests: `tests/unit/commands/test_mutants.py`, and `tests/cli/process/test_cut_short.py`.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple, TypeAlias, cast

from modelcheck.commands.mutate.operators import find_mutations
from modelcheck.commands.mutate.orders import with_accelerator, written_module
from modelcheck.commands.mutate.report import (
    Mutant,
    MutantStatus,
    Mutation,
    MutationResult,
    Obstacle,
)
from modelcheck.commands.mutate.runner import Baseline, MutantRunner, check_baseline
from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.tiers import require_compiled
from modelcheck.engines.options import default_workers
from modelcheck.host.supervisor import ChildCrash, ChildOverrun, keep, run_in_parallel
from modelcheck.ir.module import Typed
from modelcheck.manifests.parameters import RawParameters
from modelcheck.manifests.parser import manifest_path, read_manifest
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.results.verdict import Reason
from modelcheck.runner import spec_loading
from modelcheck.runner.engine_selection import native_unavailable_reason, preload_engines
from modelcheck.runner.isolation import call_isolated
from modelcheck.runner.request import SpecRequest, ignore_note
from modelcheck.runner.spec_loading import RejectedSpec, Target
from modelcheck.runner.speculation import Speculation
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.span import SourceFile

ProgressCallback: TypeAlias = Callable[[int, int], None]
"""Called with the number of finished mutants and the total."""

_MIN_BATCH_SIZE: Final = 12
"""Mutants per child.  Each child compiles and expands the original again."""
_MAX_BATCH_SIZE: Final = 48
"""A child grows by a few megabytes with each mutant."""

_EXHAUSTED_RESOURCES: Final = frozenset({Obstacle.BUDGET, Reason.TIME, Reason.MEMORY})


@frozen(kw_only=True)
class MutateRequest(SpecRequest):
    """The arguments of `mc mutate`. `limits` apply to each mutant.

    `processes` defaults to the number of CPUs. `floor` is the minimum score in percent, and
    defaults to the manifest's.
    """

    floor: int | None = None
    processes: int | None = None


@frozen
class _MutationPlan:
    """A spec that passes its baseline check, and its mutations."""

    spec: str
    target: Target
    parameters: RawParameters
    module: Typed
    source: SourceFile
    mutations: tuple[Mutation, ...]
    floor: int | None
    """The minimum score in percent, if there is one."""
    baseline: Baseline
    options: CompileOptions
    """Those that have compiled it, with the guesses (see `runner/speculation.py`) to repeat."""
    seconds: float
    """The CPU time of planning."""


class _Checked(NamedTuple):
    """A mutant, and the CPU time that it took."""

    mutant: Mutant
    seconds: float


class _Batch(NamedTuple):
    """The work of one child process."""

    spec_index: int
    """The index of the spec among those of the command."""
    positions: range
    """Indexes into the `mutations` of that spec's plan."""


def mutate(
    request: MutateRequest,
    observer: ProgressCallback,
    on_mutant: Callable[[Mutant], None] = lambda _: None,
) -> Iterator[MutationResult | RejectedSpec]:
    """Run mutation testing on each requested spec, and pass each mutant to `on_mutant` as it ends.

    After Ctrl-C, each unfinished spec has a result with the mutants so far.
    Raises: `ConfigError` if a folder has no spec.
    """
    # Import the engines before any child is forked, so that each child inherits them.
    preload_engines()
    if unavailable := native_unavailable_reason():
        request.on_note(f"the search is not compiled: {unavailable}")
    plans = [
        _plan_mutations(target, request)
        for target in spec_loading.resolve_targets(request.spec, request.on_note)
    ]
    valid = {index: plan for index, plan in enumerate(plans) if isinstance(plan, _MutationPlan)}
    processes = request.processes or default_workers()
    with closing(_Scheduler(valid, processes, observer, on_mutant)) as scheduler:
        for index, plan in enumerate(plans):
            if isinstance(plan, RejectedSpec):
                yield plan
                continue
            yield _result(plan, scheduler.wait_for(index), request)


class _Scheduler:
    """Checks mutants in batches, each in a child process, and collects them one by one.

    `plans` is keyed by `_Batch.spec_index`. All scheduling is in the generator `_run_rounds`, so
    children are started and the callbacks run only during `wait_for`, on the calling thread. The
    owner must call `close`.
    """

    def __init__(
        self,
        plans: dict[int, _MutationPlan],
        processes: int,
        observer: ProgressCallback,
        on_mutant: Callable[[Mutant], None],
    ) -> None:
        self._plans, self._observer, self._on_mutant = plans, observer, on_mutant
        self._total = sum(len(plan.mutations) for plan in plans.values())
        self._checked: dict[int, dict[int, _Checked]] = {index: {} for index in plans}
        """For each plan, the finished mutants by position."""
        self._ended_batches = self._run_rounds(processes)

    def wait_for(self, spec_index: int) -> list[_Checked]:
        """Return the mutants of a plan by position, once all are checked or Ctrl-C has arrived."""
        checked, count = self._checked[spec_index], len(self._plans[spec_index].mutations)
        try:
            while len(checked) < count:
                if next(self._ended_batches, None) is None:
                    break  # Ctrl-C closed the generator during the wait for an earlier spec.
        except KeyboardInterrupt:
            self.close()
        return [checked[position] for position in sorted(checked)]

    def close(self) -> None:
        """Kill the children that are still running, and start no more."""
        self._ended_batches.close()

    def _run_rounds(self, processes: int) -> Generator[_Batch]:
        """Check the mutants of all plans, and yield each batch when its child has ended."""
        # Smaller batches only balance the load, which a single process does not need.
        size = min(max(_MIN_BATCH_SIZE, self._total // processes**2), _MAX_BATCH_SIZE)
        if any(plan.baseline.limits.memory_bytes for plan in self._plans.values()):
            size = _MIN_BATCH_SIZE  # The growth counts against the limit of later mutants.
        batches = [
            _Batch(index, range(len(plan.mutations))[begin : begin + size])
            for index, plan in self._plans.items()
            for begin in range(0, len(plan.mutations), size)
        ]
        # `run_in_parallel` takes all its tasks at the start, so leftovers need another round.
        while batches:
            self._report_progress()
            batches = yield from self._run_round(batches, processes)

    def _run_round(
        self, batches: list[_Batch], processes: int
    ) -> Generator[_Batch, None, list[_Batch]]:
        """Yield each batch when its child has ended, and return what crashes have left undone.

        An exception that `_run_batch` raises is not a crash: it propagates to the caller.
        """
        tasks = {
            task: (self._plans[batch.spec_index], batch.positions)
            for task, batch in enumerate(batches)
        }
        # `run_in_parallel` puts each task's results here, and calls `collect` before it yields.
        sent: dict[int, Sequence[object]] = {}

        def collect() -> None:
            for task, results in sent.items():
                batch = batches[task]
                for position, checked in zip(batch.positions, results, strict=False):
                    self._record(batch.spec_index, position, cast("_Checked", checked))
            self._report_progress()

        leftovers: list[_Batch] = []
        reaped_s = _reaped_children_s()
        with closing(run_in_parallel(_run_batch, tasks, processes, sent, collect)) as ended:
            for task, crash in ended:
                batch, results = batches[task], cast("Sequence[_Checked]", sent.pop(task))
                unfinished = batch.positions[len(results) :]
                # Children are reaped one at a time, each just before it is yielded.
                before_s, reaped_s = reaped_s, _reaped_children_s()
                if unfinished and crash is not None:
                    lost_s = reaped_s - before_s - sum(checked.seconds for checked in results)
                    self._record_crash(batch.spec_index, unfinished[0], crash, max(0.0, lost_s))
                    unfinished = unfinished[1:]
                if unfinished:
                    leftovers.append(_Batch(batch.spec_index, unfinished))
                yield batch
        return leftovers

    def _report_progress(self) -> None:
        self._observer(sum(map(len, self._checked.values())), self._total)

    def _record_crash(
        self, spec_index: int, position: int, crash: ChildCrash, seconds: float
    ) -> None:
        """Record as undecided a mutant that has crashed its child, or overrun a limit."""
        mutation = self._plans[spec_index].mutations[position]
        reason = Reason(crash.limit.value) if isinstance(crash, ChildOverrun) else Obstacle.CRASH
        mutant = Mutant(mutation, MutantStatus.UNDECIDED, reason=reason, detail=str(crash))
        self._record(spec_index, position, _Checked(mutant, seconds))

    def _record(self, spec_index: int, position: int, checked: _Checked) -> None:
        """Store and announce a result, unless it is known: every poll sees it again."""
        if position not in self._checked[spec_index]:
            self._checked[spec_index][position] = checked
            self._on_mutant(checked.mutant)


def _reaped_children_s() -> float:
    """Return the CPU time of all children that have ended; 0 on Windows."""
    times = os.times()
    return times.children_user + times.children_system


def _result(plan: _MutationPlan, done: list[_Checked], request: MutateRequest) -> MutationResult:
    """Return the result of a spec, after the notes on what has cut it short."""
    mutants = tuple(checked.mutant for checked in done)
    cutoff, reasons = plan.baseline.cutoff, {mutant.reason for mutant in mutants}
    if cutoff is not None:
        why = inconclusive_reason_text(cutoff)
        request.on_note(f"the check of {plan.spec} itself is incomplete: {why}")
    states = None if request.limits.states else plan.baseline.limits.states
    if states and Reason.STATES in reasons:
        request.on_note(
            f"a mutant is undecided after {states:,} states; `--max-states` sets this limit"
        )
    if spent := [each.seconds for each in done if each.mutant.reason is Obstacle.BUDGET]:
        request.on_note(
            f"a mutant is undecided after {max(spent):.1f} s of CPU time; "
            "`--time` or `--max-states` replaces this limit"
        )
    if len(done) < len(plan.mutations):  # Only Ctrl-C leaves a mutation without a result.
        cutoff = Reason.INTERRUPTED
        request.on_note(f"interrupted after {len(done)} of {len(plan.mutations)} mutants")
    seconds = plan.seconds + sum(checked.seconds for checked in done)
    return MutationResult(plan.spec, plan.module, plan.source, mutants, seconds, plan.floor, cutoff)


def _plan_mutations(target: Target, request: MutateRequest) -> _MutationPlan | RejectedSpec:
    """Plan one spec in isolation, so that its failure does not end the whole command."""
    name = f"{target.path}::{target.class_name}" if target.class_name else str(target.path)
    try:
        return call_isolated(name, _check_and_plan, target, replace(request, on_note=ignore_note))
    except (SpecError, ConfigError) as error:
        return RejectedSpec(name, error)


def _check_and_plan(target: Target, request: MutateRequest) -> _MutationPlan:
    """Check the unchanged spec, and list its mutations.  Raises: `SpecError`; `ConfigError`."""
    start = time.process_time()
    parameters = spec_loading.merge_model_parameters(target, request.parameters, request.model)
    file, (spec_class, *_) = spec_loading.load_target(target, parameters)
    floor = request.floor
    if floor is None and manifest_path(target.path).exists():
        floor = read_manifest(target.path).min_mutation_score

    def plan(presumed: CompileOptions) -> _MutationPlan:
        prepare = partial(spec_loading.prepare_spec, target, parameters, file, spec_class)
        # The presumption about orders is one of the guesses below, so it is made only if needed.
        spec = declared = prepare(replace(presumed, presumes_any_order=False))
        if declared.loaded.order_limits is not None:
            spec = prepare(presumed)
        require_compiled(with_accelerator(spec).loaded, "`mc mutate`")
        baseline = check_baseline(spec, request.limits, start)
        # With the compiler's guesses, more mutants compile. That changes the score, and so would
        # invalidate the minimum scores in manifests. The mutants therefore get the guesses only if
        # the spec does not compile without them, in which case `plain` raises or has `reasons`.
        with suppress(SpecError):
            if not (plain := prepare()).loaded.reasons:
                spec = declared = plain
        module, source = spec.loaded.module, spec.loaded.file.source
        mutations = find_mutations(written_module(declared.loaded), source)
        return _MutationPlan(
            spec=spec.spec,
            target=target,
            parameters=spec.parameters,
            module=module,
            source=source,
            mutations=mutations,
            floor=floor,
            baseline=baseline,
            options=spec.loaded.options,
            seconds=time.process_time() - start,
        )

    # This calls `plan` again whenever the baseline check refutes one of the compiler's guesses.
    return Speculation().run(plan)


def _run_batch(plan: _MutationPlan, positions: range) -> None:
    """Load the spec, check some of its mutants, and `keep` each.

    This runs in a child. The parent matches results to `positions` by counting them, so nothing
    else in the child may call `keep`.
    """
    start = time.process_time()
    file, (spec_class, *_) = spec_loading.load_target(plan.target, plan.parameters)
    options = replace(plan.options, repeats_attempt=True)
    spec = spec_loading.prepare_spec(plan.target, plan.parameters, file, spec_class, options)
    runner = MutantRunner(spec, plan.target.path, plan.baseline)
    for position in positions:
        mutant = runner.check_mutant(plan.mutations[position])
        end = time.process_time()
        keep(_Checked(mutant, end - start))
        if mutant.reason in _EXHAUSTED_RESOURCES:
            return
        start = end
