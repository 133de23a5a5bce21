"""`mc mutate`: mutation testing of a spec's claims."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from modelcheck.cli.options import (
    color_option,
    limit_options,
    parameter_option,
    report_options,
    spec_argument,
)
from modelcheck.cli.output import note, print_diagnostics
from modelcheck.cli.report_command import ReportCommand
from modelcheck.cli.report_writer import format_spec_error
from modelcheck.report.terminal.progress import ProgressLine
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.mutants import MutationResult
    from modelcheck.report.terminal.layout import RenderOptions

_EPILOG = """\b
Examples:
  mc mutate specs/isis.py              the mutants that no claim notices
  mc mutate specs/isis.py --floor 90   and whether nine of ten are noticed
  mc mutate specs --quiet              the score of each spec

A mutant drops a guard, moves a threshold, swaps `all` and `any`, skips an assignment, loses a
message, or stops half way.  Limits are those of each mutant.

Exit codes: 0 enough mutants are noticed, 14 too few are, 20 a limit was reached or Ctrl-C was
pressed, 150 a spec is rejected, 2 wrong usage; that of `mc check` if the spec itself fails.
"""


def _format_no_verdict(found: NoVerdict, form: str) -> str:
    from modelcheck.report.json_mutate import no_verdict_mutants_json

    return no_verdict_mutants_json(found) if form == "json" else format_spec_error(found, form)


@click.command("mutate", cls=ReportCommand, tell=_format_no_verdict, epilog=_EPILOG)
@spec_argument
@parameter_option
@click.option("--model", metavar="NAME", help="Take the parameters of this model of the manifest.")
@click.option(
    "--floor",
    type=click.IntRange(0, 100),
    metavar="PERCENT",
    help="The least part that must be noticed; by default, that of the manifest.",
)
@click.option(
    "--workers",
    "processes",
    type=click.IntRange(min=1),
    metavar="N",
    help="How many processes try mutants; by default, as many as processors.",
)
@limit_options
@report_options("text", "json")
@color_option
def command(
    *,
    spec: str,
    given: RawParameters,
    model: str | None,
    floor: int | None,
    processes: int | None,
    seconds: float | None,
    memory: int | None,
    max_depth: int | None,
    max_states: int | None,
    delivery: ReportWriter,
) -> int:
    """Change the protocol of SPEC in small ways, and show the changes that no claim notices."""
    from modelcheck.commands.common.exit_status import worst_exit_code
    from modelcheck.commands.common.rejected_spec import RejectedSpec
    from modelcheck.commands.mutate import MutateRequest, mutate
    from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason

    limits = Limits(max_states, max_depth, seconds, memory)
    request = MutateRequest(spec, given, limits, model, floor, processes, note)
    progress = ProgressLine(sys.stderr)
    codes: list[int] = []
    for each in mutate(request, lambda done, total: progress.tell(f"{done} of {total} mutants")):
        progress.clear()
        codes.append(each.exit_code)
        if isinstance(each, RejectedSpec):
            findings = each.error.diagnostics
            print_diagnostics(findings, each.sources)
            delivery.refuse(NoVerdict(each.spec, NoVerdictReason.REFUSED, each.exit_code, findings))
            continue
        if delivery.path is not None:
            delivery.keep(_text(each, delivery.saved, delivery.page.in_file()))
        delivery.show(_text(each, delivery.shown, delivery.page))
    return worst_exit_code(codes)


def _text(mutated: MutationResult, form: str, page: RenderOptions) -> str:
    from modelcheck.report.json_mutate import mutants_json
    from modelcheck.report.text.mutate import mutants_text, mutation_summary

    match form:
        case "json":
            return mutants_json(mutated)
        case "summary":
            return mutation_summary(mutated)
        case _:
            return mutants_text(mutated, page)
