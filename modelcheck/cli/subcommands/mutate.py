"""`mc mutate`: mutation testing of a spec's claims."""

from __future__ import annotations

import sys
import time

import click

from modelcheck.cli import options
from modelcheck.cli.output import print_error, print_note
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.cli.report_writer import ReportWriter
from modelcheck.formats import MUTATION
from modelcheck.report.progress import ProgressLine

_EPILOG = """\b
Examples:
  mc init specs/tpc --from two_phase_commit   copy the example spec
  mc mutate specs/tpc.py                      list the surviving mutants
  mc mutate specs/tpc.py --floor 50           fail unless 50% are killed
  mc mutate specs --quiet                     the score of each spec

A mutant drops a guard, shifts a threshold, swaps `all` and `any`, skips an assignment, loses a
message, or returns early.  Limits apply to each mutant; by default, it is searched for 100 times
the states of the original, and at least 10,000.  Without `--max-states` or `--time`, it also has a
limit on CPU time, in proportion to the original's.

Exit codes: 0 enough mutants killed, 2 usage error, 14 too few killed, 20 limit reached or
interrupted, 150 invalid spec; as for `mc check` if the unmodified spec fails.
"""


@click.command("mutate", cls=ReportCommand, renderers=MUTATION, epilog=_EPILOG)
@options.spec_argument
@options.parameter_option
@options.model_option
@click.option(
    "--floor",
    type=click.IntRange(0, 100),
    metavar="PERCENT",
    help="Minimum percentage of mutants killed (default: the manifest's).",
)
@options.processes_option
@options.limit_options
@options.report_options(*MUTATION.choices)
@options.color_option
def command(*, writer: ReportWriter, **flags: options.Flag) -> int:
    """Run mutation testing: make small changes to SPEC and list those that no claim detects."""
    from modelcheck.commands.mutate.command import MutateRequest, mutate
    from modelcheck.commands.mutate.report import Mutant, mutant_line
    from modelcheck.runner.exit_status import worst_exit_code
    from modelcheck.runner.spec_loading import RejectedSpec

    progress, start = ProgressLine(sys.stderr), time.monotonic()

    def show_progress(done: int, total: int) -> None:
        progress.show_or_log(f"{done} of {total} mutants", time.monotonic() - start)

    def show_note(text: str) -> None:
        progress.clear()
        print_note(text)

    def show_mutant(mutant: Mutant) -> None:
        if writer.stdout_format == "text":
            progress.clear()
            print_error(mutant_line(mutant))

    request = MutateRequest(**flags, on_note=show_note)
    codes: list[int] = []
    for result in mutate(request, show_progress, show_mutant):
        progress.clear()
        codes.append(result.exit_code)
        if isinstance(result, RejectedSpec):
            writer.report_rejected(result)
        else:
            writer.save(result)
            writer.write_stdout(writer.render(result))
    return worst_exit_code(codes)
