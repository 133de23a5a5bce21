"""Check that each spec reaches the minimum mutation score in its manifest."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.mutate import MutateRequest, mutate
from modelcheck.gate.collection import error_row
from modelcheck.manifests.errors import Unfinished, ValueMismatch
from modelcheck.report.results.gate import GateRow
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import shell_quote

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.gate.request import GateRequest
    from modelcheck.manifests.manifest import Manifest
    from modelcheck.report.results.mutants import MutationResult

_MODEL = "mutants"
"""What stands in the place of a model."""


def check_mutation_scores(
    request: GateRequest, manifests: Iterable[tuple[str, Manifest]]
) -> Iterator[GateRow]:
    """Try the mutants of each spec whose manifest has a floor; give a row for each."""
    for path, manifest in manifests:
        asked = MutateRequest(path, limits=request.limits, processes=request.processes)
        for found in mutate(asked, lambda _, __: None):
            if isinstance(found, RejectedSpec):
                yield error_row(found.spec, _MODEL, found.error)
            else:
                yield _row(found, manifest)


def _row(found: MutationResult, manifest: Manifest) -> GateRow:
    look, place, code = (
        f"mc mutate {shell_quote(found.spec)}",
        manifest.floor_place,
        found.exit_code,
    )
    findings = {
        ExitCode.UNREACHED: ValueMismatch(
            "floor", str(manifest.floor), str(found.score), "", look, span=place
        ),
        ExitCode.INCONCLUSIVE: Unfinished(
            found.spec, "limits came first", "raise them", span=place
        ),
    }
    return GateRow(
        spec=found.spec,
        model=_MODEL,
        result=f"{found.score} % noticed",
        figures=None,
        orbits=None,
        seconds=found.seconds,
        findings=(findings[code],) if code in findings else (),
        exit_code=code,
    )
