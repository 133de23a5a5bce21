"""Check every model in parallel and compare the results with the manifests.

The gate fails closed: an error, an incomplete search and a mismatch are all failures.
"""

from __future__ import annotations

import shutil
import sys
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from importlib import import_module
from math import inf
from pathlib import Path
from typing import Final, TypeAlias
from urllib.parse import quote

from modelcheck.commands.mutate.command import MutateRequest, mutate
from modelcheck.commands.mutate.report import MutationResult
from modelcheck.crosscheck import rules
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.engines.options import EngineOptions, Options, default_workers
from modelcheck.gate import comparison
from modelcheck.gate.budgeted_search import BudgetedSearch, search_if_cheap, search_with_budgets
from modelcheck.gate.cache import load_cached_row, store_cached_row
from modelcheck.gate.job import GateRequest, Job, failed_row
from modelcheck.gate.job_collection import collect_jobs, error_row, rejected_row
from modelcheck.gate.judgement import Searches, judge, needs_orbits
from modelcheck.gate.summary_pages import stale_pages
from modelcheck.host.overrun import postpone_deadline
from modelcheck.host.supervisor import (
    ChildCrash,
    ChildOverrun,
    call_in_child,
    keep,
    run_in_parallel,
)
from modelcheck.loader.import_hooks import precompile_components
from modelcheck.manifests.errors import IncompleteCheck, ValueMismatch
from modelcheck.manifests.manifest import NO_RESOURCES, Manifest
from modelcheck.manifests.parser import read_manifest
from modelcheck.results.gate import GateResult, GateRow
from modelcheck.results.outcome import filter_outcome
from modelcheck.results.verdict import (
    NO_LIMITS,
    Limits,
    Reason,
    Result,
    relative_to_constraints,
    withdraw,
)
from modelcheck.runner.engine_selection import native_unavailable_reason, preload_engines
from modelcheck.runner.exit_status import worst_exit_code
from modelcheck.runner.progress_log import ProgressLog
from modelcheck.runner.request import SpecRequest
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import (
    RejectedSpec,
    resolve_single_target,
)
from modelcheck.runner.spec_runner import SpecContext, SpecRun, run_on_target
from modelcheck.runner.speculation import Speculation
from modelcheck.semantics.interpreter.environment import UntestedOrder
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import quote_names, shell_quote

GateObserver: TypeAlias = Callable[[Collection[GateRow], int], None]
"""Called with the finished rows, in any order, and the total number of jobs."""


_MODEL_LABEL = "mutants"
"""Shown in the model column of the report."""

_MANY_JOBS: Final = 10
"""With more jobs, compiling every bundled component for the cross-check in advance pays off."""

_OUTDATED_PAGES: Final = (
    "some specs now need fewer states than the summary page says; `mc gate --write` updates it"
)

_NOT_LIMITS: Final = frozenset({Reason.CONSTRAINT, Reason.CROSS_CHECK})


def run_gate(request: GateRequest, observer: GateObserver) -> GateResult:
    """Check the requested models and compare all results with the manifests.

    Ctrl-C keeps the finished rows, and fails the others with the mismatches found so far.
    Raises: `ConfigError` if the folder does not exist (MC101) or contains no spec (MC102).
    Cost: each worker gets an equal share of the free memory; a job that needs more is rerun alone.
    """
    start = time.perf_counter()
    plan = collect_jobs(request.path, slow=request.slow)
    jobs = [step for step in plan.steps if isinstance(step, Job)]
    limits = request.limits
    # A cached result would hide that such a limit cuts the search short.
    is_limited = limits.states is not None or limits.depth is not None
    rows: dict[Job, GateRow] = {} if request.fresh or is_limited else cached_rows(jobs)
    uncached = [job for job in jobs if job not in rows]
    cached = (*rows.values(),)
    scored = _manifests_with_min_score(plan.specs) if request.slow else []
    total = len(jobs) + len(scored)
    fresh_rows = run_jobs(uncached, request, lambda done, _: observer((*cached, *done), total))
    rows |= zip(uncached, fresh_rows, strict=True)
    rows = {job: _labelled(rows[job], job) for job in jobs}
    all_rows = tuple(rows[step] if isinstance(step, Job) else step for step in plan.steps)
    if scored and not any(row.findings for row in all_rows):
        try:
            for row in _check_mutation_scores(request, scored):
                all_rows += (row,)
                observer(all_rows, total)
        except KeyboardInterrupt:
            path, reason = str(request.path), Reason.INTERRUPTED
            cause = IncompleteCheck(path, reason.value, "run the gate again")
            row = failed_row(path, _MODEL_LABEL, (cause,), ExitCode.INCONCLUSIVE)
            all_rows += (replace(row, stopped=reason),)
    notes = [*plan.notes, *(note for row in all_rows for note in row.notes)]
    if plan.folder is not None and not any(row.findings for row in all_rows):
        stale = tuple(stale_pages(plan.folder, rows.items()))
        if stale and not [*stale_pages(plan.folder, _with_counts_of_tier(rows, request).items())]:
            stale = ()
            notes.append(_OUTDATED_PAGES)
        all_rows += (failed_row(str(plan.folder.path), None, stale),) if stale else ()
    code = worst_exit_code(row.exit_code for row in all_rows)
    notes += plan.warnings if code is ExitCode.HOLDS else ()  # failures take priority
    seconds = time.perf_counter() - start
    return GateResult(
        str(request.path), all_rows, seconds, code, plan.skipped, tuple(dict.fromkeys(notes))
    )


def _labelled(row: GateRow, job: Job) -> GateRow:
    """Add what the wording of a difference depends on."""
    row = replace(row, is_variant=job.is_variant, is_brief=job.expected.is_brief)
    return replace(row, involves_slow_model=job.is_slow)


def _with_counts_of_tier(rows: dict[Job, GateRow], request: GateRequest) -> dict[Job, GateRow]:
    """Search the specs with order sites again, for the counts that a released summary page has."""
    with_sites = (job for job, row in rows.items() if row.has_order_sites)
    listed = [job for job in with_sites if not (job.is_variant or job.is_slow)]
    # Without a hash, the result is not cached.
    on_tier = [replace(job, presumes_any_order=False, source_hash=None) for job in listed]
    found = zip(listed, run_jobs(on_tier, request, lambda _, __: None), strict=True)
    return rows | {job: replace(rows[job], figures=row.figures) for job, row in found}


def _manifests_with_min_score(specs: Iterable[Path]) -> list[tuple[str, Manifest]]:
    """Return the manifests that set a minimum mutation score, with their specs' paths."""
    manifests: list[tuple[str, Manifest]] = []
    for spec in specs:
        with suppress(ConfigError):  # already reported during collection
            manifest = read_manifest(spec)
            manifests += [(str(spec), manifest)] if manifest.min_mutation_score is not None else []
    return manifests


def cached_rows(jobs: list[Job], *, as_declared: bool = True) -> dict[Job, GateRow]:
    """Return the cached results of `jobs`: see `load_cached_row`."""
    rows = ((job, load_cached_row(job, as_declared=as_declared)) for job in jobs)
    return {job: row for job, row in rows if row is not None}


def run_job(job: Job, limits: Limits, workers: int | None) -> GateRow:
    """Check one job, and compare the result with its expectation.

    Without the native engine, `orbits` is skipped with a note. User errors are returned as error
    rows, not raised.
    """
    if job.hunt_seed is not None:
        from modelcheck.gate.hunts import run_hunt_job  # seldom needed

        return run_hunt_job(job, limits, workers)
    settled: list[GateRow] = []
    try:
        row = _check_model(job, limits, workers, settled)
    except KeyboardInterrupt:
        row = _interrupted_row(job)
    return _with_settled(row, settled)


def _settle(job: Job, run: SpecRun, result: Result, settled: list[GateRow]) -> None:
    """Add the mismatches that one search shows to `settled`, and leave them with the parent."""
    module = run.spec.loaded.module
    expected = job.expected.with_full_names(module.claim_names().resolve)
    expected = replace(expected, orbits=None, untested=None, vacuous=None)
    is_reduced = result.symmetry.group_order > 1
    command = job.command_for(result)
    if not is_reduced:
        command += " --symmetry off"
    actual = comparison.ActualResult(job.spec, module, result, None, command)
    violated = comparison.unexpected_violations(expected, result)
    if is_reduced and not violated:  # Its counts are not those of the manifest.
        return
    if mismatches := comparison.find_mismatches(expected, actual):
        unexplained = replace(run.skipped_outcome(), result=result)
        violations = filter_outcome(unexplained, violated) if violated else None
        settled.append(replace(failed_row(job.spec, job.model, mismatches), violations=violations))
        keep(settled[-1])


def _settle_early(job: Job, run: SpecRun, settled: list[GateRow], result: Result) -> None:
    """Settle the unexpected violations of a search that goes on, since Ctrl-C kills a worker."""
    from modelcheck.runner.cross_check.comparison import cross_check  # slow to load

    expected = job.expected.with_full_names(run.spec.loaded.module.claim_names().resolve)
    if names := [name for name in result.unconfirmed if not expected.allows_violation(name)]:
        note = f"in `{job.spec}`, a violation of {quote_names(names)} was found, but not replayed"
        keep(replace(failed_row(job.spec, job.model, ()), notes=(note,)))
    elif comparison.unexpected_violations(expected, result):
        result = withdraw(result, Reason.STOPPED)  # Nothing else in it is final.
        if job.cross_check != 0:
            result = cross_check(run.spec, result, NO_LIMITS)
        _settle(job, run, result, settled)


def _with_settled(row: GateRow, kept: Iterable[object]) -> GateRow:
    """Add the mismatches of the job's fullest `kept` row to an inconclusive `row`, deciding it."""

    def mismatches(of: GateRow) -> list[Diagnostic]:
        return [found for found in of.findings if not isinstance(found, IncompleteCheck)]

    earlier = [part for part in kept if isinstance(part, GateRow)]
    if not earlier or row.exit_code != ExitCode.INCONCLUSIVE or row.stopped in _NOT_LIMITS:
        return row
    row = replace(row, notes=(*row.notes, *earlier[-1].notes))
    if not (failed := [*filter(mismatches, earlier)]):
        return row
    fullest = max(reversed(failed), key=lambda candidate: len(candidate.violation_findings))
    if row.violations and len(row.violation_findings) >= len(fullest.violation_findings):
        fullest = row  # Its traces are explained.
    # Two searches report one mismatch with different commands.
    findings = {found.message: found for found in (*mismatches(fullest), *row.findings)}
    row = replace(row, findings=(*findings.values(),), violations=fullest.violations)
    return replace(row, exit_code=ExitCode.UNREACHED)


def _check_model(job: Job, limits: Limits, workers: int | None, settled: list[GateRow]) -> GateRow:
    """Search the job's model, judge the results, and cache the row."""
    start = time.perf_counter()
    limits = replace(limits, memory_bytes=limits.memory_bytes or job.resources.memory_bytes)
    request = SpecRequest(job.spec, job.parameters, limits)
    work = partial(_search_speculatively, job, workers, settled)
    searches = next(run_on_target(resolve_single_target(job.spec), request, work, None))
    if isinstance(searches, RejectedSpec):
        return rejected_row(job, searches)
    judgement = judge(job, searches, limits, workers)
    row = replace(judgement.row, seconds=time.perf_counter() - start)
    if judgement.is_cacheable:
        store_cached_row(job, row, searches.outcome.spec_hash)
    return row


def _search_speculatively(
    job: Job, workers: int | None, settled: list[GateRow], _: SpecRequest, context: SpecContext
) -> Iterator[Searches]:
    # What is found within a budget depends on which states are merged.  Released manifests that
    # have only violations list those of the Python tier, so all such results come from there.
    speculation = Speculation(
        presumes_any_order=job.presumes_any_order and not job.expected.is_partial
    )
    while True:
        with speculation.attempt(context) as presumed:
            searched = _search_with_and_without_symmetry(job, workers, settled, presumed)
            break
    yield searched


def _search_with_and_without_symmetry(
    job: Job, workers: int | None, settled: list[GateRow], context: SpecContext
) -> Searches:
    """Search with symmetry reduction if it applies, and first without if the job counts states.

    Both run even if an assumption is false.
    """
    run, log = SpecRun(context), ProgressLog(sys.stderr.write)
    spec, module, orbits = run.spec, run.spec.loaded.module, None
    limits = context.remaining(context.limits)
    options = Options(limits, keep_going=True, picks_best_traces=False, finds_lassos_early=False)
    options = replace(options, on_violation=partial(_settle_early, job, run, settled))
    keeps_counts = job.counts_states or job.needs_released_budgets
    engine_options = EngineOptions(
        drops_dead_messages=job.drops_dead_messages,
        workers=workers,
        liveness_memo={},
        cross_check=job.cross_check,
        keeps_counts=keeps_counts,
    )
    started_at = time.perf_counter()

    def restart_clock() -> None:
        """Give the searches that follow a time limit of their own."""
        nonlocal started_at
        postpone_deadline(context.limits.seconds or 0)
        started_at = time.perf_counter()

    def search(own: Options, *, uses_symmetry: bool = False) -> Result:
        if limits.seconds is not None:
            seconds = max(0, limits.seconds - (time.perf_counter() - started_at))
            own = replace(own, limits=replace(own.limits, seconds=seconds))
        engine = _with_resources(job, replace(engine_options, uses_symmetry=uses_symmetry))
        result = relative_to_constraints(search_and_cross_check(spec, own, engine, log), module, ())
        _settle(job, run, result, settled)
        return result

    has_orbits = (
        not spec.loaded.reasons and needs_orbits(job, module) and not native_unavailable_reason()
    )
    with run.searching():
        main: BudgetedSearch | None = None
        if not has_orbits or job.drops_dead_messages:
            main = search_with_budgets(job, spec.loaded, options, search)
            # A search that drops messages has no symmetry, so a second would only repeat it.
            has_orbits &= main.result.dead_messages is None
        elif job.counts_states:
            main = search_if_cheap(job, spec.loaded, options, search)
            restart_clock()
        if main is None:
            main = search_with_budgets(
                job, spec.loaded, options, partial(search, uses_symmetry=True)
            )
            orbits = main.result
            if main.was_given_up and job.needs_released_budgets:
                main, orbits = search_with_budgets(job, spec.loaded, options, search), None
        # The memo of liveness results needs both searches to have the same options.
        options, result, was_given_up = main
        # Such a search never finishes, so a manifest can record only its violations.
        was_given_up |= result.stopped is Reason.MERGED and bool(result.violated)
        if was_given_up and module.has_order_sites:  # See `_search_speculatively`.
            raise UntestedOrder
        is_last = was_given_up or result.cutoff is Reason.INTERRUPTED
        if has_orbits and orbits is None and not is_last:
            orbits = search(options, uses_symmetry=True)
        _delete_finished_stores([result, orbits or result])
    outcome = run.outcome(result, hides_witnesses=True)
    return Searches(spec, outcome, orbits, was_given_up, is_reduced=orbits is result)


def run_jobs(jobs: list[Job], request: GateRequest, observer: GateObserver) -> list[GateRow]:
    """Run `jobs` and return their rows in the same order."""
    jobs = [replace(job, cross_check=request.cross_check) for job in jobs]
    processes = min(request.processes or default_workers(), len(jobs))
    first: dict[int, GateRow] = {}
    if jobs:
        preload_engines()
    if len(jobs) > _MANY_JOBS and request.cross_check != 0:
        precompile_components(rules.rewrite)
    if sum(bool(job.expected.proved) for job in jobs) > 1:
        with suppress(ImportError):  # Forked children share z3; they report if it is missing.
            import_module("modelcheck.proofs.prove.stored.manifest_proofs")
    if processes > 1:
        share = MemoryBudget.available(None).bytes // processes
        memory_limit = min(share, request.limits.memory_bytes or share)
        limits = replace(request.limits, memory_bytes=memory_limit)
        first = _run_parallel(jobs, limits, processes, observer)
    # Jobs that exceeded their share of the memory are rerun with all of it.
    rows = {number: row for number, row in first.items() if row.stopped is not Reason.MEMORY}
    rows = _run_serially(jobs, rows, request, observer)
    for number, row in first.items():
        if row.stopped is Reason.MEMORY:
            rows[number] = _with_settled(rows[number], [row])
    return [rows[number] for number in range(len(jobs))]


def _run_serially(
    jobs: list[Job], done: dict[int, GateRow], request: GateRequest, observer: GateObserver
) -> dict[int, GateRow]:
    """Run the jobs that are not `done` one at a time, each with all memory and workers."""
    rows = dict(done)
    try:
        for number, job in enumerate(jobs):
            if number not in rows:
                try:
                    rows[number] = call_in_child(run_job, job, request.limits, request.processes)
                except ChildCrash as crash:
                    rows[number] = _crashed_row(job, crash)
                observer(rows.values(), len(jobs))
                if rows[number].stopped is Reason.INTERRUPTED:
                    break
    except KeyboardInterrupt:
        pass  # the remaining jobs are reported as interrupted
    return rows | {n: _interrupted_row(job) for n, job in enumerate(jobs) if n not in rows}


def _run_parallel(
    jobs: list[Job], limits: Limits, processes: int, observer: GateObserver
) -> dict[int, GateRow]:
    """Run each job in a child process, and return the rows by job index.

    A crashed job is retried alone, since another job may have exhausted the memory. If the system
    runs out of processes or files, the remaining jobs are omitted. So are the jobs that name their
    own resources: they run alone, and Ctrl-C must reach them for a last checkpoint.
    """
    rows: dict[int, GateRow] = {}
    crashes: dict[int, ChildCrash] = {}
    kept: dict[int, Sequence[object]] = {}
    try:
        for is_retry in (False, True):
            pending = {
                n: (jobs[n], limits, 1)
                for n in _longest_first(jobs)
                if (n in crashes or not is_retry) and jobs[n].resources == NO_RESOURCES
            }
            width = 1 if is_retry else processes
            for number, row in run_in_parallel(run_job, pending, width, kept):
                if isinstance(row, ChildOverrun):  # Alone, it would overrun too.
                    rows[number] = _crashed_row(jobs[number], row)
                elif isinstance(row, ChildCrash):
                    crashes[number] = row
                else:
                    rows[number] = row
                    observer(rows.values(), len(jobs))
    except KeyboardInterrupt:
        for number, job in enumerate(jobs):
            rows.setdefault(number, _with_settled(_interrupted_row(job), kept.get(number, ())))
    except OSError:
        pass  # the rest is run one at a time
    for number, crash in crashes.items():
        rows.setdefault(number, _with_settled(_crashed_row(jobs[number], crash), kept[number]))
    return rows


def _longest_first(jobs: list[Job]) -> list[int]:
    """Order the job indexes by expected size, largest first, to balance the workers.

    Jobs without an expected state count are assumed to be the largest.
    """

    def states(number: int) -> float:
        generated = jobs[number].expected.generated
        return inf if generated is None else generated

    return sorted(range(len(jobs)), key=states, reverse=True)


def _interrupted_row(job: Job) -> GateRow:
    return _incomplete_row(job, Reason.INTERRUPTED.value, "run the gate again", Reason.INTERRUPTED)


def _crashed_row(job: Job, crash: ChildCrash) -> GateRow:
    if isinstance(crash, ChildOverrun):
        row = _incomplete_row(job, str(crash), crash.advice, Reason(crash.limit.value))
        return _with_settled(row, crash.kept)
    return _incomplete_row(job, str(crash), f"run `{job.command}` to reproduce the crash")


def _incomplete_row(job: Job, reason: str, hint: str, stopped: Reason | None = None) -> GateRow:
    diagnostic = IncompleteCheck(job.spec, reason, hint, span=job.expected.key_span(""))
    row = failed_row(job.spec, job.model, (*job.diagnostics, diagnostic), ExitCode.INCONCLUSIVE)
    return replace(row, stopped=stopped)


def _with_resources(job: Job, options: EngineOptions) -> EngineOptions:
    """Return `options` with the job's cluster, and with a store for this one search."""
    store, cluster, _ = job.resources
    if store is not None:
        symmetry = "on" if options.uses_symmetry else "off"
        store = store / "gate" / f"{job.class_name}.{quote(job.model, safe='')}.symmetry-{symmetry}"
    return replace(options, store=store, cluster=cluster)


def _delete_finished_stores(results: Sequence[Result]) -> None:
    """Delete the stores of a job's searches, if all of them ran to the end.

    So an unfinished job resumes, and a later one, whose spec may have changed, starts afresh.
    """
    if all(result.stopped in {None, Reason.CONSTRAINT} for result in results):
        for result in results:
            if result.sharding is not None and result.sharding.store is not None:
                shutil.rmtree(result.sharding.store, ignore_errors=True)


def _check_mutation_scores(
    request: GateRequest, manifests: Iterable[tuple[str, Manifest]]
) -> Iterator[GateRow]:
    """Run mutation testing on each spec that has a minimum score, and yield one row per spec."""
    for path, manifest in manifests:
        mutate_request = MutateRequest(path, limits=request.limits, processes=request.processes)
        for result in mutate(mutate_request, lambda _, __: None):
            if isinstance(result, RejectedSpec):
                yield error_row(result.spec, _MODEL_LABEL, result.error)
            elif result.is_interrupted:
                raise KeyboardInterrupt
            else:
                yield _mutation_row(result, manifest)


def _mutation_row(result: MutationResult, manifest: Manifest) -> GateRow:
    command = f"mc mutate {shell_quote(result.spec)}"
    span, code = manifest.min_score_span, result.exit_code
    diagnostics = {
        ExitCode.UNREACHED: ValueMismatch(
            "floor", str(manifest.min_mutation_score), str(result.score), "", command, span=span
        ),
        ExitCode.INCONCLUSIVE: IncompleteCheck(
            result.spec, "a limit was reached", "raise the limits", span=span
        ),
    }
    return GateRow(
        spec=result.spec,
        model=_MODEL_LABEL,
        result=f"{result.score} % noticed",
        figures=None,
        orbits=None,
        seconds=result.seconds,
        findings=(diagnostics[code],) if code in diagnostics else (),
        exit_code=code,
    )
