"""Check a variant that a manifest declares under `[hunts]`: a hunt must find what it breaks."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.commands.check.command import check
from modelcheck.engines.options import EngineOptions, SearchFlags
from modelcheck.gate import comparison
from modelcheck.gate.cache import store_cached_row
from modelcheck.gate.job import Job
from modelcheck.gate.job_collection import rejected_row
from modelcheck.manifests.errors import UnmetExpectation
from modelcheck.report.notes import cross_check_notes, result_notes
from modelcheck.report.phrases import first_paragraph
from modelcheck.results.gate import GateRow
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.source.exit_codes import ExitCode


def run_hunt_job(job: Job, limits: Limits, workers: int | None) -> GateRow:
    """Hunt until the variant has violated each claim in its `breaks`, or until the time limit."""
    breaks = tuple(name for name, _ in job.expected.violated)
    request = CheckRequest(
        job.spec,
        job.parameters,
        replace(limits, states=None, depth=None),
        breaks,
        flags=SearchFlags(keep_going=True),
        engine_options=EngineOptions(workers=workers, cross_check=job.cross_check),
        hunt=True,
        seed=job.hunt_seed or 0,
    )
    outcome = next(check(request, in_process=True))
    if isinstance(outcome, RejectedSpec):
        return rejected_row(job, outcome)
    result, names = outcome.result, outcome.module.claim_names()
    what, span = "the hunt found no counterexample", job.expected.key_span("")
    missed = tuple(
        UnmetExpectation("breaks", name, what, job.command, span=span)
        for name in names.resolve_all(breaks)
        if name not in result.violated
    )
    # A hunt reports an evaluation error, whether or not it is selected.
    violated = dict.fromkeys((*names.resolve_all(breaks), *result.violated))
    declared = job.expected.with_full_names(names.resolve)
    undeclared = tuple(
        comparison.breaks_mismatches(job.class_name, violated, declared, job.command)
    )
    # A miss does not show that the bug is gone.
    code = ExitCode.INCONCLUSIVE if missed else ExitCode.HOLDS
    row = GateRow(
        spec=job.spec,
        model=job.model,
        result=None if missed else comparison.result_kind(result).value,
        figures=None,
        orbits=None,
        seconds=outcome.seconds.total,
        findings=(*undeclared, *missed),
        exit_code=ExitCode.UNREACHED if undeclared else code,
        stopped=(result.stopped or Reason.HUNT) if missed else None,
        notes=(*result_notes(outcome), *cross_check_notes(result)),
        found=None if missed else {"violated": [*violated]},
        descriptions=(("", first_paragraph(outcome.module.doc)),),
        names=names,
    )
    store_cached_row(job, row, outcome.spec_hash)
    return row
