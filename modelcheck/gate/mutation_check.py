"""Check that each spec reaches the minimum mutation score in its manifest."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.mutate import MutateRequest, mutate
from modelcheck.gate.job_collection import error_row
from modelcheck.manifests.errors import IncompleteCheck, ValueMismatch
from modelcheck.report.results.gate import GateRow
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import shell_quote

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.gate.request import GateRequest
    from modelcheck.manifests.manifest import Manifest
    from modelcheck.report.results.mutants import MutationResult

_MODEL_LABEL = "mutants"
"""Shown in the model column of the report."""


def check_mutation_scores(
    request: GateRequest, manifests: Iterable[tuple[str, Manifest]]
) -> Iterator[GateRow]:
    """Run mutation testing on each spec that has a minimum score, and yield one row per spec."""
    for path, manifest in manifests:
        mutate_request = MutateRequest(path, limits=request.limits, processes=request.processes)
        for result in mutate(mutate_request, lambda _, __: None):
            if isinstance(result, RejectedSpec):
                yield error_row(result.spec, _MODEL_LABEL, result.error)
            else:
                yield _mutation_row(result, manifest)


def _mutation_row(result: MutationResult, manifest: Manifest) -> GateRow:
    command, span, code = (
        f"mc mutate {shell_quote(result.spec)}",
        manifest.min_score_span,
        result.exit_code,
    )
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
