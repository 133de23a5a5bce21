"""Run every model in parallel and compare the results with the manifests.

It fails closed: whatever cannot be run, does not come to its end, or is not as declared is red.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.commands.check import check_with
from modelcheck.commands.common.engine_options import EngineOptions
from modelcheck.commands.common.engines import (
    default_workers,
    explore,
    native_unavailable_reason,
    preload_engines,
)
from modelcheck.commands.common.exit_status import worst_exit_code
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.explicit.options import Options
from modelcheck.explicit.store.memory import Budget
from modelcheck.explicit.symmetry.group import symmetry_group
from modelcheck.gate.cache import load_cached_row, store_row
from modelcheck.gate.collection import collect_jobs, error_row, locate_in_manifest
from modelcheck.gate.comparison import (
    ActualResult,
    find_mismatches,
    incomplete_reason,
    result_kind,
    unsaid,
    vacuity_notes,
)
from modelcheck.gate.job import Job
from modelcheck.gate.manifest_entries import manifest_entries
from modelcheck.gate.mutation_check import check_mutation_scores
from modelcheck.gate.proof_check import failed_proofs
from modelcheck.gate.request import GateRequest
from modelcheck.gate.summary_pages import stale_pages
from modelcheck.host.supervisor import ChildCrash, call_in_child, run_in_parallel
from modelcheck.ir.module import Module
from modelcheck.manifests.errors import Unfinished
from modelcheck.manifests.folder import FolderManifest
from modelcheck.manifests.parser import read_manifest
from modelcheck.report.descriptions import claim_docstring, first_paragraph
from modelcheck.report.results.gate import GateResult, GateRow
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.state_constraints import relative_to_constraints
from modelcheck.semantics.results.verdict import Limits, Reason, Result, Violated
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.toml import TomlValue

if TYPE_CHECKING:
    from modelcheck.manifests.manifest import Manifest

Observer: TypeAlias = Callable[[Collection[GateRow], int], None]
"""Hears of the runs that are done, in any order, and of how many there are."""

_NO_ORBITS: Final = "`orbits` is not compared: only compiled code counts them"


def gate(request: GateRequest, observer: Observer) -> GateResult:
    """Run what the request names, and compare everything found with everything declared.

    Ctrl-C keeps the rows that are done; the others are red.
    Raises: `ConfigError` when there is no such folder (MC101), or no spec in it (MC102).
    Cost: each process has an equal part of the memory that is free; a run that needs more has
    all of it afterwards, alone.
    """
    start = time.perf_counter()
    planned = collect_jobs(request.path, slow=request.slow)
    jobs = [each for each in planned.steps if isinstance(each, Job)]
    limits = request.limits
    is_limited = limits.states is not None or limits.depth is not None
    rows: dict[Job, GateRow] = {} if request.fresh or is_limited else cached_rows(jobs)
    rest = [each for each in jobs if each not in rows]
    known = (*rows.values(),)
    floors = _manifests_with_min_score(planned.specs) if request.slow else []
    total = len(jobs) + len(floors)
    made = run_jobs(rest, request, lambda done, _: observer((*known, *done), total))
    rows |= zip(rest, made, strict=True)
    rows = {job: rows[job] for job in jobs}
    found = tuple(rows[each] if isinstance(each, Job) else each for each in planned.steps)
    if floors and not any(row.findings for row in found):
        for row in check_mutation_scores(request, floors):
            found += (row,)
            observer(found, total)
    if planned.folder is not None and not any(row.findings for row in found):
        found += tuple(_on_pages(planned.folder, rows))
    code = worst_exit_code(row.exit_code for row in found)
    notes = [*planned.notes, *(each for row in found for each in row.notes)]
    notes += planned.unmissed if code is ExitCode.HOLDS else ()  # what is red comes first
    seconds = time.perf_counter() - start
    return GateResult(
        str(request.path), found, seconds, code, planned.not_run, tuple(dict.fromkeys(notes))
    )


def _manifests_with_min_score(specs: Iterable[Path]) -> list[tuple[str, Manifest]]:
    """Give the manifests that say how many mutants the claims of their spec must notice."""
    found: list[tuple[str, Manifest]] = []
    for each in specs:
        with suppress(ConfigError):  # the plan says what is wrong with it
            manifest = read_manifest(each)
            found += [(str(each), manifest)] if manifest.floor is not None else []
    return found


def _on_pages(folder: FolderManifest, rows: Mapping[Job, GateRow]) -> Iterator[GateRow]:
    """Say where the pages of a folder are not what was found."""
    findings = tuple(stale_pages(folder, rows.items()))
    if findings:
        yield GateRow(str(folder.path), None, None, None, None, 0.0, findings, ExitCode.UNREACHED)


def cached_rows(jobs: list[Job], *, as_declared: bool = True) -> dict[Job, GateRow]:
    """Give the rows that earlier gates have made of these runs: see `load_cached_row`."""
    found = ((job, load_cached_row(job, as_declared=as_declared)) for job in jobs)
    return {job: row for job, row in found if row is not None}


def run_job(job: Job, limits: Limits, workers: int | None) -> GateRow:
    """Explore what the job names, without symmetry and with it, and compare.

    Where the machine compiles nothing there are no orbits to compare, which is a note.
    Never raises for what a person does: what cannot be explored is a row with the reason.
    """
    start = time.perf_counter()
    every_state, seen = _explored(job, limits, workers)
    if isinstance(every_state, RejectedSpec):
        return _rejected(job, every_state)
    ((spec, orbits),) = seen
    expected = job.expected
    notes = [] if every_state.result.note is None else [every_state.result.note]
    lacks_orbits = _has_orbits(job, every_state.module) and orbits is None
    if lacks_orbits:
        expected = replace(expected, orbits=None)
        notes.append(_NO_ORBITS)
    found = ActualResult(job.spec, every_state.module, every_state.result, orbits, job.look)
    findings = (*job.findings, *find_mismatches(expected, found))
    stopped = incomplete_reason(expected, found)
    findings = findings or tuple(failed_proofs(job, spec))
    if found.stopped is not None and stopped is None:
        within = ", ".join(f"`{each}`" for each in found.constraints)
        notes.append(f"of `{job.spec}`, only the states within {within} were explored")
    code = ExitCode.UNREACHED if findings else ExitCode.HOLDS
    row = GateRow(
        spec=job.spec,
        model=job.model,
        result=result_kind(every_state.result).value if stopped is None else None,
        figures=every_state.result.figures,
        orbits=None if orbits is None else orbits.figures.distinct,
        seconds=time.perf_counter() - start,
        findings=findings,
        exit_code=ExitCode.INCONCLUSIVE if stopped is not None else code,
        stopped=stopped,
        notes=(
            *notes,
            *unsaid(expected, every_state.result),
            *vacuity_notes(expected, every_state),
        ),
        found=_entries(job, found),
        says=tuple(_descriptions(every_state)),
        lemmas=tuple(each.name for each in every_state.module.claims if each.lemma),
    )
    if not lacks_orbits:
        store_row(job, row, every_state.spec_hash)
    return row


def _descriptions(found: Outcome) -> Iterator[tuple[str, str]]:
    """Give what a class does, and what the claims say that hold of it."""
    yield "", first_paragraph(found.module.doc)
    for each in found.result.properties:
        if not isinstance(each.verdict, Violated):
            yield each.name, claim_docstring(found.module, each.name)


def _entries(job: Job, found: ActualResult) -> dict[str, TomlValue] | None:
    """Give what a manifest must say for the run to be as declared, if all was seen."""
    is_whole = found.stopped in {None, Reason.CONSTRAINT}
    return manifest_entries(found, is_twin=job.expected.holds is None) if is_whole else None


def _explored(
    job: Job, limits: Limits, workers: int | None
) -> tuple[Outcome | RejectedSpec, list[tuple[PreparedSpec, Result | None]]]:
    """Look at every state, and where the machine can, at one per orbit, if there are such.

    Gives the spec that was explored with what was found of its orbits.
    """
    seen: list[tuple[PreparedSpec, Result | None]] = []

    def search(spec: PreparedSpec, options: Options, _on_progress: object) -> Result:
        orbits: Result | None = None
        options = replace(options, is_read=False)
        means = EngineOptions(workers=workers, liveness_memo={})
        every_state = explore(spec, options, replace(means, is_symmetric=False))
        module = spec.loaded.module
        if _has_orbits(job, module) and native_unavailable_reason() is None:
            found = explore(spec, options, means)
            orbits = relative_to_constraints(found, module, ())
        seen.append((spec, orbits))
        return every_state

    request = CheckRequest(job.spec, job.parameters, limits, keep_going=True, regardless=True)
    return next(check_with(request, search)), seen


def _has_orbits(job: Job, module: Module) -> bool:
    return job.expected.orbits is not None or symmetry_group(module).order > 1


def _rejected(job: Job, found: RejectedSpec) -> GateRow:
    error = found.error
    if isinstance(error, ConfigError):
        error = locate_in_manifest(error, job.expected, job.parameters)
    return replace(error_row(job.spec, job.model, error), exit_code=found.exit_code)


def run_jobs(jobs: list[Job], request: GateRequest, observer: Observer) -> list[GateRow]:
    """Give the row of each job, in order."""
    processes = min(request.processes or default_workers(), len(jobs))
    found: dict[int, GateRow] = {}
    if jobs:
        preload_engines()
    if processes > 1:
        share = Budget.available(None).bytes // processes
        most = min(share, request.limits.memory_bytes or share)
        limits = replace(request.limits, memory_bytes=most)
        first = _run_parallel(jobs, limits, processes, observer)
        # What needs more memory than its part is run again below, with all of it.
        found = {number: row for number, row in first.items() if row.stopped is not Reason.MEMORY}
    found = _run_serially(jobs, found, request.limits, observer)
    return [found[number] for number in range(len(jobs))]


def _run_serially(
    jobs: list[Job], done: dict[int, GateRow], limits: Limits, observer: Observer
) -> dict[int, GateRow]:
    """Add the rows of the jobs that are not `done`, each with all that the machine has."""
    found = dict(done)
    try:
        for number, job in enumerate(jobs):
            if number not in found:
                found[number] = _run_job_in_child(job, limits)
                observer(found.values(), len(jobs))
                if found[number].stopped is Reason.INTERRUPTED:
                    break
    except KeyboardInterrupt:
        pass  # the rest is told to be interrupted, below
    return found | {n: _interrupted(job) for n, job in enumerate(jobs) if n not in found}


def _run_job_in_child(job: Job, limits: Limits) -> GateRow:
    try:
        return call_in_child(run_job, job, limits, None)
    except ChildCrash as crash:
        return _lost(job, crash)


def _run_parallel(
    jobs: list[Job], limits: Limits, processes: int, observer: Observer
) -> dict[int, GateRow]:
    """Give the rows of the jobs, each from a child process.

    A job whose process ended is done again, alone: something else may have needed the memory.
    Where the system has no more processes or files for them, the rest is left out.
    """
    found: dict[int, GateRow] = {}
    lost: dict[int, ChildCrash] = {}
    try:
        for again in (False, True):
            rest = {n: (jobs[n], limits, 1) for n in _longest_first(jobs) if n in lost or not again}
            for number, row in run_in_parallel(run_job, rest, 1 if again else processes):
                if isinstance(row, ChildCrash):
                    lost[number] = row
                else:
                    found[number] = row
                    observer(found.values(), len(jobs))
    except KeyboardInterrupt:
        return found | {n: _interrupted(job) for n, job in enumerate(jobs) if n not in found}
    except OSError:
        pass  # the rest is run one at a time
    return found | {n: _lost(jobs[n], how) for n, how in lost.items() if n not in found}


def _longest_first(jobs: list[Job]) -> list[int]:
    """Give the numbers of the jobs so that no process is left alone with a long one at the end.

    One whose manifest does not say how many states there are may be long.
    """

    def states(number: int) -> float:
        generated = jobs[number].expected.generated
        return inf if generated is None else generated

    return sorted(range(len(jobs)), key=states, reverse=True)


def _interrupted(job: Job) -> GateRow:
    return _unfinished(job, Reason.INTERRUPTED.value, "let it come to its end", Reason.INTERRUPTED)


def _lost(job: Job, how: ChildCrash) -> GateRow:
    return _unfinished(job, str(how), f"look at what ends it: `{job.look}`")


def _unfinished(job: Job, why: str, advice: str, stopped: Reason | None = None) -> GateRow:
    finding = Unfinished(job.spec, why, advice, span=job.expected.place(""))
    code = ExitCode.INCONCLUSIVE
    return GateRow(job.spec, job.model, None, None, None, 0.0, (finding,), code, stopped=stopped)
